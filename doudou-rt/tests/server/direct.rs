//! The shortcut to generated services, and the settings and requests that must not take it.

use doudou_rt::codec::{self, BodyKind, Lookup};
use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Config, Context, Description, Response, Route, Server, Service};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tracing::Level;

use crate::log::Log;
use crate::server::service::{Running, config, is_problem};
use crate::server::wire::{Answer, Wire};

const ROUTES: &[Route] = &[
    Route::new("read", "POST", "/read"),
    Route::new("any", "GET", "/{*rest}"),
    Route::new("panic", "GET", "/panic/{value}"),
];
static LOOKUP: Lookup = Lookup::new(ROUTES);

/// Responds with the client's address and the request id. Panics for a path below `/panic/`.
#[derive(Clone)]
struct Generated;

impl Service for Generated {
    const IS_GENERATED: bool = true;

    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::once(Description { name: "Any", routes: ROUTES, openapi: None, peer: true })
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        LOOKUP.route(method, path)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let (mut parts, mut body) = request.into_parts();
        if let Some(value) = parts.uri.path().strip_prefix("/panic/") {
            panic!("found {value}");
        }
        if let Err(rejection) = codec::read(BodyKind::BYTES, &parts.headers, &mut body).await {
            return rejection.into_response();
        }
        let context = Context::new(&ROUTES[0], &mut parts, ());
        let peer = context.peer().unwrap().ip();
        let id = context.request_id().unwrap();
        Response::new(format!("{peer} {id}").into())
    }
}

async fn get(server: &Running, path: &str, headers: &str) -> Answer {
    let mut wire = Wire::connect(&server.address).await;
    wire.request("GET", path, headers).await;
    wire.answer().await.unwrap()
}

#[tokio::test]
async fn a_request_has_its_peer_an_id_and_metrics() {
    let server = Running::serve(Generated, Config { manage_enable: true, ..config() }).await;
    assert_eq!(get(&server, "/a", "x-request-id: r-1\r\n").await.text(), "127.0.0.1 r-1");
    let answer = get(&server, "/b", "").await;
    assert_eq!(answer.text(), format!("127.0.0.1 {}", answer.header("x-request-id").unwrap()));
    // The catch-all route also matches this path.
    let metrics = get(&server, "/go-doudou/prometheus", "").await;
    let count = r#"http_requests_total{method="GET",path="/{*rest}"} 2"#;
    assert!(metrics.text().contains(count), "{}", metrics.text());
}

#[tokio::test]
async fn settings_add_their_steps() {
    let trusted_proxies = vec!["127.0.0.1".parse().unwrap()];
    for (config, expected) in [
        (Config { route_root_path: "/api".parse().unwrap(), ..config() }, "\"status\":404"),
        (Config { trusted_proxies, ..config() }, "192.0.2.1"),
        (Config { manage_enable: true, manage_port: Some(0), ..config() }, "\"status\":404"),
    ] {
        let mut server = Running::serve(Generated, config).await;
        if let Some(address) = server.handle.manage_addr() {
            server.address = address.to_string();
        }
        let answer = get(&server, "/a", "x-forwarded-for: 192.0.2.1\r\n").await;
        assert!(answer.text().contains(expected), "{expected} in {}", answer.text());
    }
}

#[tokio::test]
async fn layers_run() {
    let replace = axum::middleware::map_response(|_: Response| async { "replaced" });
    let server = Running::run(Server::new(Generated).layer(replace).config(config())).await;
    assert_eq!(get(&server, "/a", "").await.text(), "replaced");
}

#[tokio::test]
async fn the_access_log_is_written() {
    let log = Log::collect(Level::INFO);
    let server = Running::serve(Generated, Config { access_log: true, ..config() }).await;
    get(&server, "/a", "").await;
    assert_eq!(log.wait_for("doudou_rt::access", 1).await[0]["operation"], "any");
}

