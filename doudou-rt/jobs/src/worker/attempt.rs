//! Runs one attempt of a claimed job, and decides what becomes of the job.
//!
//! A job's transaction is `READ COMMITTED`, because renewals of the lease change its row meanwhile.

use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use doudou_context::Current;
use doudou_context::recording::{self, Outcome, Root};
use doudou_db::__private::in_background;
use doudou_db::Db;
use tracing::{Instrument as _, Span};

use super::Prepared;
use crate::context::{Context, Tally};
use crate::job::OWN_UNIQUE_KEY;
use crate::kind::{Attempt, Failure, Kind};
use crate::metrics::METRICS;
use crate::owner::JOB_TENANT;
use crate::store::{Change, Claimed, Due, NewJob, Note, Record, Store, duration, millis};

/// Maximum length of a stored error message, in bytes.
const LONGEST_ERROR: usize = 2000;
/// The extra attempts that a job gets, beyond its configured number, if its workers die. There must
/// be a limit, because the job itself may be crashing them.
const SPARE_ATTEMPTS: u32 = 3;
/// The number of consecutive lost workers after which a job fails permanently. A kind with many
/// attempts has a higher limit: a fifth of its attempts.
const MOST_LOST: u32 = 5;
/// Maximum time for which a job's transaction waits for the lock on the job's row. The transaction
/// holds a connection meanwhile.
const ROW_LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of an attempt.
pub(crate) struct Ended {
    /// The change to the job's row that the worker must still write, if any.
    pub(crate) change: Option<Change>,
    pub(crate) error: Option<String>,
}

impl Prepared {
    /// Runs one attempt of a job whose kind has the index `at`.
    pub(crate) async fn attempt(&self, at: usize, mut job: Claimed) -> Ended {
        let kind = &self.kinds()[at];
        let start = Instant::now();
        let name = &*kind.name;
        let id = &*job.lease.id;
        let attempt = job.attempt;
        let waited = duration(job.claimed_at - job.was_due_at);
        METRICS.waits.with_label_values(&[name]).observe(waited.as_secs_f64());
        let mut current = job.context.current(id, start.checked_add(kind.timeout));
        let mut root = recording::job(name, &mut current, attempt);
        let request_id = current.request_id();
        let trace_id = current.trace_id();
        // The span has the highest level, so that every line that is logged has its fields.
        let span = tracing::error_span!("job", kind = name, id, attempt, request_id, trace_id);

        let result = if has_lost_too_many_workers(kind, &job) {
            Err(Failure::permanent("no worker has lived to end an attempt; the job may kill them"))
        } else {
            let unique = job.context.unique.clone().map(|key| (kind.name.clone(), key));
            let work = in_background(JOB_TENANT.scope(
                job.context.tenant.clone(),
                OWN_UNIQUE_KEY.scope(unique, run(kind, &self.store, &job)),
            ))
            .instrument(span.clone());
            let limited =
                tokio::time::timeout(kind.timeout, contained(&mut current, &mut root, work)).await;
            limited.unwrap_or_else(|_| {
                Err(Failure::retry(format!("the attempt took longer than {:?}", kind.timeout)))
            })
        };
        METRICS.durations.with_label_values(&[name]).observe(start.elapsed().as_secs_f64());

        match result {
            Ok(()) => {
                count_attempt(kind, "done");
                root.end(Outcome::Done);
                span.in_scope(|| tracing::debug!("the job is done"));
                // A job with a transaction has already been completed in it.
                let change =
                    if kind.is_in_transaction { None } else { Some(Change::Complete(kind.keep)) };
                Ended { change, error: None }
            }
            Err(Failure { snooze: Some(due), .. }) => {
                count_attempt(kind, "snoozed");
                root.end(Outcome::Done);
                snoozed(&job, due)
            }
            Err(failure) => self.failed(kind, &mut job, failure, &mut root, &span),
        }
    }

    /// Reports a failed attempt, and decides whether the job is retried or has failed permanently.
    fn failed(
        &self,
        kind: &Kind,
        job: &mut Claimed,
        failure: Failure,
        root: &mut Root,
        span: &Span,
    ) -> Ended {
        let Failure { text, is_permanent, least_pause, limit, .. } = failure;
        let error = self.error_to_store(&job.payload, text);
        root.fail(&error);

        let mut context = job.context.clone();
        context.failures = failures(job) + 1;
        context.tally.lost_in_a_row = 0;
        context.tally.limited += u32::from(limit.is_some());
        // Another job may have killed the worker, so lost attempts don't count.
        let counted = job.attempt.saturating_sub(context.tally.lost);
        let is_retried = !is_permanent
            && counted < kind.attempts
            && limit.is_none_or(|limit| context.tally.limited < limit);

        let mut next = None;
        let mut hook = None;
        if is_retried {
            let pause = kind.pause(counted).max(least_pause);
            count_attempt(kind, "retry");
            span.in_scope(|| tracing::warn!(error, ?pause, "the job will be retried"));
            next = Some(Due::After(millis(pause)));
        } else {
            count_attempt(kind, "failed");
            span.in_scope(|| tracing::error!(error, "the job has failed for good"));
            context.tally = Tally::default();
            hook = failure_hook(kind, &job.payload, &context, &error);
        }

        let note = Note { attempt: job.attempt, at: job.claimed_at, error: error.clone() };
        let errors = Some(note.append(&mut job.notes));
        let record = Record { errors, context, next, hook };
        Ended { change: Some(Change::Record(Arc::new(record))), error: Some(error) }
    }

