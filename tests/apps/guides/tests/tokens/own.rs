//! The service's own secrets and keys.

use std::io::Write;
use std::process::{Command, Stdio};

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use bookshop::orders::{self, Customer, api::OrdersClient};
use doudou_rt::{Jwt, testing};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::tokens::{assert_has, call};

pub(crate) const OLD: &str = "3f1c9a7e5b2d8046c1e7a9f3b5d20864";
const NEW: &str = "b7e2d4f6a8c0193e5d7f9b1a3c5e7092";
const ACCEPTED: &str = "Dune for ada";

fn verifier(values: &[(&str, &str)]) -> Jwt<Customer> {
    Jwt::from_values(values.iter().copied()).unwrap()
}

/// Issues a token for the guide's service, whose default audience is the name of its crate.
fn issue(values: &[(&str, &str)]) -> String {
    let values = [("JWT_AUDIENCE", "bookshop")].into_iter().chain(values.iter().copied());
    let claims = json!({ "sub": "ada", "scope": "orders:read" });
    Jwt::from_values(values).unwrap().issue(&claims).unwrap()
}

fn mistakes(values: &[(&str, &str)]) -> String {
    format!("{:?}", Jwt::<Customer>::from_values(values.iter().copied()).unwrap_err())
}

fn openssl(arguments: &str, input: &str) -> String {
    let mut command = Command::new("openssl");
    command.args(arguments.split(' ')).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut process = command.stderr(Stdio::null()).spawn().unwrap();
    process.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    let output = process.wait_with_output().unwrap();
    assert!(output.status.success(), "openssl {arguments}");
    String::from_utf8(output.stdout).unwrap()
}

/// Returns a private and a public key.
pub(crate) fn key_pair(options: &str) -> (String, String) {
    let private = openssl(&format!("genpkey -algorithm {options}"), "");
    (private.clone(), openssl("pkey -pubout", &private))
}

