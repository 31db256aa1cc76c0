//! Corrects the known mistakes of the programs that write documents.
//!
//! The corrected document is the one that is translated, saved and compared, so each correction gets
//! a note. `doudou diff` and `compatible_with` make none of those that are specific to Go.
//! Those for Spring are in `spring`.

use doudou_build::tooling::CORRECTIONS;
use serde_json::{Value, json};

use super::document::{items, members, members_mut, text};
use super::model::{ALSO_IN_QUERY, FORM, Notes, Target};
use super::schemas::{is_bare_object, references, with_parts};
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
    /// No program names itself, so their fixed parts must identify them.
    pub(super) fn of(document: &Value) -> Self {
        let info = &document["info"];
        let date = text(&info["version"]).strip_prefix('v').filter(|date| date.len() == 8);
        let names: Vec<_> =
            members(&document["components"]["schemas"]).map(|member| member.0).collect();
        let is_qualified =
            |name: &&&String| name.starts_with(char::is_lowercase) && name.contains('.');
        let has_go_names = names.iter().filter(is_qualified).count() * 2 > names.len();
        // swag writes `contact` even if it is empty.
        let has_swags_info = info["contact"].is_object() && has_go_names
            || info["contact"] == json!({}) && names.is_empty();
        match text(&document["openapi"]) {
            "3.0.2" if date.is_some_and(|date| date.parse::<u32>().is_ok()) => Self::GoDoudou,
            version if version.starts_with("3.0") && has_swags_info => Self::Swag,
            _ if spring::has_written(document) => Self::Spring,
            _ => Self::Other,
        }
    }
}

/// Corrects a document of a Go program, and adds notes for that and for the conversion from Swagger 2.
pub(super) fn correct(document: &mut Value, author: Author, target: Target, notes: &mut Notes) {
    let is_service = target == Target::Service;
    let mut used = Vec::new();
    let mut sent = Vec::new();
    for (path, item) in members_mut(document, "paths") {
        for (verb, operation) in item.as_object_mut().into_iter().flatten() {
            let origin = format!("{} {path}", verb.to_uppercase());
            let converted =
                operation.as_object_mut().and_then(|operation| operation.remove(CORRECTIONS));
            items(&converted.unwrap_or_default())
                .iter()
                .for_each(|correction| notes.add(&origin, text(correction)));
            if matches!(author, Author::Spring | Author::Other) || !operation.is_object() {
                continue;
            }
            references(operation, &mut used);
            references(&operation["parameters"], &mut sent);
            let body = operation.get_mut("requestBody");
            for (name, media) in body.into_iter().flat_map(|body| members_mut(body, "content")) {
                let Some(schema) = media.get_mut("schema") else { continue };
                if name.contains("json") {
                    references(schema, &mut sent);
                    free_objects(schema, &origin, notes);
                    let kind = text(&schema["type"]);
                    if author == Author::Swag && !["", "array", "object"].contains(&kind) {
                        notes.add(&origin, WHOLE_BODY);
                    }
                } else if name == FORM && author == Author::GoDoudou {
                    media[ALSO_IN_QUERY] = true.into();
                }
            }
            let responses = members_mut(operation, "responses");
            for (_, media) in responses.flat_map(|(_, response)| members_mut(response, "content")) {
                media
                    .get_mut("schema")
                    .into_iter()
                    .for_each(|schema| free_objects(schema, &origin, notes));
            }
        }
    }
    let [used, sent] = [used, sent].map(|roots| with_parts(document, &roots));
    let components = document.get_mut("components");
    for (name, schema) in
        components.into_iter().flat_map(|components| members_mut(components, "schemas"))
    {
        // A named object without properties is an empty struct.
        if used.contains(name) {
            free_parts(schema, name, notes);
        }
        if author == Author::GoDoudou && is_service && sent.contains(name) {
            allow_omissions(schema, name, notes);
        }
    }
    if author == Author::GoDoudou && is_service {
        notes.add("all operations", WIDE_INTEGERS);
    }
}

/// Lets a schema and its parts be any value where they are an object without further keywords.
fn free_objects(schema: &mut Value, origin: &str, notes: &mut Notes) {
    if is_bare_object(schema) {
        schema.as_object_mut().map(|keywords| keywords.remove("type"));
        notes.add(origin, ANY_VALUE);
    }
    free_parts(schema, origin, notes);
}

fn free_parts(schema: &mut Value, origin: &str, notes: &mut Notes) {
    for (name, property) in members_mut(schema, "properties") {
        free_objects(property, &format!("{origin} > {name}"), notes);
    }
    for keyword in ["items", "additionalProperties"] {
        schema
            .get_mut(keyword)
            .into_iter()
            .for_each(|subschema| free_objects(subschema, origin, notes));
    }
    let parts = schema.get_mut("allOf").and_then(Value::as_array_mut).into_iter().flatten();
    parts.for_each(|part| free_parts(part, origin, notes));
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
        let zero = match text(&property["type"]) {
            _ if property.get("default").or(property.get("enum")).is_some() => continue,
            "boolean" => json!(false),
            "integer" | "number" => json!(0),
            "string" if property.get("format").is_none() => json!(""),
            _ => continue,
        };
        property["default"] = zero;
    }
}
