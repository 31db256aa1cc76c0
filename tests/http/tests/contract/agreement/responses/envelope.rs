//! `#[envelope(…)]` wraps every answer, while the server and its callers see the real outcome.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use doudou_http_tests::cases::envelope::api::{ShopClient, ShopMock, ShopServer};
use doudou_http_tests::cases::envelope::svc::{Added, Book, OrderError, Shop, ShopError};
use doudou_http_tests::shop::Door;
use doudou_rt::client::{Client, ClientError};
use doudou_rt::layer::{self, Rate};
use doudou_rt::registry::StaticList;
use doudou_rt::{
    Authenticate, Caller, Credentials, Download, Error, EventStream, Problem, ProblemType, Result,
    Server, Service, testing,
};
use futures_util::stream;

use super::{Raw, declared, with_json};
use crate::agreement::Running;

#[derive(Default)]
struct Books {
    /// If present, every tip fails, and is counted here.
    failed_tips: Option<Arc<AtomicU32>>,
}

fn book(id: u64) -> Book {
    Book { id, title: "Emma".into() }
}

fn shipped() -> OrderError {
    OrderError::Shipped { status: "sent".into(), code: 7, parcel_ids: vec![1], note: None }
}

const SHIPPED: &str = r#"200 (409) {"code":2001,"msg":"the order is on its way","data":{"code":7,"note":null,"parcelIds":[1],"status":"sent"}}"#;

impl Shop for Books {
    async fn get_book(&self, id: u64) -> Result<Book, ShopError> {
        match id {
            1 => Ok(book(id)),
            2 => Err(ShopError::TooFew { left: 3 }),
            3 => Err(ShopError::Closed),
            4 => Err(ShopError::Warehouse),
            _ => Err(ShopError::NotFound),
        }
    }

    async fn get_tip(&self) -> Result<Option<Book>> {
        let Some(failed) = &self.failed_tips else { return Ok(None) };
        failed.fetch_add(1, Ordering::Relaxed);
        Err(Problem::new(500).into())
    }

    async fn remove(&self, _id: u64) -> Result<(), ShopError> {
        doudou_rt::set_message("删除成功");
        Ok(())
    }

    async fn add(&self, envelope: Book) -> Result<Added> {
        let id = envelope.id;
        Ok(if id == 1 { Added::Known } else { Added::New { location: format!("/books/{id}"), id } })
    }

    async fn cancel(&self, id: u64) -> Result<Vec<Book>, OrderError> {
        match id {
            1 => Ok(vec![book(id)]),
            2 => Err(shipped()),
            _ => Err(OrderError::NotFound),
        }
    }

    async fn get_failure(&self, how: String) -> Result<u8> {
        match &*how {
            "panic" => panic!("a secret"),
            "endless" => std::future::pending().await,
            "coded" => Err(Problem::new(409).with_envelope_code(7).with_detail("late").into()),
            "data" => Err(Problem::new(409).with_envelope_code(7).with("left", 1).into()),
            "variant" => Err(shipped().to_problem().into()),
            "success" => Err(Problem::new(409).with_envelope_code(0).into()),
            _ => Err(Error::forbidden("not yours")),
        }
    }

    async fn post_callback(&self, id: u64) -> Result<String, ShopError> {
        self.get_book(id).await.map(|_| "success".into())
    }

    async fn get_export(&self, id: u64) -> Result<Download> {
        if id == 1 { Ok(Download::new("a,b")) } else { Err(Error::not_found("no export")) }
    }

    async fn get_news(&self) -> Result<EventStream<Book>> {
        Ok(EventStream::new(stream::iter([Ok::<_, Error>(book(1))])))
    }
}

fn service() -> impl Service {
    ShopServer::new(Books::default(), Door)
}

fn document() -> &'static str {
    ShopServer::<Books, Door>::descriptions().next().unwrap().openapi.unwrap()
}

async fn start() -> Running {
    let server = Server::new(service()).layer(layer::timeout(Duration::from_secs(1)));
    Running::with(server, &[("GDD_MANAGE_ENABLE", "on"), ("GDD_BODY_LIMIT", "64")]).await
}

/// Returns the status, the hidden status if there is one, and the body.
fn summary(raw: &Raw) -> String {
    assert_eq!(raw.header("content-type"), "application/json", "{}", raw.line());
    match &*raw.header("x-doudou-status") {
        "" => format!("{} {}", raw.status, raw.body),
        hidden => {
            assert_eq!(raw.header("cache-control"), "no-store");
            format!("{} ({hidden}) {}", raw.status, raw.body)
        }
    }
}

