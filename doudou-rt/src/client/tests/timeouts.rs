//! The timeouts of calls, attempts and streams, in virtual time.

use std::convert::identity;
use std::time::Duration;

use futures_util::StreamExt;
use http::Method;

use super::fleet::Act::{self, After};
use super::fleet::{Fleet, HANG, OK, events, get, secs};
use crate::Error;
use crate::client::{ClientBuilder, ClientError, Hedge, Request, Retries};

type Configure = fn(ClientBuilder) -> ClientBuilder;

const SLOW: Act = After(32_000, 200);
const HEDGE: Hedge = Hedge::After(Duration::from_secs(1));

/// Makes one call and describes its result, its duration and its number of requests.
async fn call(
    acts: &[Act],
    configure: Configure,
    method: Method,
    options: fn(Request) -> Request,
) -> String {
    let (fleet, builder) = Fleet::of(acts);
    let request = options(configure(builder).build().unwrap().request(method));
    let result = match request.send::<usize, Error>().await {
        Ok(node) => format!("n{node}"),
        Err(ClientError::TimedOut { attempts }) => {
            assert_eq!(attempts as usize, fleet.requests());
            "timeout".to_owned()
        }
        Err(error) => error.status().unwrap().as_str().to_owned(),
    };
    format!("{result}, {} s, {} sent", fleet.millis() / 1000, fleet.requests())
}

