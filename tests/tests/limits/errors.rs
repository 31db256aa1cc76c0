//! Error responses have a maximum size.

use serde_json::{Value, json};

use crate::numbers::Numbers;
use crate::support::{measure, post, server};

#[test]
fn findings_beyond_the_size_limit_are_only_counted() {
    let mut numbers = Numbers(13);
    let random = (0..40).map(|_| (1 << numbers.next(16), 2 + numbers.next(300)));
    let letters = ["k", "/", "\u{1}", "中"].into_iter().cycle();
    for ((length, count), letter) in [(1_000_000, 100)].into_iter().chain(random).zip(letters) {
        let groups = json!({ letter.repeat(length): vec![json!({ "n": 0 }); count] });
        let body = json!({ "groups": groups }).to_string();
        let response = post(server(), "/groups", &body);
        assert!(response.text.len() <= 24 * 1024, "{} bytes", response.text.len());
        let allowed = 8 * body.len() + 1024 * count + 1024 * 1024;
        assert!(
            response.work.bytes_total < allowed as u64,
            "{length} × {count}: {:?}",
            response.work
        );

        let problem: Value = serde_json::from_str(&response.text).unwrap();
        let detail = problem["detail"].as_str().unwrap();
        assert!(detail.ends_with(&format!("(and {} more)", count - 1)), "{detail}");
        assert!(problem["errors"].to_string().len() <= 16 * 1024);
        let pointer = problem["errors"][0]["pointer"].as_str().unwrap();
        assert!(pointer.starts_with("/groups/") && pointer.ends_with("/0/n"), "{pointer}");
        assert_eq!(pointer.contains('…'), length * letter.len() > 256);
    }
}

#[test]
fn quoted_input_is_shortened_and_the_advice_is_kept() {
    let long = "x".repeat(50_000);
    let groups = |body: Value| post(server(), "/groups", &body.to_string());
    let header = |name: &'static str| {
        let request = http::Request::post("/groups").header(name, &long);
        measure(
            server(),
            request.header("content-type", "application/json").body("{}".into()).unwrap(),
        )
    };
    for (response, advice) in [
        (groups(json!({ "groups": long })), "expected a map"),
        (groups(json!({ &long: 1 })), "expected `groups`"),
        (post(server(), "/forest", &json!(long).to_string()), "expected one of"),
        (post(server(), &format!("/forest?page={long}"), r#"{"json":1}"#), "unsigned integer"),
        (header("content-type"), "application/json"),
        (header("content-encoding"), "send none"),
    ] {
        assert!(response.text.len() < 3 * 1024, "{advice}: {} bytes", response.text.len());
        assert!(response.text.contains(advice), "{}", response.text);
    }
}
