//! The shortcuts on the path of a request: each saves work and changes no result.

use std::cell::Cell;
use std::convert::Infallible;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use doudou_rt::http::{Method, Request, Uri};
use doudou_rt::server::Incoming;
use doudou_rt::{Body, Config, Description, Response, Route, Server, Service, layer};
use futures_util::stream;
use http_body::Frame;
use http_body_util::{BodyExt, Empty, StreamBody};
use hyper_util::rt::TokioIo;
use tokio::io::AsyncReadExt;
use tokio::time::timeout;

use crate::server::http2::SETTINGS;
use crate::server::listed::{Posts, Users, find};
use crate::server::service::{Running, config, is_problem};
use crate::server::wire::{WAIT_TIMEOUT, Wire};

thread_local! {
    static LOOKUPS: Cell<usize> = const { Cell::new(0) };
}

/// Answers `/frames/1,20` with frames of these lengths, and counts its route lookups.
#[derive(Clone)]
struct Frames;

const ROUTES: &[Route] =
    &[Route::new("frames", "GET", "/frames/{lengths}").annotated(&[("timeout", "60s")])];

fn frames(lengths: &str) -> Vec<Bytes> {
    let mut bytes = (0..251).cycle();
    lengths
        .split(',')
        .map(|length| bytes.by_ref().take(length.parse().unwrap()).collect())
        .collect()
}

impl Service for Frames {
    const SENDS_ONLY_JSON: bool = true;

    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::once(Description { name: "Frames", routes: ROUTES, openapi: None, peer: false })
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        LOOKUPS.set(LOOKUPS.get() + 1);
        find(ROUTES, method, path)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let mut frames = frames(&request.uri().path()["/frames/".len()..]);
        if frames.len() == 1 {
            return Response::new(frames.remove(0).into());
        }
        let frames = frames.into_iter().map(Frame::data).map(Ok::<_, Infallible>);
        Response::new(Body::stream(StreamBody::new(stream::iter(frames))))
    }
}

#[tokio::test]
async fn metrics_layers_and_the_tuple_share_one_lookup() {
    let config = Config { manage_enable: true, ..config() };
    let server = Server::new((Users, (Posts, Frames))).layer(layer::timeout(WAIT_TIMEOUT));
    let server = Running::run(server.config(config)).await;
    LOOKUPS.set(0);
    assert_eq!(Wire::connect(&server.address).await.get("/frames/2").await.body, [0, 1]);
    assert_eq!(LOOKUPS.get(), 1);
}

/// Replaces the method of a POST request, and the path of any other.
#[derive(Clone)]
struct Rewrite<S>(S);

impl<S: tower_service::Service<Request<Incoming>>> tower_service::Service<Request<Incoming>>
    for Rewrite<S>
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = S::Future;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, mut request: Request<Incoming>) -> S::Future {
        if request.method() == Method::POST {
            *request.method_mut() = Method::DELETE;
        } else {
            *request.uri_mut() = Uri::from_static("/posts");
        }
        self.0.call(request)
    }
}

#[tokio::test]
async fn a_request_that_a_layer_changes_is_routed_again() {
    let server = Server::new((Users, Posts)).layer(tower_layer::layer_fn(Rewrite));
    let server = Running::run(server.config(config())).await;
    let mut wire = Wire::connect(&server.address).await;
    assert_eq!(wire.get("/users/1").await.text(), "Posts.list /posts");
    wire.request("POST", "/%75sers", "").await;
    assert_eq!(wire.answer().await.unwrap().text(), "Posts.clear /%75sers");
}

#[tokio::test]
async fn bodies_of_any_size_arrive_whole_with_both_write_strategies() {
    let server = Running::serve(Frames, config()).await;
    // The first connection copies responses. Its large ones make the second use vectored writes.
    for _ in 0..2 {
        let stream = TokioIo::new(Wire::connect(&server.address).await.stream);
        let (mut client, connection) = hyper::client::conn::http1::handshake(stream).await.unwrap();
        tokio::spawn(connection);
        for lengths in
            ["65535", "65536", "1", "65537", "65536,0", "1,0,131071,40000,40000", "900000"]
        {
            let request = Request::get(format!("/frames/{lengths}")).header("host", "test");
            let exchange = async {
                client.ready().await?;
                let request = request.body(Empty::<Bytes>::new()).unwrap();
                client.send_request(request).await?.collect().await
            };
            let body = timeout(WAIT_TIMEOUT, exchange).await.unwrap().unwrap().to_bytes();
            assert!(body == frames(lengths).concat(), "{lengths}");
        }
    }
}

#[tokio::test]
async fn a_split_http2_preface_is_recognised_but_only_at_the_start() {
    const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    let server = Running::start(config()).await;
    for at in 0..PREFACE.len() {
        let mut wire = Wire::connect(&server.address).await;
        wire.stream.set_nodelay(true).unwrap();
        wire.send(&PREFACE[..at]).await;
        // Lets the server read the first part alone.
        tokio::time::sleep(Duration::from_millis(2)).await;
        wire.send([&PREFACE[at..], &[0, 0, 0, SETTINGS, 0, 0, 0, 0, 0]].concat()).await;
        let acknowledgement = [0, 0, 0, SETTINGS, 1];
        let mut received = Vec::new();
        while !received.windows(5).any(|bytes| bytes == acknowledgement) {
            let count = timeout(WAIT_TIMEOUT, wire.stream.read_buf(&mut received)).await.unwrap();
            assert!(count.unwrap() > 0 && received.starts_with(&[0]), "{at}");
        }
    }
    let mut wire = Wire::connect(&server.address).await;
    wire.get("/ping").await;
    wire.send(&PREFACE[..18]).await;
    assert!(is_problem(&wire.answer().await.unwrap(), 400));
}
