//! Credentials, tenants, origins, and the checks at the start.

use bookshop::orders::Customer;
use doudou_rt::{
    Authenticate, Body, Caller, Credentials, Description, Error, Jwt, Response, Result, Route,
    Server, Service, http,
};

use super::vault_api::VaultServer;
use super::{Site, config, message, probe, refusal, result, send, vault};
use crate::tokens::{assert_has, daily};

/// Accepts a token that begins with `ada`, with the roles and scopes that it contains.
struct Tokens;

impl Authenticate for Tokens {
    type Principal = Customer;

    async fn authenticate(&self, credentials: Credentials<'_>, _: &Caller<'_>) -> Result<Customer> {
        let sub = match credentials {
            Credentials::Bearer(token) => token.to_owned(),
            Credentials::ApiKey(key) => key.into_owned(),
            _ => String::new(),
        };
        sub.starts_with("ada").then_some(Customer { sub }).ok_or(Error::unauthorized("unknown"))
    }

    fn has_role(&self, customer: &Customer, role: &str) -> bool {
        customer.sub.contains(role)
    }

    fn has_scope(&self, customer: &Customer, scope: &str) -> bool {
        customer.sub.contains(scope)
    }
}

#[tokio::test]
async fn credentials_roles_and_scopes_are_those_of_the_route() {
    let site = Site::start(Server::new(VaultServer::new(vault::app().await, Tokens)), &[]).await;
    let route = |token| send(site.http("POST /refunds/7").bearer_auth(token));
    // A caller who is refused learns nothing about the arguments.
    for arguments in [r#"{"id":7}"#, r#"{"other":7}"#] {
        let call = |token| site.call("refund", arguments).bearer_auth(token);
        for (token, error) in [("eve", "invalid_token"), ("ada,STAFF", "insufficient_scope")] {
            assert_eq!(send(call(token)).await, route(token).await);
            let response = call(token).send().await.unwrap();
            let challenge = response.headers()["www-authenticate"].to_str().unwrap();
            assert_has(challenge, &["Bearer", error, r#"scope="orders:read orders:write""#]);
        }
        assert_eq!((403, refusal(call("ada")).await), route("ada").await);
        assert_eq!(send(site.call("refund", arguments)).await.0, 401);
    }
    let call = site.json("POST /mcp?title=Dr&key=ada,orders:read", message("get_name", "{}"));
    assert_eq!(result(call).await["structuredContent"]["result"], "ada,orders:read");

    assert_eq!(send(site.list()).await.0, 401);
    assert_eq!(send(site.list().bearer_auth("eve")).await.0, 401);
    assert_eq!(result(site.list().bearer_auth("ada")).await["tools"][0]["name"], "refund");
}

#[tokio::test]
async fn a_caller_sees_only_the_own_tenant() {
    let app = vault::app().await;
    let ticket = bookshop::dao::ticket::New { subject: "Help".into() };
    app.0.tenant(3_u64).insert(ticket).await.unwrap();
    let site = Site::start(Server::new(VaultServer::new(app, Tokens)), &[]).await;
    for (token, count) in [("ada", 1), ("adam", 0)] {
        let found = result(site.call("get_tickets", "{}").bearer_auth(token)).await;
        assert_eq!(found["structuredContent"]["result"], count);
    }
}

#[tokio::test]
async fn one_endpoint_has_the_tools_of_all_services() {
    let site =
        Site::start(Server::new((VaultServer::new(vault::app().await, Tokens), probe())), &[])
            .await;
    assert_has(&send(site.list()).await.1, &["refund", "find_user"]);
    assert_eq!(send(site.call("get_name", "{}")).await.0, 401);
    assert_eq!(result(site.call("get_author", "{}")).await["isError"], false);
    assert_has(&refusal(site.call("get_page", r#"{"path":"name"}"#)).await, &["reserved"]);

    let site = Site::start(Server::new(bookshop::greeter::server()), &[]).await;
    assert_eq!(send(site.list()).await.0, 404);
}

#[tokio::test]
async fn a_foreign_origin_is_refused() {
    const LISTED: &str = "https://app.example.org";
    for origins in [vec![], vec![LISTED]] {
        let site = Site::start(Server::new(probe()).cors_origins(origins.clone()), &[]).await;
        for (origin, is_allowed) in [
            (LISTED, !origins.is_empty()),
            ("http://localhost:6274", true),
            ("http://[::1]", true),
            ("http://localhost.example.org", false),
            ("null", false),
        ] {
            for request in [site.list(), site.call("get_author", "{}")] {
                let response = request.header("origin", origin).send().await.unwrap();
                assert_eq!(response.status(), if is_allowed { 200 } else { 403 }, "{origin}");
                let is_readable = response.headers().contains_key("access-control-allow-origin");
                assert_eq!(is_readable, origins == [origin]);
            }
        }
        let preflight = site.http("OPTIONS /mcp").header("access-control-request-method", "POST");
        let (status, _) = send(preflight.header("origin", LISTED)).await;
        assert_eq!(status, if origins.is_empty() { 403 } else { 204 });
    }
}

/// A service that declares the path of the tools.
#[derive(Clone)]
struct Taken;

impl Service for Taken {
    fn descriptions() -> impl Iterator<Item = Description> {
        const ROUTES: &[Route] = &[Route::new("post_mcp", "POST", "/mcp")];
        std::iter::once(Description { name: "Taken", routes: ROUTES, openapi: None, peer: false })
    }

    fn route(_: &http::Method, path: &str) -> Option<usize> {
        (path == "/mcp").then_some(0)
    }

    async fn call(self, _: http::Request<Body>) -> Response {
        Response::default()
    }
}

#[tokio::test]
async fn the_start_refuses_a_taken_name_or_path_and_a_url_without_tokens() {
    let taken = Server::new((Taken, probe())).config(config(&[])).bind().await.unwrap_err();
    assert_has(&taken.to_string(), &["`post_mcp` has the path /mcp"]);
    let without_tools = Site::start(Server::new(Taken), &[]).await;
    assert_eq!(send(without_tools.list()).await, (200, String::new()));

    let twice = Server::new((probe(), probe())).config(config(&[])).bind().await.unwrap_err();
    assert_has(&twice.to_string(), &["both have the tool `test_simple_text`"]);
    for (url, expected) in
        [("https://example.org/mcp", "JWT_AUDIENCE"), ("example.org", "a URL like")]
    {
        let server = Server::new(VaultServer::new(vault::app().await, Jwt::test())).mcp_url(url);
        let error = server.config(config(&[])).bind().await.unwrap_err();
        assert_has(&format!("{error:?}"), &["GDD_MCP_URL", expected]);
    }
}

#[tokio::test]
async fn a_quota_counts_the_accepted_requests_and_calls_of_each_key() {
    let app = vault::app().await;
    let users = daily(&app.0, 3);
    let auth = daily(&app.0, 1)
        .per_api_key(Tokens)
        .and_then(async move |customer| users.check(&customer.sub).await.map(|()| customer));
    let site = Site::start(Server::new(VaultServer::new(app, auth)), &[]).await;
    for (line, status) in [
        ("GET /tickets?key=eve", 401),
        ("GET /tickets?key=eve", 401),
        ("GET /name?key=ada", 403),
        ("GET /tickets?key=ada", 200),
        ("GET /tickets?key=ada", 429),
        ("GET /tickets?key=adam", 200),
    ] {
        assert_eq!(send(site.http(line)).await.0, status, "{line}");
    }
    let call = || result(site.call("get_tickets", "{}").bearer_auth("ada"));
    for _ in 0..2 {
        assert_eq!(call().await["isError"], false);
    }
    assert_has(&call().await.to_string(), &["HTTP 429 Too Many Requests, Retry-After: 8"]);
}
