//! Stores calls in the caller's transaction, and delivers them as jobs.
//!
//! The user names each outbox, because a client doesn't know its caller. Two services in one
//! database would otherwise deliver each other's calls, with the wrong credentials.

mod result;

use std::sync::Arc;

use doudou_jobs::{Attempt, Failure, Job, Kind, Scope, Worker};
use http::{HeaderValue, StatusCode};
use serde::{Deserialize, Serialize};

use self::result::{Decode, Outline};
use super::call::Reads;
use super::exchange::{self, ReadMode};
use super::request::Stored;
use super::{Client, ClientError, Expected, Request, Variant, failure};
use crate::context::idempotency_key::IDEMPOTENCY_KEY;
use crate::idempotency::{REPLAYED, RERUN, is_transient};
use crate::{Problem, db};

/// Maximum attempts per call. With a backoff of up to an hour, they take less than the 7 days for
/// which an idempotency key is kept.
const ATTEMPTS: u32 = 100;

/// Number of 404s and 405s that may come from an old node during a rolling deployment.
const ATTEMPTS_WITHOUT_ROUTE: u32 = 10;

/// Maximum number of deliveries at a time, per process.
const CONCURRENCY: u32 = 32;

/// The results of a method that declares a redirect.
const WITH_REDIRECTS: Expected = Expected {
    accept: "*/*",
    variants: &[Variant { statuses: 200..=399, media_type: "*/*", streamed: false }],
};

/// The payload of a call's job.
#[derive(Serialize)]
struct Payload {
    #[serde(flatten)]
    request: Stored,
    result: Outline,
}

/// The members of a [`Payload`] that describe the method.
#[derive(Deserialize)]
struct Described {
    method: String,
    path: String,
    idempotent: Option<bool>,
    #[serde(default)]
    result: Outline,
}

/// The place where a client stores its calls.
#[derive(Debug)]
pub(super) struct Outbox {
    /// The kind of the jobs.
    name: String,
    /// The length of the client's base URL, which isn't stored.
    base_url_len: usize,
}

/// Lets a client store its calls with [`later`](super::Call::later). Returns that client, and the
/// worker that delivers the calls with the client's address and credentials.
///
/// `name` is the kind of the jobs. It must stay the same in all releases, and differ from that of any
/// other outbox in the database: name the caller and the callee.
///
/// ```no_run
/// # use doudou_rt::client::{Client, outbox};
/// # use doudou_rt::http::Method;
/// # async fn f(db: doudou_rt::db::Db) -> Result<(), Box<dyn std::error::Error>> {
/// let (billing, delivery) = outbox("shop.billing", Client::from_env("BILLING")?.with_bearer("…"));
/// // Pass `delivery` to `Server::jobs`.
/// let call = billing.request(Method::POST).literal("/accounts").json(&7);
/// call.send_empty::<doudou_rt::Error>().later(&db).await?;
/// # Ok(())
/// # }
/// ```
///
/// A result is recognised by its outline: its declared status, its JSON type, and a struct's first
/// required field. A method without a result needs an empty body if it has `#[idempotency_key]`.
/// Otherwise it accepts any success but an HTML page, as may a method with headers in its result.
///
/// `.later` refuses a multipart form, a download, an event stream, a cookie, a header or path
/// parameter named like a credential, and more than 1 MiB. It also refuses a client whose
/// credentials were set after `outbox`. Make such a call from a job of your own.
///
/// An outbox call stores the HTTP method, the path, the arguments and an idempotency key, which all
/// its retries use. The options of `jobs::Later` apply. If the caller has the feature `jobs`,
/// `doudou link` can write the code for an outbox.
///
/// A generated mock must be wrapped in `outbox` too, and it rejects the same calls as the real
/// client. Unlike a real service, the mock receives an outbox call at once, even if the transaction
/// is rolled back later.
///
/// # Retries
///
/// | The attempt gets | What happens to the call |
/// |---|---|
/// | the method's result | The call is complete. The result is discarded. |
/// | no response; a 401, 403, 408, 425, 429 or 5xx; or a 409 with `Retry-After` | It is retried, up to 100 attempts. The delay doubles from one second to one hour. A `Retry-After` header is honoured up to one hour. |
/// | a 404 or 405, which may come from an instance that still runs an older version | It is retried, and fails permanently at the tenth such response. |
/// | any other error | It fails permanently. |
/// | a success status with an HTML page instead of the result, as from a proxy | It is retried, up to 100 attempts. |
/// | a success status with any other body that can't be the result | If the method has `#[idempotency_key]`, the call is retried, up to 100 attempts. Otherwise it fails permanently, because the method may have run, and a retry would run it again. |
///
/// A call that has failed permanently stays on the job dashboard. Each process delivers up to 32
/// calls of one outbox at a time.
#[must_use = "the returned client stores calls, and `Server::jobs` runs the worker that delivers them"]
pub fn outbox<C: From<Client> + Into<Client>>(name: &str, client: C) -> (C, Worker) {
    let client: Client = client.into();
    let outbox = Outbox { name: name.to_owned(), base_url_len: client.base_url.len() };
    let storing = Client { outbox: Some(Arc::new(outbox)), ..client.clone() };
    let kind = Kind::new(name.to_owned(), move |attempt| deliver(client.clone(), attempt));
    (storing.into(), Worker::default().with(kind.attempts(ATTEMPTS).concurrency(CONCURRENCY)))
}

