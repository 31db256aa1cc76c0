//! Detection of breaking changes between two OpenAPI documents.
//!
//! `schemas.json` lists schema changes, each checked in a request and in a response.
//! `operations.json` lists changes to paths. Each case names the expected kinds of change,
//! with a `!` before the breaking ones. `*_spellings.yaml` list equivalent spellings.

mod envelope;
mod ordinary;

use std::collections::BTreeSet;
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};

use doudou_build::{Change, ChangeKind, CompatError, Impact, compat, compat_all, tooling};
use doudou_test_support::numbers::Numbers;
use serde_json::{Value, json};

fn cases(file: &str) -> Vec<Value> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/contract/compat").join(file);
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

/// Builds a document from `paths` and the additional members in `others`.
fn document(version: &str, paths: &Value, others: &Value) -> String {
    let mut document = json!({ "openapi": version, "info": { "title": "", "version": "" } });
    let members = document.as_object_mut().unwrap();
    members.insert("paths".into(), paths.clone());
    members.extend(others.as_object().into_iter().flatten().map(|(k, v)| (k.clone(), v.clone())));
    document.to_string()
}

/// The kinds of changes in order, a `!` before those that break.
fn kinds(changes: &[Change]) -> Vec<String> {
    let mark = |change: &Change| if change.impact == Impact::Breaking { "!" } else { "" };
    let mut kinds: Vec<_> =
        changes.iter().map(|change| format!("{}{}", mark(change), change.kind)).collect();
    kinds.sort();
    kinds
}

fn expected(case: &Value, name: &str) -> Vec<String> {
    let mut kinds: Vec<String> = serde_json::from_value(case[name].clone()).unwrap();
    kinds.sort();
    kinds
}

/// Returns a failure message if the detected changes differ from the expected ones.
fn differs(case: &Value, name: &str, documents: [&str; 2]) -> Option<String> {
    let changes = compat_all(documents[0], documents[1]).unwrap();
    let found = kinds(&changes);
    let expected = expected(case, name);
    let messages: Vec<_> = changes.iter().map(|change| &change.message).collect();
    (found != expected).then(|| {
        format!("{}: {name}: {found:?} instead of {expected:?}: {messages:#?}\n", case["name"])
    })
}

