//! Fills the files of `templates/`.

/// Includes a file of `templates/`, with LF as its line break even in a checkout with CRLF.
macro_rules! template {
    ($name:literal) => {
        const {
            const TEXT: &str =
                include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/templates/", $name));
            const KEPT: &([u8; TEXT.len()], usize) = &$crate::template::without_returns(TEXT);
            let (buffer, length) = KEPT;
            let (bytes, _unused) = buffer.split_at(*length);
            match str::from_utf8(bytes) {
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
        if *byte != b'\r' {
            kept[count] = *byte;
            count += 1;
        }
        rest = after;
    }
    (kept, count)
}

/// Replaces each `@key@` with its value. Values are not searched for keys.
pub(crate) fn fill(template: &str, values: &[(&str, &str)]) -> String {
    let mut text = String::new();
    let mut rest = template;
    while let Some((before, after)) = rest.split_once('@') {
        text += before;
        if let Some((value, after_key)) = leading_key(after, values) {
            text += value;
            rest = after_key;
        } else {
            text.push('@');
            rest = after;
        }
    }
    text + rest
}

/// If `text` starts with `key@` for one of the keys, returns its value and the text after that.
fn leading_key<'a>(text: &'a str, values: &[(&str, &'a str)]) -> Option<(&'a str, &'a str)> {
    values.iter().find_map(|&(key, value)| {
        let rest = text.strip_prefix(key)?.strip_prefix('@')?;
        Some((value, rest))
    })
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
