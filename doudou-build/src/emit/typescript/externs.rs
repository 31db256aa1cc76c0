//! The types of other crates, from their JSON schemas.

use serde_json::{Value, json};

use super::syntax::{Docs, array_of, literal, member, object_type};
use crate::model::ExternType;

pub(super) fn type_of(ty: &ExternType) -> String {
    match ty.schema.as_deref() {
        Some(Ok(schema)) => of_schema(schema),
        _ if ty.built_in && ty.name == "Number" => "number | bigint".to_owned(),
        _ => of_schema(&json!({"type": ty.kind, "format": ty.format})),
    }
}

fn of_schema(schema: &Value) -> String {
    let list = |keyword: &str| schema[keyword].as_array().map_or(&[][..], Vec::as_slice);
    let values: Vec<_> = list("enum").iter().chain(schema.get("const")).collect();
    let mut alternatives: Vec<String> = match &schema["type"] {
        _ if !values.is_empty() => values.into_iter().map(literal).collect(),
        Value::Array(kinds) => kinds.iter().map(|kind| of_kind(kind, schema)).collect(),
        Value::Null => list("anyOf").iter().chain(list("oneOf")).map(of_schema).collect(),
        kind => vec![of_kind(kind, schema)],
    };
    if alternatives.is_empty() {
        return "unknown".to_owned();
    }
    if schema["nullable"] == true {
        alternatives.push("null".to_owned());
    }
    alternatives.dedup();
    alternatives.join(" | ")
}

fn of_kind(kind: &Value, schema: &Value) -> String {
    let format = schema["format"].as_str().unwrap_or_default().trim_start_matches('u');
    match kind.as_str().unwrap_or_default() {
        "integer" if ["int8", "int16", "int32"].contains(&format) => "number".to_owned(),
        "integer" => "Int64".to_owned(),
        "array" => array_of(&of_schema(&schema["items"])),
        "object" => of_object(schema),
        kind @ ("string" | "number" | "boolean" | "null") => kind.to_owned(),
        _ => "unknown".to_owned(),
    }
}

fn of_object(schema: &Value) -> String {
    let Some(properties) = schema["properties"].as_object() else {
        return object_type(&[format!(
            "[key: string]: {}",
            of_schema(&schema["additionalProperties"])
        )]);
    };
    // A feature of `serde_json` would otherwise decide the order.
    let sorted: std::collections::BTreeMap<_, _> = properties.into_iter().collect();
    let members = sorted.into_iter().map(|(name, property)| {
        let is_required =
            schema["required"].as_array().into_iter().flatten().any(|required| required == name);
        let docs = Docs::of(property["description"].as_str().unwrap_or_default());
        member(&docs, name, is_required, &of_schema(property))
    });
    object_type(&members.collect::<Vec<_>>())
}
