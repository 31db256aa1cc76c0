//! Combines two providers.

use std::fmt;
use std::sync::Arc;

use tokio::sync::watch;

use super::watched::{Publisher, Watched};
use super::{Discover, Endpoint, Endpoints};

/// Uses the endpoints of `first`, or those of `second` while `first` has none.
///
/// ```
/// # mod doudou_rt { pub use doudou_cluster as registry; }
/// use doudou_rt::registry::discover::first_of;
/// use doudou_rt::registry::{Registry, StaticList};
///
/// let cluster = Registry::new();
/// let users = first_of(cluster, StaticList::new(["http://users.example:6060"])?);
/// # Ok::<(), doudou_rt::registry::ListError>(())
/// ```
pub fn first_of(first: impl Discover, second: impl Discover) -> Combined {
    Combined::new("first_of", take_first, Arc::new(first), Arc::new(second))
}

/// Merges the endpoints of two providers. For equal base URLs, the endpoint of `first` wins.
pub fn union(first: impl Discover, second: impl Discover) -> Combined {
    Combined::new("union", take_both, Arc::new(first), Arc::new(second))
}

/// Computes the combined endpoints from those of the first and the second provider.
type Rule = fn(&[Endpoint], &[Endpoint]) -> Vec<Endpoint>;

/// The provider returned by [`first_of`] and [`union`].
///
/// Endpoints are unknown until both providers have reported or one has an endpoint. Watching needs
/// a tokio runtime; without one, it logs an error and reports no endpoints.
pub struct Combined {
    name: &'static str,
    rule: Rule,
    first: Arc<dyn Discover>,
    second: Arc<dyn Discover>,
    watched: Watched,
}

impl Combined {
    fn new(
        name: &'static str,
        rule: Rule,
        first: Arc<dyn Discover>,
        second: Arc<dyn Discover>,
    ) -> Self {
        Self { name, rule, first, second, watched: Watched::default() }
    }
}

impl Discover for Combined {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.watched.watch(name_for(self, service), |service, publisher| {
            let watch = |provider: &dyn Discover| provider.watch(&name_for(provider, &service));
            combine(self.rule, watch(&*self.first), watch(&*self.second), publisher)
        })
    }

    fn is_case_sensitive(&self) -> bool {
        self.first.is_case_sensitive() || self.second.is_case_sensitive()
    }
}

fn name_for(provider: &dyn Discover, service: &str) -> String {
    if provider.is_case_sensitive() { service.to_owned() } else { service.to_ascii_lowercase() }
}

impl fmt::Debug for Combined {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple(self.name).field(&self.first).field(&self.second).finish()
    }
}

/// Publishes the result of `rule` whenever a provider reports a change. Never returns.
pub(super) async fn combine(
    rule: Rule,
    mut first: watch::Receiver<Endpoints>,
    mut second: watch::Receiver<Endpoints>,
    publisher: Publisher,
) {
    let mut first_open = true;
    let mut second_open = true;
    let mut has_published = false;
    loop {
        let of_first = first.borrow_and_update().clone();
        let of_second = second.borrow_and_update().clone();
        let combined = rule(known(&of_first), known(&of_second));
        // An empty list makes calls fail, so at first it waits until both providers have reported.
        let both_reported = of_first != Endpoints::Unknown && of_second != Endpoints::Unknown;
        if has_published || both_reported || !combined.is_empty() {
            has_published = true;
            publisher.publish(combined);
        }

        tokio::select! {
            changed = first.changed(), if first_open => first_open = changed.is_ok(),
            changed = second.changed(), if second_open => second_open = changed.is_ok(),
            // Both providers are gone. Keep the last endpoints.
            else => return std::future::pending().await,
        }
    }
}

fn known(endpoints: &Endpoints) -> &[Endpoint] {
    match endpoints {
        Endpoints::Known(known) => known,
        Endpoints::Unknown => &[],
    }
}

fn take_first(first: &[Endpoint], second: &[Endpoint]) -> Vec<Endpoint> {
    if first.is_empty() { second.to_vec() } else { first.to_vec() }
}

pub(super) fn take_both(first: &[Endpoint], second: &[Endpoint]) -> Vec<Endpoint> {
    let is_new =
        |endpoint: &&Endpoint| !first.iter().any(|known| known.base_url == endpoint.base_url);
    first.iter().chain(second.iter().filter(is_new)).cloned().collect()
}

