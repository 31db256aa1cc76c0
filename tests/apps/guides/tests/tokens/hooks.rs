//! Hooks and wrappers around `Jwt`, and the end of a stream.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering::Relaxed};
use std::time::Duration;

use doudou_rt::codec::{self, Subscriber};
use doudou_rt::http::{Request, request::Parts};
use doudou_rt::{
    Authenticate, Caller, Credentials, Error, EventStream, Jwt, Result, Route, Scheme,
};
use futures_util::{StreamExt, stream};
use http_body_util::BodyExt;
use serde_json::{Value, json};

use crate::tokens::{assert_has, daily};

static ROUTES: [Route; 3] = [
    Route::new("any", "GET", "/").secured(&[Scheme::Bearer], &[]),
    Route::new("role", "GET", "/").secured(&[Scheme::Bearer], &["owner", "staff"]),
    Route::new("scope", "GET", "/").secured(&[Scheme::Bearer], &[]).scoped(&["read"]),
];

fn request(token: &str) -> Parts {
    let request = Request::get("/").header("authorization", format!("Bearer {token}"));
    request.body(()).unwrap().into_parts().0
}

/// Returns the statuses of methods that need a login, the role `staff`, and the scope `read`.
pub(crate) async fn statuses(auth: &impl Authenticate, token: &str) -> Vec<u16> {
    let mut statuses = Vec::new();
    for route in &ROUTES {
        let rejection = codec::admit(auth, route, &request(token)).await.err();
        statuses.push(rejection.map_or(200, |rejection| rejection.into_response().status().into()));
    }
    statuses
}

fn token(claims: &Value) -> String {
    Jwt::test().issue(claims).unwrap()
}

/// Calls `verify`, and withdraws the roles of a demoted caller.
struct Wrapper(Jwt<Value>);

impl Authenticate for Wrapper {
    type Principal = Value;

    async fn authenticate(&self, sent: Credentials<'_>, _: &Caller<'_>) -> Result<Value> {
        let Credentials::Bearer(token) = sent else { unreachable!() };
        self.0.verify(token).await
    }

    fn has_role(&self, claims: &Value, role: &str) -> bool {
        claims["demoted"] != true && self.0.has_role(claims, role)
    }
}

#[tokio::test]
async fn hooks_and_wrappers_keep_the_roles_and_scopes() {
    let hook = async |claims: Value| {
        if claims["blocked"] == true { Err(Error::new(423, "blocked")) } else { Ok("loaded") }
    };
    let hooked = Jwt::test().and_then(hook);
    let both = Wrapper(Jwt::test()).and_then(hook);
    for (claims, expected) in [
        (json!({ "roles": ["staff"] }), [200, 200, 403]),
        (json!({ "scope": "read" }), [200, 403, 200]),
        (json!({ "scope": "read", "exp": 1 }), [401; 3]),
    ] {
        assert_eq!(statuses(&hooked, &token(&claims)).await, expected);
        assert_eq!(statuses(&Wrapper(Jwt::test()), &token(&claims)).await, expected);
        assert_eq!(statuses(&both, &token(&claims)).await, expected);
    }
    assert_eq!(statuses(&hooked, &token(&json!({ "blocked": true }))).await, [423, 403, 403]);
    let demoted = token(&json!({ "roles": ["staff"], "demoted": true }));
    assert_eq!(statuses(&both, &demoted).await, [200, 403, 403]);

    let parts = request(&demoted);
    assert_eq!(codec::authenticate(&hooked, &ROUTES[0], &parts).await.unwrap(), "loaded");
    let refused = codec::admit(&hooked, &ROUTES[2], &parts).await.unwrap_err().into_response();
    assert_has(refused.headers()["www-authenticate"].to_str().unwrap(), &["insufficient_scope"]);
}

/// Returns the body of a stream that counts the minutes of two hours. Its token lasts one.
async fn minutes(auth: impl Authenticate) -> String {
    let parts = request(&token(&json!({})));
    let (_, validity) = codec::admit_with_validity(&auth, &ROUTES[0], &parts).await.unwrap();
    let subscriber = Subscriber::of(&parts.headers).unwrap();
    let subscriber = subscriber.during(validity, &Arc::new(auth), &ROUTES[0], &parts);
    let minutes = stream::iter(1..=120).then(async |minute| {
        tokio::time::sleep(Duration::from_mins(1)).await;
        Ok(minute)
    });
    let body = subscriber.events(200, EventStream::new(minutes)).unwrap().into_body();
    String::from_utf8(body.collect().await.unwrap().to_bytes().into()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_stream_ends_with_its_token_and_may_be_resumed() {
    for body in [minutes(Jwt::<Value>::test()).await, minutes(Wrapper(Jwt::test())).await] {
        assert_has(&body, &["data: 55\n", "event: error", r#""status":401"#]);
        assert!(!body.contains("data: 61") && !body.contains("doudou-end"), "{body}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_stream_survives_an_outage_but_not_a_refusal() {
    static CHECKS: AtomicU16 = AtomicU16::new(0);
    let hook = async |_: Value| match CHECKS.fetch_add(1, Relaxed) {
        0 => Ok(()),
        1..10 => Err(Error::unavailable("no database")),
        _ => Err(Error::forbidden("blocked")),
    };
    let body = minutes(Jwt::test().and_then(hook)).await;
    assert_has(&body, &["data: 2\n", "blocked"]);
    assert!(!body.contains("data: 3"), "{body}");
}

#[tokio::test]
async fn a_stream_counts_as_one_request() {
    let db = doudou_rt::db::Db::test(bookshop::dao::TABLES).await;
    let quota = daily(&db, 2).with_timeout(Duration::ZERO);
    let limited = Jwt::test().and_then(async move |_: Value| quota.check("ada").await);
    tokio::time::pause();
    assert_has(&minutes(limited.clone()).await, &["data: 55\n"]);
    for expected in [200, 429] {
        assert_eq!(statuses(&limited, &token(&json!({}))).await, [expected, 403, 403]);
    }
}
