//! Request body descriptions.

use super::node::{Node, object};
use super::schema::{Metadata, Schemas};
use super::{JSON, is_required, list_style, text_schema};
use crate::model::{FORM, Field, MULTIPART, Method, Param, Place, Type, has_essence};

pub(super) fn request_body(schemas: Schemas<'_>, method: &Method) -> Option<Node> {
    if let Some(param) = method.params.iter().find(|param| param.is_whole_body()) {
        return Some(whole(schemas, method, param));
    }
    form(schemas, method, Place::Part, MULTIPART)
        .or_else(|| form(schemas, method, Place::Form, FORM))
}

/// Describes a body that is one parameter.
fn whole(schemas: Schemas<'_>, method: &Method, param: &Param) -> Node {
    let about = Metadata { rules: Some(&param.rules), ..Metadata::default() };
    let (default_type, schema) = match param.place {
        Place::Body => (JSON, text_schema(schemas, &param.ty.ty, &about)),
        Place::Text => ("text/plain", text_schema(schemas, &param.ty.ty, &about)),
        _ => ("application/octet-stream", schemas.schema(&Type::Bytes)),
    };
    let mut media = object().with("schema", schema);
    if let Some(example) = &param.example
        && !(example.is_null() && param.is_optional_body())
    {
        media.set("example", example.clone());
    }

    let parts_body = form(schemas, method, Place::Part, MULTIPART);
    // The media type object of the method's multipart parameters.
    let parts = parts_body.as_ref().and_then(multipart);
    let mut content = object();
    if param.media_types.is_empty() {
        content.set(default_type, media.clone());
    }
    for name in &param.media_types {
        match parts {
            Some(parts) if has_essence(name, MULTIPART) => {
                content.set(name, with_parts(&media, parts));
            }
            _ => content.set(name, media.clone()),
        }
    }

    let mut body = object();
    let docs = with_limit(param);
    if !docs.is_empty() {
        body.set("description", docs);
    }
    body.with("content", content).with("required", is_body_required(schemas, param, parts))
}

/// Whether a request must have the body `param`. `parts` describes the parts beside it.
fn is_body_required(schemas: Schemas<'_>, param: &Param, parts: Option<&Node>) -> bool {
    if param.is_optional_body() {
        return param.rules.is_required();
    }
    if param.is_form_only() {
        // A missing form is read as one without fields.
        let fields = schemas.service.fields_of(&param.ty.ty).unwrap_or_default();
        let is_needed = |field: &Field| field.required && is_required(&field.ty.ty, &field.rules);
        let parts_schema = parts.and_then(|parts| parts.get("schema"));
        return fields.iter().any(is_needed)
            || parts_schema.is_some_and(|schema| schema.has("required"));
    }
    // A missing text or binary body is read as empty.
    param.place == Place::Body || param.rules.refuse_empty_text()
}

/// Returns the media type object of a multipart request body.
fn multipart(body: &Node) -> Option<&Node> {
    body.get("content")?.get(MULTIPART)
}

/// Describes a multipart form that has the fields of two media type objects.
fn with_parts(value: &Node, parts: &Node) -> Node {
    let schemas = [value, parts].into_iter().filter_map(|media| media.get("schema").cloned());
    parts.clone().with("schema", object().with("allOf", Node::list(schemas)))
}

/// Describes a form whose fields are the parameters in `place`.
fn form(schemas: Schemas<'_>, method: &Method, place: Place, media_type: &str) -> Option<Node> {
    let mut properties = Vec::new();
    let mut required = Vec::new();
    let mut encoding = Vec::new();
    for param in method.params_in(place) {
        let is_json = place == Place::Part && schemas.service.is_json_part(&param.ty.ty);
        let docs = with_limit(param);
        let about = Metadata {
            docs: &docs,
            rules: Some(&param.rules),
            default: param.default.as_ref(),
            example: param.example.as_ref(),
            deprecated: param.deprecated,
            ..Metadata::default()
        };
        // An absent part is omitted, never `null`.
        let property = text_schema(schemas, &param.ty.ty, &about);
        properties.push((param.wire.clone(), property));
        if is_json {
            encoding.push((param.wire.clone(), object().with("contentType", JSON)));
        }
        if let Some(separator) = param.separator {
            encoding.push((param.wire.clone(), list_style(separator)));
        }
        let is_required_json = is_json && !matches!(param.ty.ty, Type::Option(_));
        if is_required_json || param.default.is_none() && is_required(&param.ty.ty, &param.rules) {
            required.push(Node::from(&param.wire));
        }
    }
    if properties.is_empty() {
        return None;
    }

    let mut schema = object().with("type", "object").with("properties", Node::Object(properties));
    let has_required_fields = !required.is_empty();
    if has_required_fields {
        schema.set("required", Node::list(required));
    }
    let mut content = object().with("schema", schema);
    if !encoding.is_empty() {
        content.set("encoding", Node::Object(encoding));
    }
    // A multipart body needs at least one part (RFC 2046 §5.1.1). With `#[form(multipart)]`, the
    // body may be absent instead.
    let needs_a_part =
        place == Place::Part && !method.params.iter().any(|param| param.is_multipart);
    let needed = has_required_fields || needs_a_part;
    Some(object().with("content", object().with(media_type, content)).with("required", needed))
}

/// Returns a parameter's description followed by its size limit.
fn with_limit(param: &Param) -> String {
    let mut paragraphs = Vec::new();
    if !param.docs.is_empty() {
        paragraphs.push(param.docs.clone());
    }
    if let Some(bytes) = param.limit {
        paragraphs.push(format!("At most {}.", amount(bytes)));
    }
    paragraphs.join("\n\n")
}

fn amount(bytes: u64) -> String {
    let (count, unit) = doudou_text::binary_unit(bytes).unwrap_or((bytes, "bytes"));
    format!("{count} {unit}")
}
