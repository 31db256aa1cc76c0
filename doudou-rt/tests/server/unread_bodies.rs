//! A response that precedes the end of its request's body keeps the connection, or says that it won't.

use std::time::Duration;

use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Config, Description, Response, Service};
use http_body_util::BodyExt as _;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::service::{Echo, Running, config};
use super::wire::{WAIT_TIMEOUT, Wire};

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

#[tokio::test]
async fn a_client_of_http_1_0_is_not_told_to_keep_a_closing_connection() {
    let server = server().await;
    let mut wire = Wire::connect(&server.address).await;
    let head = "POST /nowhere HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: 300000\r\n\r\n";
    wire.send(head).await;
    assert!(!is_kept(&mut wire, 404).await);
}

/// Accepts every upload at once, and reads it afterwards.
#[derive(Clone)]
struct Inbox(mpsc::UnboundedSender<usize>);

impl Service for Inbox {
    fn descriptions() -> impl Iterator<Item = Description> {
        Echo::descriptions()
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        Echo::route(method, path)
    }

    async fn call(self, request: Request<Body>) -> Response {
        if request.method() == Method::GET {
            return Echo.call(request).await;
        }
        tokio::spawn(async move {
            let body = request.into_body().collect().await.unwrap();
            self.0.send(body.to_bytes().len()).unwrap();
        });
        Response::default()
    }
}

#[tokio::test]
async fn an_accepted_body_can_be_read_after_the_response() {
    let (sender, mut received) = mpsc::unbounded_channel();
    let server = Running::serve(Inbox(sender), config()).await;
    let mut wire = Wire::connect(&server.address).await;
    for (framing, body) in bodies(300_000) {
        wire.request("POST", "/echo", &framing).await;
        // At this header, clients stop sending.
        assert_eq!(wire.answer().await.unwrap().header("connection"), None);
        wire.send(&body).await;
        assert_eq!(timeout(WAIT_TIMEOUT, received.recv()).await, Ok(Some(300_000)));
        assert_eq!(wire.get("/ping").await.text(), "pong");
    }
}
