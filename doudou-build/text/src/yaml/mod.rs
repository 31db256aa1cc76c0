//! Writes JSON documents as block-style YAML, keeping the order of members.
//!
//! This is not a library's writer because a string must be quoted whenever a parser of either
//! [YAML 1.1](https://yaml.org/spec/1.1/) or [1.2](https://yaml.org/spec/1.2.2/) could misread it.

use std::fmt::{self, Write as _};

use serde_core::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

/// Maximum length of a key in the `key: value` form. Longer keys use the explicit `?` form. YAML's
/// limit is 1024 characters, including quotes.
const LONGEST_KEY: usize = 200;

/// Words that some parser reads as a non-string, in any case.
const WORDS: [&str; 12] =
    ["null", "true", "false", "yes", "no", "on", "off", "y", "n", "~", "=", "<<"];

/// Converts JSON to YAML that ends with a line break.
///
/// # Errors
///
/// Fails if `json` is not valid JSON.
pub fn from_json(json: &[u8]) -> serde_json::Result<String> {
    Ok(serde_json::from_slice::<Node>(json)?.to_yaml())
}

/// A JSON value whose objects keep the order of their members.
#[derive(Debug)]
pub enum Node {
    /// Null, a boolean, a number or a string.
    Scalar(Value),
    /// An array.
    List(Vec<Self>),
    /// An object.
    Object(Vec<(String, Self)>),
}

impl Node {
    /// Returns the value as YAML that ends with a line break.
    pub fn to_yaml(&self) -> String {
        let mut out = String::new();
        push(&mut out, self, 0, Position::Line);
        out
    }
}

impl From<Value> for Node {
    fn from(value: Value) -> Self {
        match value {
            Value::Array(items) => Self::List(items.into_iter().map(Self::from).collect()),
            Value::Object(members) => Self::Object(
                members.into_iter().map(|(name, value)| (name, value.into())).collect(),
            ),
            scalar => Self::Scalar(scalar),
        }
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Read;

        impl<'de> Visitor<'de> for Read {
            type Value = Node;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("JSON")
            }

            fn visit_unit<E>(self) -> Result<Node, E> {
                Ok(Node::Scalar(Value::Null))
            }

            fn visit_bool<E>(self, value: bool) -> Result<Node, E> {
                Ok(Node::Scalar(value.into()))
            }

            fn visit_i64<E>(self, number: i64) -> Result<Node, E> {
                Ok(Node::Scalar(number.into()))
            }

            fn visit_u64<E>(self, number: u64) -> Result<Node, E> {
                Ok(Node::Scalar(number.into()))
            }

            fn visit_f64<E>(self, number: f64) -> Result<Node, E> {
                Ok(Node::Scalar(number.into()))
            }

            fn visit_str<E>(self, text: &str) -> Result<Node, E> {
                Ok(Node::Scalar(text.into()))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Node, A::Error> {
                let mut list = Vec::new();
                while let Some(item) = items.next_element()? {
                    list.push(item);
                }
                Ok(Node::List(list))
            }

            fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Node, A::Error> {
                let mut object = Vec::new();
                while let Some(member) = members.next_entry()? {
                    object.push(member);
                }
                Ok(Node::Object(object))
            }
        }

        deserializer.deserialize_any(Read)
    }
}

/// The syntax that precedes a node.
#[derive(Clone, Copy, PartialEq)]
enum Position {
    /// Only indentation: the node starts its own line.
    Line,
    /// A key and its colon.
    Key,
    /// The `-` of a list item, or the indicator of an explicit key.
    Mark,
}

/// Appends a node and its final line break. `indent` is its nesting level.
fn push(out: &mut String, node: &Node, indent: usize, position: Position) {
    match node {
        Node::List(items) if !items.is_empty() => {
            for (index, item) in items.iter().enumerate() {
                start_entry(out, index, indent, position);
                out.push_str("- ");
                push(out, item, indent + 1, Position::Mark);
            }
        }
        Node::Object(members) if !members.is_empty() => {
            for (index, (name, value)) in members.iter().enumerate() {
                start_entry(out, index, indent, position);
                push_member(out, name, value, indent);
            }
        }
        Node::List(_) => out.push_str("[]\n"),
        Node::Object(_) => out.push_str("{}\n"),
        Node::Scalar(value) => {
            push_scalar(out, value, indent);
            out.push('\n');
        }
    }
}

/// Appends the whitespace before the entry at `index` of a list or an object at `position`.
fn start_entry(out: &mut String, index: usize, indent: usize, position: Position) {
    let is_first = index == 0;
    match position {
        // The first entry shares the line of the mark.
        Position::Mark if is_first => {}
        Position::Key if is_first => {
            out.push('\n');
            push_indent(out, indent);
        }
        _ => push_indent(out, indent),
    }
}

