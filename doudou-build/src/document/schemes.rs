//! Declares the security schemes that a document uses without declaring them, where a header
//! parameter shows what they are.

use serde_json::{Map, Value, json};

/// Makes an undeclared scheme such as `sessionToken` the API key in the header `X-Session-Token`,
/// if an operation that requires it has that parameter. Such a scheme has `x-inferred`.
pub(super) fn infer(document: &mut Value) {
    let bare = |name: &str| name.replace(['-', '_'], "").to_lowercase();
    let items = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let mut found = Map::new();
    let paths = document["paths"].as_object().into_iter().flat_map(Map::values);
    for operation in paths.filter_map(Value::as_object).flat_map(Map::values) {
        let security = items(&operation["security"]);
        let names = security.iter().filter_map(Value::as_object).flat_map(Map::keys);
        for name in names.filter(|name| document["components"]["securitySchemes"][name].is_null()) {
            let is_key = |parameter: &Value| {
                let header = bare(parameter["name"].as_str().unwrap_or_default());
                parameter["in"] == "header"
                    && [bare(name), format!("x{}", bare(name))].contains(&header)
            };
            if let Some(header) = items(&operation["parameters"]).into_iter().find(is_key) {
                let scheme = json!({"type": "apiKey", "in": "header", "name": header["name"], "x-inferred": true});
                found.insert(name.clone(), scheme);
            }
        }
    }
    let is_open = |value: &Value| value.is_object() || value.is_null();
    if is_open(&document["components"]) && is_open(&document["components"]["securitySchemes"]) {
        for (name, scheme) in found {
            document["components"]["securitySchemes"][name] = scheme;
        }
    }
}
