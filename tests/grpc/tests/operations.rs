//! Metrics, health, reflection, and callers that leave.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use doudou_test_support::program::WAIT_TIMEOUT;
use futures_util::stream::{self, StreamExt as _};
use http_body_util::{BodyStream, Empty, StreamBody};
use reqwest::RequestBuilder;
use tonic::Code;

use crate::sink::{Call as _, Sink, encode, field, frame};

#[tokio::test]
async fn metrics_count_each_call_once_with_its_route_and_inner_status() {
    let sink = Sink::start(&[]);
    sink.rpc("Answer", r#"{"status":201}"#).call().await.is(Code::Ok);
    sink.rpc("Answer", r#"{"status":409}"#).call().await.is(Code::AlreadyExists);
    sink.rpc("Answer", r#"{"status":500}"#).call().await.is(Code::Internal);
    sink.raw("Answer", &[0xff]).call().await.is(Code::InvalidArgument);
    let slow = sink.rpc("Slow", r#"{"millis":600000}"#).header("grpc-timeout", "1S");
    slow.call().await.is(Code::DeadlineExceeded);
    let metrics = sink.page("/go-doudou/prometheus").await;
    let counted = metrics.lines().filter(|line| line.starts_with("response_status"));
    let expected =
        [201, 400, 409, 500, 504].map(|code| format!(r#"response_status{{status="{code}"}} 1"#));
    assert_eq!(counted.filter(|line| !line.ends_with(" 0")).collect::<Vec<_>>(), expected);
    assert!(
        metrics.contains(r#"http_requests_total{method="POST",path="/answer"} 4"#),
        "{metrics}"
    );
    let recorded = sink.page("/go-doudou/requests.json?status=409").await;
    assert!(recorded.contains("/answer"), "{recorded}");
}

#[tokio::test]
async fn the_server_ends_a_stream_at_its_deadline() {
    let sink = Sink::start(&[]);
    let endless = sink.rpc("Count", r#"{"then":"THEN_WAIT"}"#).header("grpc-timeout", "1S");
    endless.call().await.is(Code::DeadlineExceeded);
}

#[tokio::test]
async fn the_deadline_also_ends_a_message_that_never_arrives() {
    let sink = Sink::start(&[("GDD_READ_TIMEOUT", "1h")]);
    for name in ["Answer", "Count"] {
        let silence = BodyStream::new(Empty::<&[u8]>::new()).chain(stream::pending());
        let request = sink.rpc(name, "{}").body(reqwest::Body::wrap(StreamBody::new(silence)));
        request.header("grpc-timeout", "100m").call().await.is(Code::DeadlineExceeded);
    }
}

#[tokio::test]
async fn the_case_of_a_content_type_is_ignored() {
    let sink = Sink::start(&[]);
    let request = sink.http("POST", "/sink.v1.SinkService/Answer").body(r#"{"status":201}"#);
    let response = request.header("content-type", "Application/JSON").send().await.unwrap();
    assert_eq!(response.status(), 200);
    let unknown = sink.http("POST", "/sink.v1.SinkService/Unknown");
    unknown.header("content-type", "Application/GRPC").call().await.is(Code::Unimplemented);
}

#[tokio::test]
async fn health_follows_readiness() {
    let sink = Sink::start(&[]);
    let serving = frame(0, &[8, 1]);
    let not_serving = frame(0, &[8, 2]);
    let check =
        |name: &str| sink.at("/grpc.health.v1.Health/Check", &field(1, name.as_bytes())).call();
    for name in ["", "sink.v1.SinkService", "liveness"] {
        assert_eq!(check(name).await.frames, serving);
    }
    check("other").await.is(Code::NotFound);

    let mut watch = sink.at("/grpc.health.v1.Health/Watch", &[]).send().await.unwrap();
    assert_eq!(watch.chunk().await.unwrap().unwrap(), serving);
    std::fs::write(sink.home.join("unready"), "").unwrap();
    assert_eq!(watch.chunk().await.unwrap().unwrap(), not_serving);
    assert_eq!(check("").await.frames, not_serving);
    assert_eq!(check("liveness").await.frames, serving);

    let without = Sink::start(&[("GDD_HEALTH_ENABLE", "off")]);
    without.at("/grpc.health.v1.Health/Check", &[]).call().await.is(Code::Unimplemented);
}

#[tokio::test]
async fn a_stopping_server_is_not_serving_but_answers() {
    let sink = Sink::start(&[("GDD_SHUTDOWN_DELAY", "10m")]);
    sink.program.signal("TERM");
    let start = Instant::now();
    while sink.at("/grpc.health.v1.Health/Check", &[]).call().await.frames != frame(0, &[8, 2]) {
        assert!(start.elapsed() < WAIT_TIMEOUT);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    sink.rpc("Form", "{}").call().await.is(Code::Ok);
}

pub fn list_services(sink: &Sink) -> RequestBuilder {
    sink.at("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", &field(7, &[]))
}

#[tokio::test]
async fn reflection_has_the_access_rules_of_the_management_pages() {
    let local = Sink::start(&[("GDD_TRUSTED_PROXIES", "127.0.0.1")]);
    let answer = list_services(&local).call().await.is(Code::Ok);
    assert!(String::from_utf8_lossy(&answer.frames).contains("sink.v1.SinkService"));
    let forwarded = list_services(&local).header("x-forwarded-for", "192.0.2.1");
    forwarded.call().await.is(Code::PermissionDenied);

    let locked = Sink::start(&[("GDD_MANAGE_USER", "ada"), ("GDD_MANAGE_PASS", "sesame")]);
    list_services(&locked).call().await.is(Code::Unauthenticated);
    for (password, code) in [("wrong", Code::Unauthenticated), ("sesame", Code::Ok)] {
        list_services(&locked).basic_auth("ada", Some(password)).call().await.is(code);
    }
    for variable in [("GDD_MANAGE_ENABLE", "off"), ("GDD_MANAGE_PORT", "0")] {
        let sink = Sink::start(&[variable]);
        list_services(&sink).call().await.is(Code::Unimplemented);
    }
}

/// The protocols have no heartbeat whose failure would show it.
#[test]
fn a_silent_stream_is_dropped_when_its_http1_client_leaves() {
    let mut sink = Sink::start(&[]);
    for protocol in ["grpc-web", "connect"] {
        let json = format!(r#"{{"name":"{protocol}","to":1,"then":"THEN_WAIT"}}"#);
        let body = frame(0, &encode("Count", &json));
        let head = format!(
            "POST /sink.v1.SinkService/Count HTTP/1.1\r\nhost: localhost\r\n\
             content-type: application/{protocol}+proto\r\ncontent-length: {}\r\n\r\n",
            body.len()
        );
        let mut socket = TcpStream::connect(&sink.address).unwrap();
        socket.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
        socket.write_all(&[head.as_bytes(), &body].concat()).unwrap();
        // Unread bytes would turn the close into a reset, which is easier to notice.
        let first = [frame(0, &field(2, b"0")), b"\r\n".into()].concat();
        let mut received = Vec::new();
        while !received.ends_with(&first) {
            let mut byte = [0];
            socket.read_exact(&mut byte).unwrap();
            received.extend(byte);
        }
        let dropped = format!("dropped {protocol}");
        assert!(!sink.program.log().contains(&dropped));
        drop(socket);
        sink.program.wait_for_log(&dropped);
    }
}
