//! Other tower services on the server's port, and upgraded connections.

use std::io::ErrorKind;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::extract::Request;
use axum::http::{StatusCode, Uri};
use axum::routing::get;
use axum::{Extension, Router};
use doudou_rt::layer::{Rate, rate_limit};
use doudou_rt::{Config, Peer, Server};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::timeout;
use tower_layer::layer_fn;
use tower_service::Service;

use crate::server::service::{Echo, Running, config, is_problem};
use crate::server::wire::{WAIT_TIMEOUT, Wire};

/// Answers every request with its URI, its peer and its body.
fn mirror() -> Router {
    Router::new().fallback(async |uri: Uri, Extension(Peer(peer)), body: String| {
        assert_ne!(uri, "/broken");
        format!("{uri} {} {body}", peer.ip())
    })
}

#[tokio::test]
async fn the_fallback_gets_the_full_uri_of_every_path_without_a_route() {
    for (root, others) in [("", ["/", "/ping/x?a=b"]), ("/api", ["/ping", "/api/old?a=b"])] {
        let config =
            Config { route_root_path: root.parse().unwrap(), manage_enable: true, ..config() };
        let server = Running::run(Server::new(Echo).fallback(mirror()).config(config)).await;
        let mut wire = Wire::connect(&server.address).await;
        assert_eq!(wire.get(&format!("{root}/ping")).await.text(), "pong");
        wire.request("DELETE", &format!("{root}/ping"), "").await;
        assert!(is_problem(&wire.answer().await.unwrap(), 405));
        for path in others {
            wire.request("PUT", path, "content-length: 2\r\n").await;
            wire.send("hi").await;
            let answer = wire.answer().await.unwrap();
            assert_eq!(answer.text(), format!("{path} 127.0.0.1 hi"));
            assert!(answer.header("x-request-id").is_some());
        }
        assert!(is_problem(&wire.get("/broken").await, 500));
        wire.send(format!("GET {root}/go-doudou/prometheus HTTP/1.1\r\nhost: localhost\r\n\r\n"))
            .await;
        let metrics = wire.answer().await.unwrap();
        assert!(metrics.text().contains(r#"http_requests_total{method="any",path="unmatched"} 4"#));
        wire.request("GET", "/other", "host: second\r\n").await;
        assert!(is_problem(&wire.answer().await.unwrap(), 400));
    }
}

#[tokio::test]
async fn layers_and_the_body_limit_apply_whatever_the_order() {
    let new = || Server::new(Echo).config(Config { body_limit: 1, ..config() });
    let limit = || rate_limit(Rate::per_minute(1).burst(1));
    for server in [new().layer(limit()).fallback(mirror()), new().fallback(mirror()).layer(limit())]
    {
        let server = Running::run(server).await;
        let mut wire = Wire::connect(&server.address).await;
        wire.request("PUT", "/other", "content-length: 2\r\n").await;
        assert_eq!(wire.answer().await.unwrap().status, 400);
        assert_eq!(Wire::connect(&server.address).await.get("/other").await.status, 429);
    }
}

#[tokio::test]
async fn the_management_port_has_no_fallback() {
    let config = Config { manage_enable: true, manage_port: Some(0), ..config() };
    let server = Running::run(Server::new(Echo).fallback(mirror()).config(config)).await;
    let mut wire = Wire::connect(&server.handle.manage_addr().unwrap().to_string()).await;
    assert!(is_problem(&wire.get("/other").await, 404));
}

#[tokio::test]
async fn the_fallback_never_answers_a_misdirected_health_check() {
    let enabled = || Config { manage_enable: true, ..config() };
    for config in [
        Config { manage_port: Some(0), ..enabled() },
        Config { route_root_path: "/api".parse().unwrap(), ..enabled() },
    ] {
        let server = Running::run(Server::new(Echo).fallback(mirror()).config(config)).await;
        let mut wire = Wire::connect(&server.address).await;
        assert!(is_problem(&wire.get("/go-doudou/health/ready").await, 404));
    }
}

/// Replaces `old` with `new` in each URI.
#[derive(Clone)]
struct Rename<S>(S);

impl<B, S: Service<Request<B>>> Service<Request<B>> for Rename<S> {
    type Response = S::Response;
    type Error = S::Error;
    type Future = S::Future;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, mut request: Request<B>) -> S::Future {
        *request.uri_mut() = request.uri().to_string().replace("old", "new").parse().unwrap();
        self.0.call(request)
    }
}

#[tokio::test]
async fn the_fallback_sees_the_path_that_a_layer_has_rewritten() {
    let config = Config { route_root_path: "/api".parse().unwrap(), ..config() };
    let server = Server::new(Echo).fallback(mirror()).layer(layer_fn(Rename)).config(config);
    let server = Running::run(server).await;
    let mut wire = Wire::connect(&server.address).await;
    for path in ["/old", "/api/old?a", "/api/a?old", "/api", "/a%70i/a"] {
        assert_eq!(wire.get(path).await.text(), path.replace("old", "new") + " 127.0.0.1 ");
    }
}

/// Starts a server, and returns the client's and the application's end of an upgraded connection.
async fn upgraded(config: Config) -> (Running, Wire, TokioIo<Upgraded>) {
    let (server, wire, socket) =
        request_upgrade(config, "upgrade", StatusCode::SWITCHING_PROTOCOLS).await;
    (server, wire, socket.unwrap())
}

async fn request_upgrade(
    config: Config,
    connection: &str,
    status: StatusCode,
) -> (Running, Wire, hyper::Result<TokioIo<Upgraded>>) {
    let (sender, mut upgrades) = unbounded_channel();
    let accept = async move |request: Request| {
        sender.send(hyper::upgrade::on(request)).unwrap();
        (status, [("connection", "upgrade"), ("upgrade", "raw")])
    };
    let router = Router::new().route("/raw", get(accept));
    let server = Running::run(Server::new(Echo).fallback(router).config(config)).await;
    let mut wire = Wire::connect(&server.address).await;
    wire.request("GET", "/raw", &format!("connection: {connection}\r\nupgrade: raw\r\n")).await;
    assert_eq!(wire.answer().await.unwrap().status, status);
    (server, wire, upgrades.recv().await.unwrap().await.map(TokioIo::new))
}

#[tokio::test]
async fn the_socket_of_a_refused_upgrade_is_unusable() {
    let (_server, _wire, socket) =
        request_upgrade(config(), "upgrade, close", StatusCode::FORBIDDEN).await;
    let mut socket = match socket {
        Ok(socket) => socket,
        // From version 1.13 on, hyper itself keeps the socket from the handler.
        Err(error) => return assert!(error.is_canceled(), "{error}"),
    };
    assert_eq!(socket.write_u8(0).await.unwrap_err().kind(), ErrorKind::ConnectionAborted);
    assert_eq!(socket.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionAborted);
}

#[tokio::test]
async fn an_upgraded_connection_outlives_the_idle_timeout() {
    let idle_timeout = Duration::from_millis(50);
    let (server, mut wire, mut socket) = upgraded(Config { idle_timeout, ..config() }).await;
    // The idle timeout, and the time for which a closing connection lingers.
    tokio::time::sleep(Duration::from_millis(2500)).await;
    wire.send("a").await;
    assert_eq!(socket.read_u8().await.unwrap(), b'a');
    // The server must not take this for an error response of hyper.
    socket.write_all(b"HTTP/1.1 400 Text\r\n\r\n").await.unwrap();
    assert_eq!(wire.answer().await.unwrap().status, 400);
    drop(server);
}

#[tokio::test]
async fn an_upgraded_connection_counts_until_it_is_dropped() {
    let (server, _wire, socket) = upgraded(Config { max_connections: 1, ..config() }).await;
    let mut second = Wire::connect(&server.address).await;
    second.request("GET", "/ping", "").await;
    assert!(timeout(Duration::from_millis(200), second.answer()).await.is_err());
    drop(socket);
    assert_eq!(second.answer().await.unwrap().text(), "pong");
}

#[tokio::test]
async fn a_shutdown_lets_an_upgraded_connection_write_and_then_closes_it() {
    let config = Config { grace_timeout: WAIT_TIMEOUT * 2, ..config() };
    let (mut server, mut wire, mut socket) = upgraded(config).await;
    server.stop();
    server.handle.stopping().await;
    socket.write_u8(b'z').await.unwrap();
    assert_eq!(wire.stream.read_u8().await.unwrap(), b'z');
    let error = timeout(WAIT_TIMEOUT, socket.read_u8()).await.unwrap().unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionAborted);
    server.end().await;
}

#[tokio::test]
async fn the_write_timeout_applies_to_an_upgraded_connection() {
    let config = Config { write_timeout: Duration::from_millis(50), ..config() };
    let (_server, _wire, mut socket) = upgraded(config).await;
    let written =
        timeout(WAIT_TIMEOUT, tokio::io::copy(&mut tokio::io::repeat(0), &mut socket)).await;
    assert_eq!(written.unwrap().unwrap_err().kind(), ErrorKind::ConnectionAborted);
}
