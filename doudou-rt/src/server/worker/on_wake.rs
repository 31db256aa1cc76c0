//! Polls a future only after it has been woken.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use futures_util::task::AtomicWaker;

struct Signal {
    is_woken: AtomicBool,
    task: AtomicWaker,
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.task.wake();
    }
}

/// Waits for a rare event beside a frequent one. `select!` alone polls all branches whenever one of
/// them is woken.
pub(crate) async fn on_wake<F: Future>(future: F) -> F::Output {
    let signal = Arc::new(Signal { is_woken: AtomicBool::new(true), task: AtomicWaker::new() });
    let waker = Waker::from(signal.clone());
    let mut future = pin!(future);
    poll_fn(|context| {
        signal.task.register(context.waker());
        if !signal.is_woken.swap(false, Ordering::Acquire) {
            return Poll::Pending;
        }
        future.as_mut().poll(&mut Context::from_waker(&waker))
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn a_future_is_polled_once_per_wake() {
        let wakers = RefCell::new(Vec::new());
        let mut future = pin!(on_wake(poll_fn(|context| {
            wakers.borrow_mut().push(context.waker().clone());
            Poll::<()>::Pending
        })));
        for polls in 1..3 {
            (0..5).for_each(|_| assert!(future.as_mut().now_or_never().is_none()));
            assert_eq!(wakers.borrow().len(), polls);
            wakers.borrow()[0].wake_by_ref();
        }
    }
}
