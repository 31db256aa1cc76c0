//! Settings that have no field in `Config`, set in code for one server.

use doudou_rt::{Config, Server};
use serde_json::Value;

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
