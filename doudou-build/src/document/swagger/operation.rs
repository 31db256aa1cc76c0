//! Converts Swagger 2.0 operations: parameters, bodies and responses.

use std::collections::HashSet;

use serde_json::{Value, json};

use super::{body, items, map, members, pick, reference, resolve, schema};
use crate::document::CORRECTIONS;

const VERBS: [&str; 7] = ["get", "put", "post", "delete", "options", "head", "patch"];
const UNCHANGED: [&str; 7] =
    ["tags", "summary", "description", "externalDocs", "operationId", "deprecated", "security"];
const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";
const MULTIPART: &str = "multipart/form-data";

/// Converts a path item. Its parameters move into the operations, because they may be bodies.
/// `lists_fields` says that the document has a body parameter for each field.
pub(super) fn path_item(root: &Value, item: &Value, lists_fields: bool) -> Value {
    let mut new = pick(item, &["$ref"]);
    for (verb, old) in members(item) {
        if VERBS.contains(&verb) || old.get("responses").is_some() {
            new[verb] = operation(root, item, (verb, old), lists_fields);
        }
    }
    new
}

fn operation(root: &Value, item: &Value, (verb, old): (&str, &Value), lists_fields: bool) -> Value {
    let mut new = pick(old, &UNCHANGED);
    let mut notes = Vec::new();
    let key = |parameter| match ["in", "name", "$ref"]
        .map(|field| resolve(root, parameter)[field].as_str())
    {
        // The operation's body replaces that of the path.
        [body @ Some("body"), ..] => [body, None, None],
        key => key,
    };
    let own: HashSet<_> = items(&old["parameters"]).map(key).collect();
    let inherited = items(&item["parameters"]).filter(|parameter| !own.contains(&key(parameter)));
    let (in_body, others): (Vec<_>, Vec<_>) = inherited
        .chain(items(&old["parameters"]))
        .partition(|parameter| is_in_body(resolve(root, parameter)));
    let mut others: Vec<_> = others.into_iter().map(parameter).collect();
    let (mut bodies, fields): (Vec<_>, Vec<_>) = in_body
        .into_iter()
        .map(|parameter| resolve(root, parameter))
        .partition(|parameter| parameter["in"] == "body");
    let are_fields = bodies.len() > 1
        || lists_fields && bodies.iter().any(|parameter| body::is_scalar(root, parameter));
    if are_fields && ["get", "head"].contains(&verb) {
        notes.push("the body parameters of a GET or HEAD are taken to be query parameters".into());
        others.extend(bodies.drain(..).map(|old| {
            let mut new = parameter(old);
            new["in"] = "query".into();
            new
        }));
    }
    if !others.is_empty() {
        new["parameters"] = others.into();
    }
    if let Some(body) = request_body(root, old, (&bodies, are_fields), &fields, &mut notes) {
        new["requestBody"] = body;
    }
    let produces = media_types(root, old, "produces");
    // A shared response has the document's media types, so other types need a copy.
    let shares = produces == media_types(root, root, "produces");
    new["responses"] = map(&old["responses"], |declared| {
        response(root, if shares { declared } else { resolve(root, declared) }, &produces)
    });
    // Downloads are often described by `produces` alone.
    let is_download = !shares && !produces.iter().any(|name| name.contains("json"));
    let success =
        new["responses"].get_mut("200").filter(|response| response.get("content").is_none());
    if let Some(success) = success.filter(|_| is_download) {
        success["content"] = content(&produces, &json!({}));
    }
    let mut schemas =
        members(&old["responses"]).filter_map(|response| resolve(root, response.1).get("schema"));
    if schemas.any(|schema| formats(root, schema, &produces) != produces) {
        notes.push("a JSON object or list is not also sent as `text/plain`".into());
    }
    if old.get("schemes").is_some_and(|own| *own != root["schemes"]) {
        notes.push("uses the common base URL instead of its own `schemes`".into());
    }
    if !notes.is_empty() {
        new[CORRECTIONS] = notes.into();
    }
    new
}

