//! Translates patterns from the syntax of the `regex` crate to ECMA-262, which JSON Schema uses.

use std::iter::Peekable;
use std::str::Chars;

/// A construct without an ECMA-262 equivalent, and a suggested replacement.
pub(crate) type Untranslatable = (String, Option<&'static str>);

/// Translates a pattern to ECMA-262 with the `u` flag.
pub(crate) fn to_ecma(pattern: &str) -> Result<String, Untranslatable> {
    let mut out = String::with_capacity(pattern.len());
    let mut chars = pattern.chars().peekable();
    let mut in_class = false;
    while let Some(c) = chars.next() {
        match c {
            '\\' if in_class && chars.peek() == Some(&'-') => {
                chars.next();
                out.push_str("\\-");
            }
            '\\' => translate_escape(&mut chars, &mut out)?,
            '[' if in_class => return Err(unsupported("a class in a class")),
            '[' => {
                in_class = true;
                out.push('[');
                if chars.peek() == Some(&'^') {
                    out.extend(chars.next());
                }
                // A leading `]` is a literal.
                if chars.peek() == Some(&']') {
                    chars.next();
                    out.push_str("\\]");
                }
            }
            ']' if in_class => {
                in_class = false;
                out.push(']');
            }
            // The set operations `&&`, `--` and `~~`.
            '&' | '-' | '~' if in_class && chars.peek() == Some(&c) => {
                return Err(unsupported(&format!("{c}{c}")));
            }
            '.' if !in_class => out.push_str("[^\\n]"),
            '(' if !in_class && chars.peek() == Some(&'?') => {
                translate_group(&mut chars, &mut out)?;
            }
            ']' => out.push_str("\\]"),
            '{' if !in_class => translate_repetition(&mut chars, &mut out)?,
            '}' if !in_class => out.push_str("\\}"),
            c => out.push(c),
        }
    }
    if in_class { Err(unsupported("[")) } else { Ok(out) }
}

/// Returns the error for a construct that has no suggested replacement.
fn unsupported(construct: &str) -> Untranslatable {
    (construct.to_owned(), None)
}

/// Translates an escape whose backslash has been read.
fn translate_escape(
    chars: &mut Peekable<Chars<'_>>,
    out: &mut String,
) -> Result<(), Untranslatable> {
    let Some(escaped) = chars.next() else { return Err(unsupported("\\")) };
    match escaped {
        // These match all of Unicode in `regex`, but only ASCII in ECMA-262.
        'd' => return Err(("\\d".to_owned(), Some("[0-9]"))),
        'D' => return Err(("\\D".to_owned(), Some("[^0-9]"))),
        'w' => return Err(("\\w".to_owned(), Some("[0-9A-Za-z_]"))),
        'W' => return Err(("\\W".to_owned(), Some("[^0-9A-Za-z_]"))),
        'p' | 'P' => {
            let rest: String = chars.clone().take_while(|c| *c != '}').collect();
            let category = rest.strip_prefix('{').unwrap_or_default();
            let is_category = matches!(category.len(), 1 | 2)
                && category.bytes().all(|b| b.is_ascii_alphabetic());
            if !is_category {
                return Err(unsupported(&format!("\\{escaped}{rest}}}")));
            }
            out.extend(['\\', escaped]);
            // Copy the category with both of its braces.
            out.extend(chars.take(rest.len() + 1));
        }
        // The escapes that the `u` flag allows. `\s` differs in only two rare characters.
        's' | 'S' | 't' | 'n' | 'r' | 'f' | 'v' | '^' | '$' | '\\' | '.' | '*' | '+' | '?'
        | '(' | ')' | '[' | ']' | '{' | '}' | '|' | '/' => out.extend(['\\', escaped]),
        _ if escaped.is_ascii_punctuation() => out.push(escaped),
        _ => return Err(unsupported(&format!("\\{escaped}"))),
    }
    Ok(())
}

/// Translates the start of a group that begins with `(?`. Only its `(` has been read.
fn translate_group(
    chars: &mut Peekable<Chars<'_>>,
    out: &mut String,
) -> Result<(), Untranslatable> {
    let kind: String = chars.clone().take(2).collect();
    match &*kind {
        "?:" | "?<" => out.push('('),
        "?P" => {
            // ECMA-262 writes named groups without the `P`.
            chars.next();
            chars.next();
            out.push_str("(?");
        }
        _ => return Err(unsupported(&format!("({kind}"))),
    }
    Ok(())
}

/// Translates a repetition such as `{1,3}`, whose `{` has been read.
fn translate_repetition(
    chars: &mut Peekable<Chars<'_>>,
    out: &mut String,
) -> Result<(), Untranslatable> {
    let count: String = chars.clone().take_while(|c| *c != '}').collect();
    let is_count = count.starts_with(|c: char| c.is_ascii_digit())
        && count.bytes().all(|b| b.is_ascii_digit() || b == b',');
    if !is_count {
        return Err(unsupported("{"));
    }
    out.push('{');
    // Copy the count and the closing brace.
    out.extend(chars.take(count.len() + 1));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn portable_patterns_are_translated() {
        for (rust, ecma) in [
            ("^[a-z]+$", "^[a-z]+$"),
            ("^.{1,3}$", "^[^\\n]{1,3}$"),
            ("[.]", "[.]"),
            ("a\\-b", "a-b"),
            ("[a\\-b]", "[a\\-b]"),
            ("(?:a|b)?", "(?:a|b)?"),
            ("(?P<year>[0-9]{4})", "(?<year>[0-9]{4})"),
            ("\\p{L}\\P{Nd}", "\\p{L}\\P{Nd}"),
            ("[]a]", "[\\]a]"),
            ("a]", "a\\]"),
            ("\\.\\s", "\\.\\s"),
        ] {
            assert_eq!(to_ecma(rust).as_deref(), Ok(ecma), "{rust}");
        }
    }

    #[test]
    fn untranslatable_constructs_are_reported() {
        for (rust, what) in [
            ("\\d+", "\\d"),
            ("\\bx", "\\b"),
            ("(?i)x", "(?i"),
            ("[[:alpha:]]", "a class in a class"),
            ("[a&&b]", "&&"),
            ("\\pL", "\\pL}"),
            ("\\p{Greek}", "\\p{Greek}"),
            ("\\A", "\\A"),
            ("[a", "["),
            ("a{,3}", "{"),
            ("\\", "\\"),
        ] {
            assert_eq!(to_ecma(rust).map_err(|(what, _)| what), Err(what.to_owned()), "{rust}");
        }
    }
}
