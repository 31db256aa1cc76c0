//! The tokens and key sets of the providers in the manual, on a mock.

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use doudou_rt::Jwt;
use serde_json::{Value, json};

use crate::tokens::hooks::statuses;
use crate::tokens::mock::{METADATA, Mock, merged};
use crate::tokens::{assert_has, until};

async fn status(tokens: &Jwt<Value>, token: &str) -> u16 {
    tokens.verify(token).await.map_or_else(|error| error.status().as_u16(), |_| 200)
}

#[tokio::test]
async fn each_provider_works_with_its_settings() {
    let mock = Mock::start().await;
    let shapes = include_str!("shapes.json")
        .replace("URL", &mock.url)
        .replace(&format!("JWT_KEYS_{}", mock.url), "JWT_KEYS_URL")
        .replace("HOME", "aaaabbbb-0000-cccc-1111-dddd2222eeee")
        .replace("AWAY", "bbbbcccc-1111-dddd-2222-eeee3333ffff");
    for shape in serde_json::from_str::<Vec<Value>>(&shapes).unwrap() {
        mock.describe(shape["issuer"].as_str().unwrap_or(&mock.url));
        mock.publish(json!([merged(mock.jwk(), shape.get("key").unwrap_or(&json!({})))]));
        let tokens = mock.verifier(shape["settings"].as_str().unwrap());
        let found = statuses(&tokens, &mock.sign(&json!({}), &shape["claims"])).await;
        assert_eq!(json!(found), shape["statuses"], "{}", shape["name"]);
        for changes in shape["refused"].as_array().unwrap() {
            let mut claims = shape["claims"].clone();
            claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
            let found = status(&tokens, &mock.sign(&json!({}), &claims)).await;
            assert_eq!(found, 401, "{}: {changes}", shape["name"]);
        }
    }
}

#[tokio::test]
async fn a_key_set_is_read_leniently() {
    let mut mock = Mock::start().await;
    let modulus = BASE64_URL_SAFE_NO_PAD.decode(mock.jwk()["n"].as_str().unwrap()).unwrap();
    for (changes, expected) in [
        (json!({ "n": BASE64_STANDARD.encode(&modulus) }), 200),
        (
            json!({ "n": BASE64_STANDARD.encode([&[0], &modulus[..]].concat()), "e": "AAEAAQ==" }),
            200,
        ),
        (json!({ "alg": "", "use": "", "x5c": "text", "kid": 1, "key_ops": ["verify"] }), 200),
        (json!({ "key_ops": ["encrypt"] }), 401),
        (json!({ "use": "enc" }), 401),
        (json!({ "alg": "RSA-OAEP" }), 401),
        (json!({ "alg": "PS256" }), 401),
    ] {
        mock.publish(json!([null, { "kty": "new" }, merged(mock.jwk(), &changes)]));
        assert_eq!(
            status(&mock.verifier(""), &mock.token(&json!({}))).await,
            expected,
            "{changes}"
        );
    }
    mock.replace_key();
    mock.publish(json!([merged(mock.jwk(), &json!({ "alg": "Ed25519" }))]));
    let tokens = mock.verifier("JWT_ACCEPT_ID_TOKENS=on");
    for (header, expected) in [
        (json!({ "alg": "Ed25519" }), 200),
        (json!({ "alg": "EdDSA", "typ": "JWS", "ver": 1 }), 200),
        (json!({ "crit": ["new"], "new": 1 }), 401),
        (json!({ "typ": "logout+jwt" }), 401),
    ] {
        assert_eq!(status(&tokens, &mock.sign(&header, &json!({}))).await, expected, "{header}");
    }
}

#[tokio::test]
async fn a_withdrawn_key_stops_working_without_a_successor() {
    for keys in [json!([]), json!(null), json!([{ "kty": "EC", "crv": "P-521" }])] {
        let mock = Mock::start().await;
        let tokens = mock.verifier("JWT_REFRESH=1s");
        let token = mock.token(&json!({}));
        assert_eq!(status(&tokens, &token).await, 200);
        mock.publish(keys);
        until(async || status(&tokens, &token).await == 401).await;
    }
}

#[tokio::test]
async fn a_new_key_may_have_the_old_id() {
    let mut mock = Mock::start().await;
    let tokens = mock.verifier("");
    let old = mock.token(&json!({}));
    assert_eq!(status(&tokens, &old).await, 200);
    mock.replace_key();
    assert_eq!(status(&tokens, &mock.token(&json!({}))).await, 200);
    assert_eq!(status(&tokens, &old).await, 401);
}

#[tokio::test]
async fn keys_are_fetched_from_the_internal_address_with_its_query_and_token() {
    let mock = Mock::start().await;
    let public = format!("{}/unreachable", mock.url);
    let metadata = json!({ "issuer": public, "jwks_uri": format!("{public}/keys") });
    mock.serve(METADATA, "", json!({}));
    mock.serve(&format!("{METADATA}?appid=7"), "Bearer of-the-pod\r\n", metadata);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "of-the-pod\n").unwrap();
    let settings = format!("JWT_PROVIDER={}?appid=7 JWT_ISSUER={public}", mock.url);
    let token = mock.token(&json!({ "iss": public }));
    assert_eq!(status(&mock.verifier(&settings), &token).await, 503);
    let settings = format!("{settings} JWT_PROVIDER_TOKEN_FILE={}", file.path().display());
    assert_eq!(status(&mock.verifier(&settings), &token).await, 200);

    // The token goes to no other origin.
    let other = Mock::start().await;
    other.serve("/keys", "of-the-pod", json!({ "keys": [other.jwk()] }));
    let settings = format!("{settings} JWT_KEYS_URL={}/keys", other.url);
    assert_eq!(status(&mock.verifier(&settings), &token).await, 503);
}

#[tokio::test]
async fn each_of_several_issuers_has_its_own_keys_and_outages() {
    let first = Mock::start().await;
    let mut second = Mock::start().await;
    second.replace_key();
    let down = format!("{}/down", first.url);
    let listed = first.verifier(&format!("JWT_PROVIDER={down},{},{}", first.url, second.url));
    for (token, expected) in [
        (first.token(&json!({})), 200),
        (second.token(&json!({})), 200),
        (second.token(&json!({ "iss": first.url })), 401),
        (first.token(&json!({ "iss": down })), 503),
    ] {
        assert_eq!(status(&listed, &token).await, expected);
    }
    assert_has(&listed.ready()().await.unwrap_err(), &[&down]);

    let all = first.verifier("").or(&second.verifier("JWT_ROLES_CLAIM=groups")).or(&Jwt::test());
    let claims = json!({ "groups": ["staff"] });
    assert_eq!(statuses(&all, &first.token(&claims)).await, [200, 403, 403]);
    assert_eq!(statuses(&all, &second.token(&claims)).await, [200, 200, 403]);
    assert_eq!(status(&all, &all.issue(&claims).unwrap()).await, 200);
    assert_eq!(status(&all.for_purpose("reset"), &first.token(&claims)).await, 401);
}
