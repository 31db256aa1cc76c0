//! Converts Swagger 2.0 schemas.

use serde_json::{Value, json};

use super::{map, members, reference};

/// The members of a parameter or header that are not part of its schema.
const PARAMETER_MEMBERS: [&str; 6] =
    ["name", "in", "description", "required", "allowEmptyValue", "deprecated"];

/// Converts a schema or a list of schemas.
pub(super) fn convert(old: &Value) -> Value {
    match old {
        Value::Object(_) => {}
        Value::Array(schemas) => return schemas.iter().map(convert).collect(),
        other => return other.clone(),
    }
    let mut new = json!({});
    for (keyword, value) in members(old) {
        match keyword {
            "properties" => new[keyword] = map(value, convert),
            "items" | "additionalProperties" | "allOf" | "anyOf" | "oneOf" | "not" => {
                new[keyword] = convert(value);
            }
            "discriminator" if value.is_string() => new[keyword] = json!({ "propertyName": value }),
            "x-nullable" | "x-isnullable" if value == true => new["nullable"] = true.into(),
            "$ref" | "collectionFormat" => {}
            _ => new[keyword] = value.clone(),
        }
    }
    if old["type"] == "file" {
        new["type"] = "string".into();
        new["format"] = "binary".into();
    }
    if let Some(mut target) = old["$ref"].as_str().map(reference) {
        // OpenAPI 3.0 ignores the siblings of a reference.
        if new["nullable"] == true || new["readOnly"] == true {
            new["allOf"] = json!([target]);
        } else {
            new["$ref"] = target["$ref"].take();
        }
    }
    new
}

/// Returns the schema of a parameter or header, whose keywords Swagger writes inline.
pub(super) fn of_parameter(parameter: &Value) -> Value {
    if let Some(schema) = parameter.get("schema") {
        return convert(schema);
    }
    let keywords = members(parameter).filter(|(name, _)| !PARAMETER_MEMBERS.contains(name));
    convert(&keywords.map(|(name, value)| (name, value.clone())).collect())
}
