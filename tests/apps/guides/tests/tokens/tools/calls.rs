//! A call is the method's own request.

use std::time::Duration;

use doudou_rt::layer::{self, Rate};
use doudou_rt::server::Incoming;
use doudou_rt::{Server, http};
use serde_json::{Value, json};

use super::{CALLS, Site, message, probe, refusal, result, send};
use crate::tokens::assert_has;

#[tokio::test]
async fn every_construct_arrives_also_below_a_root_path_and_over_http_2() {
    let plain = Site::start(Server::new(probe()), &[]).await;
    let mut rooted = Site::start(Server::new(probe()), &[("GDD_ROUTE_ROOT_PATH", "/api")]).await;
    rooted.client = reqwest::Client::builder().no_proxy().http2_prior_knowledge().build().unwrap();
    for site in [plain, rooted] {
        for (tool, arguments, expected) in
            serde_json::from_str::<Vec<(&str, Value, Value)>>(CALLS).unwrap()
        {
            let found = result(site.call(tool, arguments)).await;
            assert_eq!(found["structuredContent"], expected, "{tool}: {found}");
            assert_eq!(found["isError"], tool == "test_error_handling");
        }
        let (_, body) =
            send(site.call("post_form", format!(r#"{{"number":{},"note":null}}"#, u128::MAX)))
                .await;
        assert_has(&body, &[&format!(r#"{{"result":{}}}"#, u128::MAX)]);
        let large = result(site.call("get_tree", r#"{"leaves":60000}"#)).await;
        assert_eq!(large["structuredContent"]["children"].as_array().unwrap().len(), 60_000);
    }
}

#[tokio::test]
async fn the_list_has_the_names_docs_rules_and_hints_of_the_trait() {
    let site = Site::start(Server::new(probe()), &[]).await;
    let list = result(site.list()).await;
    let expected = json!({
        "name": "find_user",
        "title": "Find a user",
        "description": "Finds a user.",
        "inputSchema": {
            "type": "object",
            "properties": {
                "id": { "type": "string", "description": "The login." },
                "pageSize": { "type": "integer", "minimum": 0, "maximum": 50, "default": 20 },
            },
            "required": ["id"],
            "additionalProperties": false,
        },
        "outputSchema": { "type": "object", "properties": { "result": { "type": "string" } }, "required": ["result"] },
        "annotations": { "readOnlyHint": true, "idempotentHint": true },
    });
    assert_eq!(list["tools"][2], expected);
    assert_eq!(
        list["tools"][1]["annotations"],
        json!({ "readOnlyHint": false, "idempotentHint": false })
    );
    assert!(list["tools"][1]["description"].as_str().unwrap().ends_with(r#""{ \ ("#));
    for absent in ["get_me", "#/components", r#""type":["#, "region", "theme"] {
        assert!(!list.to_string().contains(absent), "{absent}");
    }
    assert_has(&send(site.call("get_me", "{}")).await.1, &["-32602", "no tool `get_me`"]);
    let document: Value = super::probe_api::OPENAPI.parse().unwrap();
    let mark = json!({ "name": "find_user", "arguments": ["id", "pageSize"], "wrapsResult": true });
    assert_eq!(document["paths"]["/users/{id}"]["get"]["x-tool"], mark);
}

#[tokio::test]
async fn each_refusal_equals_that_of_the_route() {
    let site = Site::start(Server::new(probe()), &[]).await;
    let long = "a".repeat(2000);
    let mut record = CALLS.parse::<Value>().unwrap()[10][1]["record"].take();
    record["author"]["name"] = json!("A");
    let text = site.http("PUT /text").header("content-type", "text/plain").body(long.clone());
    for (status, route, tool, arguments) in [
        (
            400,
            site.http("GET /users/a?pageSize=51"),
            "find_user",
            json!({ "id": "a", "pageSize": 51 }),
        ),
        (400, site.http("GET /search?skip=x"), "get_search", json!({ "skip": "x" })),
        (400, site.http("POST /form"), "post_form", json!({})),
        (400, site.http("GET /a%2F..%2Fb"), "get_page", json!({ "path": "a/../b" })),
        (400, site.json("POST /record", &record), "post_record", json!({ "record": record })),
        (400, site.json("POST /record", "{}"), "post_record", json!({ "record": {} })),
        (401, site.http("POST /trouble?kind=x"), "post_trouble", json!({ "kind": "x" })),
        (409, site.http("POST /test/error/handling"), "test_error_handling", json!({})),
        (413, text, "put_text", json!({ "text": long })),
        (500, site.http("POST /trouble?kind=panic"), "post_trouble", json!({ "kind": "panic" })),
    ] {
        let found = refusal(site.call(tool, arguments).header("x-request-id", "1")).await;
        assert_eq!(send(route.header("x-request-id", "1")).await, (status, found), "{tool}");
    }
    let server = Server::new(probe()).layer(layer::timeout(Duration::from_millis(1)));
    let site = Site::start(server, &[]).await;
    let late = refusal(site.call("post_trouble", r#"{"kind":"wait"}"#)).await;
    assert_eq!(send(site.http("POST /trouble?kind=wait")).await.1, late);
}

#[tokio::test]
async fn an_argument_reaches_no_other_route_or_parameter() {
    let trim = tower::util::MapRequestLayer::new(|mut request: http::Request<Incoming>| {
        *request.uri_mut() = request.uri().to_string().trim_end_matches('/').parse().unwrap();
        request
    });
    let site = Site::start(Server::new(probe()).layer(trim), &[]).await;
    for (tool, arguments, expected) in [
        ("find_user", json!({ "id": "me" }), "`id` is reserved for another route"),
        ("get_page", json!({ "path": "users/me" }), "`path` is reserved"),
        ("get_page", json!({ "path": "users/me/" }), "`path` is reserved"),
        ("get_page", json!({ "path": "go-doudou/config" }), "`path` is reserved"),
        ("find_user", json!({ "id": ".." }), "`id` can't be empty"),
        ("find_user", json!({ "id": "" }), "`id` can't be empty"),
        ("find_user", json!({ "id": null }), "`id` is missing"),
        ("find_user", json!({ "id": "a".repeat(70_000) }), "GDD_HEADER_LIMIT"),
        ("find_user", json!({ "id": "a", "pageSize": [1, 2] }), "in place of a single value"),
        ("find_user", json!({ "id": "a", "size": 1 }), "the arguments are [id, pageSize]"),
        ("get_caller", json!({ "x-region": "eu" }), "`x-region` is unknown"),
        ("remove_file", json!({ "name": "a", "kind": "tar.gz" }), "`kind` can't contain `.`"),
        ("get_search", json!({ "skip": 0, "words": ["a,b"] }), "contains `,`"),
        ("get_search", json!({ "skip": 0, "towns": [] }), "`towns` can't be empty"),
        ("put_text", json!({}), "`text` is missing"),
    ] {
        assert_has(&refusal(site.call(tool, arguments)).await, &[expected]);
    }
}

#[tokio::test]
async fn each_message_passes_the_steps_and_layers_once() {
    let limit = layer::rate_limit(Rate::new(1, Duration::from_secs(86_400)).burst(3));
    let server = Server::new(probe()).layer(limit).layer(layer::compression()).record(true);
    let site = Site::start(server, &[("GDD_TRUSTED_PROXIES", "127.0.0.1")]).await;
    let call =
        site.call("get_caller", "{}").header("x-region", "eu").header("cookie", "theme=dark");
    let found =
        result(call.header("x-forwarded-for", "192.0.2.7").header("idempotency-key", "1")).await;
    assert_eq!(found["structuredContent"]["result"], json!(["eu", "dark", "192.0.2.7"]));
    let call = site.call("get_tree", r#"{"leaves":999}"#).header("accept-encoding", "gzip");
    assert_eq!(result(call).await["isError"], false);
    result(site.list()).await;
    let limited = result(site.call("get_author", "{}")).await.to_string();
    assert_has(&limited, &["HTTP 429 Too Many Requests, Retry-After: "]);
    assert_eq!(send(site.list()).await.0, 429);

    let (_, metrics) = send(site.http("GET /go-doudou/prometheus")).await;
    let counts: Vec<_> =
        metrics.lines().filter(|line| line.starts_with("http_requests_total")).collect();
    let count = |part: &str| -> u32 {
        let lines = counts.iter().filter(|line| line.contains(part));
        lines.map(|line| line.rsplit(' ').next().unwrap().parse::<u32>().unwrap()).sum()
    };
    assert_eq!(["", "/caller", "/author"].map(count), [5, 1, 1], "{metrics}");
    assert_has(&send(site.http("GET /go-doudou/requests")).await.1, &["/tree?leaves=999"]);
}

#[tokio::test]
async fn messages_and_results_have_a_form_and_a_limit() {
    let site = Site::start(Server::new(probe()).mcp_limit(1024), &[]).await;
    let large = refusal(site.call("get_tree", r#"{"leaves":99}"#)).await;
    assert_has(&large, &["ended with 200 OK", "1024 bytes", "smaller page"]);
    let call = message("get_author", "null");
    for (request, status, text) in [
        (site.json("POST /mcp", format!("\u{feff}{call}")), 200, "structuredContent"),
        (site.call("put_text", json!({ "text": "a".repeat(1024) })), 413, "1024"),
        (site.http("GET /mcp"), 405, "Streamable HTTP"),
        (site.http("POST /mcp").body(call.clone()), 415, "application/json"),
        (site.json("POST /mcp", "{"), 400, "-32700"),
        (site.json("POST /mcp", format!("[{call}]")), 400, "-32600"),
        (site.json("POST /mcp", call.replace(r#""id":1,"#, "")), 400, "-32600"),
        (site.call("post_record", r#"{"record":"{}"}"#), 200, "body is the argument `record`"),
        (site.call("get_author", "[]"), 200, "must be an object"),
        (site.call("get_author", "{}").header("mcp-name", "get_tree"), 400, "-32020"),
        (site.list().header("mcp-protocol-version", "2020-01-01"), 400, "2026-07-28"),
    ] {
        let found = send(request).await;
        assert!(found.0 == status && found.1.contains(text), "{text}: {found:?}");
    }
}
