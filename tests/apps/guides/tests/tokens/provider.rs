//! The tokens and keys of a real provider.

use std::time::Instant;

use bookshop::orders::{self, Customer, api::OrdersClient};
use doudou_rt::{Jwt, testing};
use doudou_test_support::provider::{AUDIENCE, Provider};
use futures_util::future::join_all;

use crate::tokens::{assert_has, call, until};

const ACCEPTED: &str = "Dune for ada";
const SIGN_IN: &str = "signIn('ada', 'openid orders:read').then((it) => it.access_token)";
const FETCHES: &str = "count('/.well-known/openid-configuration')";

/// Creates a verifier that fetches keys only at the start and on demand, unless `more` says so.
pub(crate) fn verifier(provider: &Provider, more: &[(&str, &str)]) -> Jwt<Customer> {
    let values =
        [("JWT_PROVIDER", &*provider.url), ("JWT_AUDIENCE", AUDIENCE), ("JWT_REFRESH", "1h")];
    Jwt::from_values(values.into_iter().chain(more.iter().copied())).unwrap()
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn a_user_signs_in_and_a_cached_key_adds_no_call() {
    let mut provider = Provider::start("");
    let tokens = verifier(&provider, &[]);
    let token = provider.text(SIGN_IN);
    for _ in 0..3 {
        let answers = join_all((0..50).map(|_| call(&tokens, &token))).await;
        assert!(answers.iter().all(|answer| answer == ACCEPTED), "{answers:?}");
    }
    assert_eq!(provider.ask(FETCHES), 1);
    assert_eq!(provider.ask("count('/jwks')"), 1);

    let client = OrdersClient::from(testing::client(orders::server(tokens)));
    for (user, scope, is_accepted) in [
        ("ada", "orders:read orders:write", true),
        ("ada", "orders:read", false),
        ("guest", "orders:read orders:write", false),
    ] {
        let reply = provider.ask(&format!("signIn('{user}', 'openid {scope}')"));
        let client = client.clone().with_bearer(reply["access_token"].as_str().unwrap());
        let status = client.refund(7).await.err().map(|error| error.status().unwrap().as_u16());
        assert_eq!(status, (!is_accepted).then_some(403), "{user}: {scope}");
    }
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn wrong_tokens_are_refused() {
    let mut provider = Provider::start("");
    let tokens = verifier(&provider, &[]);
    for (script, expected) in [
        ("token({ exp: Math.floor(Date.now() / 1000) - 2 })", "expired"),
        ("token({ exp: undefined })", "no valid claim `exp`"),
        ("token({ aud: 'https://other.example.com' })", "another audience"),
        ("token({ aud: undefined })", "no valid claim `aud`"),
        ("token({ iss: url + '/other' })", "another issuer"),
        ("token({}, { alg: 'none' })", "no JWT that is signed"),
        ("token({}, { alg: 'HS256' })", "algorithm isn't that of its key"),
        ("token({}, { alg: 'PS256' })", "algorithm isn't that of its key"),
        ("token().then((it) => it.replace(/[^.]*$/, ''))", "signature is wrong"),
        ("token({}, { typ: 'logout+jwt' })", "no access token"),
    ] {
        assert_has(&call(&tokens, &provider.text(script)).await, &["401", expected]);
    }
    for script in ["token()", "token({}, { kid: undefined, typ: 'JWT' })"] {
        assert_eq!(call(&tokens, &provider.text(script)).await, ACCEPTED);
    }

    let id_token = provider.text("signIn('ada', 'openid orders:read').then((it) => it.id_token)");
    assert_has(&call(&tokens, &id_token).await, &["401", "another audience"]);
    let same = verifier(&provider, &[("JWT_AUDIENCE", "doc")]);
    assert_has(&call(&same, &id_token).await, &["401", "an ID token isn't accepted"]);
    let open = verifier(&provider, &[("JWT_AUDIENCE", "doc"), ("JWT_ACCEPT_ID_TOKENS", "on")]);
    assert_eq!(open.verify(&id_token).await.unwrap().sub, "ada");
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn a_rotation_is_followed_at_once_and_a_withdrawal_at_the_refresh() {
    let mut provider = Provider::start("");
    let tokens = verifier(&provider, &[]);
    let old = provider.text(SIGN_IN);
    assert_eq!(call(&tokens, &old).await, ACCEPTED);
    provider.ask("rotate()");
    let new = provider.text(SIGN_IN);
    let answers = join_all((0..20).map(|_| call(&tokens, &new))).await;
    assert!(answers.iter().all(|answer| answer == ACCEPTED), "{answers:?}");
    assert_eq!(provider.ask(FETCHES), 2);

    let tokens = verifier(&provider, &[("JWT_REFRESH", "1s")]);
    assert_eq!(call(&tokens, &old).await, ACCEPTED);
    provider.ask("withdrawOldKeys()");
    until(async || call(&tokens, &old).await.contains("401")).await;
    assert_eq!(call(&tokens, &new).await, ACCEPTED);
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn unknown_key_ids_do_not_flood_the_provider() {
    let mut provider = Provider::start("");
    let tokens = verifier(&provider, &[]);
    let valid = provider.text("token()");
    assert_eq!(call(&tokens, &valid).await, ACCEPTED);
    let unknown = "Promise.all([...Array(200).keys()].map((it) => token({}, { kid: `x${it}` })))";
    let unknown: Vec<String> = serde_json::from_value(provider.ask(unknown)).unwrap();
    let start = Instant::now();
    for group in unknown.chunks(10) {
        for answer in join_all(group.iter().map(|token| call(&tokens, token))).await {
            assert_has(&answer, &["401", "known key"]);
        }
        assert_eq!(call(&tokens, &valid).await, ACCEPTED);
    }
    // The start, the first unknown key, and one for each pause that a slow machine has used up.
    let allowed = 2..=2 + start.elapsed().as_secs() / 10;
    let fetches = provider.ask(FETCHES).as_u64().unwrap();
    assert!(allowed.contains(&fetches), "{fetches} fetches");
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn known_keys_survive_an_outage() {
    let mut provider = Provider::start("");
    let tokens = verifier(&provider, &[("JWT_REFRESH", "1s")]);
    let token = provider.text(SIGN_IN);
    assert_eq!(call(&tokens, &token).await, ACCEPTED);
    let before = provider.ask(&format!("outage = true, rotate(), {FETCHES}")).as_u64().unwrap();
    until(async || provider.ask(FETCHES).as_u64().unwrap() >= before + 2).await;
    assert_eq!(call(&tokens, &token).await, ACCEPTED);
    assert_eq!(tokens.ready()().await, Ok(()));

    let new = provider.text("token()");
    assert_has(&call(&tokens, &new).await, &["503"]);
    provider.ask("outage = false");
    until(async || call(&tokens, &new).await == ACCEPTED).await;
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn a_replica_starts_during_an_outage() {
    let mut provider = Provider::start("");
    let token = provider.text(SIGN_IN);
    provider.ask("outage = true");
    let start = Instant::now();
    let tokens = verifier(&provider, &[]);
    for _ in 0..50 {
        assert_has(&call(&tokens, &token).await, &["503"]);
    }
    assert_has(&tokens.ready()().await.unwrap_err(), &[&provider.url]);
    let fetches = provider.ask(FETCHES).as_u64().unwrap();
    let seconds = start.elapsed().as_secs();
    assert!(fetches <= 2 + seconds + seconds / 10, "{fetches} fetches in {seconds} s");
    provider.ask("outage = false");
    until(async || tokens.ready()().await.is_ok()).await;
    assert_eq!(call(&tokens, &token).await, ACCEPTED);
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn the_url_may_differ_from_the_issuer_by_a_slash_or_by_a_setting() {
    let mut provider = Provider::start("/");
    let token = provider.text(SIGN_IN);
    for suffix in ["", "/", "/.well-known/openid-configuration"] {
        let tokens = verifier(&provider, &[("JWT_PROVIDER", &format!("{}{suffix}", provider.url))]);
        assert_eq!(call(&tokens, &token).await, ACCEPTED);
    }
    let alias = provider.url.replace("127.0.0.1", "localhost");
    let issuer = provider.text("issuer");
    let tokens = verifier(&provider, &[("JWT_PROVIDER", &alias)]);
    assert_has(&tokens.ready()().await.unwrap_err(), &[&issuer, "JWT_ISSUER"]);
    let tokens = verifier(&provider, &[("JWT_PROVIDER", &alias), ("JWT_ISSUER", &issuer)]);
    assert_eq!(call(&tokens, &token).await, ACCEPTED);
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn only_public_signing_keys_are_used() {
    let mut provider = Provider::start("");
    provider.ask(concat!(
        "published = [{ kty: 'new' }, { kty: 'oct', kid: 'oct', k: publicPem().toString('base64url') }, ",
        "{ ...publicJwk(), kid: 'enc', use: 'enc' }, { ...publicJwk(), kid: 'oaep', alg: 'RSA-OAEP' }]",
    ));
    let error = verifier(&provider, &[]).ready()().await.unwrap_err();
    assert_has(&error, &["no supported signing key"]);
    provider.ask("published.push({ ...publicJwk(), kid: 'plain' })");
    let tokens = verifier(&provider, &[]);
    for (header, expected) in [
        ("kid: 'plain'", ACCEPTED),
        ("kid: 'plain', alg: 'PS256'", ACCEPTED),
        ("kid: 'plain', alg: 'HS256'", "401"),
        ("kid: 'oct', alg: 'HS256'", "401"),
        ("kid: 'enc'", "401"),
        ("kid: 'oaep'", "401"),
    ] {
        let token = provider.text(&format!("token({{}}, {{ {header} }})"));
        assert_has(&call(&tokens, &token).await, &[expected]);
    }
}
