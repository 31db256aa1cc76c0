//! Translates patterns from ECMA-262, which JSON Schema uses, to the syntax of the `regex` crate.

use std::str::Chars;

/// Returns a Rust string literal with the same meaning, or `None` for look-around, back references
/// and invalid patterns.
pub(super) fn literal(pattern: &str) -> Option<String> {
    let pattern = translate(pattern)?;
    regex::Regex::new(&pattern).ok()?;
    let can_be_raw = pattern.chars().all(|c| c == ' ' || c.is_ascii_graphic() && c != '"');
    Some(if can_be_raw && pattern.contains('\\') {
        format!("r\"{pattern}\"")
    } else {
        format!("{pattern:?}")
    })
}

fn translate(pattern: &str) -> Option<String> {
    let mut out = String::new();
    let mut chars = pattern.chars();
    let mut in_class = false;
    while let Some(c) = chars.next() {
        match c {
            '\\' => out += &translate_escape(&mut chars, in_class)?,
            '[' if in_class => out.push_str("\\["),
            '[' | ']' => {
                in_class = c == '[';
                out.push(c);
            }
            // A brace that starts neither a repetition nor a Unicode property is a literal one.
            '{' if !in_class
                && !chars.as_str().starts_with(|c: char| c.is_ascii_digit())
                && !out.ends_with("\\p")
                && !out.ends_with("\\P") =>
            {
                out.push_str("\\{");
            }
            c => out.push(c),
        }
    }
    Some(out)
}

/// Translates the escape sequence whose backslash was just read from `chars`. `in_class` tells
/// whether it is between square brackets.
fn translate_escape(chars: &mut Chars<'_>, in_class: bool) -> Option<String> {
    match chars.next()? {
        // These classes are ASCII in ECMA-262 and Unicode in Rust.
        class @ ('d' | 'w' | 'D' | 'W') => {
            let set = if class.eq_ignore_ascii_case(&'d') { "0-9" } else { "0-9A-Za-z_" };
            let mut translated = if class.is_uppercase() {
                format!("[^{set}]")
            } else if in_class {
                set.to_owned()
            } else {
                format!("[{set}]")
            };
            // A hyphen after a class doesn't form a range.
            let rest = chars.as_str();
            if in_class && rest.starts_with('-') && !rest.starts_with("-]") {
                translated.push('\\');
            }
            Some(translated)
        }
        code @ ('u' | 'x') => {
            let digits: String = chars.by_ref().take(if code == 'u' { 4 } else { 2 }).collect();
            let c = char::from_u32(u32::from_str_radix(&digits, 16).ok()?)?;
            Some(regex::escape(&c.to_string()))
        }
        // With a backslash, Rust reads these as word boundaries.
        c @ ('<' | '>') => Some(c.to_string()),
        c => Some(format!("\\{c}")),
    }
}
