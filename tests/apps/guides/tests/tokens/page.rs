//! Signing in on the documentation page, in Chromium.

use std::process::Command;

use bookshop::orders;
use doudou_test_support::provider::{AUDIENCE, Provider};
use serde_json::{Value, json};

use crate::tokens::provider::verifier;
use crate::tokens::{assert_has, serve};

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn the_page_signs_in_with_pkce_and_sends_the_token() {
    let mut provider = Provider::start("");
    let query = format!("resource={AUDIENCE}&login_hint=grace");
    let tokens = verifier(&provider, &[("JWT_DOC_CLIENT_ID", "doc"), ("JWT_DOC_QUERY", &query)]);
    let url = serve(orders::server(tokens)).await;
    provider.ask(&format!("redirect = '{url}/go-doudou/doc/signed-in', rebuild()"));

    let mut browser =
        Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tools/browser/open"));
    browser.args(["--timeout", "300", "--allow", &provider.url, "--expect", "Refunds an order"]);
    for click in
        [".auth-wrapper .authorize", ".auth-container:has(#client_id_authorizationCode) .authorize"]
    {
        browser.args(["--click", click]);
    }
    browser.args(["--wait", "Authorized"]);
    for click in
        [".close-modal", ".opblock-get .opblock-summary-control", ".try-out__btn", ".execute"]
    {
        browser.args(["--click", click]);
    }
    browser.args(["--read", ".live-responses-table tbody"]).arg(format!("{url}/go-doudou/doc"));
    let output = tokio::task::spawn_blocking(move || browser.output()).await.unwrap().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let seen: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_has(seen["read"][0].as_str().unwrap(), &["200", "Dune for grace"]);
    assert_eq!(json!([seen["console_errors"], seen["foreign_requests"]]), json!([[], []]));
}
