//! The formats of strings and numbers.

use crate::compat::document::Node;
use crate::model::formats::{ALPHANUMERIC_TEXT, FORMAT_ALIASES};

/// The formats whose syntax is defined. Others, such as `password`, may exclude no value at all.
const STANDARD: &str = "base64url binary byte date date-time date-time-local decimal duration \
    email hostname idn-email idn-hostname ipv4 ipv6 iri iri-reference json-pointer regex \
    relative-json-pointer time time-local uri uri-reference uri-template uuid";

/// The formats that few validators know, so that documents repeat them as a pattern.
pub(super) const WITH_PATTERN: [&str; 4] = ["byte", "decimal", "date-time-local", "time-local"];

pub(in crate::compat) fn is_standard_format(format: &str) -> bool {
    STANDARD.split(' ').any(|known| known == format)
}

/// Lists the formats of a schema by their usual names.
pub(super) fn of<'a>(node: &Node<'a>) -> impl Iterator<Item = &'a str> + use<'a> {
    let is_raw = node.text("contentMediaType") == Some("application/octet-stream");
    let encoding = match node.text("contentEncoding") {
        None if is_raw => Some("binary"),
        declared => declared,
    };
    let is_unsigned = node.text("x-go-type") == Some("uint64");
    encoding.into_iter().chain(node.text("format")).map(move |format| match format {
        "int64" if is_unsigned => "uint64",
        _ => usual_name(format),
    })
}

fn usual_name(format: &str) -> &str {
    match FORMAT_ALIASES.iter().find(|(alias, _)| *alias == format) {
        Some(&(_, usual)) => usual,
        None => format,
    }
}

/// Whether a description states garde's `alphanumeric`, in the words of any doudou version.
pub(super) fn describes_alphanumeric(description: &str) -> bool {
    [ALPHANUMERIC_TEXT, "It has letters and digits only."]
        .iter()
        .any(|sentence| description.contains(sentence))
}
