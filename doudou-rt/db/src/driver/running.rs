//! Keeps the connection of a statement whose caller has gone.
//!
//! A driver's future can't be resumed once it is dropped, so here it owns its connection and
//! outlives its caller. The statement gets a moment to end, and is then cancelled. The connection
//! returns only after the server has confirmed the cancellation and answered one more round trip,
//! so the cancellation can't hit the statement of another caller.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::physical::{Attempt, Cancel, Damage, Failure, PhysicalConnection, Step};
use super::pool::Place;

/// The time that a statement gets to end, before and after each cancellation.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(100);
/// The same for one that can't be cancelled, and would cost its session.
const LONG_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// The time after which a statement that was cancelled loses its session.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(3);
/// The time after which the rollback of a dropped transaction is stopped like a statement.
const ROLLBACK_TIMEOUT: Duration = Duration::from_secs(2);

tokio::task_local! {
    /// Makes a [`Running`] statement give up its connection. A channel would allocate for each.
    static ABANDON: ();
}

/// The connection of a statement, with its result unless it was abandoned.
type Ended<T> = (Box<dyn PhysicalConnection>, Option<Result<T, Failure>>);

/// A running statement that owns its connection, and that connection's place in the pool.
pub(super) struct Running<T> {
    pub(super) work: BoxFuture<'static, Ended<T>>,
    canceller: Option<Arc<dyn Cancel>>,
    pub(super) place: Place,
}

impl<T: Send + 'static> Running<T> {
    pub(super) fn new(
        mut physical: Box<dyn PhysicalConnection>,
        place: Place,
        may_cancel: bool,
        work: impl FnOnce(&mut dyn PhysicalConnection) -> Attempt<'_, T> + Send + 'static,
    ) -> Self {
        let canceller = if may_cancel { physical.canceller() } else { None };
        let work = Box::pin(async move {
            let mut attempt = work(&mut *physical);
            let result = poll_fn(move |context| match attempt.as_mut().poll(context) {
                Poll::Pending if ABANDON.try_with(|()| ()).is_ok() => Poll::Ready(None),
                poll => poll.map(Some),
            })
            .await;
            (physical, result)
        });
        Self { work, canceller, place }
    }

    /// Ends the statement and its transaction, and returns the connection to the pool.
    ///
    /// `is_undone` is given after a timeout. The statement then gets no more time, and the channel
    /// reports whether the statement is known to have no effect.
    pub(super) async fn recover(self, is_undone: Option<oneshot::Sender<bool>>) {
        let Self { mut work, canceller, place } = self;
        let has_timed_out = is_undone.is_some();

        // Let the statement end by itself, or else cancel it, or else abandon it.
        let mut ended = None;
        if !has_timed_out {
            let time = if canceller.is_some() { DRAIN_TIMEOUT } else { LONG_DRAIN_TIMEOUT };
            ended = timeout(time, &mut work).await.ok();
        }
        if ended.is_none()
            && let Some(canceller) = &canceller
        {
            // A cancellation is lost if it arrives between the round trips of a statement, so it is
            // repeated until the statement ends or the server fails to confirm one.
            let cancel = async {
                while ended.is_none() && place.pool.cancel(&**canceller).await != Some(false) {
                    ended = timeout(DRAIN_TIMEOUT, &mut work).await.ok();
                }
            };
            let _ = timeout(CANCEL_TIMEOUT, cancel).await;
        }
        // An unconfirmed cancellation may still arrive.
        let is_settled = ended.is_some() || canceller.is_none();
        let (physical, result) = match ended {
            Some(ended) => ended,
            None => ABANDON.scope((), work).await,
        };

        let damage = match result {
            Some(result) => result.err().map(|failure| failure.damage),
            // An abandoned statement leaves its connection in an unknown state.
            None => Some(Damage::Connection),
        };
        let is_lost = damage == Some(Damage::Connection);
        if let Some(is_undone) = is_undone {
            let has_no_effect = if is_lost { !physical.may_commit() } else { damage.is_some() };
            let _ = is_undone.send(has_no_effect);
        }

        if is_settled && !is_lost {
            roll_back(physical, place).await;
        } else {
            stop(physical, place).await;
        }
    }
}

/// Returns a connection to the pool, after ending any transaction.
pub(super) async fn roll_back(mut physical: Box<dyn PhysicalConnection>, place: Place) {
    match timeout(ROLLBACK_TIMEOUT, physical.control(Step::Rollback)).await {
        Ok(Ok(())) => place.release(physical, Handle::current()),
        _ => stop(physical, place).await,
    }
}

/// Begins to stop a connection. The future keeps its place until the database has done so.
pub(super) fn stop(
    physical: Box<dyn PhysicalConnection>,
    place: Place,
) -> impl Future<Output = ()> {
    let stopping = physical.stop();
    async move {
        // The replacement may need the last session that the server allows.
        place.pool.close_spare(Duration::ZERO);
        if let Some(physical) = stopping.await {
            place.release(physical, Handle::current());
        }
    }
}
