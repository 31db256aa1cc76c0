//! What is wrong with a request, and where.
//!
//! A [`Rejection`](super::Rejection) keeps these types until its response is built, so that
//! [`Fields::as_sent`](super::Fields::as_sent) can still change the names in it.

use std::fmt;

use serde::Serialize;

use super::Place;
use super::pointer::InBody;
use crate::Problem;

/// The findings of a request that gets a 400.
#[derive(Debug)]
pub(super) struct InvalidRequest {
    /// Never empty.
    pub(super) findings: Vec<Finding>,
    /// How many findings follow the first, listed or not.
    pub(super) more: More,
}

/// A number of further findings.
#[derive(Debug, Clone, Copy)]
pub(super) enum More {
    Exactly(usize),
    /// The counting has stopped at its limit.
    #[cfg(feature = "garde")]
    AtLeast(usize),
}

impl InvalidRequest {
    /// Renders the first finding as the problem's `detail`, and all as its member `errors`.
    pub(super) fn to_problem(&self) -> Problem {
        let first = &self.findings[0];
        let detail = match self.more {
            More::Exactly(0) => first.to_string(),
            More::Exactly(count) => format!("{first} (and {count} more)"),
            #[cfg(feature = "garde")]
            More::AtLeast(count) => format!("{first} (and at least {count} more)"),
        };
        Problem::new(400).with_detail(detail).with("errors", &self.findings)
    }
}

/// One item of a problem's member `errors`.
#[derive(Debug, Serialize)]
pub(super) struct Finding {
    #[serde(flatten)]
    pub(super) at: Location,
    /// The `#[garde(…)]` rule that is violated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) rule: Option<&'static str>,
    pub(super) detail: String,
    #[serde(flatten)]
    pub(super) bound: Option<ViolatedLimit>,
    /// The field of a form that became the value at [`Location::Body`].
    #[serde(flatten)]
    pub(super) form_field: Option<FormField>,
    /// Whether a required parameter wasn't sent at all.
    #[serde(skip)]
    pub(super) is_missing: bool,
}

impl Finding {
    /// Creates the finding for a value that couldn't be decoded.
    pub(super) fn new(at: Location, detail: String) -> Self {
        Self { at, rule: None, detail, bound: None, form_field: None, is_missing: false }
    }

    pub(super) fn missing(at: Location) -> Self {
        Self { is_missing: true, ..Self::new(at, "is missing".to_owned()) }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { at, detail, .. } = self;
        match &self.form_field {
            Some(FormField { parameter, place }) => write!(f, "{place} `{parameter}`: {detail}"),
            None if self.is_missing => write!(f, "{at} {detail}"),
            None => write!(f, "{at}: {detail}"),
        }
    }
}

/// The part of a request that a finding is about.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum Location {
    /// A value inside the JSON of a multipart form's part.
    #[cfg(feature = "garde")]
    Part {
        parameter: String,
        #[serde(rename = "in")]
        place: Place,
        pointer: String,
    },
    /// One parameter, or all parameters in the place if there is no name.
    Parameter {
        #[serde(skip_serializing_if = "Option::is_none")]
        parameter: Option<String>,
        #[serde(rename = "in")]
        place: Place,
    },
    Body {
        pointer: String,
    },
}

impl Location {
    pub(super) fn parameter(place: Place, name: &str) -> Self {
        Self::Parameter { parameter: Some(name.to_owned()), place }
    }

    #[cfg(feature = "garde")]
    pub(super) fn part(name: &str, pointer: String) -> Self {
        Self::Part { parameter: name.to_owned(), place: Place::Part, pointer }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            #[cfg(feature = "garde")]
            Self::Part { parameter, place, pointer } => match pointer.as_str() {
                "" => write!(f, "{place} `{parameter}`"),
                _ => write!(f, "{place} `{parameter}` at `{pointer}`"),
            },
            Self::Parameter { parameter: Some(name), place } => write!(f, "{place} `{name}`"),
            Self::Parameter { parameter: None, place } => write!(f, "{place}s"),
            Self::Body { pointer } => InBody(pointer).fmt(f),
        }
    }
}

/// A field of a form, under the name that the client sent.
#[derive(Debug, Serialize)]
pub(super) struct FormField {
    pub(super) parameter: String,
    #[serde(rename = "in")]
    pub(super) place: Place,
}

/// The bound of `length` or `range` that a value is beyond.
#[derive(Debug, Serialize)]
#[serde(rename_all = "lowercase")]
#[cfg_attr(not(feature = "garde"), expect(dead_code, reason = "only rules have bounds"))]
pub(super) enum ViolatedLimit {
    Min(serde_json::Number),
    Max(serde_json::Number),
}
