//! Slow clients and half-closed connections.

use std::io::Read;
use std::thread::sleep;
use std::time::{Duration, Instant};

use doudou_test_support::program::uninterrupted;
use doudou_test_support::wire::Wire;

use crate::faults::frames::{DATA, Frames, frame, post};
use crate::faults::process::{MIB, Target, WAIT_TIMEOUT};
use crate::faults::requests::Ping;

#[test]
fn heads_that_come_byte_by_byte_are_cut_off_and_others_are_answered() {
    let target = Target::start(&[("GDD_READ_TIMEOUT", "4s")]);
    let mut other = Wire::connect(&target.address);
    assert!(other.ping());
    let files = target.files();
    let mut slow: Vec<Wire> = (0..200).map(|_| Wire::connect(&target.address)).collect();
    let head = format!("GET /ping HTTP/1.1\r\nHost: x\r\nX-Slow: {}", "x".repeat(100_000));
    let start = Instant::now();
    for byte in head.bytes() {
        // Writes succeed until the server's reset arrives.
        slow.retain_mut(|wire| wire.try_send([byte]).is_ok());
        assert!(other.ping());
        if slow.is_empty() {
            break;
        }
        assert!(start.elapsed() < WAIT_TIMEOUT, "{} are still there", slow.len());
        sleep(Duration::from_millis(20));
    }
    assert!(slow.is_empty());
    target.wait_for_files(files);
}

#[test]
fn bodies_that_come_byte_by_byte_are_a_408_and_the_end_of_their_connection() {
    let target = Target::start(&[("GDD_READ_TIMEOUT", "4s")]);
    for framing in ["Content-Length: 100000", "Transfer-Encoding: chunked"] {
        let head = format!(
            "POST /import HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer secret\r\n{framing}\r\n\r\n"
        );
        let mut wire = Wire::connect(&target.address);
        wire.send(head);
        wire.stream.set_read_timeout(Some(Duration::from_millis(20))).unwrap();
        let piece: &[u8] = if framing.starts_with('C') { b"x" } else { b"1\r\nx\r\n" };
        let start = Instant::now();
        // Poll while sending, because the response arrives before the body is complete.
        while wire.stream.peek(&mut [0]).is_err() {
            assert!(start.elapsed() < WAIT_TIMEOUT, "the body may take any time");
            wire.send(piece);
        }
        wire.stream.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
        wire.answer().unwrap().assert_problem(408);
        assert!(wire.ends());
    }
}

#[test]
fn stalled_readers_are_dropped_and_use_bounded_memory() {
    let target = Target::start(&[("GDD_WRITE_TIMEOUT", "1s")]);
    let mut other = Wire::connect(&target.address);
    assert!(other.ping());
    let files = target.files();
    let memory = target.forget_peak();
    let slow: Vec<Wire> = (0..50)
        .map(|_| {
            let mut wire = Wire::connect(&target.address);
            wire.send("GET /endless HTTP/1.1\r\nHost: x\r\n\r\n");
            wire
        })
        .collect();
    for wire in &slow {
        // The first byte or a reset shows that the connection was accepted.
        let _ = uninterrupted(|| wire.stream.peek(&mut [0]));
    }
    target.wait_for_files(files);
    assert!(other.ping());
    // The server must not queue data beyond the socket buffers.
    target.assert_flat(memory, 16 * MIB);
    drop(slow);
}

#[test]
fn a_slow_reader_of_an_endless_response_stays_connected() {
    // Steady steps that free little of the socket buffers, and bursts with pauses above the
    // timeout. A burst of 8 MiB extends it sixteen times, so both allow for a stall of the machine.
    for (timeout, steps, pause, size) in [("5s", 80, 100, 32 << 10), ("1s", 2, 2_000, 8 << 20)] {
        let target = Target::start(&[("GDD_WRITE_TIMEOUT", timeout), ("GDD_LOG_LEVEL", "debug")]);
        let mut wire = Wire::connect(&target.address);
        wire.send("GET /endless HTTP/1.1\r\nHost: x\r\n\r\n");
        for _ in 0..steps {
            wire.stream.read_exact(&mut vec![0; size]).unwrap();
            sleep(Duration::from_millis(pause));
        }
        assert!(!target.log().contains("dropping a connection"));
    }
}

#[test]
fn a_steady_upload_may_take_longer_than_the_read_timeout() {
    let target = Target::start(&[("GDD_READ_TIMEOUT", "5s")]);
    let mut wire = Wire::connect(&target.address);
    wire.send("POST /length HTTP/1.1\r\nHost: x\r\nContent-Length: 70000\r\n\r\n");
    let mut frames = Frames::connect(&target.address);
    frames.send(&post(1, "/length")).unwrap();
    for step in 1..=70 {
        sleep(Duration::from_millis(100));
        wire.send([0; 1000]);
        frames.send(&frame(DATA, u8::from(step == 70), 1, &[0; 1000])).unwrap();
    }
    assert_eq!(wire.answer().unwrap().text(), "70000");
    let data = std::iter::from_fn(|| frames.frame()).find(|frame| frame.kind == DATA);
    assert_eq!(data.unwrap().payload, b"70000");
}

#[test]
fn a_client_that_has_shut_its_writing_side_is_answered() {
    let target = Target::start(&[]);
    for request in [
        "GET /slow/100 HTTP/1.1\r\nHost: x\r\n\r\n".to_owned(),
        "POST /length HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nhello".to_owned(),
        "GET /slow/100 HTTP/1.1\r\nHost: x\r\n\r\n".repeat(3),
    ] {
        let mut wire = Wire::connect(&target.address);
        wire.send(&request);
        wire.finish();
        for _ in 0..request.matches(" HTTP/1.1").count() {
            assert_eq!(wire.answer().unwrap().status, 200);
        }
        assert!(wire.ends());
    }
}
