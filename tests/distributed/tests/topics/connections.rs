//! Streams over sockets.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use doudou_distributed_tests::dao::TABLES;
use doudou_distributed_tests::press::App;
use doudou_distributed_tests::press::api::{PressClient, PressServer, ROUTES};
use doudou_rt::db::Db;
use doudou_rt::{Config, Context, Server};
use futures_util::StreamExt as _;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::oneshot;

use super::{names, publish};
use crate::proxy::Proxy;

/// A server that stops when it is dropped.
struct Replica {
    address: SocketAddr,
    _stop: oneshot::Sender<()>,
}

impl Replica {
    async fn start(cancel_on_disconnect: bool) -> (Self, Db) {
        let db = Db::test_on("sqlite::memory:", TABLES).await;
        let write_timeout = Duration::from_millis(100);
        let config =
            Config { host: "127.0.0.1".to_owned(), port: 0, write_timeout, ..Config::default() };
        let server = Server::new(PressServer::new(App(db.clone()))).config(config);
        let bound = server.cancel_on_disconnect(cancel_on_disconnect).bind().await.unwrap();
        let address = bound.local_addr();
        let (stop, stopped) = oneshot::channel();
        tokio::spawn(bound.serve(async { stopped.await.unwrap_or_default() }));
        (Self { address, _stop: stop }, db)
    }

    /// Requests the notes of the key 1, and reads the head of the response.
    async fn open(&self, version: &str) -> TcpStream {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_recv_buffer_size(64 << 10).unwrap();
        let mut stream = socket.connect(self.address).await.unwrap();
        let request = format!("GET /notes/1 HTTP/{version}\r\nhost: a\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap().into());
        }
        assert!(head.contains("connection: close"), "{head}");
        assert_eq!(head.contains("chunked"), version == "1.1", "{head}");
        stream
    }
}

/// Reads until the server closes. The limit only keeps a broken run from hanging.
async fn rest(mut stream: TcpStream) -> String {
    let mut text = String::new();
    let all = tokio::time::timeout(Duration::from_mins(2), stream.read_to_string(&mut text));
    all.await.unwrap().unwrap();
    text
}

#[tokio::test]
async fn a_stream_has_the_framing_of_its_version_and_ends_at_a_shutdown() {
    let (replica, _db) = Replica::start(false).await;
    let chunked = replica.open("1.1").await;
    let mut plain = replica.open("1.0").await;
    plain.shutdown().await.unwrap();
    drop(replica);
    let text = rest(plain).await;
    assert!(!text.is_empty() && text.trim_start_matches("id: 0-0\n\n").is_empty(), "{text}");
    let chunks = rest(chunked).await;
    assert_eq!(chunks.split("9\r\nid: 0-0\n\n\r\n").skip(1).collect::<String>(), "0\r\n\r\n");
}

#[tokio::test]
async fn a_stream_can_be_cancelled_on_disconnect() {
    let (replica, _db) = Replica::start(true).await;
    let mut stream = replica.open("1.1").await;
    stream.read_u8().await.unwrap();
    stream.shutdown().await.unwrap();
    assert!(!rest(stream).await.ends_with("0\r\n\r\n"));
}

#[tokio::test]
async fn a_reader_that_has_stopped_is_cut_off() {
    let (replica, db) = Replica::start(false).await;
    let mut stream = replica.open("1.1").await;
    let name = "x".repeat(60_000);
    publish(&db, 1, &[&name]).await;
    stream.read_exact(&mut vec![0; name.len()]).await.unwrap();
    // The events fill the buffers of the system. Writes fail once the server has closed.
    crate::until("the cut-off", async || {
        publish(&db, 1, &[&name]).await;
        stream.write_all(b"\r\n").await.is_err()
    })
    .await;
}

#[tokio::test]
async fn a_client_resumes_after_the_deadline_of_its_context() {
    let (replica, db) = Replica::start(false).await;
    let proxy = Proxy::new(|_| false).await;
    proxy.lead_to(Some(replica.address));
    let request = doudou_rt::http::Request::builder().header("x-request-timeout", "3000");
    let mut parts = request.body(()).unwrap().into_parts().0;
    let press = PressClient::new(&proxy.url).unwrap();
    let context = Context::new(&ROUTES[0], &mut parts, ());
    let press = press.with_context(&context);
    let mut events = press.watch(1, None).await.unwrap();
    tokio::time::sleep_until(context.deadline().unwrap().into()).await;
    press.watch(1, None).await.unwrap_err();
    proxy.cut.notify_waiters();
    tokio::task::yield_now().await;
    publish(&db, 1, &["late"]).await;
    assert_eq!(names(&mut events, 1).await, ["late"]);
    assert_eq!(proxy.responses(), 2);
}

#[tokio::test]
async fn a_client_resumes_when_the_retry_after_of_a_429_has_passed() {
    const STREAM: &str = "200 OK\r\ncontent-type: text/event-stream\r\nx-stream-start: 1-a";
    const REFUSAL: &str = "429 Too Many Requests\r\nretry-after: 2";
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let press = PressClient::new(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
    let accept = async || {
        let mut socket = BufReader::new(listener.accept().await.unwrap().0);
        while socket.read_line(&mut String::new()).await.unwrap() > 2 {}
        socket
    };
    let response = |head, body| format!("HTTP/1.1 {head}\r\nconnection: close\r\n\r\n{body}");
    let server = async {
        accept().await.write_all(response(STREAM, "").as_bytes()).await.unwrap();
        let mut socket = accept().await;
        let limited_until = Instant::now() + Duration::from_secs(2);
        let mut refusals = 0;
        while Instant::now() < limited_until {
            socket.write_all(response(REFUSAL, "").as_bytes()).await.unwrap();
            drop(socket);
            refusals += 1;
            socket = accept().await;
        }
        socket.write_all(response(STREAM, "event: end\ndata:\n\n").as_bytes()).await.unwrap();
        refusals
    };
    let client = async { assert!(press.watch(1, None).await.unwrap().next().await.is_none()) };
    assert_eq!(tokio::join!(server, client).0, 1);
}
