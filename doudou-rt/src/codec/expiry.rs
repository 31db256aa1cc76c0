//! Detects that the credentials of an open stream are no longer valid, or must be authorised again.

use std::future::pending;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use http::request::Parts;
use tokio::time::{sleep, timeout};

use super::authenticate::try_schemes;
use crate::service::BoxFuture;
use crate::service::admission::{RECHECK, Validity};
use crate::{Authenticate, Problem, Route};

/// Interval at which revocable credentials are verified again.
const REVOCATION_CHECK_INTERVAL: Duration = Duration::from_secs(15);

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
    // Streams that began together must not all resume together.
    let age = doudou_text::backoff::with_jitter(age, 0.25);
    let limited = timeout(age, expiry.unwrap_or_else(|| Box::pin(pending())));
    Box::pin(async move { limited.await.unwrap_or_else(|_| interruption()) })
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
        sleep(REVOCATION_CHECK_INTERVAL).await;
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