#[tokio::test]
async fn results_and_errors_have_the_envelope_that_the_document_describes() {
    let server = start().await;
    let get = |path| server.raw("GET", path);
    let remove = || server.raw("DELETE", "/books/1");
    let add = |body: &str| with_json(server.raw("POST", "/books"), body);
    let one = "get /books/{id}";
    let failure = "get /failure";
    #[rustfmt::skip]
    let cases = [
        (get("/books/1"), one, r#"200 {"code":0,"msg":"ok","data":{"id":1,"title":"Emma"}}"#),
        (get("/tip"), "get /tip", r#"200 {"code":0,"msg":"ok","data":null}"#),
        (remove().bearer_auth("secret"), "delete /books/{id}", r#"200 {"code":0,"msg":"删除成功","data":null}"#),
        (add(r#"{"id":2,"title":""}"#), "post /books", r#"201 {"code":0,"msg":"ok","data":2}"#),
        (get("/books/9"), one, r#"200 (404) {"code":1001,"msg":"no such book","data":null}"#),
        (get("/books/2"), one, r#"200 (409) {"code":1002,"msg":"only 3 left","data":{"left":3}}"#),
        (get("/books/3"), one, r#"503 {"code":-1,"msg":"the shop is closed","data":null}"#),
        (get("/books/4"), one, r#"200 (500) {"code":500,"msg":"the service failed; its log has the cause","data":null}"#),
        (get("/books/0"), one, r#"200 (400) {"code":400,"#),
        (get("/books/x"), one, r#"200 (400) {"code":400,"#),
        (add("{"), "post /books", r#"200 (400) {"code":400,"#),
        (add(&" ".repeat(65)), "post /books", r#"413 {"code":413,"#),
        (remove(), "delete /books/{id}", r#"200 (401) {"code":4010,"msg":"请先登录","data":null}"#),
        (get("/failure?how=other"), failure, r#"403 {"code":403,"msg":"not yours","data":null}"#),
        (get("/failure?how=coded"), failure, r#"200 (409) {"code":7,"msg":"late","data":null}"#),
        (get("/failure?how=data"), failure, r#"200 (409) {"code":7,"msg":"Conflict","data":{"left":1}}"#),
        (get("/failure?how=variant"), failure, SHIPPED),
        (server.raw("DELETE", "/orders/2"), "delete /orders/{id}", SHIPPED),
        (get("/failure?how=success"), failure, r#"200 (409) {"code":409,"#),
        (get("/failure?how=panic"), failure, r#"200 (500) {"code":500,"msg":"the service failed; its log has the cause","data":null}"#),
        (get("/failure?how=endless"), failure, r#"200 (504) {"code":504,"#),
    ];
    for (request, operation, expected) in cases {
        let found = summary(&Raw::of(request).await.documented(document(), operation));
        assert!(found.starts_with(expected), "{found} instead of {expected}");
    }
}

/// Refuses everyone with a variant of another enum than the method's.
struct Refusing(fn() -> OrderError);

impl Authenticate for Refusing {
    type Principal = ();

    async fn authenticate(&self, _: Credentials<'_>, _: &Caller<'_>) -> Result<()> {
        Err(self.0().to_problem().into())
    }
}

#[tokio::test]
async fn a_variant_keeps_its_code_and_data_in_an_authenticator() {
    // The method's own enum has a `NotFound` too.
    let not_found = r#"200 (404) {"code":404,"msg":"no such order","data":null}"#;
    for (refusing, expected) in
        [(Refusing(shipped), SHIPPED), (Refusing(|| OrderError::NotFound), not_found)]
    {
        let server = Running::start(ShopServer::new(Books::default(), refusing)).await;
        let raw = Raw::of(server.raw("DELETE", "/books/1").bearer_auth("any")).await;
        assert_eq!(summary(&raw.documented(document(), "delete /books/{id}")), expected);
    }
}

#[tokio::test]
async fn a_variant_keeps_its_code_and_data_in_a_layer() {
    let refuse = |_: http::Response<_>| std::future::ready(shipped().to_problem().into_response());
    let server = Server::new(service()).layer(axum::middleware::map_response(refuse));
    let server = Running::with(server, &[]).await;
    let raw = Raw::of(server.raw("GET", "/tip")).await.documented(document(), "get /tip");
    assert_eq!(summary(&raw), SHIPPED);
}

#[test]
fn the_code_of_a_variant_is_no_member_of_problem_details() {
    let by_hand = Problem::new(404).with_code("NotFound").with_detail("no such book");
    let problem = ShopError::NotFound.to_problem();
    assert_eq!(serde_json::json!(problem), serde_json::json!(by_hand));
    assert_eq!(problem, by_hand);
    assert!(problem.headers().is_none() && problem.envelope_code().is_none());
}

#[tokio::test]
async fn a_missing_route_is_no_variant() {
    let server = start().await;
    let client = ShopClient::new(&server.url()).unwrap();
    assert_eq!(declared(client.cancel(9).await.unwrap_err()), OrderError::NotFound);
    assert_eq!(declared(client.cancel(2).await.unwrap_err()), shipped());

    let misplaced = ShopClient::new(&format!("{}/api", server.url())).unwrap();
    let Err(ClientError::Problem(problem)) = misplaced.cancel(1).await else { panic!() };
    assert_eq!(problem.status, 404);
    assert_eq!(problem.envelope_code().unwrap(), 404);
}

#[tokio::test]
async fn a_route_that_is_not_public_has_status_404() {
    let server = start().await;
    let raw = Raw::of(server.raw("GET", "/tip").header("x-doudou-public", "1")).await;
    assert_eq!(summary(&raw), r#"404 {"code":404,"msg":"this route is not public","data":null}"#);
}

#[tokio::test]
async fn answers_that_ask_for_another_attempt_keep_their_status() {
    let limit = layer::rate_limit(Rate::new(3, Duration::from_hours(1)).burst(3));
    let server = Running::with(Server::new(service()).layer(limit), &[]).await;
    for (method, path, expected) in [
        ("GET", "/nowhere", r#"404 {"code":404,"#),
        ("PUT", "/tip", r#"405 {"code":405,"#),
        ("GET", "/tip", r#"200 {"code":0,"#),
        ("GET", "/tip", r#"429 {"code":429,"#),
    ] {
        let found = summary(&Raw::of(server.raw(method, path)).await);
        assert!(found.starts_with(expected), "{found} instead of {expected}");
    }
}

#[tokio::test]
async fn files_streams_management_pages_and_exempt_methods_have_no_envelope() {
    let server = start().await;
    for (method, path, expected) in [
        ("GET", "/export?id=1", "200 application/octet-stream a,b"),
        ("GET", "/export?id=2", "404 application/problem+json"),
        ("GET", "/news", "200 text/event-stream"),
        ("POST", "/callback?id=1", r#"200 application/json "success""#),
        ("POST", "/callback?id=9", "404 application/problem+json"),
        ("POST", "/callback", "400 application/problem+json"),
        ("PUT", "/go-doudou/health/ready", "405 application/problem+json"),
        ("GET", "/go-doudou/nowhere", "404 application/problem+json"),
    ] {
        let raw = Raw::of(server.raw(method, path)).await;
        assert!(raw.line().starts_with(expected), "{path}: {}", raw.line());
        assert!(!raw.body.contains("\"msg\""), "{path}: {}", raw.line());
    }
}

#[tokio::test]
async fn the_metrics_count_the_real_statuses() {
    let server = start().await;
    for path in ["/books/1", "/books/9", "/books/9", "/books/4", "/failure?how=panic"] {
        assert_eq!(Raw::of(server.raw("GET", path)).await.status, 200);
    }
    let metrics = Raw::of(server.raw("GET", "/go-doudou/prometheus")).await.body;
    for line in [
        r#"response_status{status="200"} 1"#,
        r#"response_status{status="404"} 2"#,
        r#"response_status{status="500"} 2"#,
    ] {
        assert!(metrics.lines().any(|own| own == line), "{line} is missing in {metrics}");
    }
}

#[tokio::test]
async fn the_client_returns_the_data_or_the_typed_error() {
    let server = Running::with(Server::new(service()).layer(layer::compression()), &[]).await;
    let in_memory = ShopClient::from(testing::client(service()));
    for client in [ShopClient::new(&server.url()).unwrap(), in_memory] {
        assert_eq!(client.get_book(1).await.unwrap(), book(1));
        assert_eq!(client.get_tip().await.unwrap(), None);
        assert_eq!(client.add(book(1)).await.unwrap(), Added::Known);
        let long = Book { id: 2, title: "a".repeat(5000) };
        let added = Added::New { location: "/books/2".into(), id: 2 };
        assert_eq!(client.add(long).await.unwrap(), added);
        assert_eq!(client.post_callback(1).await.unwrap(), "success");
        client.clone().with_bearer("secret").remove(1).await.unwrap();

        let errors =
            [(2, ShopError::TooFew { left: 3 }), (3, ShopError::Closed), (9, ShopError::NotFound)];
        for (id, error) in errors {
            assert_eq!(declared(client.get_book(id).await.unwrap_err()), error);
            assert_eq!(declared(client.post_callback(id).await.unwrap_err()), error);
        }
        let Err(ClientError::Problem(problem)) = client.remove(1).await else { panic!() };
        assert_eq!(problem.status, 401);
        assert_eq!(problem.envelope_code().unwrap(), 4010);
        assert_eq!(problem.detail.as_deref(), Some("请先登录"));
    }
}

#[tokio::test]
async fn the_client_avoids_a_node_whose_failures_have_status_200() {
    let failed = Arc::new(AtomicU32::new(0));
    let broken = Books { failed_tips: Some(failed.clone()) };
    let nodes = [Running::start(ShopServer::new(broken, Door)).await, start().await];
    let list = StaticList::new(nodes.iter().map(Running::url)).unwrap();
    let client = ShopClient::from(Client::discover("shop", list).unwrap());
    for _ in 0..200 {
        drop(client.get_tip().await);
    }
    let failed = failed.load(Ordering::Relaxed);
    assert!((1..50).contains(&failed), "{failed} of 200 calls went to the broken node");
}

#[tokio::test]
async fn the_mock_answers_in_the_envelope() {
    let server = Running::start(ShopServer::new(ShopMock::new().unwrap(), Door)).await;
    let raw =
        Raw::of(server.raw("GET", "/books/1")).await.documented(document(), "get /books/{id}");
    assert!(summary(&raw).starts_with(r#"200 {"code":0,"msg":"ok","data":{"id":"#), "{}", raw.body);
    ShopClient::new(&server.url()).unwrap().get_book(1).await.unwrap();
}
