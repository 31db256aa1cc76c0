//! Classifies failed attempts for retry decisions.

use std::error::Error as _;
use std::time::{Duration, SystemTime};

use http::header::{HeaderMap, RETRY_AFTER};
use http::{Method, StatusCode};

use crate::overload::{HERE, STARTED, X_HANDLER_BEGAN, X_OVERLOADED};

/// The retry policy of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Repeat {
    /// Only if its handler has not begun.
    Never,
    /// Only after an attempt has ended. One that is merely slow could undo the caller's next write.
    InTurn,
    /// Also while an earlier attempt may still be running.
    Overlapping,
}

impl Repeat {
    pub(super) fn allows(self, failure: Failure) -> bool {
        match self {
            Self::Never => failure.is_safe(),
            Self::InTurn => !matches!(failure, Failure::TimedOut | Failure::GatewayTimeout(_)),
            Self::Overlapping => true,
        }
    }
}

/// A failure that may be retryable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    /// The connection failed before anything was sent.
    Unreachable,
    /// The node is known not to have processed the request.
    Unprocessed,
    /// The node's router has answered 404 or 405, so nothing ran.
    NoRoute,
    /// The connection or the response broke.
    Broken,
    /// The attempt timed out.
    TimedOut,
    /// The response was a 502 or 503. Holds its `Retry-After` delay, if any.
    Unavailable(Option<Duration>),
    /// The same for a 504, after which the handler or its last statement may still be running.
    GatewayTimeout(Option<Duration>),
    /// The response was a 429, or a 409 for an idempotency key, with this `Retry-After` delay.
    TooMany(Duration),
    /// The node has shed the request.
    Shed { may_have_begun: bool },
    /// A service behind the node is overloaded. Only its direct caller retries.
    ShedFurtherOn,
}

impl Failure {
    /// Classifies a response. Returns `None` if a retry would not help.
    pub(super) fn of_answer(status: StatusCode, headers: &HeaderMap) -> Option<Self> {
        if status.is_server_error()
            && let Some(place) = headers.get(X_OVERLOADED)
        {
            let is_shed_by_node = place == HERE || place == STARTED;
            if !is_shed_by_node {
                return Some(Self::ShedFurtherOn);
            }
            // Servers before 0.1.10 don't send this header.
            let may_have_begun = headers.get(X_HANDLER_BEGAN).is_none_or(|began| began != "false");
            return Some(Self::Shed { may_have_begun });
        }

        match status {
            StatusCode::BAD_GATEWAY | StatusCode::SERVICE_UNAVAILABLE => {
                Some(Self::Unavailable(retry_after(headers)))
            }
            StatusCode::GATEWAY_TIMEOUT => Some(Self::GatewayTimeout(retry_after(headers))),
            StatusCode::TOO_MANY_REQUESTS => retry_after(headers).map(Self::TooMany),
            _ => None,
        }
    }

    /// Classifies a transport error. Returns `None` if a retry would not help.
    ///
    /// hyper reports a request as canceled if it never started writing it. Over HTTP/2,
    /// `REFUSED_STREAM` and a graceful `GOAWAY` also guarantee that it was not processed (RFC 9113,
    /// section 8.7). After any other error, the node may have read it.
    pub(super) fn of_error(error: &reqwest::Error) -> Option<Self> {
        if error.is_connect() {
            return Some(Self::Unreachable);
        }
        if error.is_builder() || error.is_redirect() {
            return None;
        }
        let mut source = error.source();
        while let Some(cause) = source {
            if let Some(cause) = cause.downcast_ref::<hyper::Error>()
                && cause.is_canceled()
            {
                return Some(Self::Unprocessed);
            }
            if let Some(cause) = cause.downcast_ref::<h2::Error>()
                && is_refused_by_peer(cause)
            {
                return Some(Self::Unprocessed);
            }
            source = cause.source();
        }
        Some(if error.is_timeout() { Self::TimedOut } else { Self::Broken })
    }

