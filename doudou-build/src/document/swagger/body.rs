//! Converts the body parameters of a Swagger 2.0 operation.
//!
//! Swagger allows one, for the whole body. swag writes one for each field, as a comment such as
//! `@Param title body string true` declares it, and Gin reads those from JSON or from a form.

use serde_json::{Value, json};

use super::{items, members, resolve, schema};

/// Whether some operation has several body parameters.
pub(super) fn lists_fields(root: &Value) -> bool {
    let mut operations = members(&root["paths"]).flat_map(|(_, item)| members(item));
    operations.any(|(_, operation)| {
        let parameters = items(&operation["parameters"]);
        let bodies = parameters.filter(|parameter| resolve(root, parameter)["in"] == "body");
        bodies.count() > 1
    })
}

pub(super) fn is_scalar(root: &Value, parameter: &Value) -> bool {
    let schema = resolve(root, parameter.get("schema").unwrap_or(parameter));
    ["boolean", "integer", "number", "string"].iter().any(|name| schema["type"] == *name)
}

/// Whether a parameter is a struct, whose fields are those of the body whatever its name is.
fn is_struct(root: &Value, parameter: &Value) -> bool {
    let schema = resolve(root, &parameter["schema"]);
    schema.get("properties").or(schema.get("allOf")).is_some()
}

/// Returns the schema of an object with the fields of all parameters.
pub(super) fn object(root: &Value, parameters: &[&Value], notes: &mut Vec<String>) -> Value {
    let mut object = json!({ "type": "object" });
    let mut structs = Vec::new();
    let mut required = Vec::new();
    for parameter in parameters {
        let mut schema = schema::of_parameter(parameter);
        if parameter["in"] == "body" && is_struct(root, parameter) {
            structs.push(schema);
            continue;
        }
        let name = parameter["name"].as_str().unwrap_or_default();
        if name.is_empty() || object["properties"].get(name).is_some() {
            notes.push(format!("left out: the field `{name}`, whose name is empty or repeated"));
            continue;
        }

        if schema.is_object()
            && let Some(description) = parameter.get("description")
        {
            schema["description"] = description.clone();
        }
        object["properties"][name] = schema;
        if parameter["required"] == true {
            required.push(name);
        }
    }

    if !required.is_empty() {
        object["required"] = required.into();
    }
    if structs.is_empty() {
        return object;
    }
    structs.push(object);
    json!({ "allOf": structs })
}
