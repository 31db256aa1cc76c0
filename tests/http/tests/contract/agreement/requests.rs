//! Path patterns, separated lists, defaults and bodies, as raw requests and through the client.

use doudou_http_tests::cases::requests::api::{RequestsClient, RequestsMock, RequestsServer};
use doudou_http_tests::cases::requests::svc::{Key, Note, Order, Requests};
use doudou_rt::client::{Call, ClientError};
use doudou_rt::codec::Lookup;
use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Config, Description, Error, Response, Route, Server, Service};
use http_body_util::BodyExt;

use super::Running;

const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";
const PATCH: &str = "application/merge-patch+json";

struct Echo;

impl Requests for Echo {}

async fn text(body: Body) -> String {
    String::from_utf8(body.collect().await.unwrap().to_bytes().into()).unwrap()
}

#[tokio::test]
async fn the_server_decodes_or_rejects_raw_requests() {
    for (line, content_type, body, expected) in [
        ("GET /files/", "", "", "root"),
        ("GET /files", "", "", "404"),
        ("GET /files/a/b%20c/", "", "", "file a/b c/"),
        ("GET /files/a%2fb/..c/%252e%252e", "", "", "file a/b/..c/%2e%2e"),
        ("GET /files/a/b/v1.rc/", "", "", "version a/b 1 rc"),
        ("GET /files/a/b/v1.rc", "", "", "file a/b/v1.rc"),
        ("GET /files/a/vx.rc/", "", "", "400"),
        ("PUT /files/a/v1.rc/", "", "", "405"),
        ("GET /files/a/../b", "", "", "400"),
        ("GET /files/%2e%2E%2fb", "", "", "400"),
        ("GET /files/..%5Cb", "", "", "400"),
        ("GET /files/./v1.rc/", "", "", "400"),
        ("GET /files//a", "", "", "400"),
        ("GET /files/%2Fa", "", "", "400"),
        ("GET /files/a%00", "", "", "400"),
        ("PUT /files/a", "Image/PNG", "x", r#"a Some("Image/PNG") Some(b"x")"#),
        ("PUT /files/a", "", "", "a None None"),
        ("PUT /files/a", "imagery/png", "x", "415"),
        ("PUT /files/a", "", "x", "415"),
        (
            "GET /keys/7?one=07&many=256&many=1",
            "",
            "",
            r#"Id(7) Some(Name("07")) [Name("256"), Id(1)]"#,
        ),
        ("POST /lists", "", "", "{7} [] []"),
        ("POST /lists?id=&tags=a|b,c", "", "", r#"{} ["a", "b,c"] []"#),
        (
            "POST /lists?id=1,2%2C3&id=4",
            FORM,
            "scope=a+b%20c",
            r#"{1, 2, 3, 4} [] ["a", "b", "c"]"#,
        ),
        ("POST /lists?id=1,x", "", "", "400"),
        ("DELETE /defaults", "", "", r#"20 Some("a \"(") Some(-0.5) New"#),
        ("DELETE /defaults?limit=51", "", "", "400"),
        ("POST /note", "", "", "None"),
        ("POST /note", FORM, "", "None"),
        ("POST /note", JSON, "null\n", "None"),
        ("POST /note", JSON, "{}", "400"),
        ("POST /note", FORM, "stars=1", "415"),
        ("DELETE /note?force=true", JSON, r#"{"stars":1}"#, "true 1"),
        ("DELETE /note?force=true", "", "", "400"),
        ("PATCH /note", PATCH, "null", "Some(Null)"),
        ("PATCH /note", "application/json-patch+json", "[]", "415"),
        ("PUT /note", "text/csv", "a,b", r#"Some("a,b")"#),
        ("PUT /note", "text/csv", "a,b,c", "413"),
        ("PUT /note", "text/csv; charset=latin1", "a", "415"),
        ("PUT /note", "text/plain", "a", "415"),
    ] {
        let (method, target) = line.split_once(' ').unwrap();
        let mut request = Request::builder().method(method).uri(target);
        if !content_type.is_empty() {
            request = request.header("content-type", content_type);
        }
        let response = RequestsServer::new(Echo).call(request.body(body.into()).unwrap()).await;
        let found = match response.status().as_u16() {
            200 => serde_json::from_str(&text(response.into_body()).await).unwrap(),
            status => status.to_string(),
        };
        assert_eq!(found, expected, "{line} {content_type} {body}");
    }
}

const MIRROR_ROUTES: &[Route] = &[Route::new("mirror", "GET", "/files/{name}")];

/// A service that responds with the target, the content type and the body of the request.
#[derive(Clone)]
struct Mirror;

impl Service for Mirror {
    fn descriptions() -> impl Iterator<Item = Description> {
        [Description { name: "Mirror", routes: MIRROR_ROUTES, openapi: None, peer: false }]
            .into_iter()
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        static LOOKUP: Lookup = Lookup::new(MIRROR_ROUTES);
        LOOKUP.route(method, path)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let (head, body) = request.into_parts();
        let content_type =
            head.headers.get("content-type").map_or("", |value| value.to_str().unwrap());
        let seen = format!("{} {content_type} {}", head.uri, text(body).await);
        Response::new(serde_json::to_string(seen.trim()).unwrap().into())
    }
}

async fn assert_results<const N: usize>(calls: [(Call<String, Error>, &str); N]) {
    for (call, expected) in calls {
        match call.await {
            Ok(found) | Err(ClientError::Request(found)) => assert_eq!(found, expected),
            Err(error) => panic!("{expected}: {error}"),
        }
    }
}

#[tokio::test]
async fn the_client_encodes_values_or_refuses_those_that_would_change() {
    let client = RequestsClient::from(doudou_rt::testing::client(Mirror));
    let words = || vec!["a&".to_owned(), "b+".to_owned()];
    let tag = |tag: &str| client.post_lists([].into(), vec![tag.into()], vec![]);
    assert_results([
        (client.file("a/b ?%/".into()), "/files/a/b%20%3F%25/"),
        (
            client.file("a/../b".into()),
            "path parameter `filePath`: the value can't have a `.` or `..` segment",
        ),
        (
            client.file(String::new()),
            "path parameter `filePath`: an empty value isn't a segment of a path",
        ),
        (client.version("r/c".into(), "a/b".into(), 1), "/files/a/b/v1.r%2Fc/"),
        (
            client.version("r.c".into(), "a".into(), 1),
            "path parameter `label`: the value would be split at the separator `.`",
        ),
        (
            client.post_lists([1, 2].into(), words(), words()),
            &format!("/lists?id=1,2&tags=a%26%7Cb%2B {FORM} scope=a%26%20b%2B"),
        ),
        (tag("a|b"), "query parameter `tags`: an item contains `|`"),
        (tag(""), "query parameter `tags`: the only item can't be empty"),
        (client.store("a".into(), None, Some("x".into())), "/files/a application/x-tar x"),
        (
            client.store("a".into(), Some("image/png".into()), Some("x".into())),
            "/files/a image/png x",
        ),
        (client.merge(Some(1.into())), &format!("/note {PATCH} 1")),
        (client.merge(None), "/note"),
    ])
    .await;
}

#[tokio::test]
async fn client_and_server_agree_in_a_tuple_below_a_root() {
    let server = Running::below("/api".parse().unwrap(), (Mirror, RequestsServer::new(Echo))).await;
    let client = RequestsClient::new(&format!("{}/api", server.url())).unwrap();
    assert_results([
        (client.root(), "root"),
        (client.file("a".into()), "/files/a"),
        (client.file("a//ü\\#".into()), "file a//ü\\#"),
        (client.version("r/c".into(), "a/b".into(), 1), "version a/b 1 r/c"),
        (
            client.keys(Key::Name("a".into()), Some(Key::Id(1)), vec![]),
            r#"Name("a") Some(Id(1)) []"#,
        ),
        (
            client.delete_defaults(1, Some("b".into()), None, Order::Old),
            r#"1 Some("b") Some(-0.5) Old"#,
        ),
        (client.post_parts(None, None), "false Some(true)"),
        (client.post_note(None), "None"),
        (client.post_note(Some(Note { stars: 2 })), "Some(2)"),
        (client.delete_note(true, Note { stars: 2 }), "true 2"),
        (client.put_note(Some("ü".into())), r#"Some("ü")"#),
    ])
    .await;
    let response = server.raw("POST", "/api/files/a/b").send().await.unwrap();
    assert_eq!(response.status(), 405);
    assert_eq!(response.headers()["allow"], "GET, HEAD, PUT, OPTIONS");
    let metrics = server.raw("GET", "/api/go-doudou/prometheus").send().await.unwrap();
    let metrics = metrics.text().await.unwrap();
    let label = r#""/api/files/{*name}/v{majorVersion}.{label}/""#;
    assert!(metrics.lines().any(|line| line.contains(label) && line.ends_with(" 1")), "{metrics}");
}

#[tokio::test]
async fn a_rest_parameter_that_hides_a_later_service_stops_the_start() {
    let config = Config { host: "127.0.0.1".into(), port: 0, banner: false, ..Config::default() };
    let bound = Server::new((RequestsServer::new(Echo), Mirror)).config(config).bind().await;
    let error = bound.err().unwrap().to_string();
    assert!(error.contains("serve Mirror before Requests"), "{error}");
}

#[tokio::test]
async fn the_mock_answers_a_route_with_a_rest_parameter() {
    assert!(!RequestsMock::new().unwrap().file("a/b".into()).await.unwrap().starts_with("file "));
}
