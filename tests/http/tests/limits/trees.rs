//! The work limit rejects costly trees and accepts ordinary ones.

use doudou_rt::Upload;
use doudou_rt::client::ClientError;
use futures_util::StreamExt;

use crate::support::{Measured, client, post, rule, server};

fn forest(kind: &str, [open, leaf, close]: [&str; 3], levels: usize) -> Measured {
    let open = open.repeat(levels);
    let close = close.repeat(levels);
    post(server(), "/forest", &format!(r#"{{"{kind}":{open}{leaf}{close}}}"#))
}

#[tokio::test]
async fn the_limit_applies_wherever_json_is_decoded() {
    let client = client();
    for (levels, limited) in [(12, false), (13, true), (40, true)] {
        let file = Upload::new("a", "text/plain", "a");
        for result in [
            format!("{:?}", client.post_rule(rule(levels)).await),
            format!("{:?}", client.post_form(file, Some(rule(levels))).await),
            format!("{:?}", client.get_rules(levels).await),
            format!("{:?}", client.get_reply(levels).await),
            format!("{:?}", client.get_variant(levels, false).await),
            format!("{:?}", client.get_events(levels).await.unwrap().next().await.unwrap()),
        ] {
            let found = (result.starts_with("Err"), result.contains("work limit"));
            assert_eq!(found, (limited, limited), "{levels} levels: {result}");
        }
        let in_body = client.get_variant(levels, true).await.unwrap_err();
        for error in [client.get_error(levels).await.unwrap_err(), in_body] {
            assert_eq!(matches!(error, ClientError::Problem(_)), limited, "{error:?}");
        }
    }
}

#[test]
fn unusual_json_does_not_bypass_the_limit() {
    let tree = serde_json::to_string(&rule(16)).unwrap();
    for body in [
        format!("{tree} x"),
        format!(r#"{{"rules":[{tree}],"rules":[]}}"#),
        tree.replace("rules", concat!('\\', "u0072ules")),
    ] {
        let response = post(server(), "/rule", &body);
        assert_eq!(response.status, 400, "{body}");
        assert!(response.work.count_total < 1000, "{body}: {:?}", response.work);
    }
}

#[test]
fn unambiguous_trees_may_be_as_deep_as_json_allows() {
    for (kind, parts, levels) in [
        ("json", ["[1,", "1", "]"], 126),
        ("json", [r#"{"a":"b","c":"#, "1", "}"], 126),
        ("filter", [r#"{"not":"#, "1", "}"], 126),
        ("filter", ["[", "1", "]"], 126),
        ("filter", [r#"{"op":"Or","of":["#, "1", "]}"], 63),
        ("sum", [r#"{"of":["#, "", r#"],"op":"Subtract"}"#], 63),
        ("folder", [r#"{"parent":"#, "{}", "}"], 125),
        ("folder", [r#"{"child":"#, "{}", "}"], 125),
    ] {
        let response = forest(kind, parts, levels);
        assert_eq!(response.status, 204, "{parts:?}: {}", response.text);
        assert!(forest(kind, parts, levels + 1).text.contains("recursion limit"), "{parts:?}");
    }
    assert!(forest("filter", [r#"{"of":["#, "1", r#"],"op":"Or"}"#], 16).hit_work_limit());
}

#[test]
fn a_large_value_is_not_copied_for_every_level() {
    let numbers = "1,".repeat(30_000) + "1";
    let folders = format!("{{{}\"b\":{{}}}}", r#""a":{},"#.repeat(15_000));
    for (kind, parts) in [("json", ["[", &numbers, "]"]), ("folder", [r#"{"a":"#, &folders, "}"])] {
        assert_eq!(forest(kind, parts, 8).status, 204, "{kind}");
        let response = forest(kind, parts, 100);
        assert!(response.hit_work_limit(), "{kind}: {}", response.text);
        assert!(response.work.bytes_max < 64 * parts[1].len() as u64, "{:?}", response.work);
    }
}

#[test]
fn a_body_that_a_method_does_not_take_needs_no_more_memory_than_its_size() {
    let keys: Vec<_> = (0..100_000).map(|number| format!(r#""k{number}":1"#)).collect();
    for (json, status) in [
        (format!("{{{}}}", keys.join(",")), 200),
        (format!(r#"{{"\ud800":1,{},"levels":2}}"#, keys.join(",")), 400),
        (format!(r#"{{"levels":[{}1]}}"#, "1,".repeat(500_000)), 400),
        (format!(r#"{{"levels":"{}"}}"#, "1".repeat(1_000_000)), 400),
    ] {
        let size = json.len() as u64;
        let request =
            http::Request::get("/rules?levels=1").header("content-type", "application/json");
        let response = crate::support::measure(server(), request.body(json.into()).unwrap());
        assert_eq!(response.status, status, "{}", response.text);
        assert!(response.work.bytes_max < size / 2, "{:?}", response.work);
    }
}
