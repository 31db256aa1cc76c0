//! The headers that calls pass on from the request that is being handled.

use std::iter::once;

use axum::http::HeaderMap;
use doudou_rt::client::{Call, Client};
use doudou_rt::http::{Method, Request};
use doudou_rt::registry::StaticList;
use doudou_rt::{
    Body, Context, Description, Error, KeyPlace, Response, Route, Scheme, Server, Service,
};
use doudou_test_support::ran_with_variables;

use crate::server::service::{Echo, Running, config};
use crate::server::wire::Wire;

const SENT: &str = "SW8: 1-abc\r\nbaggage: a=1\r\nbaggage: b=2\r\nx-other: 1\r\n";
const PASSED: &str = "baggage=a=1 baggage=b=2 sw8=1-abc";

/// Starts a service that answers with those headers of `SENT` that it has got.
async fn callee() -> Running {
    let report = async |headers: HeaderMap| {
        let mut found = Vec::new();
        for name in ["baggage", "sw8", "x-other"] {
            let values = headers.get_all(name).into_iter();
            found.extend(values.map(|value| format!("{name}={}", value.to_str().unwrap())));
        }
        format!("{:?}", found.join(" "))
    };
    let server = Server::new(Echo).config(config());
    Running::run(server.fallback(axum::Router::new().fallback(report))).await
}

fn discovering(callee: &Running) -> Client {
    let nodes = StaticList::new([format!("http://{}", callee.address)]).unwrap();
    Client::discover("callee", nodes).unwrap()
}

fn report(client: &Client) -> Call<String, Error> {
    client.request(Method::GET).literal("/report").send()
}

const ROUTE: Route = {
    let mut route = Route::new("call", "GET", "/{way}");
    route.security = &[Scheme::ApiKey { place: KeyPlace::Header, name: "X-Pass" }];
    route
};

/// Calls its client in the way that the path names, and returns the report.
#[derive(Clone)]
struct Caller(Client);

impl Service for Caller {
    fn descriptions() -> impl Iterator<Item = Description> {
        once(Description { name: "Caller", routes: &[ROUTE], openapi: None, peer: false })
    }

    fn route(_: &Method, _: &str) -> Option<usize> {
        Some(0)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let (mut parts, _) = request.into_parts();
        let context = Context::new(&ROUTE, &mut parts, ());
        let client = self.0;
        let call_later = |client: Client| async move { report(&client).await };
        let result = match context.uri().path() {
            "/spawn" => doudou_rt::spawn(call_later(client)).await.unwrap(),
            "/context" => tokio::spawn(call_later(client.with_context(&context))).await.unwrap(),
            "/detached" => tokio::spawn(call_later(client)).await.unwrap(),
            "/own" => {
                let request = client.request(Method::GET).literal("/report");
                request.header("Baggage", "own").send().await
            }
            _ => report(&client).await,
        };
        Response::new(result.unwrap().into())
    }
}

async fn caller(client: Client) -> Running {
    let server = Server::new(Caller(client)).config(config());
    Running::run(server.propagate_headers(["sw8", "Baggage", "sw8"])).await
}

async fn get(server: &Running, path: &str, headers: &str) -> String {
    let mut wire = Wire::connect(&server.address).await;
    wire.request("GET", path, headers).await;
    wire.answer().await.unwrap().text().to_owned()
}

#[tokio::test]
async fn named_headers_pass_from_a_handler_and_from_its_tasks() {
    let callee = callee().await;
    let caller = caller(discovering(&callee)).await;
    for (path, expected) in [
        ("/handler", PASSED),
        ("/spawn", PASSED),
        ("/context", PASSED),
        ("/detached", ""),
        ("/own", "baggage=own sw8=1-abc"),
    ] {
        assert_eq!(get(&caller, path, SENT).await, expected, "{path}");
    }
    assert_eq!(get(&caller, "/handler", "").await, "", "a later request inherits nothing");
}

#[tokio::test]
async fn none_passes_by_default() {
    let callee = callee().await;
    let caller = Running::serve(Caller(discovering(&callee)), config()).await;
    assert_eq!(get(&caller, "/handler", SENT).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_with_urls_must_opt_in() {
    let callee = callee().await;
    let url = format!("http://{}", callee.address);
    if ran_with_variables(&[
        ("ONE", &url),
        ("SEVERAL", &format!("{url}/a,{url}/b")),
        ("GDD_PROPAGATE_HEADERS", "sw8, baggage"),
    ]) {
        return;
    }
    let by_url = |variable| Client::from_env(variable).unwrap();
    for (client, expected) in [
        (by_url("ONE"), ""),
        (by_url("SEVERAL"), ""),
        (by_url("ONE").with_propagated_headers(true), PASSED),
        (discovering(&callee).with_bearer("token"), PASSED),
        (discovering(&callee).with_propagated_headers(false), ""),
    ] {
        let server = Server::new(Caller(client)).listen("127.0.0.1:0");
        let caller = Running::run(server).await;
        assert_eq!(get(&caller, "/handler", SENT).await, expected);
        assert_eq!(get(&caller, "/context", SENT).await, expected);
    }
}

#[tokio::test]
async fn some_headers_cannot_be_named() {
    let refused = "Authorization cookie x-auth-token satoken x-api-key x-service-token x-pass \
                   connection te upgrade proxy-connection transfer-encoding host content-length \
                   accept-encoding if-match x-forwarded-for X_Forwarded_For traceparent \
                   x-request-id idempotency-key x-doudou-public x-b3-* a:b";
    for name in refused.split_whitespace() {
        let service = Caller(Client::new("http://unused").unwrap());
        let server = Server::new(service).config(config()).propagate_headers(["sw8", name]);
        let error = server.bind().await.err().unwrap_or_else(|| panic!("{name} is accepted"));
        assert!(format!("{error:?}").contains("GDD_PROPAGATE_HEADERS"), "{error:?}");
    }
}

#[cfg(all(feature = "db-sqlite", feature = "jobs"))]
#[tokio::test]
async fn a_stored_call_has_none_of_them() {
    use doudou_rt::db::{Db, Tables};
    use doudou_rt::jobs::TestWorker;

    let (sender, mut seen) = tokio::sync::mpsc::unbounded_channel();
    let note = async move |headers: HeaderMap| sender.send(headers).unwrap();
    let router = axum::Router::new().fallback(note);
    let callee = Running::run(Server::new(Echo).config(config()).fallback(router)).await;
    let db = Db::test_on("sqlite::memory:", Tables::new(&[]).with_jobs()).await;
    let (client, delivery) = doudou_rt::client::outbox("test.callee", discovering(&callee));
    let worker = TestWorker::new(delivery, &db).await;

    let store = {
        let db = db.clone();
        async move || {
            let call = client.request(Method::PUT).literal("/note").send_empty::<Error>();
            call.later(&db).await.unwrap();
        }
    };
    let caller = Server::new(Echo).config(config()).propagate_headers(["sw8"]);
    let caller = Running::run(caller.fallback(axum::Router::new().fallback(store))).await;
    get(&caller, "/store", &format!("{SENT}x-request-id: r-1\r\n")).await;

    let stored: Vec<(String, String)> =
        db.query("SELECT payload, context FROM doudou_jobs", ()).await.unwrap();
    let stored = format!("{stored:?}");
    assert!(stored.contains("r-1") && !stored.contains("1-abc"), "{stored}");
    worker.run_due().await;
    let headers = seen.try_recv().unwrap();
    assert!(headers["x-request-id"] == "r-1" && !headers.contains_key("sw8"), "{headers:?}");
}
