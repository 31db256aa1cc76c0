//! Credentials in cookies, which shared caches ignore and pages of other origins can use.

use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Config, Description, Jwt, KeyPlace, Response, Route, Scheme};
use doudou_rt::{Server, Service, codec};
use serde_json::{Value, json};

use crate::server::service::{Running, config};

const SCHEMES: &[Scheme] = &[
    Scheme::Bearer,
    Scheme::ApiKey { place: KeyPlace::Cookie, name: "session" },
    Scheme::ApiKey { place: KeyPlace::Header, name: "x-key" },
];

static ROUTES: [Route; 1] =
    [Route::new("profile", "GET", "/").secured(SCHEMES, &[]).or_anonymous()];

/// Responds with its query as `Cache-Control`.
#[derive(Clone)]
struct Profile(Jwt<Value>);

impl Service for Profile {
    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::once(Description {
            name: "Profile",
            routes: &ROUTES,
            openapi: None,
            peer: false,
        })
    }

    fn route(_: &Method, _: &str) -> Option<usize> {
        Some(0)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let (parts, _) = request.into_parts();
        if let Err(rejection) = codec::admit(&self.0, &ROUTES[0], &parts).await {
            return rejection.into_response();
        }
        codec::cookie_alike(&parts.headers, "cart").unwrap();
        // Generated code reads a cookie like this if another one has a similar name.
        codec::cookie(&parts.headers, "user_id").unwrap();
        let mut response = Response::default();
        if let Some(query) = parts.uri.query() {
            response.headers_mut().insert("cache-control", query.parse().unwrap());
        }
        response
    }
}

fn token() -> String {
    Jwt::<Value>::test().issue(&json!({ "sub": "ada" })).unwrap()
}

async fn status(tokens: &Jwt<Value>, method: &str, headers: &[(&str, &str)]) -> u16 {
    let mut request = Request::builder().method(method);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    Profile(tokens.clone()).call(request.body(Body::empty()).unwrap()).await.status().as_u16()
}

#[tokio::test]
async fn a_response_for_a_cookie_or_a_key_is_private_by_default() {
    let config = Config { banner: false, ..Config::default() };
    let server = Server::new(Profile(Jwt::test())).config(config).listen("127.0.0.1:0");
    let server = server.bind().await.unwrap();
    let address = server.local_addr();
    tokio::spawn(server.serve(std::future::pending()));
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let token = token();
    for (query, name, prefix, expected) in [
        ("", "cookie", "session=", &["private"][..]),
        ("", "cookie", "other=", &[]),
        ("", "cookie", "cart=", &["private"]),
        ("", "cookie", "user_id=", &["private"]),
        ("", "cookie", "userId=", &[]),
        ("", "x-key", "", &["private"]),
        ("", "authorization", "Bearer ", &[]),
        ("?public", "cookie", "session=", &["public"]),
    ] {
        let request = client.get(format!("http://{address}/{query}"));
        let response = request.header(name, format!("{prefix}{token}")).send().await.unwrap();
        assert_eq!(response.status(), 200);
        let lines = response.headers().get_all("cache-control").iter();
        assert_eq!(
            lines.map(|line| line.to_str().unwrap()).collect::<Vec<_>>(),
            expected,
            "{name}"
        );
    }
}

#[tokio::test]
async fn a_cookie_is_refused_from_another_origin_unless_cors_admits_its_credentials() {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    for (cors_credentials, header, origin, expected) in [
        (false, ("cookie", "session="), "https://app.example.com", 403),
        (true, ("cookie", "session="), "https://app.example.com", 200),
        (true, ("cookie", "session="), "https://other.example.com", 403),
        (true, ("x-key", ""), "https://other.example.com", 200),
    ] {
        let cors_origins = vec!["https://app.example.com".to_owned()];
        let config = Config { cors_origins, cors_credentials, ..config() };
        let server = Running::serve(Profile(Jwt::test()), config).await;
        let request = client.post(format!("http://{}/", server.address)).header("origin", origin);
        let response = request.header(header.0, header.1.to_owned() + &token()).send().await;
        assert_eq!(response.unwrap().status(), expected, "{cors_credentials} {origin}");
    }
}

#[tokio::test]
async fn csrf_protection_refuses_the_cookies_of_unlisted_origins() {
    let protected = Jwt::<Value>::test().with_csrf_protection(["https://app.example.com"]);
    let cookie = format!("session={}", token());
    for tokens in [Jwt::test().or(&protected), protected.for_purpose("login"), protected] {
        for (method, origin, expected) in [
            ("POST", "https://example.com", 200),
            ("POST", "https://app.example.com", 200),
            ("POST", "https://other.example.com", 403),
            ("GET", "https://other.example.com", 200),
        ] {
            let headers = [("cookie", &*cookie), ("host", "example.com"), ("origin", origin)];
            assert_eq!(status(&tokens, method, &headers).await, expected, "{method} {origin}");
        }
    }
}
