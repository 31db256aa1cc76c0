//! Converts Swagger 2.0 to OpenAPI 3.0.

mod body;
mod operation;
mod schema;

use serde_json::{Value, json};

use super::percent_decoded;

pub(super) fn convert(root: &Value) -> Value {
    let mut document = pick(root, &["info", "tags", "externalDocs", "security"]);
    // The schemas of other files have been moved to `definitions`.
    if let Value::Object(members) = &mut document {
        members.remove("x-files");
    }
    document["openapi"] = "3.0.3".into();
    if let Some(servers) = servers(root) {
        document["servers"] = servers;
    }
    let lists_fields = body::lists_fields(root);
    document["paths"] = map(&root["paths"], |item| operation::path_item(root, item, lists_fields));
    document["components"] = components(root);
    document
}

/// Converts the shared definitions. Empty sections are omitted.
fn components(root: &Value) -> Value {
    // In OpenAPI 3, a body is no parameter. Each operation that uses it gets a copy.
    let parameters: Value = members(&root["parameters"])
        .filter(|(_, parameter)| !operation::is_in_body(parameter))
        .map(|(name, parameter)| (name, operation::parameter(parameter)))
        .collect();
    let produces = operation::media_types(root, root, "produces");
    let responses =
        map(&root["responses"], |response| operation::response(root, response, &produces));
    let sections = [
        ("schemas", map(&root["definitions"], schema::convert)),
        ("parameters", parameters),
        ("responses", responses),
        ("securitySchemes", map(&root["securityDefinitions"], security_scheme)),
    ];
    sections.into_iter().filter(|(_, section)| *section != json!({})).collect()
}

fn servers(root: &Value) -> Option<Value> {
    let base = root["basePath"].as_str();
    let Some(host) = root["host"].as_str().filter(|host| !host.is_empty()) else {
        return base.map(|base| json!([{ "url": base }]));
    };
    let base = base.unwrap_or_default().trim_end_matches('/');
    let mut schemes: Vec<_> = items(&root["schemes"]).filter_map(Value::as_str).collect();
    if schemes.is_empty() {
        return Some(json!([{ "url": format!("//{host}{base}") }]));
    }
    // Swagger's list has no order, but clients take the first server.
    schemes.sort_by_key(|scheme| match *scheme {
        "https" => 0,
        "http" => 1,
        _ => 2,
    });
    let servers = schemes.iter().map(|scheme| json!({ "url": format!("{scheme}://{host}{base}") }));
    Some(servers.collect())
}

fn security_scheme(old: &Value) -> Value {
    let mut new = pick(old, &["type", "description", "name", "in"]);
    if old["type"] == "basic" {
        new["type"] = "http".into();
        new["scheme"] = "basic".into();
    } else if let Some(flow) = old["flow"].as_str() {
        let flow = match flow {
            "application" => "clientCredentials",
            "accessCode" => "authorizationCode",
            other => other,
        };
        new["flows"][flow] = pick(old, &["authorizationUrl", "tokenUrl", "scopes"]);
    }
    new
}

/// Returns an object with the named members of `value`, and its extensions.
fn pick(value: &Value, names: &[&str]) -> Value {
    let picked = members(value).filter(|(name, _)| names.contains(name) || name.starts_with("x-"));
    picked.map(|(name, value)| (name, value.clone())).collect()
}

/// Converts each member of an object.
fn map(value: &Value, convert: impl Fn(&Value) -> Value) -> Value {
    members(value).map(|(name, value)| (name, convert(value))).collect()
}

fn members(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(name, value)| (&**name, value))
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Follows a reference. Returns the value itself if it is no reference or has no target.
fn resolve<'a>(root: &'a Value, value: &'a Value) -> &'a Value {
    let pointer = value["$ref"].as_str().and_then(|target| target.strip_prefix('#'));
    pointer.and_then(|pointer| root.pointer(&percent_decoded(pointer))).unwrap_or(value)
}

/// Returns a reference to the new location of a shared definition.
fn reference(target: &str) -> Value {
    let sections =
        [("definitions", "schemas"), ("parameters", "parameters"), ("responses", "responses")];
    let moved = sections.iter().find_map(|(old, new)| {
        let name = target.strip_prefix("#/")?.strip_prefix(old)?;
        Some(format!("#/components/{new}{name}"))
    });
    json!({ "$ref": moved.as_deref().unwrap_or(target) })
}
