//! Tasks that belong to the request that started them.

use std::future::poll_fn;
use std::pin::pin;

use doudou_context::overload::Ticket;
use doudou_context::recording::Scope;
use tokio::task::JoinHandle;

use super::Current;

/// Starts a task like [`tokio::spawn`], as a part of the current request or job.
///
/// The task's log lines and calls have the request's id and trace, and its calls pass on the headers
/// of `GDD_PROPAGATE_HEADERS`. Its spans are recorded until the request is answered. It doesn't
/// inherit the deadline, because it may outlive the request. The request isn't
/// [shed](crate::overload) afterwards.
///
/// ```
/// # #[tokio::main] async fn main() {
/// doudou_rt::spawn(async { tracing::info!("the receipt was sent") });
/// # }
/// ```
///
/// # Panics
///
/// Panics outside of a tokio runtime.
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future<Output: Send + 'static> + Send + 'static,
{
    let mut ticket = Ticket::update(Ticket::fork);
    let mut current = Current { deadline: None, ..Current::get() };
    let mut scope = Scope::get();
    tokio::spawn(async move {
        let mut future = pin!(future);
        poll_fn(|context| {
            current.during(|| scope.during(|| ticket.during(|| future.as_mut().poll(context))))
        })
        .await
    })
}