#[cfg(test)]
#[cfg(feature = "test-util")]
mod tests {
    use std::time::Duration;

    use super::*;

    /// A provider controlled by the test.
    #[derive(Debug, Clone, Default)]
    struct Manual(watch::Sender<Endpoints>);

    impl Manual {
        fn set(&self, urls: &[&str]) {
            let endpoints = urls.iter().map(|url| Endpoint::new(url));
            self.0.send_replace(Endpoints::Known(endpoints.collect()));
        }
    }

    impl Discover for Manual {
        fn watch(&self, _: &str) -> watch::Receiver<Endpoints> {
            self.0.subscribe()
        }
    }

    /// Lists the name that it is asked for.
    #[derive(Debug)]
    struct Echo {
        is_case_sensitive: bool,
    }

    impl Discover for Echo {
        fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
            watch::channel(Endpoints::Known([Endpoint::new(service)].into())).1
        }

        fn is_case_sensitive(&self) -> bool {
            self.is_case_sensitive
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_case_sensitive_provider_gets_the_name_as_written() {
        let sensitive = first_of(Arc::new(Echo { is_case_sensitive: true }), Manual::default());
        let both = union(sensitive, Echo { is_case_sensitive: false });
        assert_eq!(
            seen(&both.watch("orderService")).await.unwrap(),
            ["orderService", "orderservice"]
        );
    }

    async fn seen(receiver: &watch::Receiver<Endpoints>) -> Option<Vec<String>> {
        tokio::time::sleep(Duration::from_millis(10)).await;
        match &*receiver.borrow() {
            Endpoints::Known(all) => {
                Some(all.iter().map(|endpoint| endpoint.base_url.to_string()).collect())
            }
            Endpoints::Unknown => None,
        }
    }

    fn urls(urls: &[&str]) -> Option<Vec<String>> {
        Some(urls.iter().map(|url| (*url).to_owned()).collect())
    }

    #[tokio::test(start_paused = true)]
    async fn first_of_falls_back_while_the_first_provider_is_empty() {
        let first = Manual::default();
        let second = Manual::default();
        let receiver = first_of(first.clone(), second.clone()).watch("users");
        assert_eq!(seen(&receiver).await, None);
        first.set(&[]);
        assert_eq!(seen(&receiver).await, None);
        second.set(&["http://b"]);
        assert_eq!(seen(&receiver).await, urls(&["http://b"]));
        first.set(&["http://a"]);
        assert_eq!(seen(&receiver).await, urls(&["http://a"]));
        first.set(&[]);
        assert_eq!(seen(&receiver).await, urls(&["http://b"]));
        second.set(&[]);
        assert_eq!(seen(&receiver).await, urls(&[]));
    }

    #[tokio::test(start_paused = true)]
    async fn union_merges_and_deduplicates_endpoints() {
        let first = Manual::default();
        let second = Manual::default();
        let receiver = union(first.clone(), second.clone()).watch("users");
        second.set(&["http://b", "http://a"]);
        assert_eq!(seen(&receiver).await, urls(&["http://a", "http://b"]));
        let named = Endpoint { id: "z".into(), ..Endpoint::new("http://a") };
        first.0.send_replace(Endpoints::Known([named].into()));
        assert_eq!(seen(&receiver).await, urls(&["http://b", "http://a"]));
        second.set(&[]);
        assert_eq!(seen(&receiver).await, urls(&["http://a"]));
    }

    #[tokio::test(start_paused = true)]
    async fn union_keeps_the_last_endpoints_and_stops_when_unwatched() {
        let first = Manual::default();
        let second = Manual::default();
        let combined = union(first.clone(), second.clone());
        assert!(format!("{combined:?}").starts_with("union(Manual"));
        let receiver = combined.watch("users");
        first.set(&["http://a"]);
        drop((combined, first));
        assert_eq!(seen(&receiver).await, urls(&["http://a"]));
        second.set(&["http://b"]);
        assert_eq!(seen(&receiver).await, urls(&["http://a", "http://b"]));
        assert_eq!(second.0.receiver_count(), 1);
        drop(receiver);
        tokio::time::sleep(Duration::from_millis(10)).await;
        assert_eq!(second.0.receiver_count(), 0);
    }
}
