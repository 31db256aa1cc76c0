//! The readiness check under the path of another platform.

use std::time::Duration;

use doudou_rt::{Config, Server};

use crate::registry::readiness::with_switch;
use crate::registry::rollouts::system::until;
use crate::server::service::{Echo, Running, config};
use crate::server::wire::Wire;

const PATH: &str = "/actuator/health";

/// Returns the status and the body.
async fn get(address: &str, path: &str) -> String {
    let answer = Wire::connect(address).await.get(path).await;
    format!("{} {}", answer.status, answer.text())
}

#[tokio::test]
async fn it_follows_the_checks_and_the_shutdown() {
    let config = Config { shutdown_delay: Duration::from_secs(600), ..config() };
    let (server, switch) = with_switch(Server::new(Echo).config(config).ready_path(PATH));
    let mut server = Running::run(server).await;
    let address = server.address.clone();
    let answers = async |expected: &str| {
        until(expected, async || get(&address, PATH).await == expected).await;
    };

    answers(r#"503 {"status":"DOWN"}"#).await;
    switch.send_replace(true);
    answers(r#"200 {"status":"UP"}"#).await;
    assert!(get(&address, "/go-doudou/health/ready").await.contains(r#""state":"ready""#));
    server.stop();
    answers(r#"503 {"status":"OUT_OF_SERVICE"}"#).await;
}

#[tokio::test]
async fn it_is_where_the_other_checks_are_and_counts_as_the_same_route() {
    let config = Config {
        route_root_path: "/api".parse().unwrap(),
        manage_enable: true,
        manage_port: Some(0),
        ..config()
    };
    let server = Running::run(Server::new(Echo).config(config).ready_path(PATH)).await;
    let management = server.handle.manage_addr().unwrap().to_string();
    assert_eq!(get(&management, "/api/actuator/health").await, r#"200 {"status":"UP"}"#);
    assert!(get(&management, PATH).await.starts_with("404"));
    assert!(get(&server.address, "/api/actuator/health").await.starts_with("404"));
    let metrics = get(&management, "/api/go-doudou/prometheus").await;
    assert!(metrics.contains(r#"path="/api/go-doudou/health/ready""#), "{metrics}");
}

#[tokio::test]
async fn it_needs_no_password_and_precedes_a_fallback() {
    let config = Config { manage_enable: true, manage_pass: "hunter2".into(), ..config() };
    let pages = axum::Router::new().fallback(async || "a page");
    let server = Server::new(Echo).config(config).fallback(pages).ready_path("/healthz/");
    let server = Running::run(server).await;
    assert_eq!(get(&server.address, "/healthz/").await, r#"200 {"status":"UP"}"#);
}

#[tokio::test]
async fn a_path_that_could_not_be_served_fails_the_start() {
    for (path, has_checks, expected) in [
        ("/ping", true, "a path that no method of the service has"),
        ("actuator/health", true, "a path like `/actuator/health`"),
        ("/go-doudou/doc", true, "outside `/go-doudou`"),
        ("/{name}", true, "without parameters"),
        ("/", true, "a path like"),
        (PATH, false, "unset while the server's health checks are off"),
    ] {
        let server = Server::new(Echo).config(config()).health_checks(has_checks).ready_path(path);
        let error = format!("{:?}", server.bind().await.err().unwrap());
        assert!(error.contains("GDD_READY_PATH") && error.contains(expected), "{error}");
    }
}
