//! The places of parameters in a request, and the rejections that name them.

use std::fmt;

use serde::Serialize;

use super::Rejection;
use super::text::NOT_UTF8;
use crate::Problem;

/// The finding for an absent parameter.
pub(super) const MISSING: &str = "is missing";

/// Location of a parameter in a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Place {
    /// A segment of the path.
    Path,
    /// The query of the URL.
    Query,
    /// A header.
    Header,
    /// A cookie.
    Cookie,
    /// A urlencoded form in the body.
    Form,
    /// A part of a `multipart/form-data` body.
    Part,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Path => "path parameter",
            Self::Query => "query parameter",
            Self::Header => "header",
            Self::Cookie => "cookie",
            Self::Form => "form field",
            Self::Part => "part",
        })
    }
}

/// Returns the 400 for a parameter whose value isn't UTF-8.
pub(super) fn not_utf8(place: Place, name: &str) -> Rejection {
    invalid(place, name, NOT_UTF8)
}

/// Returns the 400 for a required parameter that wasn't sent.
pub(super) fn missing(place: Place, name: &str) -> Rejection {
    refuse(400, place, name, MISSING, &format_args!("{place} `{name}` is missing"))
}

/// Returns the 400 for a parameter with a wrong value. `detail` says what is wrong.
pub(super) fn invalid(place: Place, name: &str, detail: &str) -> Rejection {
    refuse(400, place, name, detail, &format_args!("{place} `{name}`: {detail}"))
}

/// Returns the error for a field whose value differs from that of the spelling `other`.
pub(super) fn conflict(place: Place, name: &str, other: &str) -> Rejection {
    invalid(place, name, &format!("it is also sent as `{other}`, with another value"))
}

/// Returns the rejection of a parameter. `sentence` becomes the detail of the problem, and `detail`
/// that of its only finding in `errors`.
pub(super) fn refuse(
    status: u16,
    place: Place,
    name: &str,
    detail: &str,
    sentence: &dyn fmt::Display,
) -> Rejection {
    let error = serde_json::json!({ "parameter": name, "in": place, "detail": detail });
    Problem::new(status).with_detail(sentence).with("errors", [error]).into()
}
