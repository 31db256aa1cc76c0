//! Clients with a single base URL.

use doudou_rt::Error;
use doudou_rt::client::{Client, reqwest};
use doudou_rt::http::Method;
use doudou_rt::registry::Endpoint;

use crate::client::node::{Act, Node, both_clients, closed_port, get, post, round_robin};
use crate::layers::service::{Running, Shown, config};

fn client(node: &Node) -> Client {
    Client::new(&format!("http://{}", node.address)).unwrap()
}

fn told(node: &Node, index: usize) -> Option<String> {
    let heads = node.seen.heads.lock().unwrap();
    Some(heads[index].1.get("x-request-timeout")?.to_str().unwrap().to_owned())
}

#[tokio::test]
async fn a_single_url_client_has_no_retries_or_timeout_header_by_default() {
    let node = Node::start(|nth| Act::Answer(if nth == 0 { 503 } else { 200 }, 1)).await;
    let client = client(&node);
    assert_eq!(get(&client).await.unwrap_err().status().unwrap().as_u16(), 503);
    assert_eq!(get(&client).await.unwrap(), 1);
    assert_eq!((told(&node, 0), told(&node, 1)), (None, None));
}

#[tokio::test]
async fn url_credentials_are_sent_as_basic_auth_and_redacted() {
    let node = Node::start(|_| Act::HangUp).await;
    let url = format!("http://ann:hunter%32@{}", node.address);
    let one = Client::new(&url).unwrap();
    assert!(!format!("{one:?}").contains("hunter"));
    let one_of_many = round_robin([Endpoint::new(&url)]).build().unwrap();
    for client in [one, one_of_many] {
        let error = get(&client).await.unwrap_err();
        let shown = format!("{error} {error:?}");
        assert!(!shown.contains("hunter") && shown.contains("127.0.0.1"), "{shown}");
        let _ = get(&client.with_bearer("t")).await;
    }
    let heads = node.seen.heads.lock().unwrap();
    let mut sent: Vec<_> = heads.iter().map(|(_, headers)| &headers["authorization"]).collect();
    sent.dedup();
    assert_eq!(sent, ["Basic YW5uOmh1bnRlcjI=", "Bearer t", "Basic YW5uOmh1bnRlcjI=", "Bearer t"]);
    let error = Client::new("http://ann:hunter2@a?").unwrap_err().to_string();
    assert!(!error.contains("hunter2"), "{error}");
}

#[tokio::test]
async fn an_idempotent_request_on_a_stale_connection_is_sent_once_more() {
    for (method, idempotent, hang_ups, expected) in [
        (Method::GET, None, 1, (true, 2)),
        (Method::PUT, None, 1, (true, 2)),
        (Method::POST, Some(true), 1, (true, 2)),
        (Method::GET, None, 2, (false, 2)),
        (Method::GET, Some(false), 1, (false, 1)),
        (Method::POST, None, 1, (false, 1)),
    ] {
        for is_custom in [false, true] {
            let act = move |nth| {
                if (1..=hang_ups).contains(&nth) { Act::HangUp } else { Act::Answer(200, 1) }
            };
            let node = Node::start(act).await;
            let mut client = client(&node);
            if is_custom {
                let http = reqwest::Client::builder().no_proxy().build().unwrap();
                client = Client::with_http(client.base_url(), http).unwrap();
            }
            get(&client).await.unwrap();
            let mut call = client.request(method.clone()).send::<u32, Error>();
            if let Some(idempotent) = idempotent {
                call = call.idempotent(idempotent);
            }
            assert_eq!((call.await.is_ok(), node.requests() - 1), expected, "{method}");
        }
    }
}

#[tokio::test]
async fn a_transport_error_names_its_cause_once() {
    for client in both_clients(closed_port()) {
        for error in [get(&client).await.unwrap_err(), post(&client).await.unwrap_err()] {
            let text = error.to_string();
            assert_eq!(text.matches("refused").count(), 1, "{text}");
            assert_eq!(format!("{:?}", Error::from(error)), text);
        }
    }
}

#[tokio::test]
async fn a_request_without_a_path_keeps_the_trailing_slash_of_the_url() {
    let echo = axum::Router::new().fallback(async |uri: http::Uri| format!("\"{uri}\""));
    let server = doudou_rt::Server::new(Shown::default()).fallback(echo).config(config());
    let running = Running::serve(server).await;
    let address = &running.address;
    for (base, path, code, expected) in [
        ("/hook/", "", None, "/hook/"),
        ("/hook/", "", Some(1), "/hook/?code=1"),
        ("/hook/", "/", None, "/hook/"),
        ("/hook/", "/a", None, "/hook/a"),
        ("/hook", "", None, "/hook"),
    ] {
        let client = Client::new(&format!("http://{address}{base}")).unwrap();
        let request = client.request(Method::POST).literal(path).query("code", &code);
        assert_eq!(request.send::<String, Error>().await.unwrap(), expected);
    }
}

#[cfg(feature = "otlp")]
#[tokio::test]
async fn with_context_continues_a_trace_that_the_server_started() {
    use doudou_context::Current;
    use doudou_rt::{Context, Route, TraceContext};

    static ROUTE: Route = Route::new("relay", "GET", "/");
    let parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    let traced = http::Request::get("/").header("traceparent", parent).body(()).unwrap();
    let trace = TraceContext::from_headers(traced.headers()).map(Box::new);
    let (mut parts, ()) = http::Request::new(()).into_parts();
    let mut handler = Current::get();
    handler.trace = trace;
    let context = handler.during(|| Context::new(&ROUTE, &mut parts, ()));
    let node = Node::start(|_| Act::Answer(200, 1)).await;
    get(&client(&node).with_context(&context)).await.unwrap();
    let heads = node.seen.heads.lock().unwrap();
    assert!(heads[0].1["traceparent"].to_str().unwrap().starts_with(&parent[..36]));
}
