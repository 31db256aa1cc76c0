//! Polls the sources of endpoints that cannot push changes.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::backoff::{Backoff, jittered};
use super::failures::{self, OutageReporter};
use super::last_known::LastKnown;
use super::watched::{Publisher, Watched};
use super::{BoxError, Discover, Endpoint, Endpoints, InvalidEndpoint};
use crate::{EndpointState, TARGET};

/// Default polling interval.
const DEFAULT_POLL_INTERVAL: Duration = Duration::from_secs(30);

/// Lower limit for a TTL of DNS.
const SHORTEST_TTL: Duration = Duration::from_secs(5);

/// Lower limit for the pause between two queries.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Initial retry delay.
const FIRST_RETRY_DELAY: Duration = Duration::from_secs(1);

/// The query that lists the endpoints of a service. [`Polled`] makes a provider of it.
pub trait Resolve: Send + Sync + fmt::Debug + 'static {
    /// The source's name in lower case, for logs, metrics and the overview.
    const PROVIDER: &'static str;

    /// Time after which a query counts as failed. Default: 10 s.
    const TIMEOUT: Duration = Duration::from_secs(10);

    /// Time for which a node is still called if it is missing after an outage, or from a list that
    /// [may be incomplete](Resolved::may_be_incomplete). Default: 20 s.
    const GRACE_PERIOD: Duration = Duration::from_secs(20);

    /// Data that one query of a service leaves for the next, such as the index of a long poll.
    type State: Default + Send;

    /// Queries the endpoints of a service, whose name is as the client wrote it. An error is logged
    /// and shown in the overview, so it must have no secret. Return [`AccessDenied`] if the source
    /// refuses the credentials.
    fn resolve(
        &self,
        service: &str,
        state: &mut Self::State,
    ) -> impl Future<Output = Result<Resolved, BoxError>> + Send;
}

/// The error of a query whose credentials the source has refused. Waiting wouldn't help, so calls
/// fail at once while no endpoint is known. After any other error, they wait for the first list.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct AccessDenied(String);

impl AccessDenied {
    /// Creates the error. The message must have no secret.
    #[must_use]
    pub fn new(message: String) -> Self {
        Self(message)
    }
}

/// The result of one query. Collect it from endpoints, or from results of [`Endpoint::at`]; invalid
/// entries are then logged and skipped.
#[derive(Debug)]
#[non_exhaustive]
pub struct Resolved {
    /// The listed endpoints. A base URL that is listed twice counts once, by its healthiest entry.
    pub endpoints: Vec<Endpoint>,
    /// Entries that are listed, but must get no calls. Unlike a missing node, they get no grace
    /// period. Default: none.
    pub excluded: Vec<Endpoint>,
    /// The pause before the next query, from 100 ms to the polling interval. Default: that
    /// interval.
    pub pause: Option<Duration>,
    /// Whether the source may have lost nodes that still run, so that missing ones get the grace
    /// period. Default: whether the list is empty.
    pub may_be_incomplete: bool,
    invalid: Vec<InvalidEndpoint>,
}

impl Resolved {
    /// Returns no endpoints. Calls fail meanwhile, so DNS is asked again as early as possible.
    pub(super) fn unknown_name() -> Self {
        Self::from_iter(None::<Endpoint>).with_ttl(Duration::ZERO)
    }

    pub(super) fn with_ttl(self, ttl: Duration) -> Self {
        Self { pause: Some(ttl.max(SHORTEST_TTL)), ..self }
    }
}

impl FromIterator<Endpoint> for Resolved {
    fn from_iter<I: IntoIterator<Item = Endpoint>>(endpoints: I) -> Self {
        endpoints.into_iter().map(Ok).collect()
    }
}

impl FromIterator<Result<Endpoint, InvalidEndpoint>> for Resolved {
    fn from_iter<I: IntoIterator<Item = Result<Endpoint, InvalidEndpoint>>>(entries: I) -> Self {
        let mut endpoints = Vec::new();
        let mut invalid = Vec::new();
        for entry in entries {
            match entry {
                Ok(endpoint) => endpoints.push(endpoint),
                Err(error) => invalid.push(error),
            }
        }
        let may_be_incomplete = endpoints.is_empty();
        Self { endpoints, excluded: Vec::new(), pause: None, may_be_incomplete, invalid }
    }
}

