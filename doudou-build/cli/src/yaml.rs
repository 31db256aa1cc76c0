//! Reads YAML as JSON values.

use serde_json::Value;
use yaml_rust2::{ScanError, Yaml, YamlLoader};

/// Parses all documents of a YAML text. Empty documents are `null`.
pub(crate) fn documents(text: &str) -> Result<Vec<Value>, ScanError> {
    Ok(YamlLoader::load_from_str(text)?.into_iter().map(to_json).collect())
}

fn to_json(yaml: Yaml) -> Value {
    let key = |key| match to_json(key) {
        Value::String(text) => text,
        other => other.to_string(),
    };
    match yaml {
        // Integers above `i64::MAX` arrive as reals, and must keep all digits.
        Yaml::Real(ref text) => text.parse().unwrap_or_else(|_| yaml.as_f64().into()),
        Yaml::Integer(number) => number.into(),
        Yaml::String(text) => text.into(),
        Yaml::Boolean(value) => value.into(),
        Yaml::Array(items) => items.into_iter().map(to_json).collect(),
        Yaml::Hash(map) => {
            map.into_iter().map(|(name, value)| (key(name), to_json(value))).collect()
        }
        Yaml::Alias(_) | Yaml::Null | Yaml::BadValue => Value::Null,
    }
}
