//! Spans of an axum application.

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::routing::get;
use doudou_rt::{Description, Error, Peer, Response, Service, codec, layer, testing};
use http::{Method, Request};

use crate::otel::recorder::{Recorder, attribute};
use crate::otel::{PARENT, TRACE};

/// Responds with the `traceparent` of the request.
#[derive(Clone)]
struct Downstream;

impl Service for Downstream {
    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::empty()
    }

    fn route(_: &Method, _: &str) -> Option<usize> {
        None
    }

    async fn call(self, request: Request<doudou_rt::Body>) -> Response {
        let trace =
            request.headers().get("traceparent").map_or("", |value| value.to_str().unwrap());
        codec::reply(200, trace).unwrap()
    }
}

async fn call_downstream() -> String {
    tokio::task::yield_now().await;
    testing::client(Downstream).request(Method::GET).send::<_, Error>().await.unwrap()
}

#[tokio::test]
async fn the_trace_reaches_the_calls_of_the_handler_and_no_others() {
    let recorder = Recorder::default();
    let mut app: Router =
        Router::new().route("/a", get(call_downstream)).layer(layer::otel(recorder.tracer()));
    let request = Request::get("/a")
        .header("traceparent", format!("00-{TRACE}-{PARENT}-01"))
        .extension(Peer(([192, 0, 2, 1], 1).into()));
    let response =
        tower_service::Service::call(&mut app, request.body(Body::empty()).unwrap()).await;
    let sent = to_bytes(response.unwrap().into_body(), 1024).await.unwrap();

    let span = recorder.next().await;
    assert_eq!(sent, format!("00-{TRACE}-{}-01", span.span_context.span_id()));
    assert_eq!(attribute(&span, "url.path").unwrap(), "/a");
    assert_eq!(attribute(&span, "client.address").unwrap(), "192.0.2.1");
    assert_eq!(call_downstream().await, "");
}
