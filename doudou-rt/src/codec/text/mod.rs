//! A serde format for path, query, form, header and cookie parameters.
//!
//! A scalar is one string: a number, bool, char, string, unit variant, or any type that serialises
//! as one of these. A list is several strings, `None` is no string, and a struct or map is a set of
//! name-value pairs.

mod error;
pub(super) mod header_list;
mod read;
mod read_fields;
mod write;
#[cfg(any(feature = "client", test))]
mod write_fields;

pub(crate) use error::TextError;
pub(super) use read::{read, read_http_date};
pub(crate) use read_fields::read_header;
pub(super) use read_fields::{Pair, read_fields};
pub(crate) use write::write;
#[cfg(any(feature = "client", test))]
pub(crate) use write_fields::write_fields;

/// The error message for a value in another encoding.
pub(super) const NOT_UTF8: &str = "the value isn't UTF-8";

#[cfg(test)]
mod tests;