/// A provider that repeats a query for each watched service. Clones share their queries.
///
/// A failed query is retried with backoff, starting within a second, and clients keep the last
/// endpoints meanwhile. An outage is logged once, and is shown in the overview.
pub struct Polled<R> {
    source: Arc<R>,
    interval: Duration,
    watched: Watched,
}

impl<R: Resolve> Polled<R> {
    /// Creates a provider. It sends no query until a client watches a service.
    pub fn new(source: R) -> Self {
        Self {
            source: Arc::new(source),
            interval: DEFAULT_POLL_INTERVAL,
            watched: Watched::default(),
        }
    }

    /// Returns the value that was given to [`new`](Self::new).
    #[must_use]
    pub fn source(&self) -> &R {
        &self.source
    }

    /// Sets the polling interval, which is also the longest retry delay. Default: 30 s. Range: 1 s
    /// to a year.
    #[must_use]
    pub fn every(self, interval: Duration) -> Self {
        Self { interval: interval.clamp(Duration::from_secs(1), super::MAX_INTERVAL), ..self }
    }
}

/// Watching needs a tokio runtime. Without one, it logs an error and reports no endpoints.
impl<R: Resolve> Discover for Polled<R> {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.watched.watch(service.to_owned(), |service, publisher| {
            Poller::new(self, service, publisher).run()
        })
    }

    fn is_case_sensitive(&self) -> bool {
        true
    }
}

impl<R> Clone for Polled<R> {
    fn clone(&self) -> Self {
        Self { source: self.source.clone(), interval: self.interval, watched: self.watched.clone() }
    }
}

impl<R: fmt::Debug> fmt::Debug for Polled<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.source.fmt(f)
    }
}

/// The background task of one service.
struct Poller<R> {
    source: Arc<R>,
    interval: Duration,
    service: String,
    publisher: Publisher,
    known: LastKnown,
    backoff: Backoff,
    outage: OutageReporter,
    /// These two keep the same warning from being logged after each query.
    was_empty: bool,
    invalid: Vec<InvalidEndpoint>,
}

impl<R: Resolve> Poller<R> {
    fn new(polled: &Polled<R>, service: String, publisher: Publisher) -> Self {
        Self {
            source: polled.source.clone(),
            interval: polled.interval,
            outage: OutageReporter::of_discovery(R::PROVIDER, &service),
            service,
            publisher,
            known: LastKnown::new(R::GRACE_PERIOD.min(super::MAX_INTERVAL)),
            backoff: Backoff::new(FIRST_RETRY_DELAY, polled.interval),
            was_empty: false,
            invalid: Vec::new(),
        }
    }

    async fn run(mut self) {
        let mut state = R::State::default();
        loop {
            let query = timeout(R::TIMEOUT, self.source.resolve(&self.service, &mut state));
            let pause = match query.await {
                Ok(Ok(resolved)) => self.accept(resolved),
                Ok(Err(error)) if error.is::<AccessDenied>() => self.deny(error.to_string()),
                Ok(Err(error)) => self.fail(error.to_string()),
                Err(_) => self.fail("the query timed out".to_owned()),
            };
            sleep(pause).await;
        }
    }

    /// Publishes a result, and returns the pause before the next query.
    fn accept(&mut self, resolved: Resolved) -> Duration {
        let follows_outage = self.backoff.succeeded();
        self.known.extend_grace(self.outage.end());
        self.log(&resolved, follows_outage);
        self.was_empty = resolved.endpoints.is_empty();
        self.invalid = resolved.invalid;

        let nodes = healthiest_by_url(resolved.endpoints);
        let now = Instant::now();
        if follows_outage || resolved.may_be_incomplete {
            self.known.replace(nodes, now);
        } else {
            self.known.update(nodes);
        }
        for endpoint in &resolved.excluded {
            self.known.dismiss(&endpoint.base_url);
        }
        self.known.expire(now);
        self.publisher.publish(self.known.endpoints());

        let pause = resolved.pause.unwrap_or(self.interval);
        jittered(pause.clamp(MIN_POLL_INTERVAL, self.interval))
    }

