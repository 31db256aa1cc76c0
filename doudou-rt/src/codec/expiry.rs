//! Detects that the credentials of an open stream are no longer valid, or must be authorised again.

use std::future::pending;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, SystemTime};

use http::request::Parts;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::authenticate::try_schemes;
use crate::service::BoxFuture;
use crate::service::admission::{RECHECK, Validity};
use crate::{Authenticate, Problem, Route};

/// Interval at which revocable credentials are verified again.
const REVOCATION_CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// The time between two groups of streams that are verified or interrupted.
const GROUPING: Duration = Duration::from_secs(1);

/// Returns the latest multiple of `step` that is at most `time` away, on a clock that all streams
/// share. So their checks come in groups, whose reads the connection pool batches.
fn shared_moment(time: Duration, step: Duration) -> Option<Instant> {
    static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
    let origin = *ORIGIN;
    let latest = Instant::now().checked_add(time)?;
    let excess = (latest - origin).as_nanos().checked_rem(step.as_nanos()).unwrap_or(0);
    Some(latest - Duration::from_nanos_u128(excess))
}

/// Returns a future that completes when the credentials expire or are revoked, or `None` if they
/// can do neither.
pub(super) fn watch<A: Authenticate>(
    validity: Validity,
    auth: &Arc<A>,
    route: &'static Route,
    parts: &Parts,
) -> Option<BoxFuture<Problem>> {
    let revoked: BoxFuture<Problem> = if validity.is_revocable {
        Box::pin(revocation(auth.clone(), route, Arc::new(parts.clone()), validity))
    } else if validity.end.is_some() {
        Box::pin(pending())
    } else {
        return None;
    };
    let Some(end) = validity.end else { return Some(revoked) };

    let time_left = end.duration_since(SystemTime::now()).unwrap_or_default();
    let limited = timeout(time_left, revoked);
    let expired = |_| Problem::new(401).with_detail("the credentials have expired");
    Some(Box::pin(async move { limited.await.unwrap_or_else(expired) }))
}

/// Returns the problem after which a client resumes its stream, so that the method runs again.
fn interruption() -> Problem {
    Problem::new(503)
        .with_code("StreamInterrupted")
        .with_detail("the stream must be authorised again; resume it after the last event")
}

/// Returns a future that completes when `expiry` does, or at the latest after `age`.
pub(super) fn limit(expiry: Option<BoxFuture<Problem>>, age: Duration) -> BoxFuture<Problem> {
    let expiry = expiry.unwrap_or_else(|| Box::pin(pending()));
    // Streams that began together must not all resume together. The end is within the last quarter.
    let step = (age / 20).min(GROUPING);
    let Some(end) = shared_moment(doudou_text::backoff::with_jitter(age, 0.2), step) else {
        return expiry;
    };
    Box::pin(async move { timeout_at(end, expiry).await.unwrap_or_else(|_| interruption()) })
}

/// Whether a problem refuses the caller. A hook may do that with any client error, such as a 404.
fn is_final(problem: &Problem) -> bool {
    problem.status.is_client_error() && !matches!(problem.status.as_u16(), 408 | 429)
}

/// Verifies the credentials at intervals, until they are refused or belong to another tenant. An
/// outage of the database or the provider doesn't count as a refusal.
async fn revocation<A: Authenticate>(
    auth: Arc<A>,
    route: &'static Route,
    parts: Arc<Parts>,
    initial: Validity,
) -> Problem {
    loop {
        sleep_until(
            shared_moment(REVOCATION_CHECK_INTERVAL, GROUPING).unwrap_or_else(Instant::now),
        )
        .await;
        let auth = auth.clone();
        let parts = parts.clone();
        // In a task of its own, so that a client that stops reading holds no database connection.
        let check = async move {
            try_schemes(&*auth, route, &parts)
                .await
                .map(|(_, validity)| validity)
                .map_err(|refusals| refusals.problem)
        };
        match tokio::spawn(RECHECK.scope((), check)).await {
            Ok(Ok(latest)) if latest.tenant != initial.tenant => return interruption(),
            Ok(Err(Some(problem))) if is_final(&problem) => return *problem,
            Ok(_) => {}
            Err(panic) => return Problem::internal(&panic),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn streams_end_in_a_few_groups_within_the_last_quarter_of_their_age() {
        let age = Duration::from_mins(1);
        tokio::time::sleep(age).await;
        let start = Instant::now();
        let end = async |_| {
            limit(None, age).await;
            start.elapsed()
        };
        let ends = futures_util::future::join_all((0..500).map(end)).await;
        assert!(ends.iter().all(|end| (age * 3 / 4..=age + GROUPING / 100).contains(end)));
        assert!((10..=14).contains(&BTreeSet::from_iter(ends).len()));
    }
}