    /// Classifies an error that occurred while reading the body.
    pub(super) fn of_body(error: &reqwest::Error) -> Self {
        if error.is_timeout() { Self::TimedOut } else { Self::Broken }
    }

    /// Returns whether even a non-idempotent request may be retried.
    pub(super) fn is_safe(self) -> bool {
        matches!(
            self,
            Self::Unreachable
                | Self::Unprocessed
                | Self::NoRoute
                | Self::Shed { may_have_begun: false }
        )
    }

    pub(super) fn is_overload(self) -> bool {
        matches!(self, Self::Shed { .. } | Self::ShedFurtherOn)
    }

    /// Returns the delay that the server asked for, unless it is zero.
    pub(super) fn retry_after(self) -> Option<Duration> {
        match self {
            Self::TooMany(wait)
            | Self::Unavailable(Some(wait))
            | Self::GatewayTimeout(Some(wait))
                if !wait.is_zero() =>
            {
                Some(wait)
            }
            _ => None,
        }
    }
}

/// Whether the server has refused the stream, or has closed the connection gracefully without it.
fn is_refused_by_peer(error: &h2::Error) -> bool {
    let reason = error.reason();
    let is_refused_stream = error.is_reset() && reason == Some(h2::Reason::REFUSED_STREAM);
    let is_graceful_go_away = error.is_go_away() && reason == Some(h2::Reason::NO_ERROR);
    error.is_remote() && (is_refused_stream || is_graceful_go_away)
}

/// Returns whether a method is idempotent (RFC 9110, section 9.2.2).
pub(super) fn is_idempotent(method: &Method) -> bool {
    [Method::GET, Method::HEAD, Method::OPTIONS, Method::PUT, Method::DELETE].contains(method)
}

/// Parses `Retry-After` as seconds or a date (RFC 9110, section 10.2.3).
pub(super) fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let value = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    match value.parse() {
        Ok(seconds) => Some(Duration::from_secs(seconds)),
        Err(_) => {
            let date = httpdate::parse_http_date(value).ok()?;
            Some(date.duration_since(SystemTime::now()).unwrap_or_default())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::HeaderValue;

    fn of_answer(status: u16, wait: Option<&'static str>) -> Option<Failure> {
        let mut headers = HeaderMap::new();
        headers.extend(wait.map(|wait| (RETRY_AFTER, HeaderValue::from_static(wait))));
        Failure::of_answer(StatusCode::from_u16(status).unwrap(), &headers)
    }

    #[test]
    fn only_transient_statuses_are_retryable() {
        assert_eq!(of_answer(504, None), Some(Failure::GatewayTimeout(None)));
        for status in [502, 503] {
            assert_eq!(of_answer(status, None), Some(Failure::Unavailable(None)));
        }
        let wait = Some(Duration::from_secs(3));
        assert_eq!(of_answer(503, Some(" 3 ")), Some(Failure::Unavailable(wait)));
        assert_eq!(of_answer(503, Some("soon")), Some(Failure::Unavailable(None)));
        let past = Some("Sun, 06 Nov 1994 08:49:37 GMT");
        assert_eq!(of_answer(503, past), Some(Failure::Unavailable(Some(Duration::ZERO))));
        assert_eq!(of_answer(429, Some("3")), Some(Failure::TooMany(Duration::from_secs(3))));
        assert_eq!(of_answer(429, None), None);
        for status in [200, 304, 400, 404, 408, 409, 500, 501] {
            assert_eq!(of_answer(status, Some("3")), None, "{status}");
        }
    }

    #[test]
    fn idempotent_methods_follow_the_http_spec() {
        let is = |method: &str| is_idempotent(&method.parse().unwrap());
        assert!(["GET", "HEAD", "OPTIONS", "PUT", "DELETE"].into_iter().all(is));
        assert!(!["POST", "PATCH", "CONNECT", "WHATEVER"].into_iter().any(is));
    }
}
