//! Runs a method in the transaction that records its key.
//!
//! The method joins that transaction through its usual handle of the pool. A parameter would put
//! `Db` into client crates, and a method could forget to use it. The key is inserted first, so the
//! unique index makes a repeat wait, and a crash leaves no record that must time out.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use http::header::{HeaderMap, HeaderValue, RETRY_AFTER};
use http_body_util::BodyExt as _;

use super::lasting::{LASTING, Lasting};
use super::record::{self, Found, Key};
use super::{CallerTenant, HasDatabase, Policy, REPLAYED, is_transient};
use crate::codec::Rejection;
use crate::codec::warnings::KeyedDecoding;
use crate::context::{bookmark, status};
use crate::db::{self, Db};
use crate::{Problem, Response};

/// The time for which a repeat waits for the first request. It holds a connection meanwhile.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum size in bytes of a recorded body.
const MAX_ANSWER: usize = 1 << 20;

type Outcome = Result<Response, Rejection>;
type Work<'a> = Pin<Box<dyn Future<Output = Outcome> + Send + 'a>>;

/// A request to a method with `#[idempotency_key]`.
#[derive(Debug)]
pub struct Keyed {
    pub(super) policy: Policy,
    pub(super) key: Option<Key>,
    /// Lasts while generated code decodes the parameters, which it does without an `await`.
    pub(super) decoding: Option<KeyedDecoding>,
}

/// The reason for a rollback.
enum Undo {
    /// Another request has committed the key.
    Taken,
    /// Another request holds the key.
    Running,
    /// The method failed with this response.
    Failed(Box<Response>),
    Database(db::Error),
}

impl Undo {
    /// Classifies an error of the statement that inserts the key.
    fn of_failed_claim(error: db::Error) -> Self {
        match error {
            db::Error::Duplicate(_) => Self::Taken,
            // On MySQL, two waiting requests deadlock if the first request rolls back.
            db::Error::Deadlock | db::Error::LockTimeout | db::Error::Timeout => Self::Running,
            db::Error::Schema(_) | db::Error::Other(_) => {
                let advice = "if the table is missing, run `doudou ddl sync` or call `Db::sync`";
                let text = format!("cannot record the idempotency key: {error}; {advice}");
                Self::Database(db::Error::Schema(text))
            }
            _ => Self::Database(error),
        }
    }
}

impl From<db::Error> for Undo {
    fn from(error: db::Error) -> Self {
        Self::Database(error)
    }
}

impl Keyed {
    /// Runs `work`, which calls the method and encodes its result, unless a response is already
    /// recorded for the key.
    pub fn run<'a>(mut self, service: &'a impl HasDatabase, work: Work<'a>) -> Work<'a> {
        drop(self.decoding.take());
        match service.database() {
            Some(db) => self.boxed(db, work),
            None => work,
        }
    }

    /// The part of [`run`](Self::run) that is not generic, so that each service doesn't compile the
    /// coroutine again.
    fn boxed<'a>(self, db: &'a Db, work: Work<'a>) -> Work<'a> {
        Box::pin(async move {
            match self.run_or_replay(db, work).await {
                Ok(outcome) => outcome,
                Err(error) => Err(failed(&error, self.key.as_ref())),
            }
        })
    }

    /// Runs the method, or returns the response that an earlier request has recorded for the key.
    async fn run_or_replay(&self, db: &Db, mut work: Work<'_>) -> db::Result<Outcome> {
        self.require_tenant(db)?;
        let lasting = Lasting::new(db);
        // The second round follows the removal of an expired record, or of a refusal.
        for _ in 0..2 {
            match db.transaction(|db| self.attempt(db, &mut work, &lasting)).await {
                Ok(response) => {
                    lasting.mark_committed();
                    if self.key.is_some() {
                        record::clean_up(db);
                    }
                    return Ok(Ok(response));
                }
                Err(Undo::Failed(response)) => return Ok(Ok(*response)),
                Err(Undo::Database(error)) => return Err(error),
                Err(Undo::Running) => break,
                Err(Undo::Taken) => {}
            }

            // An earlier request has committed the key, so its record decides.
            let Some(key) = &self.key else { break };
            match key.find(db).await? {
                Found::Nothing => {}
                Found::OtherRequest => return Ok(Err(reused())),
                Found::Answer(mut response) => {
                    // The caller has missed the bookmark of the first response.
                    bookmark::advance();
                    response.headers_mut().insert(REPLAYED, HeaderValue::from_static("true"));
                    return Ok(Ok(response));
                }
            }
        }
        Ok(Err(still_running()))
    }

