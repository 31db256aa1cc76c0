//! Prometheus metrics of clients.
//!
//! Clients are independent of servers, so the metrics are process-wide.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Labels | Meaning |
//! |---|---|---|---|
//! | `gdd_client_requests_total` | counter | `service`, `outcome` | Calls, each counted once however often it was retried. The outcome is `success`, `refused` (an error status below 500), `failed` (a 5xx status), `broken` (no complete response), `timeout`, `no_node` (no endpoint is known), `busy` (a concurrency limit was reached) or `given_up` (the caller cancelled). |
//! | `gdd_client_attempts_total` | counter | `service`, `outcome` | Single attempts, including retries. The outcome is `answered`, `failed`, `broken`, `timeout`, `unreachable`, `untouched` (the node didn't process the request), `no_route` (its router answered 404 or 405) or `given_up`. |
//! | `gdd_client_request_seconds` | histogram | `service` | Duration of calls, including retries. |
//! | `gdd_client_in_flight` | gauge | `service` | Calls in progress. |
//! | `gdd_client_retries_total` | counter | `service` | Retried attempts. |
//! | `gdd_client_hedges_total` | counter | `service` | Hedged requests. |
//! | `gdd_client_budget_exhausted_total` | counter | `service` | Retries and hedged requests that were not sent because the retry budget was used up. |
//! | `gdd_client_nodes` | gauge | `service` | Known nodes. |
//! | `gdd_client_ejected_nodes` | gauge | `service` | Nodes that the circuit breaker has currently ejected after failures. |

use std::collections::HashSet;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};

use doudou_context::recording::{self, Kind};
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts,
    Registry,
};
use tokio::time::Instant;

use super::ClientError;
use super::failure::Failure;
use super::nodes::Nodes;
use crate::context::blame::{self, Dependency};
use crate::{Problem, metrics};

/// Maximum number of distinct `service` labels, in case a program generates names.
const MAX_SERVICES: usize = 100;

/// The label for services beyond the limit.
const OTHERS: &str = "others";

static FAMILIES: LazyLock<prometheus::Result<Families>> =
    LazyLock::new(|| Families::new(metrics::shared()));

struct Families {
    requests: IntCounterVec,
    attempts: IntCounterVec,
    retries: IntCounterVec,
    hedges: IntCounterVec,
    exhausted: IntCounterVec,
    in_flight: IntGaugeVec,
    seconds: HistogramVec,
    gauges: NodeGauges,
    services: Mutex<HashSet<String>>,
}

/// A client whose nodes the gauges count.
struct WatchedClient {
    /// The value of the label `service`.
    service: String,
    nodes: Weak<Nodes>,
}

/// Node gauges, computed at scrape time.
#[derive(Clone)]
struct NodeGauges {
    nodes: IntGaugeVec,
    ejected: IntGaugeVec,
    clients: Arc<Mutex<Vec<WatchedClient>>>,
}

impl NodeGauges {
    fn new() -> prometheus::Result<Self> {
        let nodes = Opts::new("gdd_client_nodes", "Nodes that clients know.");
        let ejected = "Nodes currently ejected after failures.";
        let ejected = Opts::new("gdd_client_ejected_nodes", ejected);
        Ok(Self {
            nodes: IntGaugeVec::new(nodes, &["service"])?,
            ejected: IntGaugeVec::new(ejected, &["service"])?,
            clients: Arc::default(),
        })
    }
}

impl Collector for NodeGauges {
    fn desc(&self) -> Vec<&Desc> {
        [self.nodes.desc(), self.ejected.desc()].concat()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let mut clients = self.clients.lock().unwrap_or_else(PoisonError::into_inner);
        self.nodes.reset();
        self.ejected.reset();
        // Add up the clients of each service, and forget those that were dropped.
        clients.retain(|WatchedClient { service, nodes }| {
            let Some(nodes) = nodes.upgrade() else { return false };
            let (total, ejected) = nodes.counts();
            self.nodes.with_label_values(&[service]).add(total as i64);
            self.ejected.with_label_values(&[service]).add(ejected as i64);
            true
        });
        [self.nodes.collect(), self.ejected.collect()].concat()
    }
}

