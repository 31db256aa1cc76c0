//! A soak test with mixed clients: memory and file descriptors must not leak.

use std::thread;
use std::time::{Duration, Instant};

use doudou_test_support::wire::Wire;

use crate::faults::frames::{Frames, get, reset};
use crate::faults::process::{MIB, Target, say};
use crate::faults::requests::{PING, Ping, request};

/// Default duration in seconds. `DOUDOU_SOAK` overrides it.
const SECONDS: u64 = 6;

/// Allowed memory growth after the first third of the run, in KiB. It covers allocator fluctuation
/// and does not depend on the duration.
const GROWTH: u64 = 12 * MIB;

/// Allowed increase of peak memory from the second third of the run to the last, in KiB.
const DRIFT: u64 = 4 * MIB;

const CLIENTS: usize = 4;

/// Sends one request of each kind, which keeps the load uniform over time.
fn round(target: &Target, wire: &mut Wire) {
    let address = &target.address;
    let status = |wire: &mut Wire, bytes: &[u8], status: u16| {
        let answer = wire.try_ask(bytes).unwrap();
        assert_eq!(answer.status, status, "{answer:?}");
    };
    for _ in 0..20 {
        assert!(wire.ping());
    }
    status(wire, b"GET /goods?size=10 HTTP/1.1\r\nHost: x\r\n\r\n", 200);
    status(wire, b"GET /goods/8 HTTP/1.1\r\nHost: x\r\n\r\n", 404);
    status(wire, b"GET /panic HTTP/1.1\r\nHost: x\r\n\r\n", 500);
    wire.send("GET /events?count=50 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    assert_eq!(wire.head().unwrap().status, 200);
    while wire.read() > 0 {}
    *wire = Wire::connect(address);
    status(wire, &request("POST /goods", "application/json", b"{\"name\":"), 400);
    status(wire, &request("POST /import", "text/plain", &vec![0; 200_000]), 200);
    status(wire, &pictures(), 200);
    status(wire, b"GET /goods/7/pictures/pic HTTP/1.1\r\nHost: x\r\n\r\n", 200);

    // Clients that disconnect before sending, during the request body or during the response.
    drop(Wire::connect(address));
    let mut cut = Wire::connect(address);
    cut.send(&request("POST /import", "text/plain", &[0; 1000])[..500]);
    let mut endless = Wire::connect(address);
    endless.send("GET /endless HTTP/1.1\r\nHost: x\r\n\r\n");
    assert_eq!(endless.head().unwrap().status, 200);
    let mut garbage = Wire::connect(address);
    garbage.send(format!("{PING}garbage\r\n\r\n"));
    assert_eq!(garbage.answer().unwrap().status, 200);
    assert_eq!(garbage.answer().unwrap().status, 400);

    let mut frames = Frames::connect(address);
    for stream in 0..10 {
        let id = 1 + 4 * stream;
        frames
            .send(&[get(id, "/ping"), get(id + 2, "/slow/1000"), reset(id + 2)].concat())
            .unwrap();
    }
    frames.wait_for_ends(10);
}

/// Returns a form with a picture large enough to be spooled to a file.
fn pictures() -> Vec<u8> {
    let part = |head: &str, body: &[u8]| {
        let head = format!("--b\r\nContent-Disposition: form-data; {head}\r\n\r\n");
        [head.as_bytes(), body, b"\r\n"].concat()
    };
    let details = "name=\"details\"\r\nContent-Type: application/json";
    let form = [
        part("name=\"caption\"", b"pic"),
        part(details, br#"{"madeBy":"ada"}"#),
        part("name=\"cover\"; filename=\"a.png\"\r\nContent-Type: image/png", &vec![7; 300_000]),
        b"--b--\r\n".to_vec(),
    ];
    request("POST /goods/7/pictures", "multipart/form-data; boundary=b", &form.concat())
}

#[test]
fn sustained_load_leaks_no_memory_or_file_descriptors() {
    let seconds = std::env::var("DOUDOU_SOAK").map_or(SECONDS, |text| text.parse().unwrap());
    let whole = Duration::from_secs(seconds);
    let mut target = Target::start(&[]);
    assert!(Wire::connect(&target.address).ping());
    let files = target.files();
    let start = Instant::now();
    let ([before, second, last], rounds) = thread::scope(|scope| {
        let target = &target;
        let clients: Vec<_> = (0..CLIENTS)
            .map(|_| {
                scope.spawn(move || {
                    let mut wire = Wire::connect(&target.address);
                    let mut rounds = 0_u64;
                    while start.elapsed() < whole {
                        round(target, &mut wire);
                        rounds += 1;
                    }
                    rounds
                })
            })
            .collect();
        let thirds = [1, 2, 3].map(|third| {
            thread::sleep((whole * third / 3).saturating_sub(start.elapsed()));
            // For the first third, use the final memory instead of the peak.
            let peak = target.peak();
            let now = target.forget_peak();
            if third == 1 { now } else { peak }
        });
        (thirds, clients.into_iter().map(|client| client.join().unwrap()).sum::<u64>())
    });
    say(&format!(
        "soak of {seconds} s, {rounds} rounds: {before} KiB after the first third, at most {second} \
         KiB in the second, {last} KiB in the last"
    ));
    assert!(rounds > 10, "{rounds} rounds");
    assert!(second.max(last) < before + GROWTH);
    assert!(last < second + DRIFT);
    target.wait_for_files(files);
    assert!(target.is_running());
    target.signal("TERM");
    assert_eq!(target.exit_code(), Some(0));
}
