//! Generates the code for responses that declare their statuses, headers and body.

pub(super) mod decode;
pub(super) mod encode;

use super::without_arguments;
use crate::model::{Response, TypeRef};

/// Returns the path of the struct or variant of a response.
pub(super) fn path(output: &TypeRef, response: Response<'_>) -> String {
    let ty = without_arguments(&output.rust);
    response.variant.map_or_else(|| ty.to_owned(), |variant| format!("{ty}::{variant}"))
}