/// Includes a client in the node gauges until it is dropped.
pub(super) fn watch(nodes: &Arc<Nodes>) {
    if let Ok(families) = &*FAMILIES {
        let service = nodes.service.to_ascii_lowercase();
        let service = families.label(&service).to_owned();
        let mut clients = families.gauges.clients.lock().unwrap_or_else(PoisonError::into_inner);
        // Prune here too, in case the metrics are never scraped.
        clients.retain(|client| client.nodes.strong_count() > 0);
        clients.push(WatchedClient { service, nodes: Arc::downgrade(nodes) });
    }
}

/// Returns the load-balanced clients of this process.
pub(super) fn clients() -> Vec<Arc<Nodes>> {
    let Ok(families) = &*FAMILIES else { return Vec::new() };
    let clients = families.gauges.clients.lock().unwrap_or_else(PoisonError::into_inner);
    clients.iter().filter_map(|client| client.nodes.upgrade()).collect()
}

impl Families {
    fn new(registry: &Registry) -> prometheus::Result<Self> {
        let counter = |name: &str, help: &str, labels: &[&str]| {
            let counter = IntCounterVec::new(Opts::new(name, help), labels)?;
            registry.register(Box::new(counter.clone()))?;
            Ok::<_, prometheus::Error>(counter)
        };
        let labels = &["service"];
        let outcomes = &["service", "outcome"];
        let requests = counter("gdd_client_requests_total", "Calls, by outcome.", outcomes)?;
        let attempts = counter("gdd_client_attempts_total", "Attempts, by outcome.", outcomes)?;
        let retries = counter("gdd_client_retries_total", "Retried attempts.", labels)?;
        let hedges = counter("gdd_client_hedges_total", "Hedged requests.", labels)?;
        let exhausted = counter(
            "gdd_client_budget_exhausted_total",
            "Retries and hedges denied by the retry budget.",
            labels,
        )?;
        let in_flight = Opts::new("gdd_client_in_flight", "Calls in flight.");
        let in_flight = IntGaugeVec::new(in_flight, labels)?;
        registry.register(Box::new(in_flight.clone()))?;
        let seconds = "Call duration, including retries.";
        let seconds = HistogramOpts::new("gdd_client_request_seconds", seconds);
        let seconds = HistogramVec::new(seconds, labels)?;
        registry.register(Box::new(seconds.clone()))?;
        let gauges = NodeGauges::new()?;
        registry.register(Box::new(gauges.clone()))?;
        let services = Mutex::default();
        Ok(Self {
            requests,
            attempts,
            retries,
            hedges,
            exhausted,
            in_flight,
            seconds,
            gauges,
            services,
        })
    }

    /// Returns the label for a service: its name, or [`OTHERS`] if there are too many names.
    fn label<'a>(&self, service: &'a str) -> &'a str {
        let mut services = self.services.lock().unwrap_or_else(PoisonError::into_inner);
        if services.contains(service) {
            return service;
        }
        if services.len() == MAX_SERVICES {
            return OTHERS;
        }
        services.insert(service.to_owned());
        service
    }
}

/// The `outcome` label of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CallResult {
    Success,
    Refused,
    Failed,
    Broken,
    TimedOut,
    NoNode,
    Busy,
    Cancelled,
}

impl CallResult {
    const ALL: [(Self, &str); 8] = [
        (Self::Success, "success"),
        (Self::Refused, "refused"),
        (Self::Failed, "failed"),
        (Self::Broken, "broken"),
        (Self::TimedOut, "timeout"),
        (Self::NoNode, "no_node"),
        (Self::Busy, "busy"),
        (Self::Cancelled, "given_up"),
    ];

    pub(super) fn of<T>(result: &Result<T, ClientError<Problem>>) -> Self {
        let Err(error) = result else { return Self::Success };
        if let Some(status) = error.answered() {
            return if status.is_server_error() { Self::Failed } else { Self::Refused };
        }
        match error.last() {
            ClientError::TimedOut { .. } => Self::TimedOut,
            ClientError::NoNode { .. } => Self::NoNode,
            ClientError::Busy { .. } => Self::Busy,
            _ => Self::Broken,
        }
    }
}

/// The `outcome` label of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AttemptResult {
    Answered,
    Failed,
    Broken,
    TimedOut,
    Unreachable,
    Unprocessed,
    NoRoute,
    Cancelled,
}

impl AttemptResult {
    const ALL: [(Self, &str); 8] = [
        (Self::Answered, "answered"),
        (Self::Failed, "failed"),
        (Self::Broken, "broken"),
        (Self::TimedOut, "timeout"),
        (Self::Unreachable, "unreachable"),
        (Self::Unprocessed, "untouched"),
        (Self::NoRoute, "no_route"),
        (Self::Cancelled, "given_up"),
    ];
}