#[tokio::test(start_paused = true)]
async fn failed_retries_and_hedges_do_not_abort_a_pending_attempt() {
    let cases: &[(&[Act], Configure, &str)] = &[
        (&[SLOW], identity, "n0, 32 s, 1 sent"),
        (&[SLOW, SLOW], identity, "n0, 32 s, 2 sent"),
        (&[SLOW], |builder| builder.attempt_timeout(secs(2)), "n0, 32 s, 3 sent"),
        (&[SLOW, After(0, 500), OK], identity, "n0, 32 s, 2 sent"),
        (&[SLOW, After(0, 503)], identity, "n0, 32 s, 2 sent"),
        (&[SLOW, After(0, 429)], |builder| builder.hedge(HEDGE), "n0, 32 s, 2 sent"),
        (&[HANG, OK], identity, "n1, 15 s, 2 sent"),
        (&[HANG, HANG, OK], identity, "n2, 30 s, 3 sent"),
        (&[HANG, After(0, 503), OK], identity, "n2, 15 s, 3 sent"),
        (&[HANG, After(0, 404)], identity, "404, 15 s, 2 sent"),
        (&[HANG, After(0, 500)], identity, "500, 60 s, 2 sent"),
        (&[HANG, OK], |builder| builder.timeout(secs(4)), "n1, 1 s, 2 sent"),
        (&[HANG, OK], |builder| builder.timeout(Duration::MAX), "n1, 15 s, 2 sent"),
        (&[HANG, OK], |builder| builder.attempt_timeout(secs(2)), "n1, 2 s, 2 sent"),
        (&[HANG, OK], |builder| builder.attempt_timeout(Duration::MAX), "timeout, 60 s, 1 sent"),
        (&[HANG, OK], |builder| builder.concurrency(1).hedge(HEDGE), "n1, 15 s, 2 sent"),
        (&[HANG, OK], |builder| builder.retries(Retries::NONE), "timeout, 60 s, 1 sent"),
        (&[HANG, OK], |builder| builder.retries(Retries::NONE).hedge(HEDGE), "n1, 1 s, 2 sent"),
        (
            &[After(0, 503), OK],
            |builder| builder.retries(Retries::NONE).hedge(HEDGE),
            "503, 0 s, 1 sent",
        ),
        (&[HANG, OK], |builder| builder.hedge(Hedge::After(Duration::MAX)), "n1, 15 s, 2 sent"),
        (&[HANG, HANG], |builder| builder.hedge(HEDGE), "timeout, 60 s, 2 sent"),
    ];
    for (row, (acts, configure, expected)) in cases.iter().enumerate() {
        assert_eq!(call(acts, *configure, Method::GET, identity).await, *expected, "row {row}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_request_decides_when_a_slow_attempt_is_backed_up() {
    let read = |options| call(&[HANG, OK], identity, Method::GET, options);
    assert_eq!(read(|request| request.timeout(secs(4))).await, "n1, 1 s, 2 sent");
    assert_eq!(read(|request| request.timeout(secs(400))).await, "n1, 100 s, 2 sent");
    assert_eq!(read(|request| request.idempotent(false)).await, "timeout, 60 s, 1 sent");
    assert_eq!(read(|request| request.bytes_body(vec![0; 2 << 20])).await, "timeout, 60 s, 1 sent");
    let delete =
        call(&[SLOW, After(0, 404)], identity, Method::DELETE, Request::with_new_idempotency_key);
    assert_eq!(delete.await, "n0, 32 s, 2 sent");
}

#[tokio::test(start_paused = true)]
async fn a_slow_write_is_repeated_only_under_a_key_or_by_choice() {
    type Options = fn(Request) -> Request;
    let cases: [(Configure, Options, bool); 9] = [
        (identity, identity, false),
        (identity, |request| request.spare_key("a").idempotent(true), false),
        (identity, |request| request.idempotent(true), false),
        (identity, |request| request.idempotency_key("a"), false),
        (|builder| builder.hedge(HEDGE), identity, false),
        (|builder| builder.attempt_timeout(secs(1)), identity, false),
        (identity, Request::with_new_idempotency_key, true),
        (|builder| builder.hedge(HEDGE), |request| request.idempotent(true), true),
        (|builder| builder.attempt_timeout(secs(1)), |request| request.idempotent(true), true),
    ];
    for (row, (configure, options, overlaps)) in cases.into_iter().enumerate() {
        for method in [Method::PUT, Method::DELETE, Method::POST, Method::PATCH] {
            for slow in [SLOW, After(0, 504)] {
                let result = call(&[slow, OK], configure, method.clone(), options).await;
                assert_eq!(result.ends_with("2 sent"), overlaps, "row {row}, {method}: {result}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_refused_post_is_repeated_only_if_its_handler_has_not_begun() {
    // The response, and whether a PUT and a POST are repeated.
    for (act, expected) in [
        (Act::Shed("node", Some("false")), [true, true]),
        (Act::Shed("started", Some("true")), [true, false]),
        (Act::Shed("node", Some("true")), [true, false]),
        // A server of 0.1.9, and one that relays a newer server's response.
        (Act::Shed("node", None), [true, false]),
        (Act::Shed("midway", Some("false")), [false, false]),
        (After(0, 502), [true, false]),
        (After(0, 503), [true, false]),
    ] {
        let is_repeated =
            async |method| call(&[act, OK], identity, method, identity).await.starts_with("n1");
        assert_eq!(
            [is_repeated(Method::PUT).await, is_repeated(Method::POST).await],
            expected,
            "{act:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn each_attempt_sends_the_remaining_time_of_the_call() {
    let (fleet, builder) = Fleet::of(&[HANG, OK]);
    get(&builder.timeout(secs(20)).build().unwrap()).await.unwrap();
    assert_eq!(fleet.timeouts(), [20_000, 15_000]);
}

#[tokio::test(start_paused = true)]
async fn streams_have_their_own_idle_timeout() {
    // Seconds between events, the client, the call's timeout and idle timeout, and the result.
    let cases: [(u64, Configure, _, _, bool); 8] = [
        (59, |builder| builder.timeout(secs(10)), None, None, true),
        (59, identity, Some(secs(10)), None, true),
        (61, identity, None, None, false),
        (61, identity, Some(secs(100)), None, true),
        (61, |builder| builder.timeout(Duration::MAX), None, None, true),
        (6, |builder| builder.idle_timeout(secs(5)), None, None, false),
        (6, identity, None, Some(secs(5)), false),
        (61, |builder| builder.idle_timeout(secs(5)), None, Some(Duration::MAX), true),
    ];
    for (row, (pause, configure, timeout, idle, survives)) in cases.into_iter().enumerate() {
        let mut call =
            events(&configure(Fleet::of(&[Act::Events(pause * 1000)]).1).build().unwrap());
        if let Some(timeout) = timeout {
            call = call.timeout(timeout);
        }
        if let Some(idle) = idle {
            call = call.idle_timeout(idle);
        }
        let events: Vec<_> = call.await.unwrap().collect().await;
        assert_eq!(matches!(events[..], [Ok(1), Ok(1)]), survives, "row {row}");
    }
}