    fn log(&self, resolved: &Resolved, follows_outage: bool) {
        let provider = R::PROVIDER;
        let service = &self.service;
        if follows_outage {
            tracing::info!(target: TARGET, provider, service, "service discovery recovered");
        }
        if resolved.endpoints.is_empty() && !self.was_empty {
            tracing::warn!(
                target: TARGET, provider, service, source = ?self.source,
                "no node of the service is listed; check its name and that a node is ready"
            );
        }
        for error in resolved.invalid.iter().filter(|error| !self.invalid.contains(error)) {
            failures::count(provider, "value");
            tracing::warn!(target: TARGET, provider, service, "skipping {error}");
        }
    }

    /// Reports a failed query, and returns the retry delay.
    fn fail(&mut self, error: String) -> Duration {
        failures::count(R::PROVIDER, "look_up");
        if !self.backoff.is_failing() {
            tracing::warn!(
                target: TARGET, provider = R::PROVIDER, service = self.service, error,
                "service discovery failed; keeping the last endpoints and retrying"
            );
        }
        self.outage.report(error);
        self.backoff.failed()
    }

    /// Like [`fail`](Self::fail), and ends the wait of calls for a first list.
    fn deny(&mut self, error: String) -> Duration {
        let delay = self.fail(error);
        self.publisher.publish(self.known.endpoints());
        delay
    }
}

/// Keeps one entry for each base URL, whatever their order. A registry lists an address twice if a
/// killed process has restarted under a new id.
fn healthiest_by_url(mut endpoints: Vec<Endpoint>) -> BTreeMap<String, Endpoint> {
    endpoints
        .sort_by_key(|endpoint| (health(endpoint.state), endpoint.weight, endpoint.id.clone()));
    let mut nodes = BTreeMap::new();
    for endpoint in endpoints {
        // A later entry is at least as healthy.
        nodes.insert(endpoint.base_url.to_string(), endpoint);
    }
    nodes
}

/// Ranks the states. A higher number is healthier.
fn health(state: EndpointState) -> u8 {
    match state {
        EndpointState::Draining => 0,
        EndpointState::Unready => 1,
        EndpointState::Suspect => 2,
        EndpointState::Alive => 3,
    }
}

#[cfg(test)]
#[cfg(feature = "test-util")]
mod tests {
    use std::sync::{Mutex, PoisonError};

    use super::*;
    use crate::discover::outages;

    /// A scripted source that records the time of each query.
    #[derive(Debug, Clone)]
    struct Scripted(Arc<Mutex<Script>>);

    #[derive(Debug)]
    struct Script {
        answer: Result<(Vec<&'static str>, Option<Duration>), &'static str>,
        hangs: bool,
        asked: Vec<Instant>,
    }

    impl Scripted {
        fn new() -> Self {
            Self(Arc::new(Mutex::new(Script { answer: Err("away"), hangs: false, asked: vec![] })))
        }

        fn change(&self, change: impl FnOnce(&mut Script)) {
            change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner));
        }

        fn answer(&self, urls: &[&'static str]) {
            self.change(|script| script.answer = Ok((urls.to_vec(), None)));
        }

        /// Returns the intervals between queries since the previous call.
        fn waits(&self) -> Vec<Duration> {
            let mut waits = Vec::new();
            self.change(|script| {
                waits = script.asked.windows(2).map(|pair| pair[1] - pair[0]).collect();
                script.asked.clear();
            });
            waits
        }
    }

    impl Resolve for Scripted {
        const PROVIDER: &'static str = "scripted";
        const GRACE_PERIOD: Duration = Duration::ZERO;
        type State = ();

