//! Conditional requests (RFC 9110 §13).

use super::text;
use http::header::{
    ETAG, HeaderMap, IF_MATCH, IF_MODIFIED_SINCE, IF_NONE_MATCH, IF_RANGE, IF_UNMODIFIED_SINCE,
    LAST_MODIFIED,
};
use std::time::SystemTime;

/// The entity tag and modification time of a response.
pub(super) struct Validators {
    etag: Option<String>,
    modified: Option<SystemTime>,
}

/// The result of evaluating the preconditions of a request.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Send,
    /// The client's cached copy is current: 304.
    NotModified,
    /// The precondition in the named header failed.
    Failed(&'static str),
}

impl Validators {
    /// Reads the validators from response headers.
    pub(super) fn new(headers: &HeaderMap) -> Self {
        let etag = text(headers, ETAG).map(str::to_owned);
        Self { etag, modified: date(text(headers, LAST_MODIFIED)) }
    }

    /// Evaluates preconditions in the order of the RFC. Entity tags take precedence over dates.
    pub(super) fn evaluate(&self, headers: &HeaderMap) -> Verdict {
        if headers.contains_key(IF_MATCH) {
            if !self.is_listed(headers, &IF_MATCH, is_strong_match) {
                return Verdict::Failed("if-match");
            }
        } else if let Some(since) = date(text(headers, IF_UNMODIFIED_SINCE))
            && self.modified.is_some_and(|modified| modified > since)
        {
            return Verdict::Failed("if-unmodified-since");
        }

        let is_cache_current = if headers.contains_key(IF_NONE_MATCH) {
            self.is_listed(headers, &IF_NONE_MATCH, is_weak_match)
        } else if let Some(since) = date(text(headers, IF_MODIFIED_SINCE)) {
            self.modified.is_some_and(|modified| modified <= since)
        } else {
            false
        };
        if is_cache_current { Verdict::NotModified } else { Verdict::Send }
    }

    /// Whether the `range` header applies. It is ignored if `if-range` names another version.
    pub(super) fn want_range(&self, headers: &HeaderMap) -> bool {
        if !headers.contains_key(IF_RANGE) {
            return true;
        }
        let Some(wanted) = text(headers, IF_RANGE) else { return false };
        // The header has either an entity tag, which ends with a quote, or a date.
        if wanted.ends_with('"') {
            return self.etag.as_deref().is_some_and(|etag| is_strong_match(etag, wanted));
        }
        self.modified.is_some() && self.modified == date(Some(wanted))
    }

    /// Whether the header `name` lists `*`, or a tag that matches the response's entity tag.
    fn is_listed(
        &self,
        headers: &HeaderMap,
        name: &http::HeaderName,
        matches: fn(&str, &str) -> bool,
    ) -> bool {
        let lines = headers.get_all(name).iter().filter_map(|line| line.to_str().ok());
        lines
            .flat_map(tags)
            .any(|tag| tag == "*" || self.etag.as_deref().is_some_and(|etag| matches(etag, tag)))
    }
}

/// Splits a list of entity tags at the commas outside of quotes.
fn tags(line: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let at_comma = move |letter| {
        is_quoted ^= letter == '"';
        letter == ',' && !is_quoted
    };
    line.split(at_comma).map(str::trim)
}

/// Strong comparison: weak tags never match.
fn is_strong_match(one: &str, other: &str) -> bool {
    one == other && !one.starts_with("W/")
}

/// Weak comparison: the prefix `W/` is ignored.
fn is_weak_match(one: &str, other: &str) -> bool {
    opaque(one) == opaque(other)
}

fn opaque(etag: &str) -> &str {
    etag.strip_prefix("W/").unwrap_or(etag)
}

/// Whether a text is an entity tag: quotes around visible characters (RFC 9110 §8.8.3).
pub(super) fn is_etag(text: &str) -> bool {
    let inner = opaque(text).strip_prefix('"').and_then(|text| text.strip_suffix('"'));
    inner.is_some_and(|inner| inner.bytes().all(|byte| matches!(byte, b'!' | b'#'..=b'~')))
}

fn date(text: Option<&str>) -> Option<SystemTime> {
    httpdate::parse_http_date(text?).ok()
}
