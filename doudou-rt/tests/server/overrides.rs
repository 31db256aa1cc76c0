//! Settings that a program sets for one server, in its `Config` or with a method.

use doudou_rt::registry::Registry;
use doudou_rt::{Config, Server};
use doudou_test_support::ran_with_variables;
use serde_json::Value;
use tracing::Level;

use crate::log::Log;
use crate::server::service::{Echo, Running, config};
use crate::server::wire::{Answer, Wire};

const APP: &str = "https://app.example.org";

async fn get(server: &Running, path: &str) -> Answer {
    let mut wire = Wire::connect(&server.address).await;
    wire.request("GET", path, &format!("Origin: {APP}\r\n")).await;
    wire.answer().await.unwrap()
}

#[tokio::test]
async fn servers_of_one_process_have_their_own_cors_and_health_settings() {
    let server = || Server::new(Echo).config(config());
    let with_cookies = server().cors_origins([APP, "http://localhost"]).cors_credentials(true);
    let servers = [
        (Running::run(with_cookies).await, Some(APP), Some("true"), 200),
        (Running::run(server().cors_origins(["*"])).await, Some("*"), None, 200),
        (Running::run(server().cors_origins([""; 0])).await, None, None, 200),
        (Running::run(server().health_checks(false)).await, None, None, 404),
        (Running::run(server()).await, None, None, 200),
    ];
    for (server, origin, credentials, health) in &servers {
        let answer = get(server, "/any").await;
        assert_eq!(answer.header("access-control-allow-origin"), *origin);
        assert_eq!(answer.header("access-control-allow-credentials"), *credentials);
        assert_eq!(get(server, "/go-doudou/health/live").await.status, *health);
    }
}

#[tokio::test]
async fn the_settings_page_shows_the_values_of_the_program() {
    let server = Server::new(Echo).config(Config { manage_enable: true, ..config() });
    let server = Running::run(server.cors_origins([APP]).health_checks(false)).await;
    let page: Value = get(&server, "/go-doudou/config.json").await.text().parse().unwrap();
    for (name, value, origin) in [
        ("GDD_CORS_ORIGINS", APP, "program"),
        ("GDD_CORS_CREDENTIALS", "off", "default"),
        ("GDD_HEALTH_ENABLE", "off", "program"),
    ] {
        let shown =
            page["variables"].as_array().unwrap().iter().find(|variable| variable["name"] == name);
        let shown = shown.unwrap();
        assert_eq!([&shown["value"], &shown["from"]], [value, origin], "{name}");
    }
}

#[tokio::test]
async fn invalid_values_fail_the_start() {
    for (origin, credentials, expected) in [
        ("app.example.org", false, "GDD_CORS_ORIGINS is `app.example.org`"),
        ("*", true, "GDD_CORS_CREDENTIALS is `on`"),
    ] {
        let server = Server::new(Echo).config(config()).cors_origins([origin]);
        let error = server.cors_credentials(credentials).bind().await.err().unwrap();
        assert!(format!("{error:?}").contains(expected), "{error:?}");
    }
}

#[tokio::test]
async fn a_method_wins_over_the_field_in_any_order() {
    let config = || Config { cors_origins: vec!["*".to_owned()], health_enable: false, ..config() };
    for (server, origin) in [
        (Server::new(Echo).config(config()), "*"),
        (Server::new(Echo).config(config()).cors_origins([APP]), APP),
        (Server::new(Echo).cors_origins(["*"]).cors_origins([APP]).config(config()), APP),
    ] {
        let server = Running::run(server).await;
        assert_eq!(get(&server, "/any").await.header("access-control-allow-origin"), Some(origin));
        assert_eq!(get(&server, "/go-doudou/health/live").await.status, 404);
    }
}

#[tokio::test]
async fn a_field_gets_the_checks_of_its_variable() {
    let credential = vec!["authorization".to_owned()];
    for (config, name) in [
        (Config { propagate_headers: credential, ..config() }, "GDD_PROPAGATE_HEADERS"),
        (Config { cors_credentials: true, ..config() }, "GDD_CORS_CREDENTIALS"),
        (Config { http2_streams: 0, ..config() }, "GDD_HTTP2_STREAMS"),
    ] {
        let error = Server::new(Echo).config(config).bind().await.unwrap_err();
        assert!(format!("{error:?}").contains(name), "{error:?}");
    }
}

#[tokio::test]
async fn a_variable_that_the_config_lacks_is_reported() {
    if ran_with_variables(&[("GDD_HEALTH_ENABLE", "off")]) {
        return;
    }
    let log = Log::collect(Level::WARN);
    let from_env = Running::run(Server::new(Echo).listen("127.0.0.1:0")).await;
    assert_eq!(get(&from_env, "/go-doudou/health/live").await.status, 404);
    assert_eq!(log.text(), "");

    let from_default = Running::start(config()).await;
    assert_eq!(get(&from_default, "/go-doudou/health/live").await.status, 200);
    let text = log.text();
    assert!(
        text.contains("GDD_HEALTH_ENABLE has no effect") && text.contains("from_env"),
        "{text}"
    );
}

#[tokio::test]
async fn a_server_does_not_register_under_names_that_the_variable_replaces() {
    if ran_with_variables(&[("GDD_REGISTER_AS", "sandbox")]) {
        return;
    }
    let server = || Server::new(Echo).registry(Registry::new()).listen("127.0.0.1:0");
    let error = format!("{:?}", server().config(config()).bind().await.unwrap_err());
    assert!(error.contains("GDD_REGISTER_AS is set") && error.contains("from_env()"), "{error}");

    server().bind().await.unwrap();
    server().config(config()).register_as("").bind().await.unwrap();
    // This server registers nowhere.
    Server::new(Echo).config(config()).bind().await.unwrap();
}

#[tokio::test]
async fn a_server_does_not_record_by_default_if_the_variable_is_off() {
    if ran_with_variables(&[("GDD_RECORD", "off")]) {
        return;
    }
    let server = Server::new(Echo).config(Config { manage_enable: true, ..config() });
    // If the server starts, this makes it end without an error.
    server.handle().shutdown();
    let error = format!("{:?}", server.run().await.unwrap_err());
    assert!(error.contains("GDD_RECORD is set") && error.contains("from_env()"), "{error}");
}