impl From<Failure> for AttemptResult {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Unreachable => Self::Unreachable,
            Failure::Unprocessed => Self::Unprocessed,
            Failure::NoRoute => Self::NoRoute,
            Failure::Broken => Self::Broken,
            Failure::TimedOut => Self::TimedOut,
            Failure::Unavailable(_)
            | Failure::GatewayTimeout(_)
            | Failure::Shed { .. }
            | Failure::ShedFurtherOn => Self::Failed,
            Failure::TooMany(_) => Self::Answered,
        }
    }
}

/// The cached series of one service.
#[derive(Debug)]
pub(super) struct Metrics {
    service: String,
    requests: [IntCounter; CallResult::ALL.len()],
    attempts: [IntCounter; AttemptResult::ALL.len()],
    pub(super) retries: IntCounter,
    pub(super) hedges: IntCounter,
    pub(super) exhausted: IntCounter,
    in_flight: IntGauge,
    seconds: Histogram,
}

impl Metrics {
    /// Returns `None` only if the metrics could not be registered.
    pub(super) fn of(service: &str) -> Option<Self> {
        let families = FAMILIES.as_ref().ok()?;
        let service = service.to_ascii_lowercase();
        let service = families.label(&service);
        let request = |(_, outcome): (CallResult, &str)| {
            families.requests.with_label_values(&[service, outcome])
        };
        let attempt = |(_, outcome): (AttemptResult, &str)| {
            families.attempts.with_label_values(&[service, outcome])
        };
        let labels = &[service];
        Some(Self {
            service: service.to_owned(),
            requests: CallResult::ALL.map(request),
            attempts: AttemptResult::ALL.map(attempt),
            retries: families.retries.with_label_values(labels),
            hedges: families.hedges.with_label_values(labels),
            exhausted: families.exhausted.with_label_values(labels),
            in_flight: families.in_flight.with_label_values(labels),
            seconds: families.seconds.with_label_values(labels),
        })
    }

    /// Tells the calling request or job that the service has failed it.
    #[cold]
    fn blame(&self, outcome: CallResult, start: Instant) {
        blame::dependency(Dependency::service(&self.service));
        // Such a call has no attempt, and so no span yet.
        if outcome == CallResult::NoNode {
            let text = format!("CALL {}", self.service);
            recording::add(Kind::Call, &text, start.into_std(), start.elapsed(), false);
        }
    }

    pub(super) fn attempt(&self, outcome: AttemptResult) {
        self.attempts[outcome as usize].inc();
    }
}

/// Tracks an in-flight call. Dropping it without [`end`](Self::end) counts as a cancellation.
pub(super) struct InFlight<'a> {
    metrics: Option<&'a Metrics>,
    start: Instant,
    outcome: CallResult,
}

impl<'a> InFlight<'a> {
    pub(super) fn begin(metrics: Option<&'a Metrics>, start: Instant) -> Self {
        if let Some(metrics) = metrics {
            metrics.in_flight.inc();
        }
        Self { metrics, start, outcome: CallResult::Cancelled }
    }

    pub(super) fn end(mut self, outcome: CallResult) {
        self.outcome = outcome;
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        if let Some(metrics) = self.metrics {
            if !matches!(self.outcome, CallResult::Success | CallResult::Refused) {
                metrics.blame(self.outcome, self.start);
            }
            metrics.in_flight.dec();
            metrics.requests[self.outcome as usize].inc();
            metrics.seconds.observe(self.start.elapsed().as_secs_f64());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn result_discriminants_match_their_label_indexes() {
        for (index, (outcome, _)) in CallResult::ALL.into_iter().enumerate() {
            assert_eq!(outcome as usize, index);
        }
        for (index, (outcome, _)) in AttemptResult::ALL.into_iter().enumerate() {
            assert_eq!(outcome as usize, index);
        }
    }

    #[test]
    fn made_up_services_share_series() {
        let families = Families::new(&Registry::new()).unwrap();
        for index in 0..2 * MAX_SERVICES {
            let name = format!("service-{index}");
            let expected = if index < MAX_SERVICES { &*name } else { OTHERS };
            assert_eq!(families.label(&name), expected);
        }
        assert_eq!(families.label("service-7"), "service-7");
    }
}