#[tokio::test]
async fn a_panic_is_logged_without_secrets() {
    for (secret, path, headers, expected) in [
        ("key", "/panic/s3cret", "", "found s3cret"),
        ("key", "/panic/s3cret?key=s3cret", "", "found ***"),
        ("key", "/panic/s3cret", "key: s3cret\r\n", "found ***"),
        ("accept", "/panic/s3cret", "accept: s3cret\r\n", "found ***"),
        ("value", "/panic/s3cret", "", "found ***"),
    ] {
        let log = Log::collect(Level::ERROR);
        let config = Config { log_redact: vec![secret.to_owned()], ..config() };
        let server = Running::serve(Generated, config).await;
        assert!(is_problem(&get(&server, path, headers).await, 500));
        let events = log.wait_for("doudou_rt::server::pipeline", 1).await;
        assert_eq!(events[0]["error"], expected, "{secret} in {path} {headers}");
    }
}

#[tokio::test]
async fn bad_heads_and_large_bodies_are_refused() {
    let server = Running::serve(Generated, Config { body_limit: 4, ..config() }).await;
    for (rest, status) in [
        ("host: a\r\ncontent-length: 4\r\n\r\n1234", 200),
        ("host: a\r\ncontent-length: 5\r\n\r\n12345", 413),
        ("\r\n", 400),
        ("host: a\r\nhost: b\r\n\r\n", 400),
        ("host: a\r\nx-doudou-callee: 1\r\n\r\n", 421),
        // hyper refuses this head, but its substitute has a host and a route.
        (&format!("host: a\r\n{}\r\n", "b: c\r\n".repeat(100)), 431),
        ("host: a\r\ntransfer-encoding: gzip, chunked\r\n\r\n0\r\n\r\n", 501),
    ] {
        let mut wire = Wire::connect(&server.address).await;
        wire.send(format!("POST /read HTTP/1.1\r\n{rest}")).await;
        assert_eq!(wire.answer().await.unwrap().status, status, "{rest:?}");
    }
}

#[tokio::test]
async fn the_head_limit_applies_to_http2_with_a_host_header() {
    let server = Running::serve(Generated, Config { header_limit: 8192, ..config() }).await;
    let io = TokioIo::new(Wire::connect(&server.address).await.stream);
    let (mut sender, connection) =
        hyper::client::conn::http2::handshake(TokioExecutor::new(), io).await.unwrap();
    tokio::spawn(connection);
    for (size, status) in [(1, 200), (9000, 431)] {
        let request = Request::get("http://a/a").header("host", "a").header("b", "c".repeat(size));
        let response = sender.send_request(request.body(Body::empty()).unwrap()).await.unwrap();
        assert_eq!(response.status(), status);
    }
}

#[tokio::test]
async fn a_request_is_recorded_with_its_route_and_status() {
    let server = Server::new(Generated).config(Config { manage_enable: true, ..config() });
    let server = Running::run(server.record(true)).await;
    for (path, status) in [("/a", 200), ("/panic/a", 500)] {
        get(&server, path, &format!("x-request-id: r-{status}\r\n")).await;
        let found = get(&server, &format!("/go-doudou/requests.json?show=r-{status}"), "").await;
        let found: serde_json::Value = serde_json::from_slice(found.text().as_bytes()).unwrap();
        assert_eq!(found["request"]["status"], status, "{found}");
        assert!(found["request"]["route"].as_str().unwrap().starts_with("GET /"), "{found}");
    }
}

#[tokio::test]
async fn the_second_path_of_the_readiness_check_precedes_a_route_with_parameters() {
    let server = Server::new(Generated).config(config()).ready_path("/actuator/health");
    let server = Running::run(server).await;
    assert_eq!(get(&server, "/actuator/health", "").await.text(), r#"{"status":"UP"}"#);
    assert!(get(&server, "/actuator/other", "").await.text().starts_with("127.0.0.1"));
}
