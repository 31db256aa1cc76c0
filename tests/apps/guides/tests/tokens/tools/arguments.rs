//! Arguments follow their tool's schema at every depth.

use doudou_rt::Server;
use doudou_rt::db::Db;
use serde_json::{Value, json};

use super::shelf_api::ShelfServer;
use super::{Site, refusal, result, shelf};
use crate::tokens::assert_has;

async fn site() -> Site {
    Site::start(Server::new(ShelfServer::new(shelf::App(memory().await))), &[]).await
}

async fn memory() -> Db {
    Db::connect("sqlite::memory:").await.unwrap()
}

/// Returns an order with every variant, as serde writes it.
fn order() -> Value {
    let filter = json!({ "authorName": "Austen", "year": 1815 });
    json!({
        "filter": filter,
        "list": [filter, filter],
        "pair": [1, filter],
        "patch": { "filter": filter },
        "internal": [
            { "kind": "All" },
            { "kind": "Where", "authorName": "Austen", "year": 1815 },
            { "kind": "Top", "count": 3 },
        ],
        "adjacent": [{ "tag": "All" }, { "tag": "Where", "content": filter }],
        "external": ["All", { "Where": filter }],
        "untagged": [r#"{"id":1}"#, { "id": 1 }, { "name": "a", "filter": filter }],
        "scope": [{ "before": "2024-02-29" }, { "above": -1 }, { "address": "::1" }, { "initial": "猫" }, { "author": "Austen" }],
        "pause": { "secs": 1, "nanos": 2 },
        "flat": [
            { "note": "[1]", "kind": "All" },
            { "note": null, "from": 1, "until": 2, "kind": "Top", "count": 3 },
        ],
        "freeMap": { "any": filter },
        "freeRest": { "any": filter },
        "freeValue": { "any": [7.0, "[1]"] },
    })
}

/// Returns the JSON pointers of a value and of all values in it, except within `freeValue`.
fn pointers(value: &Value, own: String) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Array(items) => (0..).map(|index: u8| index.to_string()).zip(items).collect(),
        Value::Object(members) => members.iter().map(|(key, child)| (key.clone(), child)).collect(),
        _ => Vec::new(),
    };
    let children = children.into_iter().filter(|(key, _)| key != "freeValue");
    let inner = children.flat_map(|(key, child)| pointers(child, format!("{own}/{key}")));
    [own.clone()].into_iter().chain(inner).collect()
}

fn changed(pointer: &str, change: impl FnOnce(&mut Value)) -> Value {
    let mut order = order();
    change(order.pointer_mut(pointer).unwrap());
    json!({ "order": order })
}

