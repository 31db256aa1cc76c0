//! Lets an *abandoned* write, whose caller has left, finish before newer ones begin. A newer write
//! may be that caller's next, which the older one would otherwise undo.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::pin;
use std::task::Waker;
use std::time::Duration;

use tokio::time::sleep;

use super::ticket::Flow;

/// The time after its wait for which a request keeps its precedence. It may be stuck, or even wait
/// for a newer write.
const PRECEDENCE_GRACE_PERIOD: Duration = Duration::from_secs(1);

tokio::task_local! {
    /// The guards of the barriers that an abandoned request has raised.
    static KEPT: RefCell<Vec<Box<dyn Send>>>;
}

thread_local! {
    pub(super) static WAITER: Cell<Option<Waker>> = const { Cell::new(None) };
}

/// Returns the waker of a write that has waited in the poll which has just ended on this thread.
/// Inside a combinator such as `buffered`, waking its task wouldn't poll the write again.
pub fn take_waiter() -> Option<Waker> {
    WAITER.take()
}

/// Holds back the writes of a tenant that come after a waiter.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Barrier {
    pub(super) tenant: u32,
    /// The id of the last waiter that may pass.
    pub(super) after: u64,
    /// The id of the abandoned waiter.
    pub(super) owner: u64,
}

#[derive(Default)]
pub(super) struct Barriers(pub(super) BTreeSet<Barrier>);

impl Barriers {
    /// Whether a waiter is held back. One that holds a connection isn't, because it might deadlock.
    #[inline]
    pub(super) fn block(&self, flow: Flow, id: u64) -> bool {
        if self.0.is_empty() || !flow.writes() || flow.is_nested || flow.is_abandoned {
            return false;
        }
        // Barriers are sorted by tenant and then by `after`, so this range has those of the flow's
        // tenant with `after < id`.
        let start = Barrier { tenant: flow.tenant, after: 0, owner: 0 };
        let end = Barrier { after: id, ..start };
        self.0.range(start..end).next().is_some()
    }
}

/// Keeps the guard of a barrier for the request's further statements.
pub(super) fn keep(guard: impl Send + 'static) {
    let _ = KEPT.try_with(|kept| kept.borrow_mut().push(Box::new(guard)));
}

/// Runs the rest of a request whose ticket says that it is abandoned.
pub async fn finish_abandoned<F: Future>(work: F) -> F::Output {
    let mut work = pin!(work);
    let mut grace_timer = None;
    let rest = poll_fn(|context| {
        let poll = work.as_mut().poll(context);
        let has_barriers = KEPT.with(|kept| !kept.borrow().is_empty());
        if has_barriers {
            let timer = grace_timer.get_or_insert_with(|| Box::pin(sleep(PRECEDENCE_GRACE_PERIOD)));
            if timer.as_mut().poll(context).is_ready() {
                // Dropping the guards lifts the barriers.
                drop(KEPT.with(RefCell::take));
            }
        }
        poll
    });
    KEPT.scope(RefCell::default(), rest).await
}
