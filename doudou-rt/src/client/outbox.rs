//! Stores calls in the caller's transaction, and delivers them as jobs.

use std::sync::Arc;

use doudou_jobs::{Attempt, Failure, Job, Kind, Worker};
use http::StatusCode;

use super::exchange::{self, ReadMode};
use super::request::Stored;
use super::{Client, ClientError, Expected, Request, Variant, failure};
use crate::context::idempotency_key::IDEMPOTENCY_KEY;
use crate::idempotency::is_transient;
use crate::{Problem, db};

/// With a backoff of up to an hour, these take less than the 7 days for which a key is kept.
const ATTEMPTS: u32 = 100;

/// Number of attempts for which a 404 or 405 may come from a node that a release has yet to replace.
const ATTEMPTS_WITHOUT_ROUTE: u32 = 10;

/// Maximum number of deliveries at a time, per process.
const CONCURRENCY: u32 = 32;

/// The results of a method that declares a redirect.
const WITH_REDIRECTS: Expected = Expected {
    accept: "*/*",
    variants: &[Variant { statuses: 200..=399, media_type: "*/*", streamed: false }],
};

/// The place where a client stores its calls.
#[derive(Debug)]
pub(super) struct Outbox {
    /// The kind of the jobs.
    name: String,
    /// The length of the client's base URL, which isn't stored.
    base_url: usize,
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
#[must_use = "the returned client stores calls, and `Server::jobs` runs the worker that delivers them"]
pub fn outbox<C: From<Client> + Into<Client>>(name: &str, client: C) -> (C, Worker) {
    let client: Client = client.into();
    let outbox = Outbox { name: name.to_owned(), base_url: client.base_url.len() };
    let storing = Client { outbox: Some(Arc::new(outbox)), ..client.clone() };
    let kind = Kind::new(name.to_owned(), move |attempt| deliver(client.clone(), attempt));
    (storing.into(), Worker::default().with(kind.attempts(ATTEMPTS).concurrency(CONCURRENCY)))
}

/// Returns the job that makes a call.
pub(super) fn job(request: Request, mode: ReadMode) -> Job {
    let Some(outbox) = request.outbox() else {
        return refused(
            "its client has no outbox. Make one with `doudou_rt::client::outbox(name, client)`, \
             after you have set the credentials",
        );
    };
    if mode.is_streamed() {
        return refused("its result is a download or an event stream. Make the call from a job");
    }
    match Stored::new(request, outbox.base_url) {
        Ok(mut stored) => {
            stored.redirects = matches!(mode, ReadMode::Declared(it) if it.variants.iter().any(|it| *it.statuses.end() >= 300));
            Job::new(outbox.name.clone(), &stored)
        }
        Err(reason) => refused(&reason),
    }
}

pub(super) fn refused(reason: &str) -> Job {
    Job::refused(db::Error::Unsupported(format!("cannot store the call: {reason}")))
}

async fn deliver(client: Client, attempt: Attempt) -> Result<(), Failure> {
    let stored: Stored = attempt.decode()?;
    let mode = if stored.redirects { ReadMode::Declared(&WITH_REDIRECTS) } else { ReadMode::Whole };
    let mut request =
        stored.restore(&client).ok_or_else(|| Failure::permanent("the stored call is damaged"))?;
    if !request.headers_mut().contains_key(IDEMPOTENCY_KEY) {
        request = request.idempotency_key(attempt.id());
    }
    exchange::begin(request, mode).await.map(drop).map_err(|error| judge(&error, attempt.number()))
}

/// Decides whether a failed delivery is tried again.
fn judge(error: &ClientError<Problem>, attempt: u32) -> Failure {
    let (ClientError::Problem(problem) | ClientError::Service(problem)) = error.last() else {
        return Failure::retry(error.to_string());
    };
    let wait = problem.headers().and_then(failure::retry_after);
    let may_pass = match problem.status {
        StatusCode::CONFLICT => wait.is_some(),
        StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED => attempt < ATTEMPTS_WITHOUT_ROUTE,
        status => is_transient(status),
    };
    match wait {
        _ if !may_pass => Failure::permanent(error.to_string()),
        Some(wait) => Failure::retry(error.to_string()).after(wait),
        None => Failure::retry(error.to_string()),
    }
}