#[tokio::test]
async fn an_unknown_key_in_any_object_is_refused_with_its_path() {
    let site = site().await;
    for pointer in pointers(&order(), String::new()) {
        let Some(Value::Object(members)) = order().pointer(&pointer).cloned() else { continue };
        if members.contains_key("any") {
            continue;
        }
        let path = format!("order{}", pointer.replace('/', "."));
        let added = changed(&pointer, |object| object["zzz"] = json!(1));
        let text = refusal(site.call("post_order", added)).await;
        assert_has(&text, &[&format!("`{path}.zzz` is unknown; the keys are [")]);
        for key in members.keys() {
            let misspelled = changed(&pointer, |object| {
                object[key.to_uppercase()] = object[key].clone();
            });
            let text = refusal(site.call("post_order", misspelled)).await;
            let wrong = key.to_uppercase();
            assert_has(&text, &[&format!("`{path}.{wrong}` is unknown; did you mean `{key}`?")]);
        }
    }
    for (pointer, value, expected) in [
        ("/filter", json!({ "author_name": "Austen" }), "did you mean `authorName`?"),
        ("/filter", json!({ "yaer": 1 }), "did you mean `year`?"),
        ("/filter", json!(r#"{"yaer":1}"#), "`order.filter.yaer` is unknown"),
        ("/external/1", json!({ "Wehre": {} }), "did you mean `Where`?"),
        ("/internal/0", json!({ "kind": "All", "count": 1 }), "belongs to another variant"),
        ("/untagged/1", json!({ "id": 1, "name": "a" }), "belongs to another variant"),
        // serde would read these as `Author`, without an author.
        ("/scope/0", json!({ "year": 1815 }), "belongs to another variant"),
        ("/scope/0", json!({ "before": "2023-02-29" }), "missing or invalid"),
        ("/scope/0", json!({ "above": 1_u64 << 63 }), "missing or invalid"),
        ("/scope/0", json!({ "address": "10.0.0" }), "missing or invalid"),
        ("/scope/0", json!({ "initial": "ab" }), "missing or invalid"),
        // serde would read the range as `None`.
        ("/flat/0", json!({ "kind": "All", "from": 1 }), "one is missing or invalid"),
        ("/flat/0", json!({ "kind": "All", "from": 1, "until": 256 }), "missing or invalid"),
    ] {
        let arguments = changed(pointer, |own| *own = value);
        assert_has(&refusal(site.call("post_order", arguments)).await, &[expected]);
    }
}

#[tokio::test]
async fn json_text_whole_floats_and_aliases_mean_the_same_at_any_depth() {
    let site = site().await;
    let aliased = order().to_string().replace("authorName", "writer");
    let aliased = aliased.replace(r#""kind":"Where""#, r#""kind":"Matching""#);
    let aliased: Value = aliased.replace(r#""Where":"#, r#""Matching":"#).parse().unwrap();
    let mut calls = vec![json!({ "order": aliased })];
    for pointer in pointers(&order(), String::new()) {
        // A text is a variant of that enum.
        let may_be_text = matches!(&*pointer, "/untagged/1" | "/untagged/2");
        calls.push(changed(&pointer, |own| match own {
            Value::Number(number) => *own = json!(number.as_f64()),
            Value::Array(_) | Value::Object(_) if !may_be_text => *own = json!(format!(" {own}")),
            _ => {}
        }));
    }
    for arguments in calls {
        let found = result(site.call("post_order", &arguments)).await;
        assert_eq!(found["structuredContent"], order(), "{arguments}: {found}");
    }
}

#[tokio::test]
async fn arguments_in_the_path_and_the_query_keep_their_types_and_have_usable_names() {
    let site = site().await;
    let list = result(site.list()).await;
    let names = list["tools"][1]["inputSchema"]["properties"].as_object().unwrap();
    assert!(names.len() == 5 && names.contains_key("size") && names.contains_key("column"));
    for (arguments, expected) in [
        (r#"{"id":7.0,"size":2e1,"column":"a"}"#, json!([7, 20, [], [], "a"])),
        (r#"{"id":7,"tags":"[\"a\",\"b\"]","order":"a"}"#, json!([7, null, ["a", "b"], [], "a"])),
        (r#"{"id":7,"tags":"a","years":"[-1.0, 2]"}"#, json!([7, null, ["a"], [-1, 2], null])),
        (r#"{"id":7,"tags":["[1]"],"column":"[]"}"#, json!([7, null, ["[1]"], [], "[]"])),
    ] {
        let found = result(site.call("get_books", arguments)).await;
        assert_eq!(found["structuredContent"]["result"], expected, "{found}");
    }
    for (arguments, expected) in [
        (r#"{"id":7,"tags":"['a']"}"#, "send a JSON list"),
        (r#"{"id":7,"tags":"a, b"}"#, "send a JSON list"),
        (r#"{"id":7,"tag":["a"]}"#, "did you mean `tags`?"),
        (r#"{"id":7,"column":"a","order":"b"}"#, "send only one"),
        (r#"{"id":7.5}"#, "id"),
        (r#"{"id":9007199254740993.0}"#, "id"),
    ] {
        assert_has(&refusal(site.call("get_books", arguments)).await, &[expected]);
    }
}

#[tokio::test]
async fn a_shed_call_is_an_error_result_and_has_no_effect() {
    let db = memory().await;
    db.execute("CREATE TABLE mark (one INTEGER)", ()).await.unwrap();
    let server = Server::new(ShelfServer::new(shelf::App(db.clone()))).load_shedding(true);
    let site = Site::start(server, &[]).await;
    let held = db.connection().await.unwrap();
    let late = site.call("post_mark", "{}").header("x-request-timeout", 0);
    let shed = result(late).await;
    assert_eq!(shed["isError"], true);
    assert_has(&shed.to_string(), &["overloaded", "before it wrote", "Retry-After: 1"]);
    drop(held);
    assert_eq!(result(site.call("post_mark", "{}")).await["isError"], false);
    assert_eq!(db.query::<i64>("SELECT one FROM mark", ()).await.unwrap(), [1]);
}
