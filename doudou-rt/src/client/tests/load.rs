//! The load that many calls put on the nodes, in virtual time.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use http::Method;
use tokio::time::{Instant, sleep};

use super::fleet::{Act, Fleet, HANG, OK, events, get, secs};
use crate::Error;
use crate::client::{Balance, Client, ClientBuilder, ClientError};

/// Makes concurrent calls and returns the number of failures.
async fn failures(client: &Client, calls: usize) -> usize {
    join_all((0..calls).map(|_| get(client))).await.iter().filter(|result| result.is_err()).count()
}

#[tokio::test(start_paused = true)]
async fn refused_calls_return_at_a_rate_that_the_server_accepts() {
    for (status, nodes, calls, per_second) in
        [(429, 1, 20, 50), (429, 3, 200, 50), (429, 1, 20, 5), (429, 1, 10, 1), (503, 1, 20, 50)]
    {
        let mut free_at = Instant::now();
        let (fleet, builder) = Fleet::scripted(nodes, move |_, _| {
            if Instant::now() < free_at {
                return Act::Refuse(status);
            }
            free_at = Instant::now() + secs(1) / per_second;
            OK
        });
        assert_eq!(
            failures(&builder.build().unwrap(), calls).await,
            0,
            "{calls} at {per_second}/s"
        );
        // No retry comes before `Retry-After`.
        assert!(fleet.timeouts()[calls..].iter().all(|left| *left <= 59_000));
    }
}

#[tokio::test(start_paused = true)]
async fn calls_that_are_always_refused_keep_their_limits() {
    let (fleet, builder) = Fleet::of(&[Act::Refuse(429)]);
    assert_eq!(failures(&builder.timeout(secs(10)).build().unwrap(), 50).await, 50);
    assert!(fleet.requests() <= 150 && fleet.millis() <= 10_000, "{fleet:?}");
}

#[tokio::test(start_paused = true)]
async fn retries_add_a_fifth_when_all_nodes_fail() {
    let (fleet, builder) = Fleet::of(&[Act::After(0, 503); 3]);
    let client = builder.build().unwrap();
    for second in 1..=5 {
        for _ in 0..100 {
            get(&client).await.unwrap_err();
            sleep(Duration::from_millis(10)).await;
        }
        // Each ejection adds a retry outside the budget.
        assert!((120 * second..=121 * second).contains(&fleet.requests()), "{}", fleet.requests());
    }
}

#[tokio::test(start_paused = true)]
async fn the_budget_loses_no_calls_that_were_on_one_bad_node() {
    for bad in [HANG, Act::After(5000, 503)] {
        assert_eq!(failures(&Fleet::of(&[bad, OK]).1.build().unwrap(), 200).await, 0, "{bad:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_stream_is_in_flight_until_it_ends_or_is_dropped() {
    for limit in [ClientBuilder::concurrency, ClientBuilder::node_concurrency] {
        let client = limit(Fleet::of(&[Act::Events(1000)]).1, 1).build().unwrap();
        let is_busy = async || matches!(events(&client).await, Err(ClientError::Busy { .. }));
        let mut stream = events(&client).await.unwrap();
        assert!(is_busy().await);
        while stream.next().await.is_some() {}
        let download = client.request(Method::GET).send_download::<Error>().await.unwrap();
        assert!(is_busy().await);
        drop(download);
        assert!(!is_busy().await);
    }
}

#[tokio::test(start_paused = true)]
async fn latency_is_compared_per_method() {
    let (_, builder) = Fleet::scripted(2, |node, path| {
        Act::After(if path.starts_with(["/a/", "/b/"][node]) { 1 } else { 100 }, 200)
    });
    let client = builder.balance(Balance::LeastLatency).build().unwrap();
    let mut slow = 0;
    for id in 0..200 {
        let request = client.request(Method::GET).literal(["/a/", "/b/"][id % 2]).path("id", &id);
        slow += usize::from(request.send::<usize, Error>().await.unwrap() != id % 2);
    }
    assert!(slow < 40, "{slow}");
}

#[tokio::test(start_paused = true)]
async fn slow_start_can_be_changed_or_disabled() {
    for (slow_start, age, is_slow) in [(0, 0, false), (2, 3, false), (200, 20, true)] {
        let (fleet, builder) = Fleet::scripted(9, |_, _| OK);
        let client = builder.slow_start(secs(slow_start)).build().unwrap();
        sleep(secs(11)).await;
        fleet.resize(10);
        get(&client).await.unwrap();
        sleep(secs(age)).await;
        let nodes = join_all((0..200).map(|_| get(&client))).await;
        assert_eq!(nodes.iter().filter(|node| matches!(node, Ok(9))).count() < 20, is_slow);
    }
}

#[tokio::test(start_paused = true)]
async fn the_budget_loses_no_calls_that_were_on_a_removed_node() {
    let (fleet, builder) = Fleet::of(&[OK, Act::After(5000, 503)]);
    let client = builder.build().unwrap();
    let remove = async {
        sleep(secs(1)).await;
        fleet.resize(1);
    };
    assert_eq!(tokio::join!(failures(&client, 200), remove).0, 0);
}
