//! Runs one attempt of a claimed job, and decides what becomes of the job.

use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::task::Poll;
use std::time::Instant;

use doudou_context::Current;
use doudou_context::recording::{self, Outcome, Root};
use doudou_db::__private::in_background;
use tracing::Instrument as _;

use super::Prepared;
use crate::context::Context;
use crate::kind::{Attempt, Failure, Kind};
use crate::metrics::METRICS;
use crate::store::{Change, Claimed, Note, Store, duration};

/// The number of errors that a job keeps: the first, and the latest ones.
const NOTES: usize = 10;
/// The most bytes of an error that are kept.
const LONGEST_ERROR: usize = 2000;
/// The attempts that a job gets beyond its own if their workers died. There must be a limit, since
/// the job may be what kills them.
const SPARE_ATTEMPTS: u32 = 3;

const LOST: &str = "the worker stopped or was out of reach until its lease expired";

/// The result of an attempt.
pub(crate) struct Ended {
    /// The write that is left to do.
    pub(crate) change: Option<Change>,
    pub(crate) error: Option<String>,
}

impl Prepared {
    pub(crate) async fn attempt(&self, at: usize, job: Claimed) -> Ended {
        let (kind, start) = (&self.kinds()[at], Instant::now());
        let (name, id, attempt) = (&*kind.name, &*job.lease.id, job.attempt);
        let waited = duration(job.claimed_at - job.was_due_at);
        METRICS.waits.with_label_values(&[name]).observe(waited.as_secs_f64());
        let context = Context::read(&job.context);
        let mut current = context.current(id, start.checked_add(kind.timeout));
        let mut root = recording::job(name, &mut current, attempt);
        let (request_id, trace_id) = (current.request_id(), current.trace_id());
        // The span has the highest level, so that every line that is logged has its fields.
        let span = tracing::error_span!("job", kind = name, id, attempt, request_id, trace_id);
        let is_hopeless =
            job.is_taken_over && attempt > kind.attempts.saturating_add(SPARE_ATTEMPTS);
        let result = if is_hopeless {
            Err(Failure::permanent("no worker has lived to end an attempt; the job may kill them"))
        } else {
            let work =
                in_background(run(kind, &self.store, &job, context.tick)).instrument(span.clone());
            let limited =
                tokio::time::timeout(kind.timeout, contained(&mut current, &mut root, work)).await;
            limited.unwrap_or_else(|_| {
                Err(Failure::retry(format!("the attempt took longer than {:?}", kind.timeout)))
            })
        };
        METRICS.durations.with_label_values(&[name]).observe(start.elapsed().as_secs_f64());
        let count = |outcome| METRICS.attempts.with_label_values(&[name, outcome]).inc();
        let Err(Failure { text, is_permanent, least_pause }) = result else {
            count("done");
            root.end(Outcome::Done);
            span.in_scope(|| tracing::debug!("the job is done"));
            let change = (!kind.is_in_transaction).then_some(Change::Complete);
            return Ended { change, error: None };
        };

        let mut error = match &self.worker.redact {
            Some(redact) => redact(&job.payload, &text),
            None => text,
        };
        error.truncate(error.floor_char_boundary(LONGEST_ERROR));
        root.fail(&error);
        let has_next = !is_permanent && attempt < kind.attempts;
        let pause = has_next.then(|| kind.pause(attempt).max(least_pause));
        count(if has_next { "retry" } else { "failed" });
        span.in_scope(|| match pause {
            Some(pause) => tracing::warn!(error, ?pause, "the job will be retried"),
            None => tracing::error!(error, "the job has failed for good"),
        });
        Ended { change: Some(Change::Fail(notes(job, &error), pause)), error: Some(error) }
    }
}

/// Calls the handler, and completes the job with it if the kind has a transaction.
async fn run(kind: &Kind, store: &Store, job: &Claimed, tick: Option<i64>) -> Result<(), Failure> {
    let call = |db| {
        let (id, payload) = (job.lease.id.clone(), job.payload.clone());
        (kind.handler)(Attempt {
            id,
            number: job.attempt,
            tick,
            payload,
            request: Current::get(),
            db,
        })
    };
    if !kind.is_in_transaction {
        return call(store.db.clone()).await;
    }
    // The job's row is locked last, so that a paused worker doesn't prevent a takeover.
    let work = |store: Store| async move {
        call(store.db.clone()).await?;
        match store.complete(&job.lease).await? {
            true => Ok(()),
            false => {
                Err(Failure::retry("the job was taken over or cancelled, so its work is undone"))
            }
        }
    };
    store.transaction(work).await
}

/// Runs `work` as part of a request, and turns a panic into a failure.
async fn contained(
    current: &mut Current,
    root: &mut Root,
    work: impl Future<Output = Result<(), Failure>>,
) -> Result<(), Failure> {
    let mut work = pin!(work);
    poll_fn(|context| {
        let poll =
            AssertUnwindSafe(|| current.during(|| root.during(|| work.as_mut().poll(context))));
        catch_unwind(poll).unwrap_or_else(|panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| panic.downcast_ref().copied()).unwrap_or("no message");
            Poll::Ready(Err(Failure::retry(format!("the job panicked: {text}"))))
        })
    })
    .await
}

/// Returns the column `errors` with one more.
fn notes(job: Claimed, error: &str) -> String {
    let Claimed { mut notes, attempt, claimed_at: at, .. } = job;
    if job.is_taken_over {
        notes.push(Note { attempt: attempt - 1, at, error: LOST.into() });
    }
    notes.push(Note { attempt, at, error: error.into() });
    notes.drain(1..1 + notes.len().saturating_sub(NOTES));
    serde_json::to_string(&notes).unwrap_or_default()
}
