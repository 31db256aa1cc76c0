//! Calls that are open when their node is declared dead, in virtual time.

use http::Method;
use tokio::time::sleep;

use super::fleet::{Act, Fleet, HANG, OK, get, secs};
use crate::Error;
use crate::registry::EndpointState::{Alive, Draining};

async fn drop_first_after(fleet: &Fleet, seconds: u64) {
    sleep(secs(seconds)).await;
    fleet.drop_first();
}

#[tokio::test(start_paused = true)]
async fn a_read_is_also_tried_elsewhere_once_its_node_is_lost() {
    let (fleet, builder) = Fleet::of(&[HANG, OK]);
    let client = builder.build().unwrap();
    let (answer, ()) = tokio::join!(get(&client), drop_first_after(&fleet, 5));
    assert_eq!((answer.unwrap(), fleet.millis()), (1, 5000));
}

#[tokio::test(start_paused = true)]
async fn a_lost_node_that_had_only_paused_can_still_answer() {
    let paused = Act::After(8000, 200);
    for (acts, requests) in [(&[paused, HANG][..], 2), (&[paused], 1)] {
        let (fleet, builder) = Fleet::of(acts);
        let client = builder.build().unwrap();
        let (answer, ()) = tokio::join!(get(&client), drop_first_after(&fleet, 5));
        assert_eq!((answer.unwrap(), fleet.requests()), (0, requests));
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_waits_for_its_lost_node() {
    for method in [Method::POST, Method::PUT, Method::DELETE] {
        let (fleet, builder) = Fleet::of(&[Act::After(20_000, 200), OK]);
        let write = builder.build().unwrap().request(method).send::<usize, Error>();
        let (answer, ()) = tokio::join!(write, drop_first_after(&fleet, 5));
        assert_eq!((answer.unwrap(), fleet.requests()), (0, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn the_second_attempt_of_a_write_waits_for_its_lost_node_too() {
    let slow = Act::After(20_000, 200);
    let (fleet, builder) = Fleet::of(&[Act::NoRoute(404), slow, slow]);
    fleet.resize(2);
    let write = builder.build().unwrap().request(Method::POST).send::<usize, Error>();
    let replace_both = async {
        sleep(secs(5)).await;
        fleet.resize(3);
        fleet.drop_first();
        fleet.drop_first();
    };
    let (answer, ()) = tokio::join!(write, replace_both);
    assert_eq!((answer.unwrap(), fleet.requests()), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn a_read_is_not_repeated_when_its_node_leaves() {
    let (fleet, builder) = Fleet::of(&[Act::After(8000, 200), OK]);
    let client = builder.build().unwrap();
    let leave = async {
        sleep(secs(3)).await;
        fleet.announce(&[Draining, Alive]);
        drop_first_after(&fleet, 1).await;
    };
    let (answer, ()) = tokio::join!(get(&client), leave);
    assert_eq!((answer.unwrap(), fleet.requests()), (0, 1));
}
