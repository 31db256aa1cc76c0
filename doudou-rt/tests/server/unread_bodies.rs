//! A response that precedes the end of its request's body keeps the connection, or says that it won't.

use std::time::Duration;

use doudou_rt::Config;
use tokio::time::sleep;

use super::service::{Running, config};
use super::wire::Wire;

/// The paths that read no body, or none above the limit, with their statuses.
const REFUSALS: [(&str, u16); 3] = [("/nowhere", 404), ("/echo", 413), ("/go-doudou/nowhere", 404)];

async fn server() -> Running {
    Running::start(Config { body_limit: 100, manage_enable: true, ..config() }).await
}

/// Returns the framing header and the bytes of a body, with a length or in chunks.
fn bodies(size: usize) -> [(String, String); 2] {
    let half = "x".repeat(size / 2);
    let chunk = format!("{:x}\r\n{half}\r\n", half.len());
    [
        (format!("Content-Length: {size}\r\n"), half.repeat(2)),
        ("Transfer-Encoding: chunked\r\n".to_owned(), chunk.repeat(2) + "0\r\n\r\n"),
    ]
}

/// Reads a response, and checks that its connection does what it says. Returns whether that is kept.
async fn is_kept(wire: &mut Wire, status: u16) -> bool {
    let answer = wire.answer().await.unwrap();
    assert_eq!(answer.status, status);
    if answer.header("connection") == Some("close") {
        assert!(wire.ends().await);
        return false;
    }
    assert_eq!(wire.get("/ping").await.text(), "pong");
    true
}

#[tokio::test]
async fn timed_a_small_body_keeps_its_connection_although_it_arrives_late() {
    let server = server().await;
    let mut wire = Wire::connect(&server.address).await;
    for (path, status) in REFUSALS {
        for (framing, body) in [200, 60_000].into_iter().flat_map(bodies) {
            wire.request("POST", path, &framing).await;
            sleep(Duration::from_millis(20)).await;
            wire.send(&body).await;
            assert!(is_kept(&mut wire, status).await, "{path} {framing}");
        }
    }
}

#[tokio::test]
async fn a_body_that_was_read_keeps_its_connection() {
    let server = server().await;
    let mut wire = Wire::connect(&server.address).await;
    for (framing, body) in bodies(100) {
        wire.request("POST", "/echo", &framing).await;
        wire.send(&body).await;
        assert!(is_kept(&mut wire, 200).await, "{framing}");
    }
}

#[tokio::test]
async fn a_large_body_gets_its_response_with_connection_close() {
    let server = server().await;
    for (path, status) in REFUSALS {
        for (framing, body) in bodies(300_000) {
            let mut wire = Wire::connect(&server.address).await;
            wire.request("POST", path, &framing).await;
            wire.send(&body).await;
            assert!(!is_kept(&mut wire, status).await, "{path} {framing}");
        }
    }
}

#[tokio::test]
async fn a_body_that_never_comes_gets_its_response_with_connection_close() {
    let server = server().await;
    for (path, status) in REFUSALS {
        for framing in
            ["Content-Length: 200\r\n", "Content-Length: 200\r\nExpect: 100-continue\r\n"]
        {
            let mut wire = Wire::connect(&server.address).await;
            wire.request("POST", path, framing).await;
            assert!(!is_kept(&mut wire, status).await, "{path} {framing}");
        }
    }
}