#[test]
fn a_schema_that_changes_breaks_requests_and_answers_as_the_cases_say() {
    let mut wrong = String::new();
    for case in cases("schemas.json") {
        let others = json!({ "components": { "schemas": case["components"] } });
        for direction in ["request", "response"] {
            let [old, new] = ["old", "new"].map(|side| {
                let content = json!({ "application/json": { "schema": case[side] } });
                let mut operation = json!({ "operationId": "post_a", "responses": { "204": {} } });
                match direction {
                    "request" => operation["requestBody"] = json!({ "content": content }),
                    _ => operation["responses"]["200"] = json!({ "content": content }),
                }
                let version = case["new_version"].as_str().filter(|_| side == "new");
                let version = version.or(case["version"].as_str()).unwrap_or("3.0.3");
                document(version, &json!({ "/a": { "post": operation } }), &others)
            });
            wrong.extend(differs(&case, direction, [&old, &new]));
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn an_operation_that_changes_breaks_clients_as_the_cases_say() {
    let mut wrong = String::new();
    for case in cases("operations.json") {
        let [old, new] =
            ["old", "new"].map(|side| document("3.0.3", &case[side]["paths"], &case[side]));
        wrong.extend(differs(&case, "expect", [&old, &new]));
    }
    assert!(wrong.is_empty(), "{wrong}");
}

/// Checks a table of spellings. `document` gets an entry and the table's components.
fn check_spellings(table: &str, document: fn(&Value, &Value) -> String) {
    let table = tooling::read_value(table.as_bytes()).unwrap();
    let mut wrong = String::new();
    for (name, case) in table["cases"].as_object().unwrap() {
        let list = |key: &str| case[key].as_array().into_iter().flatten();
        for a in list("same") {
            for b in list("same").chain(list("other")) {
                let [old, new] = [a, b].map(|entry| document(entry, &table["components"]));
                let found = [compat(&old, &new).unwrap(), compat(&new, &old).unwrap()].concat();
                if found.is_empty() != list("same").any(|same| same == b) {
                    wrong += &format!("{name}: {a} and {b}: {:?}\n", kinds(&found));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

/// Returns a document whose operation takes and returns `schema`.
fn echo(schema: &Value, components: &Value) -> String {
    let body = json!({ "content": { "application/json": { "schema": schema } } });
    let paths = json!({ "/a": { "post": { "requestBody": body, "responses": { "200": body } } } });
    document("3.1.0", &paths, &json!({ "components": { "schemas": components } }))
}

#[test]
fn schemas_are_compared_by_meaning() {
    check_spellings(include_str!("schema_spellings.yaml"), echo);
}

#[test]
fn operations_are_compared_by_meaning() {
    check_spellings(include_str!("operation_spellings.yaml"), |operation, schemes| {
        let paths = json!({ operation["path"].as_str().unwrap_or("/a"): { "post": operation } });
        document("3.1.0", &paths, &json!({ "components": { "securitySchemes": schemes } }))
    });
}

#[test]
fn a_changed_field_is_reported_once_however_often_it_is_used() {
    let user = |id: Value| json!({ "properties": { "id": id } });
    let uses = |user: &Value| json!({ "properties": { "a": user, "b": { "items": user } } });
    let named = |name: &str, user: Value| {
        let reference = json!({ "$ref": format!("#/components/schemas/{name}") });
        echo(&uses(&reference), &json!({ name: user }))
    };
    let was = user(json!({ "type": "integer", "format": "int16" }));
    for old in
        [named("User", was.clone()), named("Renamed", was.clone()), echo(&uses(&was), &json!({}))]
    {
        for (id, expected) in [
            (
                json!({ "type": "string" }),
                "requests and responses: the type changed from integer to string",
            ),
            (
                json!({ "type": "integer", "format": "int8" }),
                "requests: the maximum is 127 now, it was 32767; the minimum is -128 now, it was -32768",
            ),
        ] {
            let changes = tooling::summarise(&compat(&old, &named("User", user(id))).unwrap());
            let messages: Vec<&str> = changes.iter().map(|change| &*change.message).collect();
            assert_eq!(messages, [format!("`User.id` in {expected}")]);
        }
    }
}

#[test]
fn a_field_may_be_named_like_a_part_of_its_message() {
    let document = |ty: &str| {
        let user = json!({ "properties": { "dc: id in requests": { "type": ty } } });
        echo(&json!({ "$ref": "#/components/schemas/User" }), &json!({ "User": user }))
    };
    let changes = tooling::summarise(&compat(&document("integer"), &document("string")).unwrap());
    let messages: Vec<_> = changes.iter().map(|change| &*change.message).collect();
    let expected = "`User.dc: id in requests` in requests and responses: the type changed from \
                    integer to string";
    assert_eq!(messages, [expected]);
}

#[test]
fn a_baseline_may_be_swagger_in_yaml_and_utf_16() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("compat-baseline");
    std::fs::create_dir_all(folder.join("out")).unwrap();
    let baseline = "\u{feff}swagger: 2.0\r\npaths: {/page: {put: {
        parameters: [{in: body, required: true, schema: &page {
            properties: {total: {type: integer}}, required: [total]}}],
        responses: {200: {schema: *page}}}}}";
    let bytes: Vec<u8> = baseline.encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(folder.join("api.yaml"), bytes).unwrap();
    let run = |field: &str| {
        let source = format!(
            "#[doudou_rt::service] pub trait A {{ async fn put_page(&self, page: Page) -> Result<Page>; }}
            #[derive(serde::Serialize, serde::Deserialize)] pub struct Page {{ {field} }}"
        );
        std::fs::write(folder.join("svc.rs"), source).unwrap();
        let builder = doudou_build::configure().root(&folder).out_dir(folder.join("out"));
        builder.compatible_with("api.yaml").try_compile("svc.rs").map_err(|error| error.to_string())
    };
    run("pub total: i64").unwrap();
    // A default applies to requests; responses always have the field.
    run("#[serde(default)] pub total: i64").unwrap();
    let error =
        run("#[serde(default, skip_serializing_if = \"is_zero\")] pub total: i64").unwrap_err();
    assert!(error.contains("`Page.total` in responses: it is now optional"), "{error}");
}

/// The documents of the golden cases.
fn golden() -> Vec<(PathBuf, String)> {
    let cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("cases");
    let mut paths: Vec<PathBuf> =
        std::fs::read_dir(cases).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    let paths = paths.into_iter().map(|path| path.join("openapi.json"));
    let documents: Vec<_> = paths
        .filter_map(|path| Some((path.clone(), std::fs::read_to_string(path).ok()?)))
        .collect();
    assert!(documents.len() > 10, "the golden cases are elsewhere");
    documents
}

#[test]
fn a_document_is_compatible_with_itself() {
    for (path, text) in golden() {
        assert_eq!(compat_all(&text, &text).unwrap(), [], "{}", path.display());
    }
}

#[test]
fn every_removed_path_is_reported() {
    for (path, text) in golden() {
        let mut bare: Value = serde_json::from_str(&text).unwrap();
        let paths = std::mem::replace(&mut bare["paths"], json!({}));
        let lost = compat(&text, &bare.to_string()).unwrap();
        assert_eq!(lost.len(), paths.as_object().unwrap().len(), "{}", path.display());
        assert!(lost.iter().all(|change| change.kind == ChangeKind::PathRemoved));
        // In the other direction the paths are added, which is compatible.
        assert_eq!(compat(&bare.to_string(), &text).unwrap(), []);
    }
}

#[test]
fn a_change_includes_its_location_and_operation() {
    let schemas = |required: &[&str]| {
        let user = json!({ "type": "object", "properties": { "a/b": { "type": "string" } }, "required": required });
        json!({ "components": { "schemas": { "User": user } } })
    };
    let content =
        json!({ "application/json": { "schema": { "$ref": "#/components/schemas/User" } } });
    let answers = json!({ "200": { "content": content } });
    let paths =
        json!({ "/users/{id}": { "get": { "operationId": "get_user", "responses": answers } } });
    let old = schemas(&["a/b"]);
    let new = schemas(&[]);
    let changes =
        compat(&document("3.0.3", &paths, &old), &document("3.1.0", &paths, &new)).unwrap();
    let [change] = &changes[..] else { panic!("{changes:?}") };
    assert_eq!(change.new, "/components/schemas/User/properties/a~1b");
    assert_eq!(change.old, change.new);
    assert_eq!(change.operation_id.as_deref(), Some("get_user"));
    assert_eq!((change.subject.as_str(), change.kind), ("a/b", ChangeKind::FieldRequired));
    assert_eq!(change.message, "`User.a/b` in responses: it is now optional");
    assert_eq!(change.help.as_deref(), Some("don't make it an `Option`"));
}

#[test]
fn errors_say_which_document_is_invalid() {
    let good = document("3.0.3", &json!({}), &json!({}));
    let error = |old: &str, new: &str| compat(old, new).unwrap_err().to_string();
    assert!(error("{", &good).starts_with("the old document isn't JSON: "));
    assert!(error(&good, "[").starts_with("the new document isn't JSON: "));
    assert!(error("[]", &good).contains("the old document has no member `openapi`"));
    for version in ["2.0", "3.3.0", "31", "3"] {
        let other = document(version, &json!({}), &json!({}));
        assert!(error(&good, &other).contains("write it as 3.0, 3.1 or 3.2"), "{version}");
    }
    assert!(error(&good, &"[".repeat(100_000)).contains("isn't JSON"));
}

/// Returns OpenAPI fragments to use in mutations.
fn pieces() -> Vec<Value> {
    let schemas =
        ["#/components/schemas/Problem", "#", "#/paths", "#/%7e/~2", "x.json", "#/a/0/-1"];
    let mut pieces: Vec<Value> = schemas.iter().map(|to| json!({ "$ref": to })).collect();
    pieces.extend([
        json!(null),
        json!(true),
        json!(-1.5e300),
        json!(u64::MAX),
        json!("ü~/{}"),
        json!([]),
        json!({}),
        json!("null"),
        json!(["null", "string", 5]),
        json!({ "type": "null" }),
        json!({ "nullable": true, "minimum": "5", "multipleOf": 0, "exclusiveMinimum": true }),
        json!({ "oneOf": [{ "$ref": "#/components/schemas/Problem" }, { "const": null }], "discriminator": { "propertyName": "code", "mapping": { "a": "b" } } }),
        json!({ "allOf": [{ "$ref": "#" }, false], "additionalProperties": { "$ref": "#/components" } }),
        json!({ "prefixItems": [{}], "items": [[]], "required": "title", "properties": [1] }),
    ]);
    pieces
}

/// Collects the JSON pointers of all nodes in a value.
fn pointers(value: &Value, at: &str, found: &mut Vec<String>) {
    found.push(at.to_owned());
    let escape = |name: &str| name.replace('~', "~0").replace('/', "~1");
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                pointers(member, &format!("{at}/{}", escape(name)), found);
            }
        }
        Value::Array(items) => {
            for (number, item) in items.iter().enumerate() {
                pointers(item, &format!("{at}/{number}"), found);
            }
        }
        _ => {}
    }
}

fn mutate(document: &Value, pieces: &[Value], numbers: &mut Numbers) -> Value {
    let mut document = document.clone();
    for _ in 0..=numbers.next(5) {
        let mut all = Vec::new();
        pointers(&document, "", &mut all);
        // Skip the root pointer.
        let at = &all[numbers.next(all.len() - 1) + 1];
        let other = document.pointer(&all[numbers.next(all.len())]).unwrap().clone();
        let value = document.pointer_mut(at).unwrap();
        match (numbers.next(4), value) {
            (0, value) => *value = pieces[numbers.next(pieces.len())].clone(),
            (1, value) => *value = other,
            (2, Value::Object(members)) => {
                let name = members.keys().nth(numbers.next(members.len())).cloned();
                name.map(|name| members.remove(&name));
            }
            (_, Value::Object(members)) => {
                let words = ["allOf", "oneOf", "$ref", "type", "items", "nullable", "enum", "x-a"];
                let word = words[numbers.next(words.len())];
                members.insert(word.into(), pieces[numbers.next(pieces.len())].clone());
            }
            (_, Value::Array(items)) => items.push(other),
            (_, value) => *value = json!([value]),
        }
    }
    document["openapi"] = json!(["3.0.3", "3.1.0"][numbers.next(2)]);
    document
}

#[test]
fn no_document_makes_the_comparison_panic_and_none_differs_from_itself() {
    let pieces = pieces();
    let mut numbers = Numbers(1);
    let mut found = 0;
    let mut kinds = BTreeSet::new();
    let rounds = if std::env::var_os("DOUDOU_SOAK").is_some() { 30 } else { 8 };
    for (path, text) in golden() {
        let good: Value = serde_json::from_str(&text).unwrap();
        for _ in 0..rounds {
            let bad = mutate(&good, &pieces, &mut numbers).to_string();
            let result = catch_unwind(|| {
                assert_eq!(compat_all(&bad, &bad).unwrap(), [], "{bad}");
                [compat_all(&text, &bad), compat_all(&bad, &text)]
            });
            let result = result.unwrap_or_else(|_| panic!("{}: on {bad}", path.display()));
            for changes in result {
                let changes = changes.unwrap();
                found += changes.len();
                kinds.extend(changes.iter().map(|change| change.kind));
                assert!(changes.iter().all(|change| !change.message.is_empty()));
            }
        }
    }
    assert!(found > 33 * rounds && kinds.len() > 15, "only {found} changes: {kinds:?}");
}

#[test]
fn pathological_schemas_are_compared_with_bounded_work() {
    let reference = |name: &str| json!({ "$ref": format!("#/components/schemas/{name}") });
    let with = |schemas: &serde_json::Map<String, Value>| {
        let content = json!({ "application/json": { "schema": reference("0") } });
        let paths = json!({ "/a": { "post": { "requestBody": { "content": content } } } });
        document("3.1.0", &paths, &json!({ "components": { "schemas": schemas } }))
    };
    // A long chain of references must not overflow the stack.
    let chain = |last: &str| {
        let item = |n: usize| json!({ "type": "array", "items": reference(&(n + 1).to_string()) });
        let mut schemas: serde_json::Map<_, _> =
            (0..20_000).map(|n| (n.to_string(), item(n))).collect();
        schemas.insert("20000".into(), json!({ "type": last }));
        with(&schemas)
    };
    let changes = compat(&chain("string"), &chain("integer")).unwrap();
    assert_eq!(changes.len(), 1, "{changes:?}");

    // Each field leads to a different combination of schemas.
    let sets = |most: usize| {
        let pair = |a: usize, b: usize| json!({ "allOf": [reference(&a.to_string()), reference(&b.to_string())] });
        let object = |n: usize| {
            let left = pair((2 * n) % most, (3 * n + 1) % most);
            let right = pair((5 * n + 2) % most, (7 * n + 3) % most);
            json!({ "type": "object", "properties": { "l": left, "r": right } })
        };
        with(&(0..most).map(|n| (n.to_string(), object(n))).collect())
    };
    assert!(matches!(compat(&sets(200), &sets(199)), Err(CompatError::Tangled) | Ok(_)));

    // Comparing all pairs of variants would exceed the work limit.
    let changes = |variant: fn(usize) -> Value| {
        let [old, new] = [0, 1].map(|from| {
            let variants: Vec<_> = (from..from + 1_200).map(variant).collect();
            with(&[("0".to_owned(), json!({ "oneOf": variants }))].into_iter().collect())
        });
        compat(&old, &new).map(|changes| changes.len())
    };
    assert_eq!(changes(|n| json!({ "const": n })).unwrap(), 1);
    assert_eq!(changes(|n| json!({ "properties": { "tag": { "const": n } } })).unwrap(), 1);

    // Each level doubles the number of alternatives.
    let level = |n: usize| json!({ "anyOf": vec![reference(&(n + 1).to_string()); 2] });
    let doubling = with(&(0..60).map(|n| (n.to_string(), level(n))).collect());
    assert!(matches!(compat(&doubling, &doubling), Err(CompatError::Tangled)));
}