        async fn resolve(&self, _service: &str, (): &mut ()) -> Result<Resolved, BoxError> {
            let (answer, hangs) = {
                let mut script = self.0.lock().unwrap_or_else(PoisonError::into_inner);
                script.asked.push(Instant::now());
                (script.answer.clone(), script.hangs)
            };
            if hangs {
                std::future::pending::<()>().await;
            }
            let (urls, valid) = answer?;
            let resolved: Resolved = urls.into_iter().map(Endpoint::new).collect();
            Ok(if let Some(ttl) = valid { resolved.with_ttl(ttl) } else { resolved })
        }
    }

    /// The same source with the default grace period. The node `leaving` is draining.
    #[derive(Debug)]
    struct WithGrace(Scripted);

    impl Resolve for WithGrace {
        const PROVIDER: &'static str = "with-grace";
        type State = ();

        async fn resolve(&self, service: &str, (): &mut ()) -> Result<Resolved, BoxError> {
            let mut resolved = self.0.resolve(service, &mut ()).await?;
            for endpoint in
                resolved.endpoints.iter_mut().filter(|endpoint| &*endpoint.id == "leaving")
            {
                endpoint.state = EndpointState::Draining;
            }
            Ok(resolved)
        }
    }

    /// Returns the endpoints after this many seconds. A suspect has a question mark.
    async fn seen_after(receiver: &watch::Receiver<Endpoints>, wait: u64) -> String {
        sleep(seconds(wait)).await;
        let Endpoints::Known(known) = receiver.borrow().clone() else { panic!("no list") };
        let shown = known.iter().map(|endpoint| match endpoint.state {
            EndpointState::Suspect => format!("{}?", endpoint.id),
            _ => endpoint.id.to_string(),
        });
        shown.collect::<Vec<_>>().join(" ")
    }

    #[tokio::test(start_paused = true)]
    async fn a_missing_node_goes_at_once_unless_the_list_is_empty() {
        let source = Scripted::new();
        let receiver = Polled::new(WithGrace(source.clone())).every(seconds(1)).watch("users");
        source.answer(&["a", "b", "c", "leaving"]);
        assert_eq!(seen_after(&receiver, 2).await, "a b c leaving");
        source.answer(&["a", "b", "leaving"]);
        assert_eq!(seen_after(&receiver, 2).await, "a b leaving");
        source.answer(&[]);
        assert_eq!(seen_after(&receiver, 2).await, "a? b?");
        source.answer(&["a"]);
        assert_eq!(seen_after(&receiver, 17).await, "a b?");
        assert_eq!(seen_after(&receiver, 4).await, "a");
    }

    #[tokio::test(start_paused = true)]
    async fn an_outage_is_reported_and_only_pauses_the_grace_period() {
        let cause = || {
            let is_own = |service: &Option<String>| service.as_deref() == Some("Flapping");
            let outage = outages().into_iter().find(|outage| is_own(&outage.service));
            outage.map(|outage| outage.cause.clone())
        };
        let source = Scripted::new();
        let receiver = Polled::new(WithGrace(source.clone())).every(seconds(1)).watch("Flapping");
        source.answer(&["a", "b"]);
        assert_eq!(seen_after(&receiver, 2).await, "a b");
        for during_outage in ["a b", "a b?"] {
            source.change(|script| script.answer = Err("away"));
            assert_eq!(seen_after(&receiver, 600).await, during_outage);
            assert_eq!(cause().unwrap(), "away");
            source.answer(&["a"]);
            assert_eq!(seen_after(&receiver, 9).await, "a b?");
            assert_eq!(cause(), None);
        }
        assert_eq!(seen_after(&receiver, 7).await, "a");
    }

    fn known(urls: &[&str]) -> Endpoints {
        Endpoints::Known(urls.iter().map(|url| Endpoint::new(url)).collect())
    }

