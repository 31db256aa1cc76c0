//! Corrects the known mistakes of the programs that write documents.
//!
//! The corrected document is the one that is translated, saved and compared, so each correction gets
//! a note. `doudou diff` and `compatible_with` make none of those that are specific to Go.
//! Those for Spring are in `spring`.

use doudou_build::tooling::CORRECTIONS;
use serde_json::{Value, json};

use super::document::{items, members, members_mut, text};
use super::model::{ALSO_IN_QUERY, FORM, Notes, Target};
use super::schemas::{is_bare_object, references, remove, with_parts};
use super::spring;

const ANY_VALUE: &str = "any JSON value instead of an object without properties, which is how Go's \
    `interface{}` is described";
const OMITTED: &str = "optional in requests, because go-doudou takes a missing field for its zero \
    value; if the Go field has a `validate` tag, add its rules";
const WIDE_INTEGERS: &str =
    "go-doudou describes Go's `int` as `int32`; change an `i32` that needs 64 bits to `i64`";
const WHOLE_BODY: &str = "the whole body is one JSON value; if swag's `@Param` meant a field of an \
    object, take a struct instead";

/// The program that wrote a document.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Author {
    GoDoudou,
    /// springdoc or springfox.
    Spring,
    Swag,
    Other,
}

impl Author {
    /// Identifies the program by the fixed parts of its documents, because none names itself.
    pub(super) fn of(document: &Value) -> Self {
        match text(&document["openapi"]) {
            "3.0.2" if has_date_as_version(document) => Self::GoDoudou,
            version if version.starts_with("3.0") && looks_like_swag(document) => Self::Swag,
            _ if spring::has_written(document) => Self::Spring,
            _ => Self::Other,
        }
    }
}

/// Whether the API's version is a date, such as `v20240131`.
fn has_date_as_version(document: &Value) -> bool {
    let Some(date) = text(&document["info"]["version"]).strip_prefix('v') else { return false };
    date.len() == 8 && date.parse::<u32>().is_ok()
}

/// Whether a document has the `contact` that swag writes even if it is empty, and most of its
/// schemas have Go names such as `model.User`.
fn looks_like_swag(document: &Value) -> bool {
    let contact = &document["info"]["contact"];
    let names: Vec<_> = members(&document["components"]["schemas"]).map(|(name, _)| name).collect();
    if names.is_empty() {
        return *contact == json!({});
    }
    let go_names =
        names.iter().filter(|name| name.starts_with(char::is_lowercase) && name.contains('.'));
    contact.is_object() && go_names.count() * 2 > names.len()
}

/// Corrects a document of a Go program, and adds notes for that and for the conversion from Swagger 2.
pub(super) fn correct(document: &mut Value, author: Author, target: Target, notes: &mut Notes) {
    // The names of the schemas that the operations refer to, and of those that callers send.
    let mut used = Vec::new();
    let mut sent = Vec::new();
    for (path, item) in members_mut(document, "paths") {
        for (verb, operation) in item.as_object_mut().into_iter().flatten() {
            let origin = format!("{} {path}", verb.to_uppercase());
            let Some(keywords) = operation.as_object_mut() else { continue };
            let conversion_notes = keywords.remove(CORRECTIONS).unwrap_or_default();
            for note in items(&conversion_notes) {
                notes.add(&origin, text(note));
            }
            if matches!(author, Author::Spring | Author::Other) {
                continue;
            }

            references(operation, &mut used);
            references(&operation["parameters"], &mut sent);
            correct_request_body(operation, author, &origin, &mut sent, notes);
            correct_responses(operation, &origin, notes);
        }
    }

    let used = with_parts(document, &used);
    let sent = with_parts(document, &sent);
    let is_go_doudou_service = author == Author::GoDoudou && target == Target::Service;
    if let Some(components) = document.get_mut("components") {
        for (name, schema) in members_mut(components, "schemas") {
            // A named object without properties is an empty struct, so only its parts change.
            if used.contains(name) {
                free_parts(schema, name, notes);
            }
            if is_go_doudou_service && sent.contains(name) {
                allow_omissions(schema, name, notes);
            }
        }
    }
    if is_go_doudou_service {
        notes.add("all operations", WIDE_INTEGERS);
    }
}

/// Corrects an operation's request body. Adds the names of the schemas in a JSON body to `sent`.
fn correct_request_body(
    operation: &mut Value,
    author: Author,
    origin: &str,
    sent: &mut Vec<String>,
    notes: &mut Notes,
) {
    let Some(body) = operation.get_mut("requestBody") else { return };
    for (media_type, media) in members_mut(body, "content") {
        let Some(schema) = media.get_mut("schema") else { continue };
        if media_type.contains("json") {
            references(schema, sent);
            free_objects(schema, origin, notes);
            let is_scalar = !["", "array", "object"].contains(&text(&schema["type"]));
            if author == Author::Swag && is_scalar {
                notes.add(origin, WHOLE_BODY);
            }
        } else if media_type == FORM && author == Author::GoDoudou {
            media[ALSO_IN_QUERY] = true.into();
        }
    }
}

fn correct_responses(operation: &mut Value, origin: &str, notes: &mut Notes) {
    for (_, response) in members_mut(operation, "responses") {
        for (_, media) in members_mut(response, "content") {
            if let Some(schema) = media.get_mut("schema") {
                free_objects(schema, origin, notes);
            }
        }
    }
}

/// Lets a schema and its parts be any value where they are an object without further keywords.
fn free_objects(schema: &mut Value, origin: &str, notes: &mut Notes) {
    if is_bare_object(schema) {
        remove(schema, "type");
        notes.add(origin, ANY_VALUE);
    }
    free_parts(schema, origin, notes);
}

/// Applies [`free_objects`] to the parts of a schema, but not to the schema itself.
fn free_parts(schema: &mut Value, origin: &str, notes: &mut Notes) {
    for (name, property) in members_mut(schema, "properties") {
        free_objects(property, &format!("{origin} > {name}"), notes);
    }
    for keyword in ["items", "additionalProperties"] {
        if let Some(subschema) = schema.get_mut(keyword) {
            free_objects(subschema, origin, notes);
        }
    }
    for part in schema.get_mut("allOf").and_then(Value::as_array_mut).into_iter().flatten() {
        free_parts(part, origin, notes);
    }
}

/// Makes the required properties optional. Those of a simple type get Go's zero value as a default.
fn allow_omissions(schema: &mut Value, origin: &str, notes: &mut Notes) {
    let required =
        schema.as_object_mut().and_then(|keywords| keywords.remove("required")).unwrap_or_default();
    for (name, property) in members_mut(schema, "properties") {
        let origin = format!("{origin} > {name}");
        allow_omissions(property, &origin, notes);
        if !items(&required).iter().any(|required_name| required_name == name) {
            continue;
        }
        notes.add(&origin, OMITTED);
        if property.get("default").is_some() || property.get("enum").is_some() {
            continue;
        }
        let zero = match text(&property["type"]) {
            "boolean" => json!(false),
            "integer" | "number" => json!(0),
            "string" if property.get("format").is_none() => json!(""),
            _ => continue,
        };
        property["default"] = zero;
    }
}
