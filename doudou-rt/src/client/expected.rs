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

impl Expected {
    /// Returns the index of the variant with the narrowest status, then the closest media type.
    pub(super) fn select(&self, status: StatusCode, headers: &HeaderMap) -> Option<usize> {
        let found = media_type::of(headers);
        let variants = self.variants.iter().enumerate();
        let candidates =
            variants.filter(|(_, variant)| variant.statuses.contains(&status.as_u16()));
        let best = candidates.min_by_key(|(_, Variant { statuses, media_type: declared, .. })| {
            (statuses.len(), !media_type::matches(declared, found), declared.matches('*').count())
        });
        // The response to a range request is a part of the download with status 200.
        let download = || {
            let whole = (status == 206).then(|| self.select(StatusCode::OK, headers))?;
            whole.filter(|index| self.variants[*index].streamed)
        };
        best.map(|(index, _)| index).or_else(download)
    }

    /// Returns the undeclared one of 200 and 201, with the index of the other's variant in JSON.
    pub(super) fn substitute(&self) -> Option<(StatusCode, u16)> {
        let exact = |status: u16| {
            self.variants.iter().position(|variant| variant.statuses == (status..=status))
        };
        let (status, index) = match (exact(200), exact(201)) {
            (Some(index), None) => (StatusCode::CREATED, index),
            (None, Some(index)) => (StatusCode::OK, index),
            _ => return None,
        };
        self.variants[index]
            .media_type
            .ends_with("json")
            .then_some((status, index.try_into().ok()?))
    }

    /// Whether a variant can't notice an HTML page while it decodes the body.
    pub(super) fn accepts_any_body(&self) -> bool {
        let mut declared = self.variants.iter().map(|variant| variant.media_type);
        !declared.clone().any(|media_type| media_type == "text/html")
            && declared.any(|media_type| !media_type.is_empty() && !media_type.ends_with("json"))
    }
}