    fn seconds(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[tokio::test(start_paused = true)]
    async fn the_longest_interval_is_a_year() {
        let source = Scripted::new();
        source.answer(&["http://a"]);
        let _receiver = Polled::new(source.clone()).every(Duration::MAX).watch("users");
        sleep(super::super::MAX_INTERVAL * 3 / 2).await;
        assert_eq!(source.waits().len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_service_that_appears_late_changes_fails_and_comes_back_is_followed() {
        let source = Scripted::new();
        let polled = Polled::new(source.clone());
        let mut receiver = polled.watch("users");
        sleep(seconds(120)).await;
        assert_eq!(*receiver.borrow(), Endpoints::Unknown);
        assert!(!receiver.has_changed().unwrap());

        source.answer(&["http://a", "http://b"]);
        timeout(seconds(31), receiver.changed()).await.unwrap().unwrap();
        assert_eq!(*receiver.borrow_and_update(), known(&["http://a", "http://b"]));

        // A different order is not a change.
        source.answer(&["http://b", "http://a"]);
        sleep(seconds(120)).await;
        assert!(!receiver.has_changed().unwrap());

        source.answer(&["http://c"]);
        timeout(seconds(34), receiver.changed()).await.unwrap().unwrap();
        assert_eq!(*receiver.borrow_and_update(), known(&["http://c"]));

        source.change(|script| script.answer = Err("away"));
        sleep(seconds(600)).await;
        assert!(!receiver.has_changed().unwrap());
        assert_eq!(*receiver.borrow(), known(&["http://c"]));

        source.answer(&[]);
        timeout(seconds(31), receiver.changed()).await.unwrap().unwrap();
        assert_eq!(*receiver.borrow_and_update(), known(&[]));
    }

    #[tokio::test(start_paused = true)]
    async fn polls_every_thirty_seconds_and_sooner_after_a_failure() {
        let source = Scripted::new();
        source.answer(&["http://a"]);
        let polled = Polled::new(source.clone());
        let _receiver = polled.watch("users");
        sleep(seconds(300)).await;
        let waits = source.waits();
        assert!(waits.len() >= 8, "{waits:?}");
        assert!(waits.iter().all(|wait| *wait >= seconds(30) && *wait <= seconds(34)), "{waits:?}");

        source.change(|script| script.answer = Err("away"));
        sleep(seconds(100)).await;
        let waits = source.waits();
        assert!(waits[0] <= seconds(1), "{waits:?}");
        assert!(waits.iter().all(|wait| *wait <= seconds(31)), "{waits:?}");
        assert!(waits.len() < 12, "{waits:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn the_poll_interval_follows_the_ttl_within_bounds() {
        for (said, shortest, longest) in [(0, 5, 6), (12, 12, 14), (3600, 30, 34)] {
            let source = Scripted::new();
            source.change(|script| script.answer = Ok((vec!["http://a"], Some(seconds(said)))));
            let polled = Polled::new(source.clone());
            let _receiver = polled.watch("users");
            sleep(seconds(200)).await;
            let waits = source.waits();
            let is_good = |wait: &Duration| *wait >= seconds(shortest) && *wait <= seconds(longest);
            assert!(waits.len() >= 4 && waits.iter().all(is_good), "{said}: {waits:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_that_does_not_come_is_a_failure() {
        let source = Scripted::new();
        source.answer(&["http://a"]);
        source.change(|script| script.hangs = true);
        let polled = Polled::new(source.clone());
        let mut receiver = polled.watch("users");
        sleep(seconds(5)).await;
        source.change(|script| script.hangs = false);
        timeout(seconds(7), receiver.changed()).await.unwrap().unwrap();
        assert_eq!(*receiver.borrow(), known(&["http://a"]));
    }

    #[tokio::test(start_paused = true)]
    async fn polling_stops_without_watchers() {
        let source = Scripted::new();
        source.answer(&["http://a"]);
        let polled = Polled::new(source.clone()).every(Duration::ZERO);
        let receiver = polled.watch("users");
        sleep(seconds(10)).await;
        assert!(source.waits().iter().all(|wait| *wait >= seconds(1)));
        // Watchers keep receiving updates after the provider is dropped.
        drop(polled);
        sleep(seconds(10)).await;
        assert!(source.waits().len() >= 8);
        drop(receiver);
        sleep(seconds(1)).await;
        source.waits();
        sleep(seconds(100)).await;
        source.change(|script| assert!(script.asked.is_empty()));
    }
}
