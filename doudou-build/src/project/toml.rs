//! Extracts the string values of a manifest. Cargo has already validated the file, and a full TOML
//! parser would add several crates to every build script.

/// A string value and its full key. The elements of an array share the array's key.
pub(super) type Entry = (Vec<String>, String);

enum Token {
    /// A key or a scalar value, without quotes.
    Text(String),
    /// Any other character, including white space.
    Sign(char),
}

/// An array or inline table whose closing bracket hasn't been read yet.
struct Container {
    is_array: bool,
    key: Vec<String>,
}

/// Lists the scalar values of a TOML document as text.
pub(super) fn entries(mut text: &str) -> Vec<Entry> {
    let mut entries = Vec::new();
    // The key in the last `[header]`.
    let mut table = Vec::new();
    // The full key of the current value, as far as it has been read.
    let mut key = Vec::new();
    let mut open: Vec<Container> = Vec::new();
    let mut in_value = false;
    while let Some(token) = next_token(&mut text) {
        match token {
            Token::Text(text) if in_value => entries.push((key.clone(), text)),
            Token::Text(name) => key.push(name),
            Token::Sign('=') => in_value = true,
            // Outside a value, brackets enclose a header.
            Token::Sign('[') if !in_value => key.clear(),
            Token::Sign(']') if !in_value => table.clone_from(&key),
            Token::Sign(bracket @ ('[' | '{')) => {
                let is_array = bracket == '[';
                open.push(Container { is_array, key: key.clone() });
                // An array starts with a value, an inline table with a key.
                in_value = is_array;
            }
            Token::Sign(']' | '}') => in_value = open.pop().is_some(),
            // After a value, the key returns to that of the enclosing container or table.
            Token::Sign(',' | '\n') => {
                if let Some(container) = open.last() {
                    key.clone_from(&container.key);
                    in_value = container.is_array;
                } else {
                    key.clone_from(&table);
                    in_value = false;
                }
            }
            Token::Sign(_) => {}
        }
    }
    entries
}

/// Removes the next token from `text`, after a comment if there is one. Returns `None` at the end.
fn next_token(text: &mut &str) -> Option<Token> {
    if text.starts_with('#') {
        *text = &text[text.find('\n')?..];
    }

    let quotes = ["\"\"\"", "'''", "\"", "'"];
    if let Some(quote) = quotes.into_iter().find(|quote| text.starts_with(quote)) {
        return take_string(text, quote).map(Token::Text);
    }

    let after_word = text.trim_start_matches(|character: char| {
        character.is_alphanumeric() || character == '-' || character == '_'
    });
    let word = &text[..text.len() - after_word.len()];
    if !word.is_empty() {
        *text = after_word;
        return Some(Token::Text(word.into()));
    }

    let sign = text.chars().next()?;
    *text = &text[sign.len_utf8()..];
    Some(Token::Sign(sign))
}

/// Removes a string that starts with `quote` from `text`, and returns its value. Returns `None` if
/// it isn't closed.
fn take_string(text: &mut &str, quote: &str) -> Option<String> {
    let has_escapes = quote.starts_with('"');
    let mut value = String::new();
    let mut rest = text[quote.len()..].chars();
    while !rest.as_str().starts_with(quote) {
        let character = rest.next()?;
        if character != '\\' || !has_escapes {
            value.push(character);
            continue;
        }
        // These are the escapes that names, paths and descriptions have in practice.
        match rest.next()? {
            'n' => value.push('\n'),
            '\r' | '\n' => rest = rest.as_str().trim_start().chars(),
            escaped => value.push(escaped),
        }
    }
    *text = rest.as_str().trim_start_matches(&quote[..1]);
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_way_to_write_a_key_is_read() {
        let text = "\u{feff}[package] # it's\r\nabout = \"\"\"\n[x] \\\"\"\"\"\nempty = ''\n\
                    [[bin]]\npath = 'a\\b.rs'\n\
                    [target.'cfg(unix)'.dependencies]\na.workspace = true\n\
                    \"b\" = { features = [\n\"#\", # one\n\"y\"\n], package = \"c\" }\nd = \"1.2\"";
        let found: Vec<_> =
            entries(text).iter().map(|(key, value)| key.join("/") + "=" + value).collect();
        let expected = [
            "package/about=\n[x] \"",
            "package/empty=",
            "bin/path=a\\b.rs",
            "target/cfg(unix)/dependencies/a/workspace=true",
            "target/cfg(unix)/dependencies/b/features=#",
            "target/cfg(unix)/dependencies/b/features=y",
            "target/cfg(unix)/dependencies/b/package=c",
            "target/cfg(unix)/dependencies/d=1.2",
        ];
        assert_eq!(found, expected);
    }
}
