//! Signals and the server.
#![cfg(unix)]

use std::io::Write;
use std::iter::once;
use std::net::{Shutdown, TcpStream};
use std::process::{Command, id};
use std::time::Duration;

use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Config, Description, Response, ServeError, Server, Service};
use socket2::SockRef;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::server::service::{Echo, config};
use crate::server::wire::{WAIT_TIMEOUT, Wire};

fn terminate() {
    let killed = Command::new("sh").args(["-c", &format!("kill -TERM {}", id())]).status().unwrap();
    assert!(killed.success());
}

/// Starts a server, sends it a signal during a request, and waits until it is stopping.
async fn ask_and_terminate() -> (Wire, JoinHandle<Result<(), ServeError>>) {
    let hour = Duration::from_secs(3600);
    let server =
        Server::new(Echo).config(Config { grace_timeout: hour, read_timeout: hour, ..config() });
    let handle = server.handle();
    let server = tokio::spawn(server.run());
    assert!(timeout(WAIT_TIMEOUT, handle.ready()).await.unwrap());
    let mut wire = Wire::connect(&handle.local_addr().unwrap().to_string()).await;
    wire.hold().await;
    terminate();
    timeout(WAIT_TIMEOUT, handle.stopping()).await.unwrap();
    (wire, server)
}

#[tokio::test]
async fn the_first_signal_lets_requests_end_and_the_second_does_not() {
    if doudou_test_support::ran_in_own_process() {
        return;
    }
    let (mut wire, server) = ask_and_terminate().await;
    // Gives a server that doesn't wait for requests the chance to end.
    tokio::time::sleep(Duration::from_millis(800)).await;
    let answer = wire.release().await;
    assert_eq!(
        (answer.status, answer.text(), answer.header("connection")),
        (200, "late", Some("close"))
    );
    assert!(wire.ends().await);
    timeout(WAIT_TIMEOUT, server).await.unwrap().unwrap().unwrap();

    let (mut wire, server) = ask_and_terminate().await;
    terminate();
    let end = timeout(WAIT_TIMEOUT, server).await.unwrap().unwrap();
    assert!(matches!(end, Err(ServeError::EndedAtOnce)), "{end:?}");
    assert!(wire.ends().await);
}

/// Lets the test supply each response.
#[derive(Clone)]
struct Held(mpsc::UnboundedSender<oneshot::Sender<Body>>);

impl Service for Held {
    // Selects the direct write.
    const SENDS_ONLY_JSON: bool = true;

    fn descriptions() -> impl Iterator<Item = Description> {
        once(Description { name: "Held", routes: &[], openapi: None, peer: false })
    }

    fn route(_: &Method, _: &str) -> Option<usize> {
        None
    }

    async fn call(self, _: Request<Body>) -> Response {
        let (sender, body) = oneshot::channel();
        self.0.send(sender).unwrap();
        Response::new(body.await.unwrap())
    }
}

#[tokio::test]
async fn a_direct_write_to_a_closed_connection_raises_no_sigpipe() {
    if doudou_test_support::ran_in_own_process() {
        return;
    }
    let mut sigpipe = signal(SignalKind::pipe()).unwrap();
    let (sender, mut requests) = mpsc::unbounded_channel();
    let host = "127.0.0.1".to_owned();
    let config = Config { host, port: 0, access_log: false, ..Config::default() };
    let bound = Server::new(Held(sender)).config(config).bind().await.unwrap();
    let mut client = TcpStream::connect(bound.local_addr()).unwrap();
    tokio::spawn(bound.serve(std::future::pending()));
    client.write_all(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
    let response = timeout(WAIT_TIMEOUT, requests.recv()).await.unwrap().unwrap();

    // After a FIN and a reset, even the first write fails with EPIPE.
    client.shutdown(Shutdown::Write).unwrap();
    SockRef::from(&client).set_linger(Some(Duration::ZERO)).unwrap();
    drop(client);
    assert!(response.send(Body::from("1")).is_ok());
    assert!(timeout(Duration::from_millis(500), sigpipe.recv()).await.is_err());
}
