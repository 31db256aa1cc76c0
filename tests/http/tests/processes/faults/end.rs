//! Shutdown under load: every accepted connection gets its responses.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use doudou_test_support::wire::Wire;

use crate::faults::frames::{self, ACK, Frames, GOAWAY, RST_STREAM, WINDOW_UPDATE, frame, get};
use crate::faults::process::{Target, WAIT_TIMEOUT};
use crate::faults::requests::{PING, request};

/// State shared by the test's clients.
#[derive(Default)]
struct Known {
    pings: AtomicU64,
    others: AtomicU64,
    /// Number of connections whose closing the server announced.
    told: AtomicU64,
    signalled: AtomicBool,
}

impl Known {
    /// Sends SIGTERM after 2,000 pings.
    fn signal_in_the_middle(&self, target: &Target) {
        let start = Instant::now();
        while self.pings.load(Ordering::SeqCst) < 2_000 {
            assert!(start.elapsed() < WAIT_TIMEOUT, "the server doesn't answer");
            thread::sleep(Duration::from_millis(1));
        }
        self.signalled.store(true, Ordering::SeqCst);
        target.signal("TERM");
    }
}

/// Sends requests continuously and reconnects until the connection is refused.
fn ask(address: &str, number: usize, known: &Known) {
    let start = Instant::now();
    'connections: loop {
        // A connection opened before the signal must get a response. A later one may be refused or
        // reset, because the OS accepts connections until the listener closes.
        let promised = !known.signalled.load(Ordering::SeqCst);
        let Ok(mut wire) = Wire::try_connect(address) else { return };
        for turn in 0.. {
            assert!(start.elapsed() < WAIT_TIMEOUT, "the server doesn't end");
            let (bytes, count) = match (number + turn) % 4 {
                0 => (b"GET /slow/20 HTTP/1.1\r\nHost: x\r\n\r\n".to_vec(), &known.others),
                1 => (request("POST /import", "text/plain", &[0; 100_000]), &known.others),
                _ => (PING.into(), &known.pings),
            };
            let Some(answer) = wire.try_ask(bytes) else {
                assert!(turn == 0 && !promised, "request {turn} of client {number} is lost");
                continue 'connections;
            };
            assert_eq!(answer.status, 200, "{answer:?}");
            count.fetch_add(1, Ordering::SeqCst);
            if answer.header("connection") == Some("close") {
                assert!(wire.ends());
                known.told.fetch_add(1, Ordering::SeqCst);
                continue 'connections;
            }
        }
    }
}

/// wrk does not distinguish refused connections from aborted ones. The test therefore compares the
/// number of responses that wrk received with the number that the server sent.
#[test]
fn timed_sigterm_under_load_loses_no_request() {
    const CLIENTS: usize = 16;
    const CONNECTIONS: u64 = 32;
    let mut target = Target::start(&[]);
    let wrk = Command::new("wrk")
        .args(["-t1", &format!("-c{CONNECTIONS}"), "-d60s", "--timeout=60s"])
        .arg(format!("http://{}/ping", target.address))
        .stdout(Stdio::piped())
        .spawn()
        .expect("wrk is installed, as by `tests/run processes`");
    let known = Known::default();
    thread::scope(|scope| {
        for number in 0..CLIENTS {
            let address = &target.address;
            let known = &known;
            scope.spawn(move || ask(address, number, known));
        }
        known.signal_in_the_middle(&target);
    });
    assert_eq!(target.exit_code(), Some(0));
    let kill = Command::new("kill").args(["-s", "INT", &wrk.id().to_string()]).status();
    assert!(kill.unwrap().success());
    let output = wrk.wait_with_output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(!text.contains("Non-2xx"), "{text}");
    let before = text.split(" requests in ").next().unwrap();
    let by_wrk: u64 = before.rsplit_once(char::is_whitespace).unwrap().1.parse().unwrap();
    assert!(by_wrk > 1_000, "{text}");

    assert_eq!(answered(&target), known.pings.load(Ordering::SeqCst) + by_wrk, "{text}");
    assert!(known.told.load(Ordering::SeqCst) >= CLIENTS as u64);
    assert!(known.others.load(Ordering::SeqCst) > 0);
}

/// Returns the ping count that the server prints after a clean shutdown.
fn answered(target: &Target) -> u64 {
    let log = target.log();
    assert!(log.contains("stopped\n") && !log.contains("aborted connections"), "{log}");
    let (_, pings) = log.rsplit_once("pings: ").unwrap();
    pings.trim().parse().unwrap()
}

/// Keeps ten HTTP/2 streams open and reconnects until the connection is refused.
fn ask_by_frames(address: &str, known: &Known) {
    const AT_ONCE: usize = 10;
    const REFUSED_STREAM: u32 = 7;
    let start = Instant::now();
    loop {
        let promised = !known.signalled.load(Ordering::SeqCst);
        let Ok(mut frames) = Frames::try_connect(address, &[]) else { return };
        let window = frame(WINDOW_UPDATE, 0, 0, &(1_u32 << 30).to_be_bytes());
        let mut lives = frames.send(&window).is_ok();
        let mut open = BTreeSet::new();
        let mut next = 1;
        let mut goes_up_to = None::<u32>;
        while lives {
            assert!(start.elapsed() < WAIT_TIMEOUT, "the server doesn't end");
            while goes_up_to.is_none() && open.len() < AT_ONCE {
                // A failed write shows up in the next read.
                let _ = frames.send(&get(next, "/ping"));
                open.insert(next);
                next += 2;
            }
            let Some(came) = frames.frame() else { break };
            match came.kind {
                _ if came.is_end() => {
                    assert!(open.remove(&came.stream), "{came:?}");
                    known.pings.fetch_add(1, Ordering::SeqCst);
                }
                GOAWAY => goes_up_to = Some(came.number()),
                RST_STREAM => {
                    assert_eq!(came.number(), REFUSED_STREAM, "{came:?}");
                    open.remove(&came.stream);
                }
                frames::PING if came.flags & ACK == 0 => {
                    lives = frames.send(&frame(frames::PING, ACK, 0, &came.payload)).is_ok();
                }
                _ => {}
            }
        }
        match goes_up_to {
            Some(last) => {
                known.told.fetch_add(1, Ordering::SeqCst);
                open.retain(|stream| *stream <= last);
                assert!(open.is_empty(), "streams {open:?} of up to {last} are lost");
            }
            None => assert!(!promised, "a connection is closed without a word"),
        }
    }
}

#[test]
fn sigterm_under_load_loses_no_stream() {
    const CLIENTS: usize = 8;
    let mut target = Target::start(&[]);
    let known = Known::default();
    thread::scope(|scope| {
        for _ in 0..CLIENTS {
            scope.spawn(|| ask_by_frames(&target.address, &known));
        }
        known.signal_in_the_middle(&target);
    });
    assert_eq!(target.exit_code(), Some(0));
    assert_eq!(answered(&target), known.pings.load(Ordering::SeqCst));
    assert!(known.told.load(Ordering::SeqCst) >= CLIENTS as u64);
}
