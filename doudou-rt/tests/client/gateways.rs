//! Redirects, pages and proxies between a client and its service.

use std::process::Command;

use doudou_rt::Error;
use doudou_rt::client::{Client, reqwest};
use doudou_rt::http::Method;

use crate::node::{Act, Node, both_clients, get, round_robin};

#[tokio::test]
async fn writes_follow_only_307_and_308() {
    for method in
        [Method::GET, Method::HEAD, Method::POST, Method::PUT, Method::PATCH, Method::DELETE]
    {
        for (status, kind) in
            [301, 302, 303, 307, 308].into_iter().flat_map(|it| [(it, 0), (it, 1)])
        {
            let act = move |nth| if nth == 0 { Act::Redirect(status) } else { Act::Answer(200, 1) };
            let node = Node::start(act).await;
            let client = both_clients(node.endpoint())[kind].clone().with_bearer("t");
            let request = client.request(method.clone()).part_text("id", &7);
            let result = request.send_empty::<Error>().await;
            if status >= 307 || method.is_safe() {
                result.unwrap();
                let (heads, bodies) =
                    (node.seen.heads.lock().unwrap(), node.seen.bodies.lock().unwrap());
                assert_eq!((&heads[0], &bodies[0]), (&heads[1], &bodies[1]));
            } else {
                let error = result.unwrap_err();
                assert_eq!((error.status().unwrap().as_u16(), node.requests()), (status, 1));
                let text = error.to_string();
                assert!(text.contains("redirect to `/moved") && !text.contains("s3cret"), "{text}");
            }
        }
    }
}

#[tokio::test]
async fn a_redirect_loop_ends() {
    let node = Node::start(|_| Act::Redirect(302)).await;
    for client in both_clients(node.endpoint()) {
        assert_eq!(get(&client).await.unwrap_err().status().unwrap(), 302);
    }
    assert_eq!(node.requests(), 2 * 11);
}

#[tokio::test]
async fn an_unexpected_body_is_described_and_a_page_is_no_success() {
    for (content_type, body, is_page, message) in [
        (
            "text/html; charset=utf-8",
            "<p>Back\nsoon",
            true,
            "`text/html`, not JSON: <p>Back\\nsoon",
        ),
        ("", "\n<!DOCTYPE html>", true, "no content type and is not JSON: <!DOCTYPE html>"),
        ("application/json", "<html>", true, "but is not JSON: <html>"),
        ("text/plain", "OK", false, "it is `text/plain`, not JSON: OK"),
        ("text/html", "", false, "the body is empty, not JSON"),
        ("text/plain", "true", false, "expected u32 at line 1 column 4"),
    ] {
        let node = Node::start(move |_| Act::Text(content_type, body)).await;
        for client in both_clients(node.endpoint()) {
            let error = get(&client).await.unwrap_err().to_string();
            assert!(error.ends_with(message), "{error}");
            let result = client.request(Method::POST).send_empty::<Error>().await;
            assert_eq!(result.is_err(), is_page, "{body}");
        }
    }
}

#[tokio::test]
async fn proxy_variables_apply_only_to_a_remote_base_url() {
    const PROXY: u32 = 2;
    let Ok(proxy) = std::env::var("TEST_PROXY") else {
        // The test runs itself in a child process to set the variables.
        let proxy = Node::answering(PROXY).await;
        let url = proxy.endpoint().base_url;
        let mut child = Command::new(std::env::current_exe().unwrap());
        child.arg("proxy_variables_apply").env_remove("NO_PROXY").env_remove("no_proxy");
        child.envs(["TEST_PROXY", "HTTP_PROXY", "http_proxy", "ALL_PROXY"].map(|it| (it, &*url)));
        let output = tokio::task::spawn_blocking(move || child.output()).await.unwrap().unwrap();
        assert!(output.status.success(), "{output:?}");
        return assert_eq!(proxy.requests(), 2);
    };
    let node = Node::answering(1).await;
    for client in both_clients(node.endpoint()) {
        assert_eq!(get(&client).await.unwrap(), 1);
    }
    assert_eq!(get(&Client::new("http://service.invalid").unwrap()).await.unwrap(), PROXY);
    let http = reqwest::Client::builder().proxy(reqwest::Proxy::all(proxy).unwrap());
    let client = round_robin([node.endpoint()]).http(http.build().unwrap()).build().unwrap();
    assert_eq!(get(&client).await.unwrap(), PROXY);
}
