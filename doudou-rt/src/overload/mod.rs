//! Load shedding: helpers for handlers that compute, or that have side effects of their own.
//!
//! `GDD_LOAD_SHEDDING=on` or [`Server::load_shedding`](crate::Server::load_shedding) turns it on.
//! `docs/guides/overload.md` in the repository is the guide.
//!
#![doc = include_str!("overload.md")]

mod entrance;
mod response;

use std::num::NonZero;
use std::panic::resume_unwind;
use std::sync::{Arc, LazyLock};
use std::thread::available_parallelism;
use std::time::Duration;

use doudou_context::overload::{Flow, Queue, Resource, Ticket};
pub(crate) use entrance::Entrance;
#[cfg(feature = "client")]
pub(crate) use response::{HERE, MIDWAY, STARTED, X_HANDLER_BEGAN, X_OVERLOADED};
pub(crate) use response::{forbid_retry, mark_failure, shed};

use crate::context::Current;

/// Keeps the current request from being shed from now on. Outside of a request it does nothing.
///
/// Call it before a side effect that may take no wait, such as a message to a channel.
/// Database writes, calls of generated clients and [`spawn`](crate::spawn) need no such call.
pub fn run_to_completion() {
    Ticket::update(Ticket::add_effect);
}

/// Runs CPU-bound work like [`tokio::task::spawn_blocking`], but only one piece per core at a time.
///
/// The others wait in a fair queue, where their requests can be shed. Work that has begun goes on if
/// the future is dropped.
///
/// ```
/// # #[tokio::main] async fn main() {
/// let sum = doudou_rt::overload::compute(|| (1..=1000).sum::<u32>()).await;
/// assert_eq!(sum, 500_500);
/// # }
/// ```
///
/// # Panics
///
/// Panics if `work` does, and outside of a tokio runtime.
pub async fn compute<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    static CORES: LazyLock<Arc<Queue>> = LazyLock::new(|| {
        Queue::new(Resource::Cpu, available_parallelism().map_or(1, NonZero::get))
    });
    let flow = Flow::current(Current::get().tenant.as_deref());
    let permit = CORES.acquire(flow, Duration::MAX).await;
    let task = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        work()
    });
    match task.await {
        Ok(value) => value,
        Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
        // The runtime is ending, and drops this task next.
        Err(_) => std::future::pending().await,
    }
}