fn push_member(out: &mut String, name: &str, value: &Node, indent: usize) {
    let key = line(name);
    if key.chars().count() > LONGEST_KEY {
        let _ = writeln!(out, "? {key}");
        push_indent(out, indent);
        out.push_str(": ");
        push(out, value, indent + 1, Position::Mark);
        return;
    }

    let _ = write!(out, "{key}:");
    let starts_on_same_line = matches!(value, Node::Scalar(_)) || is_empty(value);
    if starts_on_same_line {
        out.push(' ');
    }
    push(out, value, indent + 1, Position::Key);
}

fn is_empty(node: &Node) -> bool {
    match node {
        Node::Scalar(_) => false,
        Node::List(items) => items.is_empty(),
        Node::Object(members) => members.is_empty(),
    }
}

fn push_indent(out: &mut String, indent: usize) {
    out.extend(std::iter::repeat_n("  ", indent));
}

fn push_scalar(out: &mut String, value: &Value, indent: usize) {
    match value {
        Value::String(text) if is_block(text) => {
            out.push_str(if text.ends_with('\n') { "|" } else { "|-" });
            // The lines are indented even if the string is the whole document.
            for line in text.lines() {
                out.push('\n');
                if !line.is_empty() {
                    push_indent(out, indent.max(1));
                    out.push_str(line);
                }
            }
        }
        Value::String(text) => out.push_str(&line(text)),
        Value::Number(number) => out.push_str(&number_text(&number.to_string())),
        other => out.push_str(&other.to_string()),
    }
}

/// Whether a multi-line string can be written as a block scalar.
fn is_block(text: &str) -> bool {
    let first = text.lines().next().unwrap_or_default();
    text.contains('\n')
        && !text.ends_with("\n\n")
        && !first.is_empty()
        && !first.starts_with([' ', '\t'])
        // A parser could read a line that has only spaces as indentation.
        && text.lines().all(|line| line.is_empty() || !line.trim().is_empty())
        && text.chars().all(|c| matches!(c, '\n' | '\t') || is_printable(c))
}

/// Formats a string as a single-line scalar, quoted if necessary.
fn line(text: &str) -> String {
    if text.chars().all(is_printable) {
        return if is_plain(text) {
            text.to_owned()
        } else {
            format!("'{}'", text.replace('\'', "''"))
        };
    }
    let mut quoted = String::from('"');
    for c in text.chars() {
        let _ = match (c, u32::from(c)) {
            ('"' | '\\', _) => write!(quoted, "\\{c}"),
            ('\n', _) => write!(quoted, "\\n"),
            ('\t', _) => write!(quoted, "\\t"),
            _ if is_printable(c) => write!(quoted, "{c}"),
            (_, code @ ..=0xFF) => write!(quoted, "\\x{code:02X}"),
            (_, code @ ..=0xFFFF) => write!(quoted, "\\u{code:04X}"),
            (_, code) => write!(quoted, "\\U{code:08X}"),
        };
    }
    quoted + "\""
}

/// Whether both YAML versions allow the character unescaped anywhere in a line.
fn is_printable(c: char) -> bool {
    matches!(c,
        ' '..='~'
        | '\u{A0}'..='\u{2027}'
        // Without the separators of lines and paragraphs, which break lines in 1.1.
        | '\u{202A}'..='\u{D7FF}'
        // Without the byte order mark, and the noncharacters U+FFFE and U+FFFF.
        | '\u{E000}'..='\u{FEFE}'
        | '\u{FF00}'..='\u{FFFD}'
        | '\u{10000}'..='\u{10FFFF}')
}

/// Whether a printable string can be written without quotes.
fn is_plain(text: &str) -> bool {
    let Some(first) = text.chars().next() else { return false };
    !"-?:,[]{}#&*!|>'\"%@` ".contains(first)
        && !text.starts_with("...")
        && !text.ends_with([' ', ':'])
        && !text.contains(": ")
        && !text.contains(" #")
        && !WORDS.contains(&&*text.to_lowercase())
        && !is_number_like(text)
}

/// Whether a parser could read the text as a number, a timestamp or a sexagesimal value.
fn is_number_like(text: &str) -> bool {
    let bare = text.trim_start_matches(['+', '-']).to_ascii_lowercase();
    let consists_of =
        |text: &str, others: &str| text.chars().all(|c| c.is_ascii_digit() || others.contains(c));
    match bare.split_at_checked(2) {
        Some(("0x", digits)) => consists_of(digits, "abcdef_"),
        Some(("0o" | "0b", digits)) => consists_of(digits, "_"),
        _ if matches!(&*bare, ".inf" | ".nan") => true,
        _ => {
            bare.starts_with(|c: char| c.is_ascii_digit() || c == '.')
                && consists_of(&bare, "e_.,:+-tz ")
        }
    }
}

/// Adds the decimal point and the exponent sign that YAML 1.1 requires.
fn number_text(number: &str) -> String {
    let Some((digits, exponent)) = number.split_once(['e', 'E']) else { return number.to_owned() };
    let point = if digits.contains('.') { "" } else { ".0" };
    let sign = if exponent.starts_with(['+', '-']) { "" } else { "+" };
    format!("{digits}{point}e{sign}{exponent}")
}

#[cfg(test)]
mod tests;
