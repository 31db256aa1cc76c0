//! `#[errors(…)]` covers the errors of the server and its layers, for its own service only.

use std::time::Duration;

use doudou_http_tests::cases::api_go_doudou::api::UsersvcServer;
use doudou_http_tests::cases::api_omicron::api::{NexusClient, NexusServer};
use doudou_http_tests::cases::api_omicron::svc::Error;
use doudou_http_tests::cases::responses::api::ResponsesServer;
use doudou_rt::layer::{self, Rate};
use doudou_rt::server::Stack;
use doudou_rt::{Server, http::StatusCode, testing};

use super::declared::Results;
use super::go_doudou::Users;
use super::omicron::Projects;
use super::{Raw, declared};
use crate::agreement::Running;

async fn start(server: Server<impl Stack + Sync>) -> Running {
    Running::with(server, &[("GDD_ROUTE_ROOT_PATH", "/root"), ("GDD_BODY_LIMIT", "8")]).await
}

#[tokio::test]
async fn every_error_of_the_runtime_has_the_format_of_its_service() {
    let services = (
        ResponsesServer::new(Results(Vec::new())),
        NexusServer::new(Projects),
        UsersvcServer::new(Users),
    );
    let server = start(Server::new(services)).await;
    let projects = |method| server.raw(method, "/root/v1/projects");
    for (request, status) in [
        (server.raw("GET", "/root/v1/projects?limit=0"), 400),
        (server.raw("GET", "/root/nowhere"), 404),
        (server.raw("GET", "/outside"), 404),
        (projects("PUT"), 405),
        (server.raw("POST", "/root/login/a/saml/b").body("123456789"), 413),
        (server.raw("DELETE", "/root/v1/projects/panic"), 500),
        (projects("GET").header("host", "a").header("host", "b"), 400),
    ] {
        let raw = Raw::of(request).await;
        assert_format(&raw, status);
        assert_eq!(raw.headers.contains_key("allow"), status == 405);
    }
    for (method, path, start) in [
        ("PUT", "/root/user", "405 text/plain"),
        ("GET", "/root/outcome", "400 application/problem+json"),
        ("PUT", "/root/outcome", "405 application/problem+json"),
        ("PUT", "/root/go-doudou/health/ready", "405 application/problem+json"),
    ] {
        let line = Raw::of(server.raw(method, path)).await.line();
        assert!(line.starts_with(start), "{path}: {line}");
    }
}

#[tokio::test]
async fn the_errors_of_layers_have_the_format_and_keep_their_headers() {
    let server = Server::new(NexusServer::new(Projects))
        .layer(layer::timeout(Duration::from_millis(1)))
        .layer(layer::rate_limit(Rate::new(1, Duration::from_secs(3600))));
    let server = start(server).await;
    for status in [504, 429] {
        let raw = Raw::of(server.raw("DELETE", "/root/v1/projects/endless")).await;
        assert_format(&raw, status);
        assert_eq!(raw.headers.contains_key("retry-after"), status == 429);
    }
}

#[tokio::test]
async fn the_format_applies_without_a_server() {
    let alone = NexusClient::from(testing::client(NexusServer::new(Projects)));
    assert_eq!(declared(alone.project_delete("a".into()).await.unwrap_err()).status, 404);
    let others =
        testing::client((ResponsesServer::new(Results(Vec::new())), UsersvcServer::new(Users)));
    let error = NexusClient::from(others).project_delete("a".into()).await.unwrap_err();
    let doudou_rt::client::ClientError::Problem(problem) = error else { panic!("{error:?}") };
    assert_eq!(problem.body().unwrap(), "no route matches this path\n");
}

#[tokio::test]
async fn the_format_applies_after_a_layer_has_set_a_status() {
    for layers_status in [StatusCode::OK, StatusCode::IM_A_TEAPOT] {
        let set_status = axum::middleware::map_response(move |mut response: http::Response<_>| {
            *response.status_mut() = layers_status;
            std::future::ready(response)
        });
        let timeout = layer::timeout(Duration::from_millis(100));
        let server = Server::new(NexusServer::new(Projects)).layer(timeout).layer(set_status);
        let server = start(server).await;
        for project in ["endless", "panic"] {
            let raw = Raw::of(server.raw("DELETE", &format!("/root/v1/projects/{project}"))).await;
            assert_format(&raw, layers_status.as_u16());
        }
    }
}

fn assert_format(raw: &Raw, status: u16) {
    assert!(raw.line().starts_with(&format!("{status} application/json ")), "{}", raw.line());
    let error: Error = serde_json::from_str(&raw.body).unwrap();
    assert_eq!(raw.headers["x-request-id"], error.request_id);
}
