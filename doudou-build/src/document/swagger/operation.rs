//! Converts Swagger 2.0 operations: parameters, bodies and responses.

use std::collections::HashSet;

use serde_json::{Value, json};

use super::{items, map, members, pick, reference, schema};
use crate::document::percent_decoded;

const VERBS: [&str; 7] = ["get", "put", "post", "delete", "options", "head", "patch"];
const UNCHANGED: [&str; 7] =
    ["tags", "summary", "description", "externalDocs", "operationId", "deprecated", "security"];
const FORM: &str = "application/x-www-form-urlencoded";
const MULTIPART: &str = "multipart/form-data";

/// Converts a path item. Its parameters move into the operations, because they may be bodies.
pub(super) fn path_item(root: &Value, item: &Value) -> Value {
    let mut new = pick(item, &["$ref"]);
    for (verb, old) in members(item).filter(|(verb, _)| VERBS.contains(verb)) {
        new[verb] = operation(root, item, old);
    }
    new
}

fn operation(root: &Value, item: &Value, old: &Value) -> Value {
    let mut new = pick(old, &UNCHANGED);
    let key = |parameter| ["in", "name", "$ref"].map(|it| resolve(root, parameter)[it].as_str());
    let own: HashSet<_> = items(&old["parameters"]).map(key).collect();
    let inherited = items(&item["parameters"]).filter(|it| !own.contains(&key(it)));
    let (in_body, others): (Vec<_>, Vec<_>) =
        inherited.chain(items(&old["parameters"])).partition(|it| is_in_body(resolve(root, it)));
    if !others.is_empty() {
        new["parameters"] = others.into_iter().map(parameter).collect();
    }
    let in_body: Vec<&Value> = in_body.into_iter().map(|it| resolve(root, it)).collect();
    let consumes = media_types(root, old, "consumes");
    if let Some(body) = in_body.iter().rfind(|it| it["in"] == "body") {
        new["requestBody"] = pick(body, &["description", "required"]);
        let media = json!({ "schema": schema::of_parameter(body) });
        new["requestBody"]["content"] = content(&consumes, &media);
    } else if !in_body.is_empty() {
        new["requestBody"] = form(&in_body, consumes);
    }
    let produces = media_types(root, old, "produces");
    // A shared response has the document's media types, so other types need a copy.
    let shares = produces == media_types(root, root, "produces");
    new["responses"] = map(&old["responses"], |it| {
        response(root, if shares { it } else { resolve(root, it) }, &produces)
    });
    // Downloads are often described by `produces` alone.
    let is_download = !shares && !produces.iter().any(|name| name.contains("json"));
    let success = new["responses"].get_mut("200").filter(|it| it.get("content").is_none());
    if let Some(success) = success.filter(|_| is_download) {
        success["content"] = content(&produces, &json!({}));
    }
    new
}

/// Follows a reference. Returns the value itself if it is no reference or has no target.
fn resolve<'a>(root: &'a Value, value: &'a Value) -> &'a Value {
    let pointer = value["$ref"].as_str().and_then(|target| target.strip_prefix('#'));
    pointer.and_then(|pointer| root.pointer(&percent_decoded(pointer))).unwrap_or(value)
}

pub(super) fn is_in_body(parameter: &Value) -> bool {
    parameter["in"] == "body" || parameter["in"] == "formData"
}

/// Returns `consumes` or `produces` of an operation, or else of the document. Default: JSON.
pub(super) fn media_types<'a>(root: &'a Value, operation: &'a Value, name: &str) -> Vec<&'a str> {
    let listed = items(operation.get(name).unwrap_or(&root[name]));
    let listed: Vec<&str> = listed.filter_map(Value::as_str).collect();
    if listed.is_empty() { vec!["application/json"] } else { listed }
}

fn content(media_types: &[&str], media: &Value) -> Value {
    media_types.iter().map(|name| (*name, media.clone())).collect()
}

/// Converts a parameter outside the body, or a response header.
pub(super) fn parameter(old: &Value) -> Value {
    if let Some(target) = old["$ref"].as_str() {
        return reference(target);
    }
    let mut new = pick(old, &["name", "in", "description", "required", "deprecated"]);
    new["schema"] = schema::of_parameter(old);
    let is_simple =
        old["collectionFormat"].as_str().is_none_or(|it| ["csv", "multi"].contains(&it));
    if old["type"] == "array" && (old["in"] == "query" || !is_simple) {
        set_list_style(old, &mut new);
    }
    new
}

fn set_list_style(old: &Value, new: &mut Value) {
    let format = old["collectionFormat"].as_str().unwrap_or("csv");
    let style = match format {
        "ssv" => "spaceDelimited",
        "pipes" => "pipeDelimited",
        // OpenAPI 3 has no such style, but the list must not pass for a comma-separated one.
        "tsv" => "tabDelimited",
        _ => "form",
    };
    (new["style"], new["explode"]) = (style.into(), (format == "multi").into());
}

fn form(fields: &[&Value], mut consumes: Vec<&str>) -> Value {
    let (mut media, mut required) = (json!({ "schema": { "type": "object" } }), Vec::new());
    for field in fields {
        let Some(name) = field["name"].as_str() else { continue };
        let mut property = schema::of_parameter(field);
        if let Some(description) = field.get("description").filter(|_| property.is_object()) {
            property["description"] = description.clone();
        }
        media["schema"]["properties"][name] = property;
        required.extend((field["required"] == true).then_some(name));
        if field["type"] == "array" && !has_file(field) {
            set_list_style(field, &mut media["encoding"][name]);
        }
    }
    let is_required = !required.is_empty();
    if is_required {
        media["schema"]["required"] = required.into();
    }
    let has_files = fields.iter().any(|field| has_file(field));
    consumes.retain(|name| name.starts_with(MULTIPART) || name.starts_with(FORM) && !has_files);
    if consumes.is_empty() {
        consumes.push(if has_files { MULTIPART } else { FORM });
    }
    json!({ "required": is_required, "content": content(&consumes, &media) })
}

fn has_file(field: &Value) -> bool {
    field["type"] == "file" || field["items"]["type"] == "file"
}

pub(super) fn response(root: &Value, old: &Value, produces: &[&str]) -> Value {
    if let Some(target) = old["$ref"].as_str() {
        return reference(target);
    }
    let mut new = pick(old, &["description"]);
    if let Some(headers) = old.get("headers") {
        new["headers"] = map(headers, parameter);
    }
    if let Some(schema) = old.get("schema") {
        // `produces` is one list for all responses of an operation. Beside JSON, plain text is the
        // format of its strings, because an object has no such form.
        let target = resolve(root, schema);
        let is_json = produces.iter().any(|name| name.contains("json"))
            && (["object", "array"].iter().any(|it| target["type"] == *it)
                || target.get("properties").or(target.get("allOf")).is_some());
        let produces = produces.iter().filter(|name| !(is_json && name.starts_with("text/plain")));
        new["content"] = content(
            &Vec::from_iter(produces.copied()),
            &json!({ "schema": schema::convert(schema) }),
        );
    }
    new
}
