//! Corrects the uploads and lists of springfox 3, which springdoc describes correctly.
//!
//! Only a service gets these corrections. A client is generated again and again, and must keep its
//! types, so it gets notes instead.

use serde_json::{Value, json};

use super::document::{items, members, text};
use super::model::{JSON, MULTIPART, Notes, Target};
use super::schemas::{self, remove};

const UPLOAD: &str = "a multipart form with the part `file`, which is how springfox describes a \
    `@RequestParam MultipartFile`; the document lacks the part's name, and whether it is a list";
const LIST: &str = "a list, because springfox describes one as a single value with `explode`";
const PIPES: &str = "a list of repeated parameters, because Spring doesn't split at the `|` that \
    springfox describes";

const CLIENT_UPLOAD: &str = "the server probably expects a multipart form instead of these bytes: \
    correct springfox's document";
const CLIENT_LIST: &str = "the server probably expects a list of repeated parameters: correct \
    springfox's document";

/// Whether a document has a default name of springfox.
pub(super) fn has_written(document: &Value) -> bool {
    let is_own_operation = |(verb, operation): (&String, &Value)| {
        text(&operation["operationId"]).contains(&format!("Using{}", verb.to_uppercase()))
    };
    items(&document["servers"]).iter().any(|server| server["description"] == "Inferred Url")
        || members(&document["paths"]).flat_map(|(_, item)| members(item)).any(is_own_operation)
}

pub(super) fn correct(document: &mut Value, target: Target, notes: &mut Notes) {
    for (origin, operation) in schemas::operations_mut(document) {
        if let Some(file) = uploaded_file(operation) {
            if target == Target::Service {
                let form =
                    json!({"type": "object", "properties": {"file": file}, "required": ["file"]});
                operation["requestBody"] =
                    json!({"required": true, "content": {MULTIPART: {"schema": form}}});
                notes.add(&origin, UPLOAD);
            } else {
                notes.add(&origin, CLIENT_UPLOAD);
            }
        }

        let parameters = operation.get_mut("parameters").and_then(Value::as_array_mut);
        for parameter in parameters.into_iter().flatten() {
            let Some((list, note)) = as_list(parameter) else { continue };
            let origin = format!("{origin} > {}", text(&parameter["name"]));
            if target == Target::Service {
                *parameter = list;
                notes.add(&origin, note);
            } else {
                notes.add(&origin, CLIENT_LIST);
            }
        }
    }
}

/// Returns the schema of a file or of several, if springfox shows them as the whole body.
fn uploaded_file(operation: &Value) -> Option<Value> {
    let content = &operation["requestBody"]["content"];
    // Bytes that are only `application/octet-stream` are a raw body.
    let schema = &content.get(JSON).or(content.get(MULTIPART))?["schema"];
    let is_file = |schema: &Value| schema["format"] == "binary" || schema["type"] == "file";
    let file = json!({"type": "string", "format": "binary"});
    if is_file(schema) {
        Some(file)
    } else if is_file(&schema["items"]) {
        Some(json!({"type": "array", "items": file}))
    } else {
        None
    }
}

/// Returns the corrected form of a query parameter that is a list, with the reason.
fn as_list(parameter: &Value) -> Option<(Value, &'static str)> {
    if parameter["in"] != "query" {
        return None;
    }
    let is_scalar =
        ["boolean", "integer", "number", "string"].contains(&text(&parameter["schema"]["type"]));
    let mut list = parameter.clone();
    if parameter["explode"] == true && is_scalar {
        remove(&mut list["schema"], "default");
        list["schema"] = json!({"type": "array", "items": list["schema"]});
        Some((list, LIST))
    } else if parameter["style"] == "pipeDelimited" {
        list["style"] = json!("form");
        list["explode"] = json!(true);
        Some((list, PIPES))
    } else {
        None
    }
}
