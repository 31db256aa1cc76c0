//! Flattened structs, optional lists and defaults in a query.

use doudou_rt::client::{Client, ClientError};
use doudou_rt::http::Method;
use serde_json::{Value, json};

use crate::language::generated::queries::api::{OPENAPI, QueriesClient, QueriesServer};
use crate::language::generated::queries::svc::{Queries, Search};

struct Echo;

impl Queries for Echo {}

fn client() -> Client {
    doudou_rt::testing::client(QueriesServer::new(Echo))
}

async fn get(path: &str) -> Result<Value, ClientError> {
    client().request(Method::GET).literal(path).send().await
}

/// Returns the diagnostics of a method whose query is the struct `A` in `types`.
fn diagnostics(types: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let types = types.replace("struct", "#[derive(Serialize, Deserialize)] pub struct");
    let service = "pub trait T { async fn get_x(&self, a: A, taken: u8) -> Result<()>; }";
    std::fs::write(
        folder.path().join("svc.rs"),
        format!("{types} #[doudou_rt::service] {service}"),
    )
    .unwrap();
    let builder = doudou_build::configure().root(folder.path()).out_dir(folder.path()).name("out");
    builder
        .try_compile("svc.rs")
        .map_or_else(|error| error.to_string(), |output| output.diagnostics.to_string())
}

#[tokio::test]
async fn flattened_fields_keep_their_types_and_are_documented() {
    let full = json!({
        "town": "true", "from": 3, "zip": "007", "open": false, "weight": 1.5, "floor": -2,
        "ids": [u64::MAX, 1], "tags": ["1"], "order": "Up", "level": 2,
        "since": "2024-02-29T12:00:00+08:00", "price": "1.50",
    });
    for value in
        [&full, &json!({"from": 0, "ids": []}), &json!({"from": 0, "ids": [1], "floor": 2})]
    {
        let search: Search = serde_json::from_value(value.clone()).unwrap();
        let sent = json!(search);
        assert_eq!(
            json!(QueriesClient::from(client()).get_search(search, Some(1)).await.unwrap()),
            sent
        );
    }
    assert_eq!(get("/search?offset=2&offset=2&unknown=%FF").await.unwrap()["from"], 2);

    let document: Value = OPENAPI.parse().unwrap();
    let parameters = document["paths"]["/search"]["get"]["parameters"].as_array().unwrap();
    for name in full.as_object().unwrap().keys() {
        let parameter = parameters.iter().find(|parameter| parameter["name"] == *name).unwrap();
        assert_eq!(parameter["required"] == true, name == "from");
    }
}

#[tokio::test]
async fn a_wrong_flattened_field_is_named() {
    let wrong = "from=101 from=256 from=-1 open=1 weight=1e39 floor=40000 ids=x order=Down level=3 \
        since=x zip=%FF";
    for pair in wrong.split(' ') {
        let error = get(&format!("/search?from=1&town=a&price=1&{pair}")).await.unwrap_err();
        assert_eq!(
            crate::language::violations(&error)[0]["parameter"],
            pair.split_once('=').unwrap().0
        );
    }
    assert_eq!(
        crate::language::violations(&get("/search").await.unwrap_err())[0]["parameter"],
        "from"
    );
}

#[tokio::test]
async fn an_optional_list_without_items_is_not_taken_for_an_absent_one() {
    let client = QueriesClient::from(client());
    let search = serde_json::from_value(json!({"from": 0, "ids": [], "tags": []})).unwrap();
    for error in [
        client.get_lists(Some(Vec::new()), None, None).await.unwrap_err(),
        client.get_lists(None, Some(Vec::new()), None).await.unwrap_err(),
        client.get_search(search, None).await.unwrap_err(),
    ] {
        assert!(error.to_string().contains("an empty list would arrive as `None`"), "{error}");
    }
    assert_eq!(get("/lists?plain=&joined=&filled=").await.unwrap(), json!([[], [], []]));
    let lists = client.get_lists(None, None, None).await.unwrap();
    assert_eq!(lists, [None, None, Some(vec![7])]);
    let lists = get("/lists?plain=1&plain=2&joined=3,4&filled=5").await.unwrap();
    assert_eq!(lists, json!([[1, 2], [3, 4], [5]]));
}

#[test]
fn flattened_fields_are_checked_like_the_others() {
    for (ty, field, expected) in [
        ("B", "taken: u8", "two parameters are called `taken`"),
        ("B", "rows: Vec<Vec<u8>>", "`rows` of `a` can't be written"),
        ("B", "#[serde(flatten)] again: Box<A>", "error"),
        ("Option<B>", "n: u8", "flatten a plain struct"),
        ("std::collections::HashMap<String, String>", "", "flatten a plain struct"),
    ] {
        let found = diagnostics(&format!(
            "struct A {{ #[serde(flatten)] b: {ty} }} struct B {{ {field} }}"
        ));
        assert!(found.contains(expected), "{ty} {field}: {found}");
    }
}

#[test]
fn a_default_that_replaces_an_unsent_value_is_a_warning() {
    let with = |ty, value| {
        format!("struct A {{ #[serde(default = \"f\")] n: {ty} }} fn f() -> {ty} {{ {value} }}")
    };
    let whole = "#[serde(default)] struct A { n: Option<u8> }";
    for types in [
        &with("Option<u8>", "Some(1)"),
        &with("Vec<u8>", "vec![1]"),
        &with("Vec<u8>", "g()"),
        whole,
    ] {
        let found = diagnostics(types);
        assert!(found.starts_with("warning: a query can't spell"), "{types}: {found}");
    }
    for types in [
        with("Option<u8>", "None"),
        with("Vec<u8>", "Vec::new()"),
        with("u8", "1"),
        format!("#[derive(Default)] {whole}"),
        whole.replace("n:", "#[serde(default)] n:"),
    ] {
        assert_eq!(diagnostics(&types), "");
    }
}
