//! Error responses have a maximum size.

use doudou_test_support::numbers::Numbers;
use serde_json::{Value, json};

use crate::support::{measure, post, server};

#[test]
fn findings_beyond_the_size_limit_are_only_counted() {
    let mut numbers = Numbers(13);
    let random = (0..40).map(|_| (1 << numbers.next(16), 2 + numbers.next(300)));
    let letters = ["k", "/", "\u{1}", "中"].into_iter().cycle();
    for ((length, count), letter) in
        [(1_000_000, 100), (1_000_000, 2_000)].into_iter().chain(random).zip(letters)
    {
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
fn violations_beyond_the_listed_ones_take_no_memory() {
    const COUNT: usize = 1 << 15;
    // Each row: the path, the body, an item, and the pointer of the second violation.
    // `?` is 1 in a valid body, and 0 in an invalid one.
    let item = r#"{"n":?}"#;
    let tree = (0..15).fold(format!(r#"{{"Leaf":{item}}}"#), |tree, _| {
        format!(r#"{{"Pair":{{"left":{tree},"right":{tree}}}}}"#)
    });
    let sibling = format!("/tree{}/Pair/right/Leaf/n", "/Pair/left".repeat(14));
    for (path, body, item, second) in [
        ("/groups", r#"{"groups":{"a":[@]}}"#, item, "/groups/a/1/n"),
        ("/items", "[@]", item, "/1/n"),
        ("/batch", r#"{"plainNumbers":[@]}"#, "?", "/plainNumbers/1"),
        ("/batch", r#"{"words":[@]}"#, r#""W""#, "/words/1"),
        ("/batch", r#"{"page":{"in":[@]}}"#, item, "/page/in/1/n"),
        ("/batch", &format!(r#"{{"tree":{tree}}}"#), "", &sibling),
    ] {
        let body = body.replace('@', &vec![item; COUNT].join(","));
        let [valid, invalid] = [("1", "x"), ("0", "y")]
            .map(|(n, word)| post(server(), path, &body.replace('?', n).replace('W', word)));
        assert_eq!([valid.status, invalid.status], [204, 400], "{second}");
        let allowed = valid.work.bytes_max + 512 * 1024;
        assert!(invalid.work.bytes_max < allowed, "{second}: {:?}", invalid.work);

        let problem: Value = invalid.text.parse().unwrap();
        let detail = problem["detail"].as_str().unwrap();
        assert!(detail.ends_with(&format!("(and {} more)", COUNT - 1)), "{detail}");
        assert_eq!(problem["errors"][1]["pointer"], second);
    }
}

#[test]
fn a_large_value_keeps_the_violations_of_its_own_rules_and_hidden_fields() {
    let detail = |body: Value| {
        let problem: Value = post(server(), "/batch", &body.to_string()).text.parse().unwrap();
        problem["detail"].as_str().unwrap().to_owned()
    };
    let items = |n: u8| vec![json!({ "n": n }); 5_000];
    let too_long = detail(json!({ "patch": items(0) }));
    assert!(too_long.ends_with("length is greater than 10 (and 5000 more)"), "{too_long}");
    let hidden = detail(json!({ "page": { "in": items(1) }, "hidden": [{ "n": 0 }] }));
    assert!(hidden.contains("/hidden/0/n"), "{hidden}");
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

#[test]
fn counting_ends_at_a_hundred_thousand_violations() {
    let body = format!("[{}]", vec![r#"{"n":0}"#; 150_000].join(","));
    let problem: Value = post(server(), "/items", &body).text.parse().unwrap();
    let detail = problem["detail"].as_str().unwrap();
    assert!(detail.ends_with("(and at least 99999 more)"), "{detail}");
}
