//! The places of parameters in a request, and the rejections that name them.

use std::fmt;

use serde::Serialize;

use super::Rejection;
use super::finding::{Finding, Location};
use super::text::NOT_UTF8;
use crate::Problem;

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
    Rejection::of_finding(Finding::missing(Location::parameter(place, name)))
}

/// Returns the 400 for a parameter with a wrong value. `detail` says what is wrong.
pub(super) fn invalid(place: Place, name: &str, detail: &str) -> Rejection {
    Rejection::of_finding(Finding::new(Location::parameter(place, name), detail.to_owned()))
}

/// Returns the error for a field whose value differs from that of the spelling `other`.
pub(super) fn conflict(place: Place, name: &str, other: &str) -> Rejection {
    invalid(place, name, &format!("it is also sent as `{other}`, with another value"))
}

/// Returns the 413 for a part of a multipart form that has more than `limit` bytes.
pub(super) fn part_too_large(name: &str, limit: u64) -> Rejection {
    let part = Location::parameter(Place::Part, name);
    let problem =
        Problem::new(413).with_detail(format!("{part} is larger than its limit of {limit} bytes"));
    let finding = Finding::new(part, format!("it is larger than its limit of {limit} bytes"));
    problem.with("errors", [finding]).into()
}