    /// Redacts the error of an attempt, and cuts it to `LONGEST_ERROR` bytes.
    fn error_to_store(&self, payload: &str, text: String) -> String {
        let mut error = match &self.worker.redact {
            Some(redact) => redact(payload, &text),
            None => text,
        };
        if error.len() > LONGEST_ERROR {
            let cut = error.floor_char_boundary(LONGEST_ERROR - '…'.len_utf8());
            error.replace_range(cut.., "…");
        }
        error
    }
}

/// Whether so many workers have died during a job that it fails without another attempt.
fn has_lost_too_many_workers(kind: &Kind, job: &Claimed) -> bool {
    if !job.is_taken_over {
        return false;
    }
    // A method with many attempts, such as an outbox call, must survive a long series of crashes.
    let most_lost = MOST_LOST.max(kind.attempts / 5);
    job.attempt > kind.attempts.saturating_add(SPARE_ATTEMPTS)
        || job.context.tally.lost_in_a_row >= most_lost
}

fn count_attempt(kind: &Kind, outcome: &str) {
    METRICS.attempts.with_label_values(&[kind.name.as_str(), outcome]).inc();
}

/// Returns the result of an attempt that doesn't count, and is repeated at `due`.
fn snoozed(job: &Claimed, due: Due) -> Ended {
    let mut context = job.context.clone();
    context.tally.lost_in_a_row = 0;
    context.has_snoozed = true;
    let record = Record { errors: None, context, next: Some(due), hook: None };
    Ended { change: Some(Change::Record(Arc::new(record))), error: None }
}

/// Returns the job that `on_failure` names, for a job that has failed permanently with `error`.
fn failure_hook(kind: &Kind, payload: &str, context: &Context, error: &str) -> Option<NewJob> {
    let name = kind.on_failure.as_ref()?;
    let mut context = context.clone();
    context.key = None;
    context.unique = None;
    context.failure = Some(error.to_owned());
    Some(NewJob::of(name, payload.to_owned(), context, Due::After(0)))
}

/// Returns the number of a job's failed attempts. Older versions have only recorded their errors.
fn failures(job: &Claimed) -> usize {
    job.context.failures.max(job.notes.len())
}

/// Returns the argument of a job's handler.
fn new_attempt(job: &Claimed, db: Db) -> Attempt {
    Attempt {
        id: job.lease.id.clone(),
        number: job.attempt,
        tick: job.context.tick,
        failure: job.context.failure.clone(),
        failures: failures(job),
        payload: job.payload.clone(),
        request: Current::get(),
        db,
    }
}

/// Calls the handler, and completes the job with it if the kind has a transaction.
async fn run(kind: &Kind, store: &Store, job: &Claimed) -> Result<(), Failure> {
    let call = |db| (kind.handler)(new_attempt(job, db));
    if !kind.is_in_transaction {
        let mut work = call(store.db.neutral());
        let mut lapse = pin!(job.lease.lapse());
        // Stop when the lease expires: another worker may then take the job over, and this attempt
        // would overlap the later jobs of its key. Check `has_lapsed` too, because after a pause of
        // the process this future may be polled before the timer has fired.
        let guarded = poll_fn(|context| {
            if !job.lease.has_lapsed() && lapse.as_mut().poll(context).is_pending() {
                return work.as_mut().poll(context);
            }
            tracing::warn!("the lease wasn't renewed in time, so the attempt is stopped");
            Poll::Ready(Err(Failure::snooze(Duration::ZERO)))
        });
        return guarded.await;
    }

    // The job's row is locked last, so that a paused worker doesn't prevent a takeover.
    let work = |store: Store| async move {
        call(store.db.neutral()).await?;
        let completion =
            tokio::time::timeout(ROW_LOCK_TIMEOUT, store.complete(&job.lease, kind.keep));
        let Ok(is_complete) = completion.await else {
            tracing::warn!(
                "the job's row is locked, so its transaction is rolled back and retried later"
            );
            return Err(Failure::snooze(ROW_LOCK_TIMEOUT));
        };
        if is_complete? {
            Ok(())
        } else {
            Err(Failure::retry("the job was taken over or cancelled, so its work is undone"))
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
