//! The normal form of a schema: a list of alternatives without references, `allOf` or unions.
//!
//! Different spellings of the same set of values have the same normal form, in either OpenAPI
//! version. Fields and items stay references into the document, so schemas may be cyclic.

mod alternative;
mod flatten;
mod formats;
mod keywords;
mod limits;
mod pattern;
mod types;
mod union;
mod wrappers;

pub(super) use alternative::{Alternative, Unknown, value_text};
pub(super) use flatten::common_constraints;
pub(super) use formats::is_standard_format;
pub(super) use keywords::{IN_BOTH_VERSIONS, STRING};
pub(super) use limits::Limit;
pub(super) use types::Types;
pub(super) use union::Normal;
pub(super) use wrappers::{is_null, unwrap};
