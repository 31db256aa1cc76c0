//! Declares the security schemes that a document uses without declaring them, where a header
//! parameter shows what they are.

use serde_json::{Map, Value, json};

/// Makes an undeclared scheme such as `sessionToken` the API key in the header `X-Session-Token`,
/// if an operation that requires it has that parameter. Such a scheme has `x-inferred`.
pub(super) fn infer(document: &mut Value) {
    let declared = &document["components"]["securitySchemes"];
    let mut inferred = Map::new();
    let path_items = document["paths"].as_object().into_iter().flat_map(Map::values);
    for operation in path_items.filter_map(Value::as_object).flat_map(Map::values) {
        let requirements = operation["security"].as_array().into_iter().flatten();
        for name in requirements.filter_map(Value::as_object).flat_map(Map::keys) {
            if declared[name].is_null()
                && let Some(header) = header_of_scheme(operation, name)
            {
                let scheme = json!({"type": "apiKey", "in": "header", "name": header["name"], "x-inferred": true});
                inferred.insert(name.clone(), scheme);
            }
        }
    }

    // Assigning a member of any other value would panic.
    let takes_members = |value: &Value| value.is_object() || value.is_null();
    if takes_members(&document["components"]) && takes_members(declared) {
        for (name, scheme) in inferred {
            document["components"]["securitySchemes"][name] = scheme;
        }
    }
}

/// Finds the header parameter that has the name of a scheme, with or without the prefix `X-`.
fn header_of_scheme<'a>(operation: &'a Value, scheme: &str) -> Option<&'a Value> {
    let scheme = normalised(scheme);
    operation["parameters"].as_array()?.iter().find(|parameter| {
        let name = normalised(parameter["name"].as_str().unwrap_or_default());
        let is_namesake = name == scheme || name.strip_prefix('x') == Some(scheme.as_str());
        parameter["in"] == "header" && is_namesake
    })
}

/// Returns a name in lower case and without separators.
fn normalised(name: &str) -> String {
    name.replace(['-', '_'], "").to_lowercase()
}
