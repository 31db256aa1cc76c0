//! Secrets must not appear in errors, log lines or `Debug` output.

use std::fmt::Debug;
use std::sync::Arc;

use doudou_rt::client::{Client, Request, reqwest};
use doudou_rt::http::{HeaderMap, Method};
use doudou_rt::registry::{Dns, Endpoint, StaticList};
use doudou_rt::{Error, KeyPlace};

use crate::client::node::{Act, Node, closed_port, round_robin};

const SECRET: &str = "s3cret";

#[track_caller]
fn assert_hidden(value: &impl Debug) {
    let text = format!("{value:?}");
    assert!(!text.contains(SECRET), "{text}");
}

fn request(client: &Client) -> Request {
    let request = client.request(Method::PUT).literal("/login").query("token", SECRET);
    request.header("x-token", SECRET).cookie("session", SECRET).json(SECRET)
}

#[test]
fn invalid_urls_are_quoted_without_secrets() {
    for url in [
        "http://a?key=s3cret",
        "http://a?key=x,s3cret",
        "http://a?key=x;s3cret",
        "http://a?key=x@s3cret",
        "http://a#s3cret",
        "ftp://ann:s3cret@a",
        "ann:s3cret@a",
        "http://ann:s3cret",
        "http://ann:s3cret@a:99999",
        "http://ann:s3cret/s3cret@a",
        "http://ann:s3cret#s3cret@a",
        "http://ann:s3cret,s3cret,s3cret@a",
        "http://ann:1;s3cret@a",
    ] {
        assert_hidden(&Client::new(url));
        assert_hidden(&url.parse::<StaticList>().unwrap_err());
        assert_hidden(&Dns::new(url).unwrap_err());
        assert_hidden(&Endpoint::new(url));
    }
    assert_hidden(&"http://a;token=s3cret".parse::<StaticList>().unwrap_err());
}

#[test]
fn debug_output_hides_parameters_and_default_headers() {
    let mut headers = HeaderMap::new();
    headers.insert("x-key", SECRET.parse().unwrap());
    let http = reqwest::Client::builder().default_headers(headers).build().unwrap();
    let builder = round_robin([Endpoint::new("http://ann:s3cret@a")]).http(http.clone());
    assert_hidden(&builder);
    for client in [builder.build().unwrap(), Client::with_http("http://a", http).unwrap()] {
        assert_hidden(&client);
        assert_hidden(&request(&client));
    }
}

#[tokio::test]
async fn debug_output_hides_the_content_of_a_response() {
    let node = Node::answering(4711).await;
    let client = Client::new(&node.endpoint().base_url).unwrap();
    let text = request(&client)
        .send_with::<_, Error>(|response| Ok(format!("{response:?}")))
        .await
        .unwrap();
    assert!(text.contains("content-type"), "{text}");
    assert!(!text.contains("4711") && !text.contains("json"), "{text}");
}

#[tokio::test]
async fn failed_calls_leak_nothing_into_errors_or_the_log() {
    if doudou_test_support::ran_in_own_process() {
        return;
    }
    let log = tempfile::NamedTempFile::new().unwrap();
    // Global, because a scoped subscriber races with other threads for tracing's callsite cache.
    tracing_subscriber::fmt()
        .with_env_filter("doudou_rt::client=debug")
        .with_writer(Arc::new(log.reopen().unwrap()))
        .init();
    let hangs_up = Node::start(|_| Act::HangUp).await;
    let breaks = Node::start(|_| Act::BreakOff).await;
    let invalid = Endpoint::new("http://127.0.0.1:99999");
    for endpoint in [closed_port(), hangs_up.endpoint(), breaks.endpoint(), invalid] {
        let url = endpoint.base_url.replace("://", "://ann:s3cret@");
        let nodes = [Endpoint::new(&url), Endpoint::new(&format!("{url}/other"))];
        let balanced = round_robin(nodes).build().unwrap();
        for client in Client::new(&url).into_iter().chain([balanced]) {
            let with_key = client.clone().with_api_key(KeyPlace::Query, "key", SECRET);
            for client in [client, with_key] {
                let error = request(&client).send_empty::<Error>().await.unwrap_err();
                assert_hidden(&(error.to_string(), error));
                let bot = client.request(Method::GET).literal("/bot").path("token", SECRET);
                let bot = bot.sensitive_path();
                assert_hidden(&bot);
                assert_hidden(&bot.send_empty::<Error>().await.unwrap_err());
                match request(&client).send_download::<Error>().await {
                    Ok(download) => assert_hidden(&download.bytes().await.unwrap_err()),
                    Err(error) => assert_hidden(&error),
                }
            }
        }
    }
    let log = std::fs::read_to_string(log.path()).unwrap();
    assert!(log.contains("/login") && log.contains("ejected a node"), "{log}");
    assert_hidden(&log);
}
