//! Mismatches and their messages. A message is built only at the end, because most variants of an
//! untagged enum fail.

use super::tokens::{MAX_DEPTH, Tokens};
use crate::body::shape::{Member, cost};
use crate::codec::pointer;
use serde::de::Error;

/// A value that doesn't match its shape.
pub(super) struct Mismatch {
    /// The index of the value's token.
    pub(super) at: usize,
    pub(super) fault: Fault,
}

pub(super) enum Fault {
    /// The value isn't what the text describes.
    Expected(&'static str),
    /// The value isn't an integer within these bounds.
    Range(i64, u64),
    /// The array doesn't have this length.
    Length(usize),
    /// The value isn't one of these numbers.
    Number(&'static [i128]),
    /// The value doesn't name one of these variants.
    Variant(&'static [Member]),
    /// The object lacks this field.
    Missing(&'static str),
    /// The value belongs to a key that the object doesn't allow.
    UnknownField,
    /// The value has several lenient readings, for this reason.
    Ambiguous(&'static str),
    /// Finding the lenient reading exceeds the work limit.
    TooCostly,
}

impl Mismatch {
    /// Returns the error and its JSON pointer.
    #[cold]
    pub(super) fn explain(self, tokens: &Tokens<'_>) -> (serde_json::Error, String) {
        let mut path = tokens.path(self.at);
        let found = match tokens.raw(self.at) {
            b"[" => "an array".to_owned(),
            b"{" => "an object".to_owned(),
            raw => format!("`{}`", String::from_utf8_lossy(raw)),
        };
        let expected = |what: &str| format!("expected {what}, found {found}");
        let one_of = |names: Vec<String>| expected(&format!("one of `{}`", names.join("`, `")));
        // The content of such a container isn't indexed, so it only seems to be empty.
        let is_too_deep = path.len() + 1 == MAX_DEPTH && matches!(tokens.raw(self.at), b"[" | b"{");
        let message = match self.fault {
            _ if is_too_deep => "recursion limit exceeded".to_owned(),
            Fault::Ambiguous(reason) => reason.to_owned(),
            Fault::TooCostly => cost::TooCostly.to_string(),
            Fault::Expected(what) => expected(what),
            Fault::Range(min, max) => expected(&format!("an integer from {min} to {max}")),
            Fault::Length(length) => {
                format!("expected {length} items, found {}", tokens.children(self.at).count())
            }
            Fault::Number(numbers) => one_of(numbers.iter().map(i128::to_string).collect()),
            Fault::Variant(variants) => {
                let names = variants.iter().filter_map(|(names, _)| names.first());
                one_of(names.map(|&name| name.to_owned()).collect())
            }
            Fault::Missing(name) => {
                path.push(name.to_owned());
                format!("missing field `{name}`")
            }
            Fault::UnknownField => {
                format!("unknown field `{}`", path.last().map_or("", |name| name))
            }
        };
        (Error::custom(message), pointer::of(&path))
    }
}
