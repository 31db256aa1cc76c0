use serde_json::{Value, json};

use super::{read_document, yaml_documents};

fn yaml(text: &str) -> Value {
    yaml_documents(text).unwrap().remove(0)
}

#[test]
fn every_syntax_and_encoding_gives_the_same_document() {
    let expected = json!({ "openapi": "3.1", "info": { "title": "豆", "version": "1.5" } });
    let block = "# API\r\n---\r\nopenapi: 3.1\r\ninfo:\r\n  title: 豆\r\n  version: 1.5\r\n";
    for text in [&expected.to_string(), block, "{openapi: 3.1, info: {title: 豆, version: 1.5}}"] {
        for text in [text.to_owned(), format!("\u{feff}{text}")] {
            let utf16 = |order: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(order).collect();
            for bytes in [utf16(u16::to_le_bytes), utf16(u16::to_be_bytes), Vec::from(&*text)] {
                assert_eq!(read_document(&bytes).unwrap(), expected, "{bytes:?}");
            }
        }
    }
}

#[test]
fn yaml_has_aliases_merge_keys_and_typed_scalars() {
    let merged = yaml("[&a {x: 1, y: 1}, &b {y: 2, z: 2}, {x: 3, <<: [*a, *b]}, {'<<': *a}]");
    assert_eq!(merged[2], json!({ "x": 3, "y": 1, "z": 2 }));
    assert_eq!(merged[3]["<<"], merged[0]);
    assert_eq!(
        yaml("1.10: [no, '1', !!str 1, 18446744073709551615, .5, ~, true, 2020-01-01, .inf]"),
        json!({ "1.10": ["no", "1", "1", u64::MAX, 0.5, null, true, "2020-01-01", ".inf"] })
    );
}

#[test]
fn yaml_indentation_is_lenient() {
    let expected = json!({ "a": { "b": [1], "c": "x y", "d": "z\n" } });
    assert_eq!(yaml("a:\n  b: [\n  1\n  ]\n  c: 'x\n  y'\n  d: |\n    z"), expected);
}

#[test]
fn errors_name_the_cause() {
    let chain = |copies: usize| {
        let link = |n: usize| format!("- &a{} [{}]\n", n + 1, format!("*a{n}, ").repeat(copies));
        format!("- &a0 x\n{}", (0..200).map(link).collect::<String>())
    };
    for (text, expected) in [
        (chain(9).as_bytes(), "aliases expand too far"),
        (chain(1).as_bytes(), "levels of nesting"),
        ("- ".repeat(10_000).as_bytes(), "levels of nesting"),
        (b"a: &a [*a]", "recursive alias"),
        (b"a: 1\na: 2", "line 2 column 1: the key `a` has a second value"),
        (b"<<: 1", "`<<` needs mappings"),
        (b"a: [!b, c]", "quote the values"),
        (b"a: {{b}}", "a key must be a scalar"),
        (b"a: [", "invalid YAML"),
        (b"{\"a\": 1 2}", "invalid JSON"),
        (b"a: 1\nb: \xe4", "line 2 is not UTF-8"),
        (b"", "no member `openapi`"),
        (b"swagger: 1.2", "its version is 1.2"),
    ] {
        let error = read_document(text).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn swagger_2_becomes_openapi_3() {
    let converted = read_document(include_bytes!("swagger/example.v2.yaml")).unwrap();
    assert_eq!(converted, yaml(include_str!("swagger/example.v3.yaml")));
}

#[test]
fn no_body_parameter_of_swagger_2_is_lost() {
    let field = |name: &str| json!({ "in": "body", "name": name, "schema": { "type": "string" } });
    let whole = json!({ "in": "body", "name": "x", "schema": { "properties": { "inner": {} } } });
    let file = json!({ "in": "formData", "name": "photo", "type": "file" });
    for (verb, parameters, pointers) in [
        (
            "put",
            json!([field("a"), field("b")]),
            ["json/schema/properties/a", "json/schema/properties/b"],
        ),
        (
            "put",
            json!([whole, field("a")]),
            ["json/schema/allOf/0/properties/inner", "json/schema/allOf/1/properties/a"],
        ),
        (
            "put",
            json!([file, field("a")]),
            ["data/schema/properties/photo", "data/schema/properties/a"],
        ),
        (
            "put",
            json!([file, whole]),
            ["data/schema/properties/photo", "json/schema/properties/inner"],
        ),
        ("get", json!([field("a"), field("b")]), ["/parameters/0/schema", "/parameters/1/schema"]),
    ] {
        let old =
            json!({ "swagger": "2.0", "paths": { "/": { verb: { "parameters": parameters } } } });
        let new = &read_document(old.to_string().as_bytes()).unwrap()["paths"]["/"][verb];
        for pointer in pointers {
            let pointer = (pointer.replace("json/", "/requestBody/content/application~1json/"))
                .replace("data/", "/requestBody/content/multipart~1form-data/");
            assert!(new.pointer(&pointer).is_some(), "no {pointer} in {new}");
        }
        assert!(new[super::CORRECTIONS].is_array(), "{new}");
    }
}

#[test]
fn the_values_of_a_string_schema_keep_their_text() {
    let read =
        yaml("[&v [1.10, 010, true, ~], {enum: *v, type: string, default: 1e3}, {enum: *v}]");
    assert_eq!(
        read[1],
        json!({ "type": "string", "enum": ["1.10", "010", "true", null], "default": "1e3" })
    );
    assert_eq!(read[2]["enum"], json!([1.1, 10, true, null]));
}

#[test]
fn yaml_has_the_characters_of_json() {
    assert_eq!(yaml("[\"\\uD83D\\uDE00\\u00e4\", a\u{2028}b]"), json!(["😀ä", "a\u{2028}b"]));
}

#[test]
fn a_reference_may_stand_for_a_section() {
    let text = "{openapi: 3.2.0, paths: {$ref: '#/x-p'}, x-r: {200: {content: {$ref: '#/x-c'}}},
        x-p: {/a: {get: {responses: {$ref: '#/x-r'}}}}, x-c: {text/plain: {schema: {$ref: '#/x-c'}}}}";
    let response =
        &read_document(text.as_bytes()).unwrap()["paths"]["/a"]["get"]["responses"]["200"];
    assert_eq!(response["content"], json!({ "text/plain": { "schema": { "$ref": "#/x-c" } } }));
    let endless = "{openapi: 3.0.0, paths: {$ref: '#/paths'}}";
    assert!(read_document(endless.as_bytes()).is_ok());
}
