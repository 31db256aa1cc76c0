//! Visits the schemas that the operations of a document use.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::document::{items, members, members_mut, reference_name};
use super::model::reachable;

/// The place in which a schema is used. A schema with several has the last of them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// A parameter, or a field of a form.
    Text,
    /// A JSON request.
    Request,
    /// A JSON response.
    Response,
}

/// Gets a schema, its place as notes show it, and its role.
type Visit<'a> = &'a mut dyn FnMut(&mut Value, &str, Role);

/// Visits each schema before its parts.
pub(super) fn each(document: &mut Value, mut visit: impl FnMut(&mut Value, &str, Role)) {
    // The names of the components that the operations refer to directly.
    let mut roots: BTreeMap<Role, Vec<String>> = BTreeMap::new();
    let mut visit_root = |schema: &mut Value, origin: &str, role: Role| {
        references(schema, roots.entry(role).or_default());
        visit_with_parts(schema, origin, role, &mut visit);
    };
    for (origin, operation) in operations_mut(document) {
        let parameters = operation.get_mut("parameters").and_then(Value::as_array_mut);
        for parameter in parameters.into_iter().flatten() {
            let origin = format!("{origin} > {}", parameter["name"].as_str().unwrap_or_default());
            if let Some(schema) = parameter.get_mut("schema") {
                visit_root(schema, &origin, Role::Text);
            }
        }
        if let Some(body) = operation.get_mut("requestBody") {
            each_content(body, &origin, Role::Request, &mut visit_root);
        }
        for (_, response) in members_mut(operation, "responses") {
            each_content(response, &origin, Role::Response, &mut visit_root);
        }
    }

    // Each component is visited once, in the last of its roles.
    let used: Vec<_> =
        roots.into_iter().map(|(role, names)| (role, with_parts(document, &names))).collect();
    let Some(components) = document.get_mut("components") else { return };
    for (name, schema) in members_mut(components, "schemas") {
        if let Some((role, _)) = used.iter().rfind(|(_, names)| names.contains(name)) {
            visit_with_parts(schema, name, *role, &mut visit);
        }
    }
}

/// Lists the operations, each with its route as notes show it.
pub(super) fn operations_mut(document: &mut Value) -> impl Iterator<Item = (String, &mut Value)> {
    members_mut(document, "paths").flat_map(|(path, item)| {
        let all = item.as_object_mut().into_iter().flatten();
        let operations = all.filter(|(_, operation)| operation.is_object());
        operations.map(move |(verb, node)| (format!("{} {path}", verb.to_uppercase()), node))
    })
}

/// Whether a body is JSON. Spring's generators write `*/*` where a method doesn't say.
pub(super) fn is_json(media_type: &str) -> bool {
    media_type.contains("json") || media_type == "*/*"
}

fn each_content(body: &mut Value, origin: &str, json_role: Role, visit: Visit<'_>) {
    for (media_type, media) in members_mut(body, "content") {
        let role = if is_json(media_type) { json_role } else { Role::Text };
        if let Some(schema) = media.get_mut("schema") {
            visit(schema, origin, role);
        }
    }
}

fn visit_with_parts(schema: &mut Value, origin: &str, role: Role, visit: Visit<'_>) {
    if !schema.is_object() {
        return;
    }
    visit(schema, origin, role);
    for (name, property) in members_mut(schema, "properties") {
        visit_with_parts(property, &format!("{origin} > {name}"), role, visit);
    }
    for keyword in ["items", "additionalProperties"] {
        if let Some(part) = schema.get_mut(keyword) {
            visit_with_parts(part, origin, role, visit);
        }
    }
    for keyword in ["allOf", "anyOf", "oneOf"] {
        for part in schema.get_mut(keyword).and_then(Value::as_array_mut).into_iter().flatten() {
            visit_with_parts(part, origin, role, visit);
        }
    }
}

/// Collects the names of the components that a value refers to.
pub(super) fn references(value: &Value, names: &mut Vec<String>) {
    names.extend(value["$ref"].as_str().map(reference_name));
    for part in members(value).map(|(_, member)| member).chain(items(value)) {
        references(part, names);
    }
}

/// Returns the names of some schemas, and of all that they contain.
pub(super) fn with_parts(document: &Value, roots: &[String]) -> BTreeSet<String> {
    let schemas = document["components"]["schemas"].as_object();
    // `reachable` needs `Copy`, so it gets the document's own keys. Unknown names have none.
    let key_of = |name: &String| Some(schemas?.get_key_value(name)?.0);
    let keys = reachable(roots.iter().filter_map(key_of), |name| {
        let mut parts = Vec::new();
        references(&document["components"]["schemas"][name], &mut parts);
        parts.iter().filter_map(key_of).collect::<Vec<_>>()
    });
    keys.into_iter().cloned().collect()
}

/// Whether a schema is an object without further keywords.
pub(super) fn is_bare_object(schema: &Value) -> bool {
    let is_plain = |name: &str| ["type", "description", "example"].contains(&name);
    schema["type"] == "object"
        && members(schema).all(|(name, _)| is_plain(name) || name.starts_with("x-"))
}

/// Removes a keyword from a schema.
pub(super) fn remove(schema: &mut Value, keyword: &str) {
    if let Some(keywords) = schema.as_object_mut() {
        keywords.remove(keyword);
    }
}

/// Lets a schema be `null`, in the spelling of OpenAPI 3.0 or of later versions.
pub(super) fn allow_null(schema: &mut Value, is_3_0: bool) {
    if let Some(reference) = schema.as_object_mut().and_then(|keywords| keywords.remove("$ref")) {
        if is_3_0 {
            schema["allOf"] = json!([{ "$ref": reference }]);
            schema["nullable"] = true.into();
        } else {
            schema["anyOf"] = json!([{ "$ref": reference }, { "type": "null" }]);
        }
    } else if schema["type"].is_string() {
        if is_3_0 {
            schema["nullable"] = true.into();
        } else {
            schema["type"] = json!([schema["type"], "null"]);
        }
        if let Some(values) = schema.get_mut("enum").and_then(Value::as_array_mut)
            && !values.contains(&Value::Null)
        {
            values.push(Value::Null);
        }
    } else if schema["allOf"].is_array() && is_3_0 {
        schema["nullable"] = true.into();
    }
}
