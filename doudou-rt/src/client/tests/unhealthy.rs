//! The calls that a failing or unready node gets, in virtual time.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::time::Duration;

use http::Method;
use tokio::time::{sleep, timeout};

use super::fleet::{Act, Fleet, HANG, OK, get, secs};
use crate::Error;
use crate::client::{Balance, Hedge, Retries};
use crate::registry::EndpointState::{Alive, Draining, Unready};

/// Makes 150 calls of a method that the first of three nodes fails, and 300 after its recovery.
/// Returns how many of them that node got. Callers leave after `patience`.
async fn shares(
    balance: Balance,
    fault: Act,
    patience: Duration,
    pause: Duration,
    paths: &[&str],
) -> [u32; 2] {
    let state = Arc::new((AtomicU32::new(0), AtomicBool::new(true)));
    let seen = Arc::clone(&state);
    let (_, builder) = Fleet::scripted(3, move |node, path| {
        let is_target = node == 0 && path == "/a";
        seen.0.fetch_add(is_target.into(), Relaxed);
        if is_target && seen.1.load(Relaxed) { fault } else { Act::After(20, 200) }
    });
    let builder = builder.balance(balance).retries(Retries::NONE).slow_start(Duration::ZERO);
    let client = builder.timeout(Duration::from_millis(200)).build().unwrap();
    let mut shares = [150, 300];
    for share in &mut shares {
        for path in paths.repeat(*share as usize) {
            let call = client.request(Method::PUT).literal(path).send_empty::<Error>();
            let _ = timeout(patience, call).await;
            sleep(pause).await;
        }
        *share = state.0.swap(0, Relaxed);
        state.1.store(false, Relaxed);
        sleep(secs(32)).await;
    }
    shares
}

#[tokio::test(start_paused = true)]
async fn a_failing_node_gets_fewer_calls_until_it_recovers() {
    let faults = [
        (Act::After(0, 500), secs(1)),
        (Act::Shed("node", None), secs(1)),
        (Act::Shed("callee", None), secs(1)),
        (HANG, secs(1)),
        (HANG, Duration::from_millis(22)),
    ];
    let loads: [(_, &[_]); 2] = [(Duration::from_millis(150), &["/a", "/b"]), (secs(100), &["/a"])];
    for balance in [Balance::LeastLatency, Balance::RoundRobin, Balance::ConsistentHash] {
        for (fault, patience) in faults {
            for (pause, paths) in loads {
                let [failing, recovered] = shares(balance, fault, patience, pause, paths).await;
                let case = format!("{balance:?}, {fault:?}, {patience:?}, {pause:?}");
                assert!(failing <= 20 && recovered >= 10, "{case}: {failing}, {recovered}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn quick_rejections_attract_no_calls() {
    for fault in [Act::After(0, 404), Act::Refuse(429)] {
        let mut total = 0;
        for _ in 0..3 {
            total += shares(Balance::LeastLatency, fault, secs(1), secs(1), &["/a"]).await[0];
        }
        // A third is 150. The fastest node would get nearly 300.
        assert!(total < 215, "{fault:?}: {total}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_unready_node_is_only_the_last_resort() {
    for (act, state, expected) in [
        (OK, Alive, Some(1)),
        (Act::After(30_000, 200), Alive, Some(1)),
        (Act::Shed("node", None), Alive, None),
        (Act::After(0, 502), Alive, Some(0)),
        (OK, Unready, Some(0)),
        (OK, Draining, Some(0)),
    ] {
        let (fleet, builder) = Fleet::of(&[OK, act]);
        fleet.announce(&[Unready, state]);
        let client = builder.hedge(Hedge::After(secs(1))).build().unwrap();
        assert_eq!(get(&client).await.ok(), expected, "{act:?}, {state:?}");
    }
}
