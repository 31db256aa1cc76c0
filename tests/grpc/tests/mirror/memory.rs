//! A message is unpacked only for an admitted caller, and then takes a bounded amount of memory.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_rt::Server;
use doudou_rt::layer::{Rate, rate_limit_per};
use serde_json::json;
use tokio::runtime::{Builder, Runtime};

use super::{Call, PROTOCOLS, Protocol, Site, json_of, mirror};
use crate::sink::field;

const ADMIN: (&str, &str) = ("authorization", "Bearer admin");

/// A server on this thread, whose allocations are counted, and a client on another.
struct Scale {
    server: Runtime,
    client: Runtime,
    site: Site,
}

impl Scale {
    fn new() -> Self {
        let server = Builder::new_current_thread().enable_all().build().unwrap();
        let client = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let site = server.block_on(Site::start(Server::new(mirror()), &[]));
        let scale = Self { server, client, site };
        // The first call allocates the buffers of the connection and of gzip.
        scale.call(Call::new("count", Protocol::Grpc, "{}").compressed(), ADMIN).0.unwrap();
        scale
    }

    /// Returns the result of a client's work, and the most bytes that the server held for it.
    fn peak<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> (T, usize) {
        let mut result = None;
        let counted = allocation_counter::measure(|| {
            result = Some(self.server.block_on(self.client.spawn(work)).unwrap());
        });
        (result.unwrap(), counted.bytes_max as usize)
    }

    fn call(
        &self,
        call: Call,
        header: (&'static str, &'static str),
    ) -> (Result<serde_json::Value, String>, usize) {
        let site = self.site.clone();
        self.peak(async move { call.send(&site, header).await })
    }
}

/// Returns a request of `count`, `store` or `replace` with so many ids.
fn ids(name: &'static str, protocol: Protocol, count: usize) -> Call {
    let list = || format!(r#"{{"ids":[{}1]}}"#, "1,".repeat(count - 1));
    let packed = || field(1, &vec![1; count]);
    let message = match (name, protocol) {
        ("count", Protocol::ConnectJson) => list().into(),
        ("store", Protocol::ConnectJson) => format!(r#"{{"batch":{}}}"#, list()).into(),
        (_, Protocol::ConnectJson) => format!(r#"{{"id":7,"batch":{}}}"#, list()).into(),
        ("count", _) => packed(),
        ("store", _) => field(1, &packed()),
        _ => [vec![8, 7], field(2, &packed())].concat(),
    };
    Call::raw(name, protocol, message)
}

#[test]
fn a_refused_caller_gets_nothing_unpacked() {
    let scale = Scale::new();
    for protocol in PROTOCOLS {
        for name in ["count", "store", "replace"] {
            let Call { message, .. } = ids(name, protocol, 1_000_000).compressed();
            // The upload itself is buffered. Only the URL of `replace` needs the first 64 KiB.
            let allowed = 4 * message.len() + if name == "replace" { 500_000 } else { 60_000 };
            for (header, code) in [
                (("x-token", "none"), "unauthenticated"),
                (("authorization", "Bearer guest"), "permission_denied"),
            ] {
                for message in [message.clone(), b"no gzip".to_vec()] {
                    let (result, peak) =
                        scale.call(Call { name, protocol, message, is_compressed: true }, header);
                    assert!(result.unwrap_err().starts_with(code), "{name}, {protocol:?}");
                    assert!(peak < allowed, "{name}, {protocol:?}: {peak} bytes");
                }
            }
        }
    }
}

#[test]
fn a_message_takes_at_most_ten_times_its_size() {
    const COUNT: usize = 120_000;
    let scale = Scale::new();
    let mut calls = Vec::new();
    for protocol in [Protocol::Grpc, Protocol::ConnectJson] {
        calls.extend(["count", "store", "replace"].map(|name| ids(name, protocol, COUNT)));
    }
    let marks = format!(r#"{{"batch":{{"marks":[{}{{}}]}}}}"#, "{},".repeat(COUNT - 1));
    calls.extend([
        Call::raw("store", Protocol::ConnectJson, marks.into()),
        Call::raw("store", Protocol::Grpc, field(1, &field(2, &[]).repeat(COUNT))),
        // Numbers that aren't packed.
        Call::raw("count", Protocol::Grpc, [8, 1].repeat(COUNT)),
    ]);
    for (index, call) in calls.into_iter().enumerate() {
        let size = call.message.len();
        let (result, peak) = scale.call(call.compressed(), ADMIN);
        assert!(result.unwrap().to_string().contains(&COUNT.to_string()), "call {index}");
        assert!((size..10 * size).contains(&peak), "call {index}: {peak} bytes for {size}");
    }
    let arguments = json!({"ids": vec![1; COUNT], "words": [], "octets": []}).to_string();
    let request = scale.site.tool("count", &arguments).bearer_auth("admin");
    let (result, peak) = scale.peak(json_of(request));
    assert!(result.to_string().contains(&COUNT.to_string()), "{result}");
    assert!(peak < 10 * arguments.len(), "{peak} bytes for {}", arguments.len());
}

#[tokio::test]
async fn items_that_would_take_far_more_memory_than_their_message_are_refused() {
    let site = Site::start(Server::new(mirror()), &[]).await;
    let notes = |count| Call::raw("store", Protocol::Grpc, field(1, &field(3, &[]).repeat(count)));
    assert_eq!(notes(10_000).send(&site, ADMIN).await, Ok(json!({"result": "10000"})));
    let words = Call::raw("count", Protocol::Grpc, field(2, &[]).repeat(1_400_000));
    for call in [notes(500_000), words] {
        let error = call.send(&site, ADMIN).await.unwrap_err();
        assert!(error.starts_with("resource_exhausted") && error.contains("send fewer"), "{error}");
    }
}

#[tokio::test]
async fn the_layers_see_the_path_that_the_method_gets_wherever_the_message_has_it() {
    let paths = Arc::new(Mutex::new(Vec::new()));
    let seen = paths.clone();
    let layer = rate_limit_per(Rate::new(1, Duration::from_hours(1)), move |request| {
        seen.lock().unwrap().push(request.uri().path().replace("/batches/", ""));
        (request.uri().path() == "/batches/0").then_some(())
    });
    let site = Site::start(Server::new(mirror()).layer(layer), &[]).await;
    let batch = field(2, &field(1, &vec![1; 70_000]));
    for (before, after, expected) in [
        (&[8, 7][..], &[][..], &["7"][..]),
        (&[8, 1], &[8, 7], &["1", "7"]),
        (&[], &[8, 7], &["0", "7"]),
    ] {
        let call = Call::raw("replace", Protocol::Grpc, [before, &batch, after].concat());
        assert_eq!(call.compressed().send(&site, ADMIN).await, Ok(json!({"result": "7 70000"})));
        assert_eq!(std::mem::take(&mut *paths.lock().unwrap()), expected);
    }
    let json = format!(r#"{{"batch":{{"ids":[{}1]}},"id":7}}"#, "1,".repeat(69_999));
    let call = Call::raw("replace", Protocol::ConnectJson, json.into());
    assert_eq!(call.send(&site, ADMIN).await, Ok(json!({"result": "7 70000"})));
    assert_eq!(std::mem::take(&mut *paths.lock().unwrap()), ["7"]);
    let evasive = Call::raw("replace", Protocol::Grpc, [&[8, 7][..], &batch, &[8, 0]].concat());
    let error = evasive.compressed().send(&site, ADMIN).await.unwrap_err();
    assert!(error.starts_with("resource_exhausted"), "{error}");
}
