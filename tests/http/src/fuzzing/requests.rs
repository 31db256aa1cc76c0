//! Fuzzes generated servers. They must never panic or hang, and every response must be documented.

use std::sync::LazyLock;
use std::time::Duration;

use crate::cases;
use crate::shop::Door;
use doudou_rt::{Body, Response, Route, Scheme, Service, http};
use http::{HeaderValue, Request};
use http_body_util::BodyExt;
use serde_json::Value;

use crate::fuzzing::choices::Choices;
use crate::fuzzing::values::{Values, escaped};

/// Hang detection limit, long enough for a debug build on a busy machine.
const HANG_TIMEOUT: Duration = Duration::from_mins(3);

/// Defines the fuzz entry point for the listed cases, each served by its mock.
macro_rules! services {
    ($($number:literal $case:ident $server:ident $mock:ident $($door:ident)?)*) => {
        /// The cases, which the first byte of an input selects.
        pub const NAMES: &[&str] = &[$(stringify!($case)),*];

        /// Sends a request derived from `bytes` to the case that the first byte selects. Returns
        /// the status, or `None` if the bytes yield no request.
        pub fn run(bytes: &[u8]) -> Option<u16> {
            let mut choices = Choices(bytes);
            match choices.below(NAMES.len()) {
                $($number => {
                    use cases::$case::api::{$mock, $server};
                    // Build the server and the document once, to keep each run cheap.
                    static SERVER: LazyLock<($server<$mock $(, $door)?>, Value)> = LazyLock::new(|| {
                        let server = $server::new($mock::new().unwrap() $(, $door)?);
                        let document = document(&server);
                        (server, document)
                    });
                    ask(&SERVER.0, &SERVER.1, &mut choices)
                })*
                _ => None,
            }
        }
    };
}

services! {
    0 docs DocsServer DocsMock
    1 modules ModulesServer ModulesMock
    2 names NamesServer NamesMock
    3 places PlacesServer PlacesMock
    4 readme UsersvcServer UsersvcMock
    5 results ResultsServer ResultsMock
    6 scalars ScalarsServer ScalarsMock
    7 types TypesServer TypesMock
    8 kitchen_sink ShopServer ShopMock Door
    9 requests RequestsServer RequestsMock
    10 responses ResponsesServer ResponsesMock
    11 ordinary OrdinaryServer OrdinaryMock
    12 envelope ShopServer ShopMock Door
    13 taken_names TillServer TillMock Door
}

thread_local! {
    static RUNTIME: tokio::runtime::Runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
}

fn document<S: Service>(_: &S) -> Value {
    serde_json::from_str(S::descriptions().next().unwrap().openapi.unwrap()).unwrap()
}

/// Returns the path of a route as OpenAPI spells it.
fn documented_path(route: &Route) -> String {
    route.path.replace("{*", "{")
}

fn ask<S: Service>(service: &S, document: &Value, choices: &mut Choices<'_>) -> Option<u16> {
    let routes = S::descriptions().next().unwrap().routes;
    let route = routes[choices.below(routes.len())];
    let request = request(document, route, choices)?;
    let method = request.method().clone();
    let path = request.uri().path().to_owned();
    let shown = format!("{request:?}");
    let (status, answer) = RUNTIME.with(|runtime| {
        let answer = async {
            let answer: Response = service.clone().call(request).await;
            let status = answer.status().as_u16();
            (status, answer.into_body().collect().await.unwrap().to_bytes())
        };
        runtime
            .block_on(async { tokio::time::timeout(HANG_TIMEOUT, answer).await })
            .unwrap_or_else(|_| panic!("no answer to {shown}"))
    });
    // A mock never fails, so a 5xx status is a bug.
    assert!((200..500).contains(&status), "{status} to {shown}: {answer:?}");
    match S::route(&method, &path).map(|number| &routes[number]) {
        Some(route) => {
            let operation = &document["paths"][documented_path(route)][route.method.to_lowercase()];
            // Hidden routes are not in the document.
            let Some(documented) = operation["responses"].as_object() else { return Some(status) };
            let known = documented.contains_key(&status.to_string())
                || documented.contains_key(&format!("{}XX", status / 100))
                || status >= 400 && documented.contains_key("default");
            assert!(known, "{status} to {shown}");
        }
        None => assert!([204, 404, 405].contains(&status), "{status} to {shown}"),
    }
    Some(status)
}

