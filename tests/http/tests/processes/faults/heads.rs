//! Oversized request heads, and trailing bytes after a valid request.

use std::thread::sleep;
use std::time::{Duration, Instant};

use doudou_test_support::wire::Wire;

use crate::faults::process::{MIB, MODES, Target, VERSIONS, WAIT_TIMEOUT, curl_output};
use crate::faults::requests::{PING, Ping};

/// Repeats `piece` up to 100 MiB or until the response arrives, and returns the status.
///
/// The server must keep reading for a while after it responds. Otherwise it would send a reset,
/// which makes some systems discard the response.
fn status(target: &Target, start: &str, piece: &[u8]) -> u16 {
    let mut wire = Wire::connect(&target.address);
    wire.send(start);
    wire.stream.set_read_timeout(Some(Duration::from_millis(1))).unwrap();
    let mut sent = 0;
    while sent < 100 << 20 && wire.stream.peek(&mut [0]).is_err() {
        wire.send(piece);
        sent += piece.len();
    }
    wire.stream.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let answer = wire.answer().unwrap();
    for _ in 0..3 {
        wire.try_send(piece).expect("it is taken");
        sleep(Duration::from_millis(20));
    }
    wire.finish();
    assert!(wire.ends());
    answer.status
}

#[test]
fn heads_without_an_end_are_a_431_or_a_414_and_take_no_memory() {
    let target = Target::start(&[]);
    assert!(Wire::connect(&target.address).ping());
    let before = target.forget_peak();
    let start = "GET /ping HTTP/1.1\r\nHost: x\r\n";
    let line = vec![b'x'; 64 * 1024];
    assert_eq!(status(&target, start, &b"X-Many: 1\r\n".repeat(1000)), 431);
    assert_eq!(status(&target, &format!("{start}X-Huge: "), &line), 431);
    assert_eq!(status(&target, &format!("{start}X-Huge-"), &line), 431);
    assert_eq!(status(&target, "GET /", &line), 414);
    target.assert_flat(before, 8 * MIB);
    assert!(Wire::connect(&target.address).ping());
}

#[test]
fn exceeding_the_header_count_limit_is_a_431() {
    let with = |count: usize| {
        let more: String = (1..count).map(|n| format!("X-{n}: {n}\r\n")).collect();
        format!("GET /ping HTTP/1.1\r\nHost: x\r\n{more}\r\n")
    };
    for (limit, most) in [("64KiB", 100), ("128KiB", 2048), ("1MiB", 10_000)] {
        let target = Target::start(&[("GDD_HEADER_LIMIT", limit)]);
        let mut wire = Wire::connect(&target.address);
        assert_eq!(wire.try_ask(with(most)).unwrap().status, 200);
        let answer = wire.try_ask(with(most + 1)).unwrap();
        answer.assert_problem(431);
        assert!(answer.text().contains(&format!("more than {most} headers")), "{answer:?}");
        assert!(wire.ends());
    }
}

#[test]
fn a_refused_head_is_explained_logged_and_counted() {
    let long = "s3cret".repeat(2000);
    let cookie = format!("cookie: a={long}");
    let query = format!("/ping?token={long}");
    for mode in MODES {
        let mut target = Target::start(&[
            ("MODE", mode),
            ("GDD_HEADER_LIMIT", "8KiB"),
            ("GDD_ACCESS_LOG", "on"),
        ]);
        let base = format!("http://{}", target.address);
        for version in VERSIONS {
            for (header, path, status) in [(&*cookie, "/ping", 431), ("a: b", &query, 414)] {
                let text = curl_output(&[version, "-H", header], &format!("{base}{path}"));
                assert!(text.contains(&format!("\"status\":{status}")), "{version}: {text}");
                assert!(text.contains("8192 bytes (GDD_HEADER_LIMIT)"), "{version}: {text}");
            }
        }
        for head in ["GET /ping HTTP/1.1\r\nbad name: x\r\n\r\n", "GET /ping HTTP/1.1\r\n\r\n"] {
            Wire::connect(&target.address).try_ask(head).unwrap().assert_problem(400);
        }
        target.wait_for_log("method=- path=\"*\" status=400");
        // A line may follow its response.
        let start = Instant::now();
        while target.log().matches(" error=").count() < 6 {
            assert!(start.elapsed() < WAIT_TIMEOUT, "a refusal is not logged");
            sleep(Duration::from_millis(5));
        }
        let log = target.log();
        let metrics = curl_output(&[], &format!("{base}/go-doudou/prometheus"));
        for status in [400, 414, 431] {
            assert!(metrics.contains(&format!("{{status=\"{status}\"}} 2\n")), "{metrics}");
            assert_eq!(log.matches(&format!("status={status} error=")).count(), 2, "{log}");
        }
        assert!(!log.contains("s3cret"), "{log}");
    }
}

#[test]
fn garbage_after_pipelined_requests_is_a_400_after_their_responses() {
    let target = Target::start(&[]);
    for garbage in ["\0\x01\x02\x03\r\n\r\n", "nonsense\r\n\r\n", "\u{16}\u{3}\u{1}\r\n\r\n"] {
        let mut wire = Wire::connect(&target.address);
        wire.send(format!("{PING}{PING}{garbage}{PING}"));
        for status in [200, 200, 400] {
            assert_eq!(wire.answer().unwrap().status, status, "{garbage:?}");
        }
        assert!(wire.ends(), "{garbage:?}");
    }
}
