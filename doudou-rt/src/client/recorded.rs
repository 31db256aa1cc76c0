//! Records each attempt of a call as a span of the current request.
//!
//! The call names its span in the header `x-request-caller`. An invented `traceparent` would change
//! the sampling of callees that use OpenTelemetry.

use std::sync::Arc;

use doudou_context::recording::{self, Kind, OpenSpan, Outcome, X_REQUEST_CALLER};

use crate::context::TraceContext;
use crate::recording::origins;

/// Begins the span of an attempt, and names it in the request. Returns `None` unless the current
/// request is recorded.
#[inline]
pub(super) fn begin(request: &mut reqwest::Request) -> Option<OpenSpan> {
    if recording::is_active() { begin_span(request) } else { None }
}

/// Lets the records name the service that a request goes to, if the current request is recorded.
#[inline]
pub(super) fn name_callee(request: &reqwest::Request, service: &Arc<str>) {
    if recording::is_active()
        && let Some(origin) = origin(request)
    {
        origins::note(origin, service);
    }
}

#[cold]
fn origin(request: &reqwest::Request) -> Option<String> {
    let url = request.url();
    Some(format!("{}://{}:{}", url.scheme(), url.host_str()?, url.port_or_known_default()?))
}

/// The path is left out, because it may hold a secret. The callee records its route.
#[cold]
fn begin_span(request: &mut reqwest::Request) -> Option<OpenSpan> {
    let text = format!("{} {}", request.method(), origin(request)?);
    let span = recording::begin(Kind::Call, &text)?;
    if let Some(caller) = span.caller() {
        // Fails only if the header map is full.
        let _ = request.headers_mut().try_insert(X_REQUEST_CALLER, caller);
    }
    // Don't overwrite another trace that the program has chosen for the call.
    if let Some(trace) = span.trace()
        && TraceContext::from_headers(request.headers())
            .is_none_or(|existing| existing.trace_id() == trace.trace_id())
    {
        trace.write(request.headers_mut());
    }
    Some(span)
}

/// Waits for the head of the response, and ends the span.
pub(super) async fn finish(
    span: OpenSpan,
    sending: impl Future<Output = reqwest::Result<reqwest::Response>>,
) -> reqwest::Result<reqwest::Response> {
    let result = sending.await;
    let outcome = match &result {
        Ok(response) => Outcome::Status(response.status().as_u16()),
        Err(_) => Outcome::Failed,
    };
    span.end(outcome);
    result
}
