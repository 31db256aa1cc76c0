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
            new[verb] = operation(root, item, verb, old, lists_fields);
        }
    }
    new
}

/// The parameters of an operation, by their place in the request.
#[derive(Default)]
struct Parameters<'a> {
    /// Those with `in: body`, with references resolved.
    bodies: Vec<&'a Value>,
    /// Whether each of the `bodies` is one field of the body, rather than the whole body.
    bodies_are_fields: bool,
    /// Those with `in: formData`, with references resolved.
    form_fields: Vec<&'a Value>,
    /// All others, converted to OpenAPI 3.
    others: Vec<Value>,
}

impl<'a> Parameters<'a> {
    /// Collects the parameters of the path `item` that the operation doesn't override, and then
    /// those of the operation.
    fn collect(root: &'a Value, item: &'a Value, operation: &'a Value, lists_fields: bool) -> Self {
        let overriding: HashSet<_> =
            items(&operation["parameters"]).map(|declared| identity(root, declared)).collect();
        let inherited = items(&item["parameters"])
            .filter(|declared| !overriding.contains(&identity(root, declared)));

        let mut parameters = Self::default();
        for declared in inherited.chain(items(&operation["parameters"])) {
            let resolved = resolve(root, declared);
            match resolved["in"].as_str() {
                Some("body") => parameters.bodies.push(resolved),
                Some("formData") => parameters.form_fields.push(resolved),
                _ => parameters.others.push(parameter(declared)),
            }
        }

        let has_scalar_body = parameters.bodies.iter().any(|old| body::is_scalar(root, old));
        parameters.bodies_are_fields =
            parameters.bodies.len() > 1 || (lists_fields && has_scalar_body);
        parameters
    }
}

/// The members that decide whether a parameter of an operation overrides one of its path.
#[derive(PartialEq, Eq, Hash)]
struct Identity<'a> {
    place: Option<&'a str>,
    name: Option<&'a str>,
    /// A reference that couldn't be resolved.
    reference: Option<&'a str>,
}

fn identity<'a>(root: &'a Value, parameter: &'a Value) -> Identity<'a> {
    let parameter = resolve(root, parameter);
    let place = parameter["in"].as_str();
    // The operation's body replaces that of the path, whatever their names are.
    if place == Some("body") {
        return Identity { place, name: None, reference: None };
    }
    Identity { place, name: parameter["name"].as_str(), reference: parameter["$ref"].as_str() }
}

fn operation(root: &Value, item: &Value, verb: &str, old: &Value, lists_fields: bool) -> Value {
    let mut new = pick(old, &UNCHANGED);
    let mut notes = Vec::new();

    let mut parameters = Parameters::collect(root, item, old, lists_fields);
    if parameters.bodies_are_fields && ["get", "head"].contains(&verb) {
        notes.push("the body parameters of a GET or HEAD are taken to be query parameters".into());
        for field in parameters.bodies.drain(..) {
            let mut converted = parameter(field);
            converted["in"] = "query".into();
            parameters.others.push(converted);
        }
    }
    let body = request_body(root, old, &parameters, &mut notes);
    if !parameters.others.is_empty() {
        new["parameters"] = parameters.others.into();
    }
    if let Some(body) = body {
        new["requestBody"] = body;
    }
    new["responses"] = responses(root, old, &mut notes);

    if old.get("schemes").is_some_and(|schemes| *schemes != root["schemes"]) {
        notes.push("uses the common base URL instead of its own `schemes`".into());
    }
    if !notes.is_empty() {
        new[CORRECTIONS] = notes.into();
    }
    new
}

/// Converts the responses of an operation.
fn responses(root: &Value, old: &Value, notes: &mut Vec<String>) -> Value {
    let produces = media_types(root, old, "produces");
    let has_own_types = produces != media_types(root, root, "produces");
    let mut new = map(&old["responses"], |declared| {
        // A shared response has the document's media types, so other types need a copy.
        let declared = if has_own_types { resolve(root, declared) } else { declared };
        response(root, declared, &produces)
    });

    // Downloads are often described by `produces` alone.
    let is_download = has_own_types && !produces.iter().any(|name| name.contains("json"));
    if is_download
        && let Some(success) = new.get_mut("200")
        && success.get("content").is_none()
    {
        success["content"] = content(&produces, &json!({}));
    }

    let mut schemas = members(&old["responses"])
        .filter_map(|(_, declared)| resolve(root, declared).get("schema"));
    if schemas.any(|schema| formats(root, schema, &produces) != produces) {
        notes.push("a JSON object or list is not also sent as `text/plain`".into());
    }
    new
}

/// Converts the body parameters and the form fields of an operation.
fn request_body(
    root: &Value,
    old: &Value,
    parameters: &Parameters<'_>,
    notes: &mut Vec<String>,
) -> Option<Value> {
    let bodies = parameters.bodies.as_slice();
    let fields = parameters.form_fields.as_slice();
    if bodies.is_empty() && fields.is_empty() {
        return None;
    }
    let mut consumes = media_types(root, old, "consumes");
    if bodies.is_empty() {
        return Some(form(root, fields, &consumes, notes));
    }
    if !fields.is_empty() && bodies.iter().all(|parameter| body::is_scalar(root, parameter)) {
        notes.push("the body parameters are taken to be further fields of the form".into());
        return Some(form(root, &[fields, bodies].concat(), &consumes, notes));
    }

    let mut new = match bodies {
        [only] if !parameters.bodies_are_fields => {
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
        let body_media = new["content"][consumes[0]].clone();
        for (name, media) in members(&form(root, fields, &consumes, notes)["content"]) {
            // If the form takes a media type away from the body, the body is offered as JSON.
            if new["content"].get(name).is_some() {
                new["content"][JSON] = body_media.clone();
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

/// Converts form fields to a request body.
fn form(root: &Value, fields: &[&Value], consumes: &[&str], notes: &mut Vec<String>) -> Value {
    let mut media = json!({ "schema": body::object(root, fields, notes) });
    for field in fields.iter().filter(|field| field["type"] == "array" && !has_file(field)) {
        if let Some(name) = field["name"].as_str() {
            set_list_style(field, &mut media["encoding"][name]);
        }
    }

    // Only a multipart form can carry files.
    let has_files = fields.iter().any(|field| has_file(field));
    let mut forms = consumes.to_vec();
    forms.retain(|name| name.starts_with(MULTIPART) || (name.starts_with(FORM) && !has_files));
    if forms.is_empty() {
        if has_files {
            forms.push(MULTIPART);
        } else {
            forms.push(FORM);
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
/// If it has JSON, plain text doesn't apply to an object or a list, which has no such form.
fn formats<'a>(root: &Value, schema: &Value, produces: &[&'a str]) -> Vec<&'a str> {
    let target = resolve(root, schema);
    let is_structured = matches!(target["type"].as_str(), Some("object" | "array"))
        || target.get("properties").is_some()
        || target.get("allOf").is_some();
    let has_json = produces.iter().any(|name| name.contains("json"));

    let mut formats = produces.to_vec();
    if is_structured && has_json {
        formats.retain(|name| !name.starts_with("text/plain"));
    }
    formats
}
