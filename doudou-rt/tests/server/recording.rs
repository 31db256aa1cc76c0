//! The recorded requests of one server. `tests/apps/guides` follows a request through a cluster.

use doudou_rt::{Config, Server, layer};
use serde_json::{Value, json};

use crate::server::service::{Echo, Running, config, is_problem};
use crate::server::wire::Wire;

async fn start(config: Config) -> (Running, Wire) {
    let server = Server::new(Echo).config(Config { manage_enable: true, ..config });
    let server = Running::run(server.record(true).record_limit(1 << 20)).await;
    let wire = Wire::connect(&server.address).await;
    (server, wire)
}

/// Returns one member of each listed request.
async fn listed(wire: &mut Wire, query: &str, member: &str) -> Value {
    let answer = wire.get(&format!("/go-doudou/requests.json?{query}")).await;
    let list: Value = serde_json::from_str(answer.text()).unwrap();
    list["requests"].as_array().unwrap().iter().map(|request| request[member].clone()).collect()
}

#[tokio::test]
async fn the_list_is_filtered_by_route_status_duration_and_id() {
    let (_server, mut wire) = start(config()).await;
    for (id, path) in [("a", "/ping"), ("b", "/slow/120"), ("c", "/nothing"), ("d", "/panic")] {
        wire.request("GET", path, &format!("x-request-id: {id}\r\n")).await;
        wire.answer().await.unwrap();
    }
    assert_eq!(listed(&mut wire, "", "status").await, json!([500, 404, 200, 200]));
    for (query, expected) in [
        ("route=/slow", json!(["b"])),
        ("route=unmatched&status=404", json!(["c"])),
        ("status=5XX", json!(["d"])),
        ("status=failed", json!(["d"])),
        ("slow=100ms&route=slow", json!(["b"])),
        ("slow=1h", json!([])),
        ("id=a&status=", json!(["a"])),
        ("limit=2", json!(["d", "c"])),
    ] {
        assert_eq!(listed(&mut wire, query, "id").await, expected, "{query}");
    }
    for query in ["slow=100", "status=9", "limit=0", "stauts=404"] {
        assert!(is_problem(&wire.get(&format!("/go-doudou/requests.json?{query}")).await, 400));
    }
}

#[tokio::test]
async fn secrets_are_hidden_and_markup_stays_text() {
    let log_redact = vec!["millis".to_owned(), "token".to_owned()];
    let (_server, mut wire) = start(Config { log_redact, ..config() }).await;
    let headers = "x-request-id: <b>\r\ntoken: hunter2\r\nx-request-caller: 1-1 <b>\r\n";
    wire.request("GET", "/slow/7?token=hunter2&page=2", headers).await;
    wire.answer().await.unwrap();
    assert_eq!(listed(&mut wire, "", "path").await, json!(["/slow/***?token=***&page=2"]));
    for page in ["", "requests", "requests?show=%3Cb%3E", "requests?status=%22%3E%3Cb%3E"] {
        let answer = wire.get(&format!("/go-doudou/{page}")).await;
        let html = answer.text().replace("<b>Echo</b>", "");
        assert!(html.contains("&lt;b&gt;") && !html.contains("<b>"), "{html}");
        assert!(!html.contains("hunter2"), "{html}");
    }
}

#[tokio::test]
async fn a_slow_request_outlasts_many_fast_ones() {
    let (_server, mut wire) = start(config()).await;
    wire.get("/slow/120").await;
    let padding = format!("x-padding: {}\r\n", "x".repeat(7000));
    for _ in 0..300 {
        wire.request("GET", "/ping", &padding).await;
        wire.answer().await.unwrap();
    }
    let routes = listed(&mut wire, "limit=1000", "route").await;
    let routes = routes.as_array().unwrap();
    assert!(routes.len() <= (1 << 20) / 7000, "{}", routes.len());
    assert_eq!(routes.last().unwrap(), "GET /slow/{millis}");
}

#[tokio::test]
async fn an_embedded_server_records_only_on_request() {
    let server = Running::start(Config { manage_enable: true, ..config() }).await;
    let answer = Wire::connect(&server.address).await.get("/go-doudou/requests.json").await;
    assert!(is_problem(&answer, 404) && answer.text().contains("GDD_RECORD=on"));
}

#[tokio::test]
async fn every_cut_is_named() {
    let (_server, mut wire) = start(config()).await;
    for caller in 0..205 {
        wire.request(
            "GET",
            "/ping",
            &format!("x-request-id: a\r\nx-request-caller: 1-1 c{caller}\r\n"),
        )
        .await;
        wire.answer().await.unwrap();
    }
    for (page, note) in [
        ("requests", "Only the newest 100"),
        ("requests?show=a", "5 earlier records"),
        ("", "175 more callers"),
    ] {
        assert!(wire.get(&format!("/go-doudou/{page}")).await.text().contains(note), "{note}");
    }
}

#[tokio::test]
async fn the_command_that_repeats_a_request_sends_no_other() {
    let (server, mut wire) = start(config()).await;
    for (id, path, header, expected) in [
        ("dots", "/a/../b", "x-a: b", "--path-as-is"),
        ("empty", "/ping", "x-dry:", "-H 'x-dry;'"),
        ("tab", "/ping", "x-a: b\tc", "# No command"),
        // The empty line after the headers is the body.
        ("body", "/ping", "content-length: 2\r\n", "--data-binary @- < request-body"),
    ] {
        wire.request("DELETE", path, &format!("x-request-id: {id}\r\n{header}\r\n")).await;
        wire.answer().await.unwrap();
        wire = Wire::connect(&server.address).await;
        let answer = wire.get(&format!("/go-doudou/requests.json?show={id}")).await;
        assert!(answer.text().contains(expected), "{}", answer.text());
    }
}

/// Sends requests, and returns the problems of the overview. Other tests' clients and pools show too.
async fn problems(server: &Running, paths: &[&str]) -> String {
    let mut wire = Wire::connect(&server.address).await;
    for path in paths {
        wire.get(path).await;
    }
    let status: Value = wire.get("/go-doudou/status.json").await.text().parse().unwrap();
    let findings = status["findings"].as_array().unwrap().iter();
    findings.filter(|finding| finding["note"] == false).map(Value::to_string).collect()
}

#[tokio::test]
async fn failures_and_rejections_show_their_reasons_with_and_without_recording() {
    for records in [true, false] {
        let new =
            || Server::new(Echo).config(Config { manage_enable: true, ..config() }).record(records);
        let paths = [&["/ping"; 40][..], &["/panic?token=gave+up"]].concat();
        let found = problems(&Running::run(new()).await, &paths).await;
        assert!(found.contains("fails: 1 of 1 requests"), "{found}");
        assert!(found.contains("a handler panicked: the handler *** on /panic"), "{found}");

        let server = Running::run(new().layer(layer::concurrency_limit(0))).await;
        let found = problems(&server, &["/ping"]).await;
        assert!(found.contains("too many concurrent requests"), "{found}");

        let hourly = layer::Rate::new(1, std::time::Duration::from_hours(1));
        let server = Running::run(new().layer(layer::rate_limit(hourly))).await;
        assert!(!problems(&server, &["/ping"; 3]).await.contains("rate limit"));
        let found = problems(&server, &["/ping"; 9]).await;
        assert!(found.contains("hits a rate limit: 11 of 12 requests"), "{found}");
    }
}
