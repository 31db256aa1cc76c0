//! Extracts the string values of a manifest. Cargo has already validated the file, and a full TOML
//! parser would add several crates to every build script.

/// A string value and its full key. The elements of an array share the array's key.
pub(super) type Entry = (Vec<String>, String);

enum Token {
    /// A key or a scalar value, without quotes.
    Text(String),
    Sign(char),
}

/// Lists the scalar values of a TOML document as text.
pub(super) fn entries(mut text: &str) -> Vec<Entry> {
    let mut entries = Vec::new();
    let mut table = Vec::new();
    let mut key = Vec::new();
    // The open arrays and inline tables, each with its bracket and its key.
    let mut open: Vec<(char, Vec<String>)> = Vec::new();
    let mut in_value = false;
    while let Some(token) = next_token(&mut text) {
        match token {
            Token::Text(text) if in_value => entries.push((key.clone(), text)),
            Token::Text(name) => key.push(name),
            Token::Sign('=') => in_value = true,
            Token::Sign('[') if !in_value => key.clear(),
            Token::Sign(']') if !in_value => table.clone_from(&key),
            Token::Sign(bracket @ ('[' | '{')) => {
                open.push((bracket, key.clone()));
                in_value = bracket == '[';
            }
            Token::Sign(']' | '}') => in_value = open.pop().is_some(),
            Token::Sign(',' | '\n') => {
                key.clone_from(open.last().map_or(&table, |(_, key)| key));
                in_value = matches!(open.last(), Some(('[', _)));
            }
            Token::Sign(_) => {}
        }
    }
    entries
}

fn next_token(text: &mut &str) -> Option<Token> {
    if text.starts_with('#') {
        *text = &text[text.find('\n')?..];
    }
    if let Some(quote) =
        ["\"\"\"", "'''", "\"", "'"].into_iter().find(|quote| text.starts_with(quote))
    {
        let mut value = String::new();
        let mut rest = text[quote.len()..].chars();
        while !rest.as_str().starts_with(quote) {
            let character = rest.next()?;
            if character != '\\' || !quote.starts_with('"') {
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
        return Some(Token::Text(value));
    }
    let rest = text.trim_start_matches(|character: char| {
        character.is_alphanumeric() || character == '-' || character == '_'
    });
    let word = &text[..text.len() - rest.len()];
    let mut rest = rest.chars();
    let token = if word.is_empty() { Token::Sign(rest.next()?) } else { Token::Text(word.into()) };
    *text = rest.as_str();
    Some(token)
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