#[tokio::test]
async fn every_check_refuses_its_token() {
    let tokens = verifier(&[("JWT_SECRET", OLD)]);
    let now = jsonwebtoken::get_current_timestamp();
    let sign = |algorithm, secret: &str, name: &str, value: Value| {
        let mut claims = json!({ "iss": "bookshop", "aud": "bookshop", "exp": now + 3600 });
        claims["sub"] = json!("ada");
        claims["scope"] = json!("orders:read");
        claims[name] = value;
        claims.as_object_mut().unwrap().retain(|_, value| !value.is_null());
        let key = EncodingKey::from_secret(secret.as_bytes()).unwrap();
        jsonwebtoken::encode(&Header::new(algorithm), &claims, &key).unwrap()
    };
    for (name, value, expected) in [
        ("nbf", json!(now + 30), ACCEPTED),
        ("aud", json!(["other", "bookshop"]), ACCEPTED),
        ("exp", json!(now - 2), "expired"),
        ("exp", Value::Null, "no valid claim `exp`"),
        ("exp", json!("never"), "401"),
        ("nbf", json!(now + 3000), "isn't valid yet"),
        ("aud", json!("other"), "another audience"),
        ("aud", json!([]), "another audience"),
        ("aud", Value::Null, "no valid claim `aud`"),
        ("iss", json!("other"), "another issuer"),
        ("iss", json!(["bookshop"]), "no valid claim `iss`"),
        ("iss", Value::Null, "no valid claim `iss`"),
        ("sub", Value::Null, "missing field `sub`"),
        ("scope", json!("orders:write"), "lacks the scope `orders:read`"),
    ] {
        assert_has(&call(&tokens, &sign(Algorithm::HS256, OLD, name, value)).await, &[expected]);
    }
    let valid = sign(Algorithm::HS256, OLD, "jti", json!(1));
    let other = sign(Algorithm::HS256, OLD, "sub", json!("grace"));
    let [valid, other] = [&valid, &other].map(|token| token.split('.').collect::<Vec<_>>());
    for token in [
        sign(Algorithm::HS512, OLD, "jti", json!(1)),
        sign(Algorithm::HS256, NEW, "jti", json!(1)),
        format!("{}.{}.", BASE64.encode(r#"{"alg":"none"}"#), valid[1]),
        format!("{}.{}.", valid[0], valid[1]),
        [valid[0], other[1], valid[2]].join("."),
    ] {
        assert_has(&call(&tokens, &token).await, &["401"]);
    }
}

#[tokio::test]
async fn a_token_has_the_lifetime_of_the_setting_or_of_its_claims() {
    let values = [("JWT_SECRET", OLD), ("JWT_AUDIENCE", "a, b"), ("JWT_LIFETIME", "24h")];
    let tokens = Jwt::<Value>::from_values(values).unwrap();
    let read = async |claims: Value| tokens.verify(&tokens.issue(&claims).unwrap()).await;
    let claims = read(json!({ "sub": 7, "exp": null })).await.unwrap();
    assert_eq!(claims["exp"].as_u64().unwrap() - claims["iat"].as_u64().unwrap(), 86_400);
    assert_eq!(json!([claims["sub"], claims["iss"], claims["aud"]]), json!([7, "a", ["a", "b"]]));
    assert_has(&read(json!({ "exp": 1000 })).await.unwrap_err().to_string(), &["expired"]);
    assert_has(&tokens.issue(&json!(7)).unwrap_err().to_string(), &["a struct or a map"]);
}

#[tokio::test]
async fn an_accepted_token_still_expires_and_vouches_for_no_other() {
    let tokens = Jwt::<Value>::test();
    let token = loop {
        let token = tokens.issue(&json!({ "exp": jsonwebtoken::get_current_timestamp() })).unwrap();
        // The second may just have ended.
        match tokens.verify(&token).await {
            Ok(_) => break token,
            Err(error) => assert_has(&error.to_string(), &["expired"]),
        }
    };
    let longer = tokens.issue(&json!({})).unwrap();
    tokens.verify(&longer).await.unwrap();
    tokens.for_purpose::<Value>("invitation").verify(&longer).await.unwrap_err();
    let mixed = [longer.rsplit_once('.').unwrap().0, token.rsplit_once('.').unwrap().1];
    tokens.verify(&mixed.join(".")).await.unwrap_err();
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    assert_has(&tokens.verify(&token).await.unwrap_err().to_string(), &["expired"]);
}

#[tokio::test]
async fn neighbouring_releases_accept_each_other_while_a_secret_or_key_is_replaced() {
    let (first, public) = key_pair("ed25519");
    let (second, _) = key_pair("ed25519");
    let old_new = format!("{OLD},{NEW}");
    let new_old = format!("{NEW}\r\n{OLD}\r\n");
    let first_second = format!("{first}{second}");
    let second_first = format!("{second}{first}");
    let releases = [
        (OLD, ""),
        (&old_new, ""),
        (&new_old, ""),
        (NEW, ""),
        (NEW, &public),
        (NEW, &first),
        ("", &first),
        ("", &first_second),
        ("", &second_first),
        ("", &second),
    ];
    let releases = releases.map(|(secret, key)| [("JWT_SECRET", secret), ("JWT_KEY", key)]);
    for pair in releases.windows(2) {
        for (from, to) in [(&pair[0], &pair[1]), (&pair[1], &pair[0])] {
            assert_eq!(call(&verifier(to), &issue(from)).await, ACCEPTED);
        }
    }
    for (from, to) in [(0, 3), (3, 6), (6, 9)] {
        assert_has(&call(&verifier(&releases[to]), &issue(&releases[from])).await, &["401"]);
    }
}

#[tokio::test]
async fn a_service_with_the_same_secret_has_another_audience() {
    #[derive(Serialize, Deserialize)]
    struct Foreign {
        sub: String,
    }

    let other = Jwt::from_values([("JWT_SECRET", OLD)]).unwrap();
    let token = other.issue(&Foreign { sub: "ada".into() }).unwrap();
    assert!(other.verify(&token).await.is_ok());
    assert_has(&call(&verifier(&[("JWT_SECRET", OLD)]), &token).await, &["401", "another"]);
    let unnamed = Jwt::<Value>::from_values([("JWT_SECRET", OLD)]).unwrap_err();
    assert_has(&unnamed.to_string(), &["JWT_AUDIENCE is not set"]);
}

#[tokio::test]
async fn a_public_key_of_each_kind_verifies_but_does_not_issue() {
    for options in [
        "ed25519",
        "EC -pkeyopt ec_paramgen_curve:P-256",
        "EC -pkeyopt ec_paramgen_curve:P-384",
        "RSA -pkeyopt rsa_keygen_bits:2048",
    ] {
        let (private, public) = key_pair(options);
        let windows = format!("\u{feff}{}", private.replace('\n', "\r\n"));
        let token = issue(&[("JWT_KEY", &windows), ("JWT_AUDIENCE", "accounts,bookshop")]);
        for key in [private.replace('\n', "\\n"), public.clone()] {
            let tokens = verifier(&[("JWT_KEY", &key), ("JWT_ISSUER", "accounts")]);
            assert_eq!(call(&tokens, &token).await, ACCEPTED, "{options}");
        }
        let values = [("JWT_KEY", &*public), ("JWT_AUDIENCE", "bookshop")];
        let error = Jwt::from_values(values).unwrap().issue(&json!({})).unwrap_err();
        assert_has(&error.to_string(), &["a private key in JWT_KEY"]);
    }
}

#[test]
fn mistakes_name_their_cure_and_no_secret() {
    let (small, small_public) = key_pair("RSA -pkeyopt rsa_keygen_bits:1024");
    let repeated = "ab".repeat(32);
    let half = format!("{OLD},hunter2");
    for secret in ["hunter2", &repeated, &half, &small_public.replace('\n', " "), ","] {
        let text = mistakes(&[("JWT_SECRET", secret), ("JWT_LIFETIME", "0s")]);
        assert_has(&text, &["JWT_SECRET must", "openssl rand", "JWT_LIFETIME must"]);
        assert!(
            ["hunter2", "abab", OLD, "BEGIN"].iter().all(|secret| !text.contains(secret)),
            "{text}"
        );
    }
    for key in [&small, &small_public, "key.pem"] {
        assert_has(&mistakes(&[("JWT_KEY", key)]), &["JWT_KEY must", "openssl genpkey"]);
    }
    assert_has(&mistakes(&[]), &["JWT_SECRET is not set", "JWT_PROVIDER"]);
    let text = mistakes(&[("JWT_PROVIDER", "id.example.com"), ("JWT_SECRET", OLD)]);
    assert_has(&text, &["both set", "JWT_AUDIENCE is not set", "JWT_PROVIDER must be an issuer"]);
    assert_eq!(format!("{:?}", verifier(&[("JWT_SECRET", OLD)])), "Jwt { .. }");
}

#[tokio::test]
async fn a_method_needs_one_role_and_all_scopes() {
    let both = "orders:write orders:read";
    for (claims, expected) in [
        (json!({ "sub": "ada", "scope": both, "roles": ["STAFF"] }), 200),
        (json!({ "sub": "ada", "scp": both, "realm_access": { "roles": ["STAFF"] } }), 200),
        (json!({ "sub": "ada", "scope": both, "groups": ["STAFF"] }), 403),
        (json!({ "sub": "ada", "scope": "orders:write", "roles": ["STAFF"] }), 403),
    ] {
        let client = OrdersClient::from(testing::signed_in(orders::server(Jwt::test()), &claims));
        let status =
            client.refund(7).await.err().map_or(200, |error| error.status().unwrap().as_u16());
        assert_eq!(status, expected, "{claims}");
    }
    let values = [("JWT_SECRET", OLD), ("JWT_AUDIENCE", "a"), ("JWT_ROLES_CLAIM", "groups")];
    let client = OrdersClient::from(testing::client(orders::server(verifier(&values))));
    for (name, is_accepted) in [("groups", true), ("roles", false)] {
        let claims = json!({ "sub": "ada", "scope": both, name: ["STAFF"] });
        let token = Jwt::from_values(values).unwrap().issue(&claims).unwrap();
        assert_eq!(client.clone().with_bearer(&token).refund(7).await.is_ok(), is_accepted);
    }
}

#[test]
fn roles_and_scopes_stand_in_the_document() {
    let paths = &serde_json::from_str::<Value>(orders::api::OPENAPI).unwrap()["paths"];
    assert_eq!(paths["/orders"]["get"]["x-scopes"], json!(["orders:read"]));
    let refund = &paths["/orders/{id}/refund"]["post"];
    assert_eq!(refund["x-scopes"], json!(["orders:read", "orders:write"]));
    assert_eq!(refund["x-roles"], json!(["STAFF"]));
    let expected =
        "The caller needs the role STAFF and the scope orders:read and the scope orders:write";
    assert_eq!(refund["responses"]["403"]["description"], expected);
}
