//! Sends a request and receives its response.

use std::future::ready;
use std::time::Duration;

use http::StatusCode;
use http::header::{ACCEPT, HeaderMap, HeaderValue};

use super::call::Exchange;
use super::idle_timeout::IdleTimeoutBody;
use super::request::Request;
use super::spec::CallSpec;
use super::transport::Transport;
use super::{Answer, ClientError, Expected, answer, direct};
use crate::context::{X_REQUEST_TIMEOUT, bookmark};
use crate::envelope::real_status;
use crate::{Body, Problem};

/// The part of a response that a call waits for.
#[derive(Debug, Clone, Copy)]
pub(super) enum ReadMode {
    /// The head and the whole body.
    Whole,
    /// The whole response or only its head, as the matching variant declares.
    Declared(&'static Expected),
}

/// The declared variant that a response matches. It is small because the future of each call holds
/// it.
#[derive(Clone, Copy)]
pub(super) struct MatchedVariant {
    index: u16,
    is_streamed: bool,
}

impl ReadMode {
    /// Whether any response is streamed.
    pub(super) fn is_streamed(self) -> bool {
        let Self::Declared(expected) = self else { return false };
        expected.variants.iter().any(|variant| variant.streamed)
    }

    /// Returns the declared variant that a response matches, if any.
    pub(super) fn variant(self, status: StatusCode, headers: &HeaderMap) -> Option<MatchedVariant> {
        let Self::Declared(expected) = self else { return None };
        let index = expected.select(status, headers)?;
        let is_streamed = expected.variants[index].streamed;
        Some(MatchedVariant { index: index.try_into().ok()?, is_streamed })
    }
}

/// Starts a request in the context of the current handler.
///
/// Boxing a future larger than 1 KiB is measurably slow. Large temporaries are therefore consumed
/// before the future is created, and each attempt is boxed separately.
pub(super) fn begin(mut request: Request, mode: ReadMode) -> Exchange {
    if let Some(credentials) = request.needs_token() {
        return credentials.authorize(request, mode);
    }
    if let ReadMode::Declared(Expected { accept, .. }) = mode {
        request.headers_mut().entry(ACCEPT).or_insert(HeaderValue::from_static(accept));
    }
    match request.transport().clone() {
        Transport::Nodes(nodes) => match CallSpec::new(nodes, request, mode) {
            Ok(spec) => Box::pin(async move { spec.call().await }),
            Err(error) => failed(error),
        },
        Transport::Direct(channel) => direct::begin(channel, request, mode).unwrap_or_else(failed),
    }
}

#[cold]
fn failed(error: ClientError<Problem>) -> Exchange {
    Box::pin(ready(Err(error)))
}

/// Sets the timeout header. Fails if no time is left.
pub(super) fn set_timeout_header(
    headers: &mut HeaderMap,
    left: Duration,
) -> Result<(), ClientError<Problem>> {
    if left.is_zero() {
        return Err(ClientError::TimedOut { attempts: 0 });
    }
    headers.insert(X_REQUEST_TIMEOUT, timeout_header(left));
    Ok(())
}

/// Formats the timeout header. A non-zero duration is never rounded to 0.
pub(super) fn timeout_header(left: Duration) -> HeaderValue {
    HeaderValue::from(u64::try_from(left.as_millis()).unwrap_or(u64::MAX).max(1))
}

/// Reads a successful or declared response, or converts any other to an error.
pub(super) async fn read(
    mut response: reqwest::Response,
    mode: ReadMode,
    idle_timeout: Option<Duration>,
) -> Result<Answer, ClientError<Problem>> {
    bookmark::receive(response.headers_mut());
    let status = real_status(response.status(), response.headers());
    let variant = mode.variant(status, response.headers());
    if !status.is_success() && variant.is_none() {
        return Err(Box::pin(answer::refusal(response)).await);
    }

    let index = variant.map(|variant| variant.index);
    if variant.is_some_and(|variant| variant.is_streamed) {
        let (parts, body) = http::Response::from(response).into_parts();
        let body = match idle_timeout {
            Some(timeout) => Body::stream(IdleTimeoutBody::new(body, timeout)),
            None => Body::stream(body),
        };
        return Ok(Answer::stream(parts.status, parts.headers, body).of_variant(index));
    }
    let body = answer::body(&mut response).await.map_err(ClientError::transport)?;
    let headers = std::mem::take(response.headers_mut());
    Ok(Answer::whole(response.status(), headers, body).of_variant(index))
}
