//! One HTTP/2 connection that carries all calls of a client: its limits, and pings.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Config, Description, Response, Server, Service};
use tokio::time::{sleep, timeout};
use tracing::Level;

use crate::log::Log;
use crate::server::http2::{
    DATA, END_HEADERS, Frames, GOAWAY, HEADERS, PING, RST_STREAM, SETTINGS, WINDOW_UPDATE, head,
};
use crate::server::service::{Echo, Running, config};
use crate::server::wire::{WAIT_TIMEOUT, Wire};

const TARGET: &str = "doudou_rt::server::connection::http2";
const FOREVER: &str = "/slow/600000";

/// Returns settings under which the server looks at its connections every 50 ms.
fn alert() -> Config {
    Config { write_timeout: Duration::from_millis(200), ..config() }
}

/// Opens `count` requests that wait, and returns the id of the next stream.
async fn occupy(frames: &mut Frames, count: u32) -> u32 {
    for number in 0..count {
        assert!(frames.get(2 * number + 1, FOREVER).await);
    }
    2 * count + 1
}

#[tokio::test]
async fn thousands_of_open_requests_leave_room_for_a_call() {
    let server = Running::start(config()).await;
    let mut frames = Frames::connect(&server.address, 65_535).await;
    let next = occupy(&mut frames, 4095).await;
    assert!(frames.get(next, "/ping").await);
    assert_eq!(frames.until(DATA).await.unwrap().stream, next);
}

#[tokio::test]
async fn the_limit_of_streams_is_a_setting_and_is_logged_once() {
    let log = Log::collect(Level::WARN);
    let server = Running::run(Server::new(Echo).config(alert()).http2_streams(3)).await;
    let mut frames = Frames::connect(&server.address, 65_535).await;
    let next = occupy(&mut frames, 2).await;
    sleep(Duration::from_millis(200)).await;
    assert_eq!(log.text(), "");
    assert!(frames.get(next, FOREVER).await && frames.get(next + 2, "/ping").await);
    assert_eq!(frames.until(RST_STREAM).await.unwrap().stream, next + 2);
    log.wait_for(TARGET, 1).await;
    sleep(Duration::from_millis(200)).await;
    assert_eq!(log.text().matches("raise GDD_HTTP2_STREAMS").count(), 1);

    let error = Server::new(Echo).config(config()).http2_streams(0).bind().await.err().unwrap();
    assert!(format!("{error:?}").contains("GDD_HTTP2_STREAMS"), "{error:?}");
}

#[tokio::test]
async fn unread_uploads_leave_room_for_another() {
    let server = Running::start(config()).await;
    let mut frames = Frames::connect(&server.address, 65_535).await;
    // The server must have announced its windows.
    frames.until(WINDOW_UPDATE).await.unwrap();
    assert!(frames.send(SETTINGS, 1, 0, &[]).await);
    for stream in [1, 3, 5] {
        assert!(frames.send(HEADERS, END_HEADERS, stream, &head(FOREVER)).await);
        for _ in 0..64 {
            assert!(frames.send(DATA, 0, stream, &[0; 16 << 10]).await);
        }
    }
    assert!(frames.get(7, "/ping").await);
    assert_eq!(frames.until(DATA).await.unwrap().stream, 7);
}

/// Counts the handlers that have begun.
#[derive(Clone, Default)]
struct Counted(Arc<AtomicU32>);

impl Service for Counted {
    fn descriptions() -> impl Iterator<Item = Description> {
        Echo::descriptions()
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        Echo::route(method, path)
    }

    async fn call(self, request: Request<Body>) -> Response {
        self.0.fetch_add(1, Ordering::Relaxed);
        Echo.call(request).await
    }
}

#[tokio::test]
async fn a_client_may_cancel_all_its_calls_at_once_and_few_of_them_begin() {
    let begun = Counted::default();
    let server = Running::serve(begun.clone(), config()).await;
    let mut frames = Frames::connect(&server.address, 65_535).await;
    assert!(frames.cancel(0..4096, FOREVER).await && frames.get(8193, "/ping").await);
    assert_eq!(frames.until(DATA).await.unwrap().stream, 8193);
    // Each batch of frames that the server reads may begin up to 64.
    assert!(begun.0.load(Ordering::Relaxed) < 1024, "{:?}", begun.0);
}

#[tokio::test]
async fn a_flood_of_resets_is_closed_and_logged_once() {
    let log = Log::collect(Level::WARN);
    let server = Running::run(Server::new(Echo).config(config()).http2_streams(200)).await;
    for _ in 0..2 {
        let mut frames = Frames::connect(&server.address, 65_535).await;
        let flood = async {
            for round in 1.. {
                if !frames.cancel(round * 20_000..(round + 1) * 20_000, FOREVER).await {
                    return;
                }
            }
        };
        timeout(WAIT_TIMEOUT, flood).await.unwrap();
        while let Some(frame) = frames.frame().await {
            if frame.kind == GOAWAY {
                // ENHANCE_YOUR_CALM
                assert_eq!(frame.payload[4..8], [0, 0, 0, 11]);
            }
        }
    }
    assert_eq!(Wire::connect(&server.address).await.get("/ping").await.status, 200);
    let [warning] = &log.wait_for(TARGET, 1).await[..] else { panic!("{}", log.text()) };
    assert!(warning["reason"].as_str().unwrap().contains("excessive load"), "{warning}");
}

#[tokio::test]
async fn a_connection_with_an_open_request_is_pinged_again_after_each_answer() {
    let log = Log::collect(Level::WARN);
    let idle_timeout = Duration::from_secs(2);
    let server = Running::start(Config { idle_timeout, ..alert() }).await;
    let mut frames = Frames::connect(&server.address, 65_535).await;
    let next = occupy(&mut frames, 1).await;
    for _ in 0..3 {
        let ping = frames.until(PING).await.unwrap();
        assert!(frames.send(PING, 1, 0, &ping.payload).await);
    }
    assert!(frames.get(next, "/ping").await);
    assert_eq!(frames.until(DATA).await.unwrap().stream, next);
    assert_eq!(log.text(), "");
}

#[tokio::test]
async fn pings_pass_between_the_frames_of_a_large_response() {
    let idle_timeout = Duration::from_millis(40);
    let server = Running::start(Config { idle_timeout, ..config() }).await;
    let mut frames = Frames::connect(&server.address, 1 << 30).await;
    assert!(frames.send(WINDOW_UPDATE, 0, 0, &(1_u32 << 30).to_be_bytes()).await);
    assert!(frames.get(1, FOREVER).await && frames.get(3, "/large").await);
    let [mut bytes, mut pings] = [0; 2];
    while bytes < 32 << 20 || pings < 3 {
        let frame = frames.frame().await.unwrap();
        if frame.kind == PING {
            pings += 1;
            assert!(frames.send(PING, 1, 0, &frame.payload).await);
        } else if frame.kind == DATA {
            assert!(frame.payload == vec![b'x'; frame.payload.len()]);
            bytes += frame.payload.len();
        }
    }
    assert_eq!(bytes, 32 << 20);
}