/// Returns the job that makes a call.
pub(super) fn job(request: Request, mode: ReadMode, reads: Reads, decode: Decode<'_>) -> Job {
    let envelope = request.options().envelope;
    let (kind, scope, request) = match store(request, mode) {
        Ok(stored) => stored,
        Err(reason) => return refused(&reason),
    };
    let result = match envelope {
        Some(envelope) => Outline::enveloped(envelope),
        None => Outline::new(mode, reads, decode),
    };
    Job::new(kind, &Payload { request, result }).within(scope)
}

/// Returns the kind, the scope and the stored form of a call, or why it can't be stored.
pub(super) fn store(request: Request, mode: ReadMode) -> Result<(String, Scope, Stored), String> {
    let outbox = request.outbox().ok_or(
        "its client has no outbox. Make one with `doudou_rt::client::outbox(name, client)`, \
         after you have set the credentials: in `main`, and for a mock in tests",
    )?;
    if mode.is_streamed() {
        return Err("its result is a download or an event stream. Make the call from a job".into());
    }
    let scope = Scope { name: request.template(outbox.base_url_len), contains: has_route };
    let mut stored = Stored::new(request, outbox.base_url_len)?;
    let is_redirect = |variant: &Variant| *variant.statuses.end() >= 300;
    stored.redirects =
        matches!(mode, ReadMode::Declared(expected) if expected.variants.iter().any(is_redirect));
    Ok((outbox.name.clone(), scope, stored))
}

/// Whether an outbox call matches a template such as `POST /orders/*`.
fn has_route(template: &str, payload: &str) -> bool {
    let Ok(Described { method, path, .. }) = serde_json::from_str(payload) else { return false };
    let route = format!("{method} {path}");
    let mut segments = template.split('/').zip(route.split('/'));
    template.split('/').count() == route.split('/').count()
        && segments.all(|(pattern, segment)| pattern == segment || pattern.contains('*'))
}

/// Returns the job for a call that can't be stored. It carries the error instead of a payload.
pub(super) fn refused(reason: &str) -> Job {
    Job::refused(db::Error::Unsupported(format!("cannot store the call: {reason}")))
}

/// Makes one attempt to send a stored call.
async fn deliver(client: Client, attempt: Attempt) -> Result<(), Failure> {
    let stored: Stored = attempt.decode()?;
    let Described { result, idempotent, .. } = attempt.decode()?;
    let mode = if stored.redirects { ReadMode::Declared(&WITH_REDIRECTS) } else { ReadMode::Whole };
    let mut request =
        stored.restore(&client).ok_or_else(|| Failure::permanent("the outbox call is damaged"))?;

    let is_idempotent = idempotent == Some(true);
    let has_key = request.headers_mut().contains_key(IDEMPOTENCY_KEY);
    if !has_key {
        // The job's id is the same in all attempts.
        request = request.spare_key(attempt.id());
    }
    if attempt.failures() > 0 {
        request.headers_mut().insert(RERUN, HeaderValue::from(attempt.failures()));
    }

    let answer = exchange::begin(request, mode).await.map_err(|error| classify(&error))?;
    let Err(reason) = result.check(&answer, is_idempotent && has_key) else { return Ok(()) };
    let text = format!("the answer is not the method's result: {reason}");
    // An HTML page comes from a proxy. Any other body may come from a method whose result has
    // changed, and each retry would run that method again.
    let may_have_run = answer.reject_html::<Problem>().is_ok();
    if may_have_run && !is_idempotent {
        return Err(Failure::permanent(text));
    }
    Err(Failure::retry(text))
}

/// Decides whether a failed delivery is tried again.
fn classify(error: &ClientError<Problem>) -> Failure {
    let mut text = error.to_string();
    let (ClientError::Problem(problem) | ClientError::Service(problem)) = error.last() else {
        return Failure::retry(text);
    };
    if problem.headers().is_some_and(|headers| headers.contains_key(REPLAYED)) {
        text += " (the callee replayed the answer that it had recorded for this idempotency key)";
    }
    let wait = problem.headers().and_then(failure::retry_after);
    let retry = Failure::retry(&text).after(wait.unwrap_or_default());
    match problem.status {
        StatusCode::CONFLICT if wait.is_some() => retry,
        StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED => {
            retry.at_most(ATTEMPTS_WITHOUT_ROUTE)
        }
        status if is_transient(status) => retry,
        _ => Failure::permanent(text),
    }
}
