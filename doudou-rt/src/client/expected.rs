//! The successful responses that a method declares.

use std::ops::RangeInclusive;

use http::{HeaderMap, StatusCode};

use crate::body::media_type;

/// The responses that a call returns as its result. For generated code.
#[derive(Debug)]
pub struct Expected {
    /// The default of the `accept` header.
    pub accept: &'static str,
    /// The alternatives, in declaration order.
    pub variants: &'static [Variant],
}

/// One declared response. For generated code.
#[derive(Debug)]
pub struct Variant {
    /// The statuses of the response.
    pub statuses: RangeInclusive<u16>,
    /// The media type or range, without parameters; empty if there is no body.
    pub media_type: &'static str,
    /// Whether the call returns before the body has arrived.
    pub streamed: bool,
}

/// An undeclared status whose response is read as a declared variant, if its body fits.
#[derive(Clone, Copy)]
pub(super) struct Substitute {
    pub(super) status: StatusCode,
    /// The index of the declared variant.
    pub(super) variant: u16,
}

/// How loosely a variant fits a response. The fields are compared in order, and less is better.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    status_count: usize,
    has_other_media_type: bool,
    wildcard_count: usize,
}

impl Variant {
    fn distance(&self, response_type: &str) -> Distance {
        Distance {
            status_count: self.statuses.len(),
            has_other_media_type: !media_type::matches(self.media_type, response_type),
            wildcard_count: self.media_type.matches('*').count(),
        }
    }

    fn is_json(&self) -> bool {
        self.media_type.ends_with("json")
    }
}

impl Expected {
    /// Returns the index of the variant with the narrowest status, then the closest media type.
    pub(super) fn select(&self, status: StatusCode, headers: &HeaderMap) -> Option<usize> {
        let response_type = media_type::of(headers);
        let closest = self
            .variants
            .iter()
            .enumerate()
            .filter(|(_, variant)| variant.statuses.contains(&status.as_u16()))
            .min_by_key(|(_, variant)| variant.distance(response_type));
        if let Some((index, _)) = closest {
            return Some(index);
        }

        // The response to a range request is a part of the download with status 200.
        if status == StatusCode::PARTIAL_CONTENT
            && let Some(index) = self.select(StatusCode::OK, headers)
            && self.variants[index].streamed
        {
            return Some(index);
        }
        None
    }

    /// If only one of 200 and 201 is declared, and it has a JSON body, returns the other status as
    /// its substitute.
    pub(super) fn substitute(&self) -> Option<Substitute> {
        let (status, index) = match (self.index_of(200), self.index_of(201)) {
            (Some(index), None) => (StatusCode::CREATED, index),
            (None, Some(index)) => (StatusCode::OK, index),
            _ => return None,
        };
        if !self.variants[index].is_json() {
            return None;
        }
        Some(Substitute { status, variant: index.try_into().ok()? })
    }

    /// Returns the index of the first variant that has this status and no other.
    fn index_of(&self, status: u16) -> Option<usize> {
        self.variants.iter().position(|variant| variant.statuses == (status..=status))
    }

    /// Whether an unexpected HTML page would pass as the result. That is so if no variant declares
    /// HTML, and one has a body that isn't decoded as JSON.
    pub(super) fn accepts_any_body(&self) -> bool {
        if self.variants.iter().any(|variant| variant.media_type == "text/html") {
            return false;
        }
        self.variants.iter().any(|variant| !variant.media_type.is_empty() && !variant.is_json())
    }
}
