//! Redirects, pages and proxies between a client and its service.

use std::process::Command;

use doudou_rt::Error;
use doudou_rt::client::{Client, reqwest};
use doudou_rt::http::Method;
use doudou_rt::registry::Endpoint;
use futures_util::future::join_all;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::client::node::{Act, Node, both_clients, get, round_robin};

#[tokio::test]
async fn writes_follow_only_307_and_308() {
    for method in
        [Method::GET, Method::HEAD, Method::POST, Method::PUT, Method::PATCH, Method::DELETE]
    {
        for (status, kind) in
            [301, 302, 303, 307, 308].into_iter().flat_map(|status| [(status, 0), (status, 1)])
        {
            let act = move |nth| if nth == 0 { Act::Redirect(status) } else { Act::Answer(200, 1) };
            let node = Node::start(act).await;
            let client = both_clients(node.endpoint())[kind].clone().with_bearer("t");
            let request = client.request(method.clone()).part_text("id", &7);
            let result = request.send_empty::<Error>().await;
            if status >= 307 || method.is_safe() {
                result.unwrap();
                let heads = node.seen.heads.lock().unwrap();
                let bodies = node.seen.bodies.lock().unwrap();
                assert_eq!((&heads[0], &bodies[0]), (&heads[1], &bodies[1]));
            } else {
                let error = result.unwrap_err();
                assert_eq!((error.status().unwrap().as_u16(), node.requests()), (status, 1));
                let text = error.to_string();
                assert!(text.contains("redirect to `/moved") && !text.contains("s3cret"), "{text}");
                assert!(text.contains("only 307 and 308"), "{text}");
            }
        }
    }
}

#[tokio::test]
async fn a_redirect_loop_ends() {
    let node = Node::start(|_| Act::Redirect(302)).await;
    for client in both_clients(node.endpoint()) {
        let error = get(&client).await.unwrap_err();
        assert_eq!(error.status().unwrap(), 302);
        assert!(error.to_string().contains("limit of 10 redirects"), "{error}");
    }
    assert_eq!(node.requests(), 2 * 11);
}

#[tokio::test]
async fn no_hop_of_a_redirect_leaves_the_origin() {
    let other = Node::answering(1).await;
    for (start, kind) in
        ["http://", "//", "https://"].into_iter().flat_map(|start| [(start, 0), (start, 1)])
    {
        let location = format!("{start}{}/müller", other.address);
        let expected =
            format!("`{location}` was not followed: it has another scheme, host or port");
        let act = move |nth| match nth {
            0 => Act::Redirect(307),
            _ => Act::Headers(307, vec![("location", location.clone())]),
        };
        let node = Node::start(act).await;
        let error = get(&both_clients(node.endpoint())[kind]).await.unwrap_err().to_string();
        assert!(error.contains(&expected), "{error}");
    }
    assert_eq!(other.requests(), 0);
}

#[tokio::test]
async fn a_sign_in_page_is_not_a_download() {
    const HTML: (&str, &str) = ("content-type", "text/html");
    for (status, headers, is_page) in [
        (302, &[HTML][..], true),
        (307, &[HTML], true),
        (301, &[HTML], false),
        (302, &[HTML, ("content-disposition", "inline")], false),
        (302, &[], false),
    ] {
        let act = move |nth| match nth % 2 {
            0 => Act::Redirect(status),
            _ => Act::Headers(
                200,
                headers.iter().map(|header| (header.0, header.1.to_owned())).collect(),
            ),
        };
        let node = Node::start(act).await;
        for client in both_clients(node.endpoint()) {
            let download = client.request(Method::GET).send_download::<Error>().await;
            let head = client.request(Method::HEAD).send_empty::<Error>().await;
            for error in [download.err(), head.err()] {
                let names_page = error.map(|error| error.to_string().contains("an HTML page"));
                assert_eq!(names_page, is_page.then_some(true), "{status} {headers:?}");
            }
        }
    }
}

#[tokio::test]
async fn a_connection_that_ends_after_a_redirect_repeats_only_an_idempotent_call() {
    for (method, expected) in [(Method::GET, (true, 4)), (Method::POST, (false, 2))] {
        for kind in 0..2 {
            let act = |nth| match nth {
                0 | 2 => Act::Redirect(307),
                1 => Act::HangUp,
                _ => Act::Answer(200, 1),
            };
            let node = Node::start(act).await;
            let request = both_clients(node.endpoint())[kind].request(method.clone());
            assert_eq!((request.send_empty::<Error>().await.is_ok(), node.requests()), expected);
        }
    }
}

/// A firewall forgets all idle connections at once, and the client learns it only by using them.
#[tokio::test]
async fn a_call_survives_a_pool_of_stale_connections() {
    const POOL: usize = 6;
    async fn respond_once(mut stream: TcpStream) {
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap());
        }
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n1").await.unwrap();
        let _ = stream.read_u8().await;
    }
    for kind in 0..2 {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = Endpoint::new(&format!("http://{}", listener.local_addr().unwrap()));
        tokio::spawn(async move {
            let mut pool = Vec::new();
            while pool.len() < POOL {
                pool.push(respond_once(listener.accept().await.unwrap().0));
            }
            tokio::spawn(join_all(pool));
            loop {
                tokio::spawn(respond_once(listener.accept().await.unwrap().0));
            }
        });
        let client = &both_clients(endpoint)[kind];
        assert!(join_all((0..POOL).map(|_| get(client))).await.iter().all(Result::is_ok));
        for _ in 0..2 {
            get(client).await.unwrap();
        }
    }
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
        ("text/html", "ok\n", false, "not JSON: ok"),
        ("text/html", "true", false, "expected u32 at line 1 column 4"),
        ("text/html", "Please sign in", true, "not JSON: Please sign in"),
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
        child.envs(
            ["TEST_PROXY", "HTTP_PROXY", "http_proxy", "ALL_PROXY"].map(|name| (name, &*url)),
        );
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
