//! Repeats the request of an event stream, so that the stream of a topic can be resumed.
//!
//! Only a stream that the server marks is resumed. Another one may have ids although its method
//! ignores `Last-Event-ID`.

use http::{HeaderValue, StatusCode};

use super::call::Exchange;
use super::exchange::{self, ReadMode};
use super::reply::EVENTS;
use super::{Answer, ClientError, Request, failure};
use crate::body::events::X_STREAM_START;
use crate::body::events::receiver::{Refusal, Resumption};
use crate::service::BoxFuture;
use crate::{Body, Problem, StreamError};

/// Starts a request. If its answer is the stream of a topic, that can be resumed.
#[inline]
pub(super) fn begin(request: Request, mode: ReadMode) -> Exchange {
    match mode {
        ReadMode::Declared(expected)
            if expected.variants.iter().any(|variant| variant.media_type == EVENTS) =>
        {
            begin_events(request, mode)
        }
        _ => exchange::begin(request, mode),
    }
}

fn begin_events(request: Request, mode: ReadMode) -> Exchange {
    let Some(mut original) = request.repeatable() else { return exchange::begin(request, mode) };
    let first = exchange::begin(request, mode);
    Box::pin(async move {
        let answer = first.await?;
        let Some(last_id) = start_of(&answer) else { return Ok(answer) };
        // An inherited deadline limits only the wait for the head of the first response.
        original.outlast_parent();
        let renews_token = original.needs_token().is_some();
        let reopen = Box::new(move |id: &str| reopen(original.copy(), mode, id));
        Ok(answer.resumed_by(Resumption { last_id, reopen, renews_token }))
    })
}

/// Returns the id at which the stream of a topic starts, or `None` for any other answer.
fn start_of(answer: &Answer) -> Option<String> {
    Some(answer.headers.get(X_STREAM_START)?.to_str().ok()?.to_owned())
}

/// Sends the request again, for the events after `id`.
fn reopen(mut request: Request, mode: ReadMode, id: &str) -> BoxFuture<Result<Body, Refusal>> {
    let id = HeaderValue::try_from(id);
    let attempt = async move {
        let id = id.map_err(|error| StreamError::Broken(error.into()))?;
        request.headers_mut().insert("last-event-id", id);
        let answer = exchange::begin(request, mode).await.map_err(|error| stream_error(&error))?;
        // Any other answer, such as a proxy's page, wouldn't continue after the id.
        if start_of(&answer).is_none() {
            return Err(StreamError::Broken("the new answer is not the stream of a topic".into()));
        }
        Ok(answer.into_body())
    };
    Box::pin(async move { attempt.await.map_err(refusal) })
}

fn stream_error(error: &ClientError<Problem>) -> StreamError {
    match error.last() {
        ClientError::Problem(problem) | ClientError::Service(problem) => {
            StreamError::Problem(problem.clone())
        }
        _ => StreamError::Broken(error.to_string().into()),
    }
}

fn refusal(error: StreamError) -> Refusal {
    let retry_after = match &error {
        StreamError::Problem(problem) if problem.status == StatusCode::TOO_MANY_REQUESTS => {
            problem.headers().and_then(failure::retry_after)
        }
        _ => None,
    };
    Refusal { error, retry_after }
}
