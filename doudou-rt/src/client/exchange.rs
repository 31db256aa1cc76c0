//! Sends a request and receives its response.

use std::future::{poll_fn, ready};
use std::pin::pin;
use std::task::Poll;
use std::time::{Duration, Instant};

use http::header::{ACCEPT, HeaderMap, HeaderValue};
use tokio::time::sleep;

use super::call::Exchange;
use super::idle_timeout::IdleTimeoutBody;
use super::request::Request;
use super::transport::{self, Direct, Transport};
use super::{Answer, ClientError, answer};
use crate::context::X_REQUEST_TIMEOUT;
use crate::{Body, Problem};

/// Stands in for "no timeout", which reqwest cannot express per request.
pub(super) const NO_LIMIT: Duration = Duration::from_secs(30 * 365 * 24 * 60 * 60);

/// The part of a response that a call waits for.
#[derive(Debug, Clone, Copy)]
pub(super) enum ReadMode {
    /// The head and the whole body.
    Whole,
    /// Only the head; the body is streamed. Holds the `Accept` value.
    Head(&'static str),
}

/// Starts a request in the context of the current handler.
///
/// Boxing a future larger than 1 KiB is measurably slow. Large temporaries are therefore consumed
/// before the future is created, and each attempt is boxed separately.
pub(super) fn begin(mut request: Request, mode: ReadMode) -> Exchange {
    if let ReadMode::Head(accept) = mode {
        request.headers_mut().entry(ACCEPT).or_insert(HeaderValue::from_static(accept));
    }
    match request.transport().clone() {
        Transport::Nodes(nodes) => {
            let start = Instant::now();
            match nodes.spec(request, mode, start) {
                Ok(spec) => Box::pin(async move { spec.call(start).await }),
                Err(error) => failed(error),
            }
        }
        Transport::Direct(Direct::Network(http, idle_timeout)) => {
            match start(request, mode, idle_timeout, |request| http.execute(request)) {
                Ok((sending, limit)) => Box::pin(receive(sending, mode, idle_timeout, limit)),
                Err(error) => failed(error),
            }
        }
        Transport::Direct(Direct::Memory(service)) => {
            match start(request, mode, None, |request| transport::call(service, request)) {
                Ok((sending, limit)) => Box::pin(receive(sending, mode, None, limit)),
                Err(error) => failed(error),
            }
        }
    }
}

#[cold]
fn failed(error: ClientError<Problem>) -> Exchange {
    Box::pin(ready(Err(error)))
}

/// Sends a request to a fixed base URL. Returns the response future and its timeout.
fn start<F>(
    request: Request,
    mode: ReadMode,
    idle_timeout: Option<Duration>,
    send: impl FnOnce(reqwest::Request) -> F,
) -> Result<(F, Option<Duration>), ClientError<Problem>> {
    let own = request.options().timeout;
    let given = request.deadline();
    let mut request = request.finish().map_err(ClientError::Request)?;
    let mut limit = None;
    if own.is_some() || given.is_some() {
        let now = Instant::now();
        let given = given.map(|deadline| deadline.saturating_duration_since(now));
        let left = own.into_iter().chain(given).min().unwrap_or(NO_LIMIT);
        set_timeout_header(request.headers_mut(), left)?;
        limit = Some(left);
    }
    if let ReadMode::Head(_) = mode {
        limit = limit.or(idle_timeout);
    }
    if own.is_some() {
        *request.timeout_mut() = Some(NO_LIMIT);
    } else {
        without_limit(&mut request, mode);
    }
    Ok((send(request), limit))
}

/// Reads the response within `limit`.
async fn receive(
    sending: impl Future<Output = Result<reqwest::Response, reqwest::Error>>,
    mode: ReadMode,
    idle_timeout: Option<Duration>,
    limit: Option<Duration>,
) -> Result<Answer, ClientError<Problem>> {
    let mut timer = pin!(limit.map(sleep));
    let mut answer = pin!(async {
        let response = sending.await.map_err(ClientError::transport)?;
        read(response, mode, idle_timeout).await
    });
    poll_fn(|context| {
        if let Poll::Ready(answer) = answer.as_mut().poll(context) {
            return Poll::Ready(answer);
        }
        let Some(timer) = timer.as_mut().as_pin_mut() else { return Poll::Pending };
        timer.poll(context).map(|()| Err(ClientError::TimedOut { attempts: 1 }))
    })
    .await
}

/// Disables reqwest's total timeout for a streamed response.
pub(super) fn without_limit(request: &mut reqwest::Request, mode: ReadMode) {
    if let ReadMode::Head(_) = mode {
        *request.timeout_mut() = Some(NO_LIMIT);
    }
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

/// Reads a successful response, or converts any other to an error.
pub(super) async fn read(
    mut response: reqwest::Response,
    mode: ReadMode,
    idle_timeout: Option<Duration>,
) -> Result<Answer, ClientError<Problem>> {
    if !response.status().is_success() {
        return Err(Box::pin(answer::refusal(response)).await);
    }
    if let ReadMode::Head(_) = mode {
        let (parts, body) = http::Response::from(response).into_parts();
        let body = match idle_timeout {
            Some(longest) => Body::stream(IdleTimeoutBody::new(body, longest)),
            None => Body::stream(body),
        };
        return Ok(Answer::stream(parts.status, parts.headers, body));
    }
    let body = answer::body(&mut response).await.map_err(ClientError::transport)?;
    let headers = std::mem::take(response.headers_mut());
    Ok(Answer::whole(response.status(), headers, body))
}