/// Converts the body parameters and the form fields of an operation. `are_fields` says that each
/// body parameter is a field of the body.
fn request_body(
    root: &Value,
    old: &Value,
    (bodies, are_fields): (&[&Value], bool),
    fields: &[&Value],
    notes: &mut Vec<String>,
) -> Option<Value> {
    let mut consumes = media_types(root, old, "consumes");
    let mut new = match bodies {
        [] if fields.is_empty() => return None,
        [] => return Some(form(root, fields, &consumes, notes)),
        _ if !fields.is_empty()
            && bodies.iter().all(|parameter| body::is_scalar(root, parameter)) =>
        {
            notes.push("the body parameters are taken to be further fields of the form".into());
            return Some(form(root, &[fields, bodies].concat(), &consumes, notes));
        }
        [only] if !are_fields => {
            let mut new = pick(only, &["description", "required"]);
            new["content"] = content(&consumes, &json!({ "schema": schema::of_parameter(only) }));
            new
        }
        _ => {
            notes.push(
                "the body parameters are taken to be the fields of one object, so they aren't \
                        read from the query string"
                    .into(),
            );
            if old.get("consumes").or(root.get("consumes")).is_none() {
                notes.push("without `consumes`, these fields may be JSON or a form".into());
                consumes.extend([FORM, MULTIPART]);
            }
            let media = json!({ "schema": body::object(root, bodies, notes) });
            let is_required = bodies.iter().any(|body| body["required"] == true);
            json!({ "required": is_required, "content": content(&consumes, &media) })
        }
    };
    if !fields.is_empty() {
        notes
            .push("the body and the form fields are taken to be two formats of the request".into());
        let whole = new["content"][consumes[0]].clone();
        for (name, media) in members(&form(root, fields, &consumes, notes)["content"]) {
            if new["content"].get(name).is_some() {
                new["content"][JSON] = whole.clone();
            }
            new["content"][name] = media.clone();
        }
    }
    Some(new)
}

pub(super) fn is_in_body(parameter: &Value) -> bool {
    parameter["in"] == "body" || parameter["in"] == "formData"
}

/// Returns `consumes` or `produces` of an operation, or else of the document. Default: JSON.
pub(super) fn media_types<'a>(root: &'a Value, operation: &'a Value, name: &str) -> Vec<&'a str> {
    let listed = items(operation.get(name).unwrap_or(&root[name]));
    let listed: Vec<&str> = listed.filter_map(Value::as_str).collect();
    if listed.is_empty() { vec![JSON] } else { listed }
}

fn content(media_types: &[&str], media: &Value) -> Value {
    media_types.iter().map(|name| (*name, media.clone())).collect()
}

/// Converts a parameter outside the body, or a response header.
pub(super) fn parameter(old: &Value) -> Value {
    if let Some(target) = old["$ref"].as_str() {
        return reference(target);
    }
    let mut new =
        pick(old, &["name", "in", "description", "required", "deprecated", "allowEmptyValue"]);
    new["schema"] = schema::of_parameter(old);
    let is_simple =
        old["collectionFormat"].as_str().is_none_or(|format| ["csv", "multi"].contains(&format));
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
    new["style"] = style.into();
    new["explode"] = (format == "multi").into();
}

fn form(root: &Value, fields: &[&Value], consumes: &[&str], notes: &mut Vec<String>) -> Value {
    let mut media = json!({ "schema": body::object(root, fields, notes) });
    for field in fields.iter().filter(|field| field["type"] == "array" && !has_file(field)) {
        if let Some(name) = field["name"].as_str() {
            set_list_style(field, &mut media["encoding"][name]);
        }
    }
    let has_files = fields.iter().any(|field| has_file(field));
    let mut forms = consumes.to_vec();
    forms.retain(|name| name.starts_with(MULTIPART) || name.starts_with(FORM) && !has_files);
    if forms.is_empty() {
        forms.push(if has_files { MULTIPART } else { FORM });
        if !has_files {
            notes.push(format!("`consumes` names no form, so the form is taken to be `{FORM}`"));
        }
    }
    let is_required = fields.iter().any(|field| field["required"] == true);
    json!({ "required": is_required, "content": content(&forms, &media) })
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
        let media = json!({ "schema": schema::convert(schema) });
        new["content"] = content(&formats(root, schema, produces), &media);
    }
    new
}

/// Returns the media types of a response. `produces` is one list for all responses of an operation.
/// Beside JSON, plain text is the format of its strings, because an object has no such form.
fn formats<'a>(root: &Value, schema: &Value, produces: &[&'a str]) -> Vec<&'a str> {
    let target = resolve(root, schema);
    let is_json = produces.iter().any(|name| name.contains("json"))
        && (["object", "array"].iter().any(|kind| target["type"] == *kind)
            || target.get("properties").or(target.get("allOf")).is_some());
    produces.iter().copied().filter(|name| !(is_json && name.starts_with("text/plain"))).collect()
}
