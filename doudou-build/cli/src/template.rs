//! Fills the files of `templates/`.

/// Includes a file of `templates/`, with LF as its line break even in a checkout with CRLF.
macro_rules! template {
    ($name:literal) => {
        const {
            const TEXT: &str =
                include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/templates/", $name));
            const KEPT: &([u8; TEXT.len()], usize) = &$crate::template::without_returns(TEXT);
            match str::from_utf8(KEPT.0.split_at(KEPT.1).0) {
                Ok(text) => text,
                Err(_) => TEXT,
            }
        }
    };
}
pub(crate) use template;

/// Returns the bytes of a text of length `N` that aren't carriage returns, and their number.
pub(crate) const fn without_returns<const N: usize>(text: &str) -> ([u8; N], usize) {
    let mut kept = [0; N];
    let mut count = 0;
    let mut rest = text.as_bytes();
    while let [byte, after @ ..] = rest {
        kept[count] = *byte;
        count += (*byte != b'\r') as usize;
        rest = after;
    }
    (kept, count)
}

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

#[cfg(test)]
mod tests {
    #[test]
    fn a_template_loses_its_carriage_returns() {
        assert!(include_str!("../tests/data/crlf.txt").contains('\r'));
        assert_eq!(template!("../tests/data/crlf.txt"), "é\n\nb\n");
    }
}
