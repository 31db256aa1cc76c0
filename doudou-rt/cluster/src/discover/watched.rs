//! Runs one background task per watched service.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::runtime::Handle;
use tokio::sync::watch;

use super::{Endpoint, Endpoints};
use crate::TARGET;

/// Publishers by service name. Clones share the same state.
#[derive(Debug, Clone, Default)]
pub(super) struct Watched(Arc<Mutex<HashMap<String, Publisher>>>);

impl Watched {
    /// Subscribes to a service by its case-sensitive name. The first subscriber spawns `work`,
    /// which is cancelled when the last one is dropped.
    pub(super) fn watch<F>(
        &self,
        service: String,
        work: impl FnOnce(String, Publisher) -> F,
    ) -> watch::Receiver<Endpoints>
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let mut watched = self.lock();
        if let Some(publisher) = watched.get(&service) {
            return publisher.0.subscribe();
        }
        let publisher = Publisher(watch::Sender::default());
        let receiver = publisher.0.subscribe();
        let Ok(runtime) = Handle::try_current() else {
            tracing::error!(
                target: TARGET,
                service,
                "service discovery needs a tokio runtime; create the client inside one"
            );
            publisher.publish(Vec::new());
            return receiver;
        };
        watched.insert(service.clone(), publisher.clone());
        let work = work(service.clone(), publisher.clone());
        runtime.spawn(self.clone().run(service, publisher, work));
        receiver
    }

    async fn run(self, service: String, publisher: Publisher, work: impl Future<Output = ()>) {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                () = &mut work => {
                    self.lock().remove(&service);
                    return;
                }
                () = publisher.0.closed() => {
                    let mut watched = self.lock();
                    // A new watcher may have subscribed before the lock was taken.
                    if publisher.0.is_closed() {
                        watched.remove(&service);
                        return;
                    }
                }
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Publisher>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Sends endpoint lists to the watchers of a service.
#[derive(Debug, Clone)]
pub(super) struct Publisher(watch::Sender<Endpoints>);

impl Publisher {
    /// Publishes the endpoints if they changed, ignoring order. Keeps the first of duplicate ids.
    pub(super) fn publish(&self, mut endpoints: Vec<Endpoint>) {
        endpoints.sort_by(|a, b| a.id.cmp(&b.id));
        endpoints.dedup_by(|a, b| a.id == b.id);
        let endpoints = Endpoints::Known(endpoints.into());
        self.0.send_if_modified(|known| {
            let is_new = *known != endpoints;
            *known = endpoints;
            is_new
        });
    }
}

#[cfg(test)]
#[cfg(feature = "test-util")]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use super::*;

    /// Counts running tasks.
    struct Working(Arc<AtomicUsize>);

    impl Working {
        fn new(count: &Arc<AtomicUsize>) -> Self {
            count.fetch_add(1, Ordering::SeqCst);
            Self(count.clone())
        }
    }

    impl Drop for Working {
        fn drop(&mut self) {
            self.0.fetch_sub(1, Ordering::SeqCst);
        }
    }

    fn watch(
        watched: &Watched,
        count: &Arc<AtomicUsize>,
        name: &str,
    ) -> watch::Receiver<Endpoints> {
        watched.watch(name.to_owned(), |_, publisher| {
            let working = Working::new(count);
            async move {
                let _working = working;
                publisher.publish(vec![Endpoint::new("http://a")]);
                std::future::pending::<()>().await;
            }
        })
    }

    #[tokio::test(start_paused = true)]
    async fn watchers_of_a_service_share_one_task_until_all_are_dropped() {
        let watched = Watched::default();
        let count = Arc::default();
        let mut first = watch(&watched, &count, "users");
        let second = watch(&watched, &count, "users");
        let other = watch(&watched, &count, "orders");
        assert_eq!(*second.borrow(), Endpoints::Unknown);
        first.changed().await.unwrap();
        assert_eq!(*first.borrow(), Endpoints::Known([Endpoint::new("http://a")].into()));
        assert_eq!(count.load(Ordering::SeqCst), 2);
        drop(first);
        tokio::time::sleep(Duration::from_secs(1)).await;
        assert_eq!(count.load(Ordering::SeqCst), 2);
        drop((second, other));
        tokio::time::sleep(Duration::from_secs(1)).await;
        assert_eq!(count.load(Ordering::SeqCst), 0);
        assert!(watched.lock().is_empty());
        let mut again = watch(&watched, &count, "users");
        again.changed().await.unwrap();
        assert_eq!(count.load(Ordering::SeqCst), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn watching_again_right_after_a_drop_receives_endpoints() {
        let watched = Watched::default();
        let count = Arc::default();
        for _ in 0..100 {
            drop(watch(&watched, &count, "users"));
            let mut again = watch(&watched, &count, "users");
            if *again.borrow() == Endpoints::Unknown {
                again.changed().await.unwrap();
            }
            drop(again);
            tokio::task::yield_now().await;
        }
    }

    #[test]
    fn watching_without_a_runtime_yields_no_endpoints() {
        let receiver = watch(&Watched::default(), &Arc::default(), "users");
        assert_eq!(*receiver.borrow(), Endpoints::Known([].into()));
    }

    #[tokio::test]
    async fn reordered_or_duplicate_endpoints_do_not_notify_watchers() {
        let publisher = Publisher(watch::Sender::default());
        let mut receiver = publisher.0.subscribe();
        let [a, b] = ["http://a", "http://b"].map(Endpoint::new);
        publisher.publish(vec![b.clone(), a.clone()]);
        assert!(receiver.has_changed().unwrap());
        receiver.mark_unchanged();
        publisher.publish(vec![a.clone(), b, a]);
        assert!(!receiver.has_changed().unwrap());
        publisher.publish(Vec::new());
        assert!(receiver.has_changed().unwrap());
    }
}
