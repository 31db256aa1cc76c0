//! Timeouts over sockets. The clock is paused once the request has arrived.

use std::time::Duration;

use doudou_rt::Error;
use doudou_rt::client::{Client, ClientError, Request, reqwest};
use doudou_rt::http::Method;
use tokio::time::{Instant, pause, resume};

use crate::client::node::{Act, Node, WAIT_TIMEOUT, both_clients, get, round_robin, until};

const HOUR: Duration = Duration::from_secs(3600);

type Options = fn(Request) -> Request;

#[tokio::test]
async fn a_call_ends_at_its_timeout_with_one_address_and_with_several() {
    let node = Node::start(|_| Act::Wait).await;
    for client in both_clients(node.endpoint()) {
        let cases: [(Options, u64); 2] =
            [(|request| request, 1), (|request| request.timeout(HOUR), 60)];
        for (options, minutes) in cases {
            let before = node.requests();
            let start = Instant::now();
            let call = tokio::spawn(options(client.request(Method::POST)).send_download::<Error>());
            until(|| node.requests() > before).await;
            pause();
            assert_eq!(call.await.unwrap().unwrap_err().to_string(), "the call timed out");
            assert_eq!(start.elapsed().as_secs() / 60, minutes);
            resume();
        }
        assert_eq!(
            node.seen.heads.lock().unwrap().last().unwrap().1["x-request-timeout"],
            "3600000"
        );
        let call = client.request(Method::GET).send_empty::<Error>().timeout(Duration::ZERO);
        assert!(matches!(call.await, Err(ClientError::TimedOut { attempts: 0 })));
    }
    until(|| node.seen.given_up() == 4).await;
}

#[tokio::test]
async fn a_silent_download_ends_at_its_idle_timeout() {
    let node = Node::start(|_| Act::Silence).await;
    let cases: [(Options, u64); 3] = [
        (|request| request.timeout(Duration::from_secs(50)), 60),
        (|request| request.timeout(HOUR), 3600),
        (|request| request.idle_timeout(Duration::from_secs(5)), 5),
    ];
    for (options, seconds) in cases {
        for client in both_clients(node.endpoint()) {
            let download =
                options(client.request(Method::GET)).send_download::<Error>().await.unwrap();
            pause();
            let error = download.bytes().await.unwrap_err().to_string();
            assert!(error.contains(&format!("idle for {seconds}s")), "{error}");
            resume();
        }
    }
}

#[tokio::test]
async fn a_configured_timeout_replaces_that_of_a_custom_http_client() {
    let node = Node::start(|_| Act::After(Duration::from_millis(30), 1)).await;
    let http =
        reqwest::Client::builder().no_proxy().timeout(Duration::from_millis(1)).build().unwrap();
    let builder = || round_robin([node.endpoint()]).http(http.clone());
    let one = Client::with_http(&node.endpoint().base_url, http.clone()).unwrap();
    for client in [one, builder().build().unwrap()] {
        let call = || client.request(Method::POST).send::<u32, Error>();
        assert!(call().await.unwrap_err().to_string().contains("timed out"));
        call().timeout(WAIT_TIMEOUT).await.unwrap();
        call().timeout(Duration::MAX).await.unwrap();
    }
    get(&builder().timeout(WAIT_TIMEOUT).build().unwrap()).await.unwrap();
}