/// Builds a request that is valid or nearly valid according to the document.
fn request(document: &Value, route: Route, choices: &mut Choices<'_>) -> Option<Request<Body>> {
    let operation = &document["paths"][documented_path(&route)][route.method.to_lowercase()];
    let mut values = Values { document, choices };
    let mut path = documented_path(&route);
    let mut query = Vec::new();
    let mut cookies = Vec::new();
    let mut headers = Vec::new();
    for parameter in operation["parameters"].as_array().into_iter().flatten() {
        let name = parameter["name"].as_str().unwrap();
        if parameter["required"] != true && values.choices.below(2) == 0
            || values.choices.rarely(24)
        {
            continue;
        }
        let texts = values.texts(&parameter["schema"]);
        match parameter["in"].as_str().unwrap() {
            "path" => path = path.replace(&format!("{{{name}}}"), &escaped(&texts.concat())),
            "query" => query.extend(texts.iter().map(|text| format!("{name}={}", escaped(text)))),
            "cookie" => cookies.extend(texts.iter().map(|text| format!("{name}={text}"))),
            _ => headers.push((name.to_owned(), texts.join(",").into_bytes())),
        }
    }
    let mut body = Vec::new();
    if let Some(content) = operation["requestBody"]["content"].as_object()
        && !values.choices.rarely(24)
    {
        let kinds: Vec<&str> = content.keys().map(|kind| &**kind).collect();
        let kind = values.choices.pick(&kinds);
        body = values.body(kind, &content[kind]["schema"]);
        headers.push(("content-type".to_owned(), kind.as_bytes().to_vec()));
    }
    if !route.security.is_empty() && !values.choices.rarely(8) {
        let secret = if route.security.contains(&Scheme::Basic) {
            "Basic YWRhOnNlY3JldA=="
        } else {
            "Bearer secret"
        };
        headers.push(("authorization".to_owned(), secret.into()));
    }
    if !cookies.is_empty() {
        headers.push(("cookie".to_owned(), cookies.join("; ").into_bytes()));
    }

    let choices = values.choices;
    let mut method = route.method;
    while choices.rarely(6) {
        match choices.below(9) {
            0 => {
                method = choices.pick(METHODS);
            }
            1 => path = String::from_utf8_lossy(choices.bytes(12)).into_owned(),
            2 => path
                .push_str(choices.pick(&["/", "//", "/..", "%2F", "%00", "%", "?", ";v=1", "/é"])),
            3 => query.push(String::from_utf8_lossy(choices.bytes(12)).into_owned()),
            4 => headers.push((choices.pick(HEADERS).to_owned(), choices.bytes(12).to_vec())),
            5 => headers.push((choices.pick(HEADERS).to_owned(), choices.pick(TYPES).into())),
            6 => drop(headers.pop()),
            7 => {
                let at = choices.below(body.len().max(1)).min(body.len());
                body.splice(at..at, choices.bytes(4).iter().copied());
            }
            _ => body.truncate(choices.below(body.len().max(1))),
        }
    }
    let uri = if query.is_empty() { path } else { format!("{path}?{}", query.join("&")) };
    let mut request = Request::builder().method(method).uri(uri);
    for (name, value) in headers {
        request = request.header(name, HeaderValue::from_bytes(&value).ok()?);
    }
    request.body(Body::from(body)).ok()
}

const METHODS: &[&str] = &["GET", "HEAD", "OPTIONS", "TRACE", "QUERY", "CONNECT", "x"];

const HEADERS: &[&str] = &[
    "content-type",
    "content-length",
    "content-encoding",
    "accept",
    "cookie",
    "range",
    "if-range",
    "if-none-match",
    "expect",
    "authorization",
    "x-api-key",
    "x-request-id",
    "traceparent",
    "transfer-encoding",
    "host",
];

const TYPES: &[&str] = &[
    "application/json",
    "application/json; charset=latin1",
    "application/problem+json",
    "text/plain",
    "application/x-www-form-urlencoded",
    "multipart/form-data",
    "multipart/form-data; boundary=b",
    "application/octet-stream",
    "*/*",
    "bytes=0-",
    "bytes=9-1,-0",
    "Basic ====",
    "Bearer ",
    "identity",
];
