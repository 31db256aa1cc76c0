//! Signals and the server.
#![cfg(unix)]

use std::io::{Read, Write};
use std::iter::once;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::{Command, id};
use std::time::{Duration, Instant};

use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Config, Description, Response, ServeError, Server, Service};
use socket2::SockRef;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

#[derive(Clone)]
struct Slow;

impl Service for Slow {
    fn descriptions() -> impl Iterator<Item = Description> {
        once(Description { name: "Slow", routes: &[], openapi: None, peer: false })
    }

    fn route(_: &Method, _: &str) -> Option<usize> {
        None
    }

    async fn call(self, request: Request<Body>) -> Response {
        let millis = request.uri().path()[1..].parse().unwrap();
        tokio::time::sleep(Duration::from_millis(millis)).await;
        Response::new(Body::from("late"))
    }
}

const PATIENCE: Duration = Duration::from_secs(20);

fn terminate() {
    let killed = Command::new("sh").args(["-c", &format!("kill -TERM {}", id())]).status().unwrap();
    assert!(killed.success());
}

/// Starts the server and sends it `signals` signals during a request that takes `millis`
/// milliseconds. Returns the response, the shutdown duration and the result of `run`.
fn ask_and_terminate(millis: u64, signals: usize) -> (String, Duration, Result<(), ServeError>) {
    let free = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let config = Config { host: "127.0.0.1".to_owned(), port: free.port(), ..Config::default() };
    let server = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
        runtime.block_on(Server::new(Slow).config(config).run())
    });
    let start = Instant::now();
    let mut stream = loop {
        match TcpStream::connect(free) {
            Ok(stream) => break stream,
            Err(_) if start.elapsed() < PATIENCE => std::thread::sleep(Duration::from_millis(10)),
            Err(error) => panic!("the server doesn't start: {error}"),
        }
    };
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    write!(stream, "GET /{millis} HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
    std::thread::sleep(Duration::from_millis(200));
    let start = Instant::now();
    for _ in 0..signals {
        terminate();
        // Signals sent without a pause would be coalesced.
        std::thread::sleep(Duration::from_millis(100));
    }
    let mut answer = String::new();
    // Treat a reset as a closed connection.
    let _ = stream.read_to_string(&mut answer);
    let end = server.join().unwrap();
    (answer, start.elapsed(), end)
}

#[test]
fn the_first_signal_lets_requests_end_and_the_second_does_not() {
    if doudou_test_support::ran_in_own_process() {
        return;
    }
    let (answer, _, end) = ask_and_terminate(1_000, 1);
    assert!(end.is_ok(), "{end:?}");
    assert!(answer.starts_with("HTTP/1.1 200 OK\r\n"), "{answer}");
    assert!(answer.contains("connection: close\r\n"), "{answer}");
    assert!(answer.ends_with("\r\n\r\nlate"), "{answer}");

    let (answer, time, end) = ask_and_terminate(60_000, 2);
    assert!(matches!(end, Err(ServeError::EndedAtOnce)), "{end:?}");
    assert_eq!(answer, "");
    assert!(time < Config::default().grace_timeout, "{time:?}");
}

/// Lets the test supply each response.
#[derive(Clone)]
struct Held(mpsc::UnboundedSender<oneshot::Sender<Body>>);

impl Service for Held {
    // Selects the direct write.
    const SENDS_ONLY_JSON: bool = true;

    fn descriptions() -> impl Iterator<Item = Description> {
        Slow::descriptions()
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
    let response = timeout(PATIENCE, requests.recv()).await.unwrap().unwrap();

    // After a FIN and a reset, even the first write fails with EPIPE.
    client.shutdown(Shutdown::Write).unwrap();
    SockRef::from(&client).set_linger(Some(Duration::ZERO)).unwrap();
    drop(client);
    assert!(response.send(Body::from("1")).is_ok());
    assert!(timeout(Duration::from_millis(500), sigpipe.recv()).await.is_err());
}
