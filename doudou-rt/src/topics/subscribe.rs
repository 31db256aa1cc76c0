//! Connects the stream of a topic to the jobs that handle its events.

use std::sync::Arc;

use doudou_jobs::Job;
use doudou_jobs::topics::{Delivery, Halt, Subscription};
use futures_util::{FutureExt as _, StreamExt as _, stream};

use crate::body::events::{Item, TopicEntry};
use crate::error::Chain;
use crate::{Error, EventStream, Problem, StreamError};

/// Subscribes to a topic of this service or of another one. Pass the result to `Server::jobs`.
///
/// `open` returns the result of [`Topic::stream_all`](super::Topic::stream_all) after an id, directly
/// or through a client. `handle` returns the job for an event, or `None` to ignore it. Each event
/// becomes exactly one job, with the event's key and trace. So a job with a `Db` parameter has its
/// effect once, and the jobs of one method run in order per key.
///
/// `name` identifies the subscription's position. It must stay the same in all releases, and differ
/// from that of any other subscription in the database.
///
/// ```no_run
/// # use doudou_rt::{Result, Server, Service, db::Db, topics::{Topic, subscribe}};
/// const SALES: Topic<String> = Topic::new("shop.sales");
///
/// #[doudou_rt::jobs]
/// pub trait Ranking {
///     async fn count(&self, db: Db, title: String) -> Result<()>;
/// }
///
/// # async fn run(db: Db, api: impl Service, app: impl Ranking) -> Result<()> {
/// let events = db.clone();
/// let open = move |after| {
///     let db = events.clone();
///     async move { SALES.stream_all(&db, after).await }
/// };
/// let worker = subscribe("shop.ranking", open, RankingJobs::count);
/// Server::new(api).jobs(worker, db.clone()).jobs(RankingWorker::new(app), db).run().await?;
/// # Ok(())
/// # }
/// ```
///
/// # Delivery
///
/// A subscription acts as a consumer group: its instances share the events, and every subscription
/// with another name gets them too. Each event becomes a job with the event's key, and with the
/// request id and trace of its publisher. The job acknowledges the event by returning `Ok`. If it
/// fails permanently, the next job of its key runs.
///
/// One instance of the subscriber reads the stream. It enqueues the jobs and saves its position in
/// the stream in one transaction.
///
/// A new subscription receives the events that are published after it first starts. That moment is
/// only as exact as the clocks of the two databases agree. With `.from_oldest()`, it also receives
/// all older events that are still stored.
///
/// # Monitoring
///
/// The page `/go-doudou/jobs` shows each subscription's lag, and its current problem if it has one.
/// Set an alert for `subscription_lag_seconds` above 60. Values up to 10 are normal, even for an
/// idle subscription.
///
/// | Problem | What the subscription does |
/// |---|---|
/// | The publisher is down. | It keeps reconnecting, and then continues where it stopped. |
/// | An event can't be deserialised. | It stops until you deploy a version that can read the event. It never skips an event by itself. |
/// | The events that it needs next have expired, or the publisher's database was restored from a backup. | It stops until you press "Skip the lost events" on the page. After a restore, it may then receive the events from just before the backup a second time. |
pub fn subscribe<T, E, F, J>(
    name: &str,
    open: impl Fn(Option<String>) -> F + Send + Sync + 'static,
    handle: impl Fn(T) -> J + Send + Sync + 'static,
) -> Subscription
where
    T: Send + 'static,
    E: Refusal,
    F: Future<Output = Result<EventStream<T>, E>> + Send + 'static,
    J: Into<Option<Job>>,
{
    let handle = Arc::new(handle);
    Subscription::new(name, move |after| {
        let handle = Arc::clone(&handle);
        let deliveries = open(Some(after)).map(move |opened| match opened {
            Err(error) => stream::iter([Err(error.into_halt())]).left_stream(),
            Ok(mut events) => {
                let items = stream::poll_fn(move |context| events.poll_item(context));
                let deliveries = items.filter_map(move |item| {
                    let result = delivery(item, |event| handle(event).into());
                    std::future::ready(result.transpose())
                });
                deliveries.right_stream()
            }
        });
        Box::pin(deliveries.flatten_stream())
    })
}

/// Returns the delivery for an item, or `None` for the first position of a response.
fn delivery<T>(
    item: Result<Item<T>, StreamError>,
    handle: impl FnOnce(T) -> Option<Job>,
) -> Result<Option<Delivery>, Halt> {
    let Item { value, source } = item.map_err(|error| of_stream_error(&error))?;
    match source.map(|source| *source) {
        Some(TopicEntry { id, origin: Some(origin), .. }) => {
            Ok(Some(Delivery { id, origin, job: value.and_then(handle) }))
        }
        _ if value.is_none() => Ok(None),
        _ => Err(halt("the method must return the result of `Topic::stream_all`".to_owned())),
    }
}

fn halt(problem: String) -> Halt {
    Halt { problem, is_gone: false }
}

fn of_stream_error(error: &StreamError) -> Halt {
    match error {
        StreamError::Problem(problem) => of_problem(problem),
        // Report only the column, because serde's message may quote a value.
        StreamError::Decode(error) => halt(format!(
            "this version can't read the next event, from column {} on; release one that can",
            error.column()
        )),
        StreamError::Broken(_) => halt(error.to_string()),
    }
}

fn of_problem(problem: &Problem) -> Halt {
    Halt { problem: problem.to_string(), is_gone: problem.status == 410 }
}

/// The error of opening a stream: that of a topic, or of a client.
pub trait Refusal {
    #[doc(hidden)]
    fn into_halt(self) -> Halt;
}

impl Refusal for Error {
    fn into_halt(self) -> Halt {
        Halt { is_gone: self.status() == 410, problem: Chain(self.as_std()).to_string() }
    }
}

#[cfg(feature = "client")]
impl<E: crate::ProblemType + std::fmt::Display> Refusal for crate::client::ClientError<E> {
    fn into_halt(self) -> Halt {
        let is_gone = self.status().is_some_and(|status| status == 410);
        Halt { is_gone, problem: self.to_string() }
    }
}