    /// Refuses a key whose caller may act for several tenants.
    fn require_tenant(&self, db: &Db) -> db::Result<()> {
        let is_unstated = self.key.as_ref().is_some_and(|key| key.tenant == CallerTenant::Unstated);
        if is_unstated && db.has_tenants() {
            let reason = "a member of two tenants could get the other's recorded answer; give the \
                          principal a type of your own, and implement `CallerId::caller_tenant`";
            return Err(db::Error::Unsupported(reason.to_owned()));
        }
        Ok(())
    }

    /// Claims the key, runs the method and records its answer, all in the transaction `db`.
    async fn attempt(
        &self,
        db: Db,
        work: &mut Work<'_>,
        lasting: &Arc<Lasting>,
    ) -> Result<Response, Undo> {
        if let Some(key) = &self.key {
            db.await_session().await?;
            match tokio::time::timeout(CLAIM_TIMEOUT, key.claim(&db)).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => return Err(Undo::of_failed_claim(error)),
                Err(_elapsed) => return Err(Undo::Running),
            }
        }

        let work = LASTING.scope(Arc::clone(lasting), work);
        // The savepoint undoes the work of a method that fails, but keeps the key for its error.
        let result = db.transaction(|db| async move {
            db.adopt(work).await.map_err(|error| Undo::Failed(Box::new(error.into_response())))
        });
        let (result, tenants) = Db::with_used_tenants(result).await;
        let is_undone = result.is_err();
        let response = match result {
            Err(Undo::Failed(response)) => {
                // After a deadlock or a lost connection, the error isn't the method's own.
                db.ping().await?;
                if is_transient(response.status()) {
                    // This response isn't recorded, so only lasting writes need a commit.
                    let has_lasting_writes = lasting.write(&db).await?;
                    if !has_lasting_writes {
                        return Err(Undo::Failed(response));
                    }
                    if let Some(key) = &self.key {
                        key.release(&db).await?;
                    }
                    return Ok(*response);
                }
                match self.policy.envelope {
                    Some(format) => format.apply(*response),
                    None => *response,
                }
            }
            other => status::apply(other?),
        };
        lasting.write(&db).await?;

        let Some(key) = &self.key else { return Ok(response) };
        // Without a sync, the method's own statements may be the first to show the tenants.
        self.require_tenant(&db)?;
        let (head, body) = response.into_parts();
        let body = body.collect().await.map_err(db::Error::Other)?.to_bytes();
        if body.len() > MAX_ANSWER {
            return Err(answer_too_large(self.policy.route.name, body.len()).into());
        }
        let response = http::Response::from_parts(head, body);
        key.complete(&db, &response, is_undone, self.policy.keep, tenants).await?;
        Ok(response.map(Into::into))
    }
}

fn answer_too_large(method: &str, size: usize) -> db::Error {
    db::Error::Unsupported(format!(
        "the answer of `{method}` has {size} bytes, but `#[idempotency_key]` records at most \
         1 MiB; its work was rolled back. Return an id instead"
    ))
}

fn still_running() -> Rejection {
    let detail = "a request with this `Idempotency-Key` is still running; repeat it later";
    retry_later(Problem::new(409).with_code("idempotency_key_in_use").with_detail(detail))
}

fn reused() -> Rejection {
    let detail = "this `Idempotency-Key` was used for another request; send a new key";
    Problem::new(422).with_code("idempotency_key_reused").with_detail(detail).into()
}

fn retry_later(problem: Problem) -> Rejection {
    Rejection::with_headers(problem, HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from(1))]))
}

/// Answers a failure of the transaction. A 503 makes clients repeat the request, which is safe
/// with a key even if the commit took effect.
fn failed(error: &db::Error, key: Option<&Key>) -> Rejection {
    use db::Error::{Aborted, Connection, Deadlock, LockTimeout, PoolTimeout, ReadOnly, Timeout};
    match error {
        Aborted
        | Connection(_)
        | Deadlock
        | LockTimeout
        | PoolTimeout
        | ReadOnly
        | Timeout
        | db::Error::Unconfirmed => {
            tracing::warn!(%error, "the transaction of a method with `#[idempotency_key]` failed");
            if key.is_none() && matches!(error, db::Error::Unconfirmed) {
                let detail = "the request may have taken effect; check that before you repeat it";
                return Problem::new(503).with_detail(detail).into();
            }
            retry_later(Problem::new(503).with_detail("the transaction failed; repeat the request"))
        }
        _ => Problem::internal(error).into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_outcome_without_a_key_invites_no_repeat() {
        let invites =
            |error| failed(&error, None).into_response().headers().contains_key(RETRY_AFTER);
        assert_eq!([db::Error::Deadlock, db::Error::Unconfirmed].map(invites), [true, false]);
    }
}
