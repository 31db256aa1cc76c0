//! Fills the files of `templates/`.

/// Includes a file of `templates/`.
macro_rules! template {
    ($name:literal) => {
        include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/templates/", $name))
    };
}
pub(crate) use template;

/// Replaces each `@key@` with its value. Values are not searched for keys.
pub(crate) fn fill(template: &str, values: &[(&str, &str)]) -> String {
    let mut text = String::new();
    let mut rest = template;
    while let Some((before, after)) = rest.split_once('@') {
        let replaced = |(key, value): &(&str, &str)| {
            Some(((*value).to_owned(), after.strip_prefix(key)?.strip_prefix('@')?))
        };
        let (value, after) = values.iter().find_map(replaced).unwrap_or(("@".to_owned(), after));
        text.extend([before, &value]);
        rest = after;
    }
    text + rest
}

/// Returns a string literal that is valid in JSON, TOML and YAML.
pub(crate) fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
