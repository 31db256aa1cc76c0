//! Rewrites the parameters and media types of an operation.

use super::EXACT;
use super::components::Components;
use super::merge::without;
use crate::emit::openapi::node::{Node, object};

const BYTES: &str = "application/octet-stream";

/// Bytes of any media type (RFC 2046 §4.5.1). Without the parameter, ogen would drop the wildcard
/// beside it and could send no other type. In a response, it can't generate code for both.
const ANY_BYTES: &str = "application/octet-stream; type=\"*/*\"";

pub(super) fn rewrite(components: &Components, operation: &mut Node) {
    for parameter in operation.items_of_mut("parameters") {
        if parameter.string_of("in") == Some("header") {
            header(components, parameter);
        }
        if let Some(schema) = parameter.get_mut("schema") {
            let has_changed = scalar_union(components, schema);
            if has_changed {
                examples_as_text(parameter);
            }
        }
    }
    if let Some(body) = operation.get_mut("requestBody") {
        content(components, body, ANY_BYTES);
    }
    for (_, response) in operation.members_of_mut("responses") {
        content(components, response, BYTES);
    }
}

/// Rewrites a body. `bytes` is the media type for generators that don't know wildcards.
fn content(components: &Components, body: &mut Node, bytes: &str) {
    let Some(content) = body.get_mut("content") else { return };
    if let Some(form) = content.get_mut("application/x-www-form-urlencoded") {
        list_encodings(components, form);
        if let Some(schema) = form.get_mut("schema") {
            for (_, field) in schema.members_of_mut("properties") {
                scalar_union(components, field);
            }
        }
    }
    // Generators parse the events themselves, and apply the schema to the data of each.
    if let Some(stream) = content.get_mut("text/event-stream")
        && let Some(data) = event_data(stream).cloned()
    {
        stream.set("schema", data);
    }
    if let Some(wildcard) = content.get("*/*").or_else(|| content.get("application/*")).cloned()
        && !content.has(BYTES)
        && let Some(schema) = wildcard.get("schema")
        && (schema.has("format") || schema.has("contentMediaType"))
    {
        content.set(bytes, wildcard);
    }
}

fn event_data(stream: &Node) -> Option<&Node> {
    let data = stream.get("schema")?.get("properties")?.get("data")?;
    data.get("contentSchema").or_else(|| data.get("x-contentSchema"))
}

/// States the default encoding of lists. Without it, oapi-codegen sends `tags[0]=…`.
fn list_encodings(components: &Components, form: &mut Node) {
    let Some(schema) = form.get("schema") else { return };
    let mut encoding = form.get("encoding").cloned().unwrap_or_else(object);
    for (name, field) in components.resolve(schema).members_of("properties") {
        if components.resolve(field).json_type() == Some("array") && !encoding.has(name) {
            encoding.set(name, object().with("style", "form").with("explode", true));
        }
    }
    if encoding != object() {
        form.set("encoding", encoding);
    }
}

/// Describes a list or time in a header as a plain string. openapi-python-client omits the
/// operation otherwise.
fn header(components: &Components, parameter: &mut Node) {
    let Some(schema) = parameter.get("schema").cloned() else { return };
    if let Some(format @ ("date" | "date-time")) = schema.string_of("format") {
        if let Some(schema) = parameter.get_mut("schema") {
            without(schema, "format");
        }
        parameter.add_paragraph(&format!("A {format} (RFC 3339)."));
    }

    let Some(items) = schema.get("items").map(|items| components.resolve(items)) else { return };
    let values: Vec<String> = items.listed_values().iter().map(plain).collect();
    let (item_description, item_pattern) = match items.json_type() {
        _ if !values.is_empty() => (format!("`{}`", values.join("`, `")), None),
        Some("integer") => ("integers".to_owned(), Some("-?[0-9]+")),
        Some("boolean") => ("booleans".to_owned(), Some("(true|false)")),
        Some("number") => ("numbers".to_owned(), None),
        _ => (format!("{} values", items.string_of("format").unwrap_or("string")), None),
    };
    let mut text = object().with("type", "string");
    if let Some(item) = item_pattern {
        text.set("pattern", format!("^({item}( *, *{item})*)?$"));
    }
    parameter.set("schema", text.with(EXACT, schema.clone()));
    parameter.add_paragraph(&format!("A comma-separated list of {item_description}."));
    if parameter.has("example") {
        let items: Vec<String> = parameter.items_of("example").iter().map(plain).collect();
        parameter.set("example", items.join(","));
    }
}

/// Describes a union of a string and other scalars as the string that it is outside JSON. Generators
/// encode unions reliably only in JSON. Returns whether the schema changed.
fn scalar_union(components: &Components, schema: &mut Node) -> bool {
    let kinds = components.json_types(schema.get("items").unwrap_or(schema));
    if kinds.len() < 2 || !kinds.contains("string") || kinds.contains("null") {
        return false;
    }
    let exact = schema.clone();
    let text = object().with("type", "string");
    match schema.get_mut("items") {
        Some(items) => *items = text,
        None => *schema = text.merged(schema.extract_annotations()),
    }
    schema.set(EXACT, exact);
    examples_as_text(schema);
    true
}

fn examples_as_text(node: &mut Node) {
    fn as_text(value: &mut Node) {
        match value {
            Node::List(items) => items.iter_mut().for_each(as_text),
            _ => *value = plain(value).into(),
        }
    }
    for keyword in ["default", "example", "examples"] {
        if let Some(value) = node.get_mut(keyword) {
            as_text(value);
        }
    }
}

/// Formats a scalar as it appears outside JSON.
fn plain(value: &Node) -> String {
    value.string().map_or_else(|| value.to_text().trim_end().to_owned(), str::to_owned)
}
