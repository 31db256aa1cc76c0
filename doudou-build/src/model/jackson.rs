//! The formats of `doudou_rt::jackson`.

use serde_json::{Value, json};

/// Returns the schema of the values that a module of `doudou_rt::jackson` writes.
pub fn jackson_schema(module: &str) -> Option<Value> {
    Some(match module {
        "datetime" => json!({
            "type": "string",
            "pattern": "^[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9]{2}:[0-9]{2}:[0-9]{2}$",
            "example": "2026-01-05 09:00:00"
        }),
        "iso_utc" => json!({"type": "string", "format": "date-time"}),
        "timestamp" => {
            json!({"type": "integer", "format": "int64", "example": 1_767_603_600_000_i64})
        }
        "long_as_string" => json!({"type": "string", "pattern": "^-?[0-9]+$", "example": "1"}),
        "decimal" => json!({"type": "number", "example": 12.5}),
        _ => return None,
    })
}
