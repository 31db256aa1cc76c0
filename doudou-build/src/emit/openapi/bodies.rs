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
    if let Some(example) =
        param.example.as_ref().filter(|example| !(example.is_null() && param.is_optional_body()))
    {
        media.set("example", example.clone());
    }
    let parts = form(schemas, method, Place::Part, MULTIPART);
    let content = match &param.media_types[..] {
        [] => object().with(default_type, media),
        types => types.iter().fold(object(), |content, name| {
            let parts = parts.as_ref().filter(|_| has_essence(name, MULTIPART));
            content
                .with(name, parts.map_or_else(|| media.clone(), |parts| with_parts(&media, parts)))
        }),
    };
    let mut body = object();
    let docs = with_limit(param);
    if !docs.is_empty() {
        body.set("description", docs);
    }
    let needed = if param.is_optional_body() {
        param.rules.is_required()
    } else if param.is_form_only() {
        // A missing form is read as one without fields.
        let fields = schemas.service.fields_of(&param.ty.ty).unwrap_or_default();
        let is_needed = |field: &Field| field.required && is_required(&field.ty.ty, &field.rules);
        let of_parts = parts.as_ref().and_then(|parts| multipart(parts)?.get("schema"));
        fields.iter().any(is_needed) || of_parts.is_some_and(|schema| schema.has("required"))
    } else {
        // A missing text or binary body is read as empty.
        param.place == Place::Body || param.rules.refuse_empty_text()
    };
    body.with("content", content).with("required", needed)
}

/// Returns the media type object of a multipart request body.
fn multipart(body: &Node) -> Option<&Node> {
    body.get("content")?.get(MULTIPART)
}

/// Describes a multipart form that has the fields of `value` and those of the request body `parts`.
fn with_parts(value: &Node, parts: &Node) -> Node {
    let both = [Some(value), multipart(parts)].into_iter().flatten();
    let schemas = both.filter_map(|media| media.get("schema").cloned());
    let media = multipart(parts).cloned().unwrap_or_else(object);
    media.with("schema", object().with("allOf", Node::list(schemas)))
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
        let is_json = is_json && !matches!(param.ty.ty, Type::Option(_));
        if is_json || param.default.is_none() && is_required(&param.ty.ty, &param.rules) {
            required.push(Node::from(&param.wire));
        }
    }
    if properties.is_empty() {
        return None;
    }
    let mut schema = object().with("type", "object").with("properties", Node::Object(properties));
    let needed = !required.is_empty();
    if needed {
        schema.set("required", Node::list(required));
    }
    let mut content = object().with("schema", schema);
    if !encoding.is_empty() {
        content.set("encoding", Node::Object(encoding));
    }
    // A multipart body needs at least one part (RFC 2046 §5.1.1). With `#[form(multipart)]`, the
    // body may be absent instead.
    let needed =
        needed || place == Place::Part && !method.params.iter().any(|param| param.is_multipart);
    Some(object().with("content", object().with(media_type, content)).with("required", needed))
}

/// Returns a parameter's description followed by its size limit.
fn with_limit(param: &Param) -> String {
    let limit = param.limit.map(|bytes| format!("At most {}.", amount(bytes)));
    let docs = Some(param.docs.clone()).filter(|docs| !docs.is_empty());
    docs.into_iter().chain(limit).collect::<Vec<_>>().join("\n\n")
}

fn amount(bytes: u64) -> String {
    let (count, unit) = doudou_text::binary_unit(bytes).unwrap_or((bytes, "bytes"));
    format!("{count} {unit}")
}
