//! The public layers in an axum application.

use std::future::pending;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::response::Response;
use axum::routing::post;
use doudou_rt::layer::{self, Rate};
use doudou_rt::{Peer, codec};
use tower_service::Service;

fn app() -> Router {
    Router::new().route("/", post(echo)).route("/slow", post(pending::<()>))
}

/// Reads the body as a generated server does.
async fn echo(request: Request) -> Result<String, doudou_rt::Response> {
    let (head, body) = request.into_parts();
    let bytes =
        codec::read(codec::BodyKind::BYTES, &head.headers, &mut doudou_rt::Body::new(body)).await;
    bytes.and_then(codec::from_text).map_err(codec::Rejection::into_response)
}

async fn send(app: &Router, head: http::request::Builder, body: impl Into<Body>) -> Response {
    app.clone().call(head.body(body.into()).unwrap()).await.unwrap()
}

fn root() -> http::request::Builder {
    Request::post("/")
}

async fn bytes(response: Response) -> bytes::Bytes {
    to_bytes(response.into_body(), usize::MAX).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn timeout() {
    let app = app().layer(layer::timeout(Duration::from_secs(1)));
    assert_eq!(send(&app, root(), "").await.status(), 200);
    assert_eq!(send(&app, Request::post("/slow"), "").await.status(), 504);
}

#[tokio::test]
async fn concurrency_limit() {
    let app = app().layer(layer::concurrency_limit(1));
    let unread = send(&app, root(), "a").await;
    assert_eq!(send(&app, root(), "").await.status(), 503);
    drop(unread);
    assert_eq!(send(&app, root(), "").await.status(), 200);
}

#[tokio::test]
async fn rate_limits() {
    let rate = Rate::new(1, Duration::from_secs(3600));
    let per_tenant =
        layer::rate_limit_per(rate, |request| request.headers().get("x-tenant").cloned());
    let caller = |id: u8| {
        root().header("x-tenant", u16::from(id)).extension(Peer(([192, 0, 2, id], 1).into()))
    };
    for (app, other, anonymous) in [
        (app().layer(layer::rate_limit(rate)), 429, 429),
        (app().layer(per_tenant), 200, 200),
        (app().layer(layer::rate_limit_per_client(rate)), 200, 500),
    ] {
        assert_eq!(bytes(send(&app, caller(1), "body").await).await, "body");
        assert_eq!(send(&app, caller(1), "").await.status(), 429);
        assert_eq!(send(&app, caller(2), "").await.status(), other);
        assert_eq!(send(&app, root(), "").await.status(), anonymous);
    }
}

#[cfg(feature = "compression")]
#[tokio::test]
async fn compression_and_decompression() {
    let app = app().layer(layer::decompression(5000)).layer(layer::compression());
    let text = "a".repeat(5000);
    let packed = send(&app, root().header("accept-encoding", "zstd"), text.clone()).await;
    let packed = bytes(packed).await;
    let head = || root().header("content-encoding", "zstd");
    assert_eq!(send(&app, head(), packed.repeat(2)).await.status(), 413);
    assert_eq!(bytes(send(&app, head(), packed).await).await, text);
}

#[cfg(feature = "cors")]
#[tokio::test]
async fn cors() {
    let app = app().layer(layer::cors(["https://example.org"]).unwrap());
    let response = send(&app, root().header("origin", "https://example.org"), "").await;
    assert_eq!(response.headers()["access-control-allow-origin"], "https://example.org");
}
