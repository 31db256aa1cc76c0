//! Attacks specific to HTTP/2.

use std::io::{self, Write};
use std::net::TcpStream;
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use doudou_test_support::wire::Wire;

use crate::faults::frames::{
    CONTINUATION, DATA, Frames, GOAWAY, PING, SETTINGS, beginning, frame, get, post, reset,
};
use crate::faults::process::{MIB, Target, WAIT_TIMEOUT};
use crate::faults::requests::Ping;

/// Repeats `piece` until `bytes` bytes are sent or a write blocks for two seconds.
fn flood(stream: &mut TcpStream, piece: &[u8], bytes: usize) {
    stream.set_write_timeout(Some(Duration::from_secs(2))).unwrap();
    let mut sent = 0;
    while sent < bytes && stream.write_all(piece).is_ok() {
        sent += piece.len();
    }
}

/// Discards incoming data until the connection closes.
fn drain(mut stream: TcpStream) {
    let _ = io::copy(&mut stream, &mut io::sink());
}

/// Returns the number of requests in flight.
fn active(wire: &mut Wire) -> u64 {
    let answer = wire.try_ask("GET /active HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
    answer.text().trim_end_matches(" active").parse().unwrap()
}

#[test]
fn streams_that_are_opened_and_reset_at_once_leave_nothing_behind() {
    // h2 keeps each reset request until it is accepted, up to twice the limit of streams.
    reset_streams(&Target::start(&[("GDD_HTTP2_STREAMS", "200")]), 16 * MIB);
    reset_streams(&Target::start(&[]), 64 * MIB);
}

fn reset_streams(target: &Target, memory: u64) {
    let mut other = Wire::connect(&target.address);
    assert!(other.ping());
    let before = target.forget_peak();
    for _ in 0..4 {
        let mut frames = Frames::connect(&target.address);
        let reading = frames.stream.try_clone().unwrap();
        thread::scope(|scope| {
            scope.spawn(|| drain(reading));
            for stream in 0..20_000 {
                let id = 1 + 2 * stream;
                let attack = [get(id, "/slow/60000"), reset(id)].concat();
                // The server may have closed the connection.
                if frames.send(&attack).is_err() {
                    break;
                }
                if stream % 1000 == 0 {
                    assert!(other.ping());
                }
            }
            let _ = frames.stream.shutdown(std::net::Shutdown::Both);
        });
    }
    let start = Instant::now();
    while active(&mut other) > 0 {
        assert!(start.elapsed() < WAIT_TIMEOUT, "{} requests go on", active(&mut other));
        sleep(Duration::from_millis(20));
    }
    target.assert_flat(before, memory);
    assert!(other.ping());
}

#[test]
fn floods_of_small_frames_take_no_memory_whether_their_answers_are_read_or_not() {
    let target = Target::start(&[("GDD_WRITE_TIMEOUT", "2s"), ("GDD_IDLE_TIMEOUT", "0")]);
    let mut other = Wire::connect(&target.address);
    assert!(other.ping());
    let files = target.files();
    let before = target.forget_peak();
    for piece in [frame(SETTINGS, 0, 0, &[0, 3, 0, 0, 0, 100]), frame(PING, 0, 0, b"doudou!!")] {
        let piece = piece.repeat(1000);
        for reads in [true, false] {
            let mut frames = Frames::connect(&target.address);
            let reading = frames.stream.try_clone().unwrap();
            thread::scope(|scope| {
                if reads {
                    scope.spawn(|| drain(reading));
                }
                flood(&mut frames.stream, &piece, 16 << 20);
                assert!(other.ping());
                let _ = frames.stream.shutdown(std::net::Shutdown::Both);
            });
        }
    }
    target.wait_for_files(files);
    target.assert_flat(before, 16 * MIB);
}

#[test]
fn a_head_that_never_ends_is_refused() {
    let target = Target::start(&[]);
    let mut other = Wire::connect(&target.address);
    assert!(other.ping());
    let before = target.forget_peak();
    let mut frames = Frames::connect(&target.address);
    frames.send(&beginning(1, "/ping")).unwrap();
    // A literal field without indexing: `x: ` and a long value.
    let field = [&[0, 1, b'x', 0x7f, 0xa1, 0x1e][..], &[b'v'; 4000]].concat();
    let mut writing = frames.stream.try_clone().unwrap();
    thread::scope(|scope| {
        let piece = frame(CONTINUATION, 0, 1, &field);
        scope.spawn(move || (0..25_000).all(|_| writing.write_all(&piece).is_ok()));
        let mut refused = false;
        while let Some(frame) = frames.frame() {
            refused |= frame.kind == GOAWAY;
        }
        assert!(refused);
    });
    assert!(other.ping());
    target.assert_flat(before, 8 * MIB);
}

#[test]
fn a_flood_of_empty_data_frames_uses_bounded_memory() {
    let target = Target::start(&[("GDD_READ_TIMEOUT", "0")]);
    let mut other = Wire::connect(&target.address);
    assert!(other.ping());
    let before = target.forget_peak();
    let mut frames = Frames::connect(&target.address);
    frames.send(&post(1, "/length")).unwrap();
    let reading = frames.stream.try_clone().unwrap();
    thread::scope(|scope| {
        scope.spawn(|| drain(reading));
        flood(&mut frames.stream, &frame(DATA, 0, 1, b"").repeat(1000), 4 << 20);
        assert!(other.ping());
        let _ = frames.stream.shutdown(std::net::Shutdown::Both);
    });
    target.assert_flat(before, 8 * MIB);
}

#[test]
fn a_client_that_opens_no_window_is_dropped() {
    const INITIAL_WINDOW_SIZE: u16 = 4;
    let target = Target::start(&[("GDD_WRITE_TIMEOUT", "1s"), ("GDD_IDLE_TIMEOUT", "0")]);
    let mut other = Wire::connect(&target.address);
    assert!(other.ping());
    let before = target.forget_peak();
    // Try a zero flow-control window and one that is soon exhausted.
    let cases = [(0, "/endless"), (0, "/ping"), (20_000, "/endless"), (20_000, "/large")];
    let connections = cases.map(|(window, path)| {
        let mut frames = Frames::connect_with(&target.address, &[(INITIAL_WINDOW_SIZE, window)]);
        frames.send(&get(1, path)).unwrap();
        frames
    });
    for mut frames in connections {
        while frames.frame().is_some() {}
    }
    assert_eq!(active(&mut other), 0);
    target.assert_flat(before, 8 * MIB);
}
