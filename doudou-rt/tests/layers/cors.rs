//! Cross-origin requests.

use doudou_rt::http::header::ETAG;
use doudou_rt::{Config, Server, layer};

use crate::layers::service::{Running, Shown, config};

#[tokio::test]
async fn the_pages_of_an_origin_may_call_and_others_may_not() {
    let cors = layer::cors(["https://app.example.org", "http://localhost:8080"]).unwrap();
    let server = Server::new(Shown::default()).layer(layer::concurrency_limit(9)).layer(cors);
    let server = Running::serve(server.config(config())).await;
    let mut client = server.client().await;
    for (origin, is_allowed) in [
        ("https://app.example.org", true),
        ("http://localhost:8080", true),
        ("https://evil.org", false),
    ] {
        let allowed = is_allowed.then_some(origin);
        let answer = client.get("/show/x", &[("origin", origin)]).await;
        assert_eq!(answer.status, 200);
        assert_eq!(answer.header("access-control-allow-origin"), allowed);
        let exposed = answer.header("access-control-expose-headers").unwrap();
        assert!(exposed.contains("x-request-id"), "{exposed}");

        let preflight = [
            ("origin", origin),
            ("access-control-request-method", "PUT"),
            ("access-control-request-headers", "x-tenant"),
        ];
        let answer = client.request("OPTIONS", "/echo", &preflight, "").await;
        assert_eq!(answer.status, 200);
        assert_eq!(answer.header("access-control-allow-origin"), allowed);
        assert_eq!(answer.header("access-control-allow-headers"), Some("x-tenant"));
        let methods = answer.header("access-control-allow-methods").unwrap();
        assert!(methods.contains("PUT"), "{methods}");
        assert_eq!(answer.header("access-control-allow-credentials"), None);
    }
}

#[tokio::test]
async fn all_origins_may_be_let_in() {
    let server = Server::new(Shown::default()).layer(layer::cors(["*"]).unwrap()).config(config());
    let server = Running::serve(server).await;
    let answer = server.client().await.get("/show/x", &[("origin", "https://any.org")]).await;
    assert_eq!(answer.header("access-control-allow-origin"), Some("*"));
}

#[tokio::test]
async fn panics_and_refusals_pass_the_layers_and_no_layer_can_lift_a_refusal() {
    let origin = "https://app.example.org";
    let config = Config { route_root_path: "/api".parse().unwrap(), ..config() };
    let server = Server::new(Shown::default()).layer(layer::cors([origin]).unwrap());
    let server = Running::serve(server.config(config)).await;
    let cookie = "x".repeat(70_000);
    // The handler of `/wait` would never respond.
    for (method, path, header, status) in [
        ("GET", "/api/panic", ("a", "b"), 500),
        ("GET", "/wait", ("a", "b"), 404),
        ("GET", "/wait", ("host", "second"), 400),
        ("GET", "/wait", ("cookie", &cookie), 431),
        ("POST", "/api/echo", ("transfer-encoding", "gzip, chunked"), 501),
        ("OPTIONS", "/api/echo", ("host", "second"), 400),
    ] {
        let answer =
            server.client().await.request(method, path, &[("origin", origin), header], "x").await;
        assert!(answer.is_problem(status), "{status}: {answer:?}");
        assert_eq!(answer.header("access-control-allow-origin"), Some(origin), "{status}");
    }
}

#[tokio::test]
async fn the_headers_of_a_response_are_exposed_unless_the_application_lists_them() {
    let page = axum::Router::new().fallback(async || [("x-total", "7"), ("set-cookie", "a=b")]);
    let cors = layer::cors(["*"]).unwrap();
    for (cors, is_exposed) in [(cors.clone(), true), (cors.expose_headers([ETAG]), false)] {
        let server = Server::new(Shown::default()).fallback(page.clone()).layer(cors);
        let server = Running::serve(server.config(config())).await;
        let answer = server.client().await.get("/page", &[("origin", "https://any.org")]).await;
        let exposed = answer.header("access-control-expose-headers").unwrap();
        assert_eq!(exposed.contains("x-total"), is_exposed, "{exposed}");
        assert!(exposed.contains("etag") && !exposed.contains("cookie"), "{exposed}");
    }
}
