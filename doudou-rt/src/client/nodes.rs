//! The shared state of a load-balanced client.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use doudou_cluster::JoinState;
use doudou_cluster::discover::outages;
use futures_util::future::BoxFuture;
use http::header::{HeaderMap, HeaderValue};
use tokio::time::{Instant, timeout_at};

use super::balance::{Balancer, Coverage, NoNode, Pick, PickRequest};
use super::budget::{Budget, Retries};
use super::hedge::{Hedge, Latencies};
use super::metrics::Metrics;
use super::missing_routes::UnroutedCalls;
use super::pacing::Pacer;
use super::transport::Channel;
use super::{ClientError, exchange, timeouts};
use crate::Problem;
use crate::context::X_REQUEST_TIMEOUT;
use crate::registry::{Discover, Registry};

/// Timeout, retry and hedge settings. A timeout is `None` unless it was configured.
#[derive(Debug, Clone, Default)]
pub(super) struct Limits {
    pub(super) timeout: Option<Duration>,
    pub(super) attempt_timeout: Option<Duration>,
    pub(super) idle_timeout: Option<Duration>,
    pub(super) retries: Retries,
    pub(super) hedge: Option<Hedge>,
}

/// The connection pools of a client.
pub(super) struct Channels {
    pub(super) main: Channel,
    /// With HTTP/2, separate connections for streams and for calls that cannot overlap. Servers
    /// close a connection on which many requests are cancelled.
    pub(super) unrepeatable: Option<Channel>,
}

/// The kind of an extra attempt that draws from the budget.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ExtraAttempt {
    /// A retry or a backup.
    Retry,
    Hedge,
}

/// The balancer, connections and retry budget for one service.
pub(super) struct Nodes {
    pub(super) service: Arc<str>,
    provider: Arc<dyn Discover>,
    /// The provider, if it is a gossip cluster.
    pub(super) registry: Option<Registry>,
    balancer: Balancer,
    pub(super) channels: Channels,
    pub(super) limits: Limits,
    pub(super) budget: Budget,
    pub(super) pacer: Pacer,
    /// The timeout of a call that has neither its own nor an earlier deadline.
    client_timeout: Duration,
    /// The preformatted header for `client_timeout`.
    client_timeout_header: HeaderValue,
    /// Call latencies, tracked only for [`Hedge::P95`].
    pub(super) latencies: Option<Latencies>,
    pub(super) metrics: Option<Metrics>,
    pub(super) unrouted_calls: UnroutedCalls,
}

impl Nodes {
    pub(super) fn new(
        service: Arc<str>,
        provider: Arc<dyn Discover>,
        balancer: Balancer,
        channels: Channels,
        limits: Limits,
    ) -> Self {
        let timeout = limits.timeout.unwrap_or(timeouts::DEFAULT_CALL_TIMEOUT);
        // Without a budget for retries, only hedges draw from the default one.
        let rates = if limits.retries.has_budget() { limits.retries } else { Retries::default() };
        let tracks_latencies = limits.hedge == Some(Hedge::P95);
        Self {
            client_timeout: timeout,
            client_timeout_header: exchange::timeout_header(timeout),
            budget: Budget::new(rates, Instant::now()),
            pacer: Pacer::default(),
            latencies: if tracks_latencies { Some(Latencies::new()) } else { None },
            metrics: Metrics::of(&service),
            service,
            provider,
            registry: None,
            unrouted_calls: UnroutedCalls::default(),
            balancer,
            channels,
            limits,
        }
    }

    /// Sets the timeout header for the first attempt.
    pub(super) fn set_timeout_header(
        &self,
        headers: &mut HeaderMap,
        time: Duration,
    ) -> Result<(), ClientError<Problem>> {
        if time != self.client_timeout || time.is_zero() {
            return exchange::set_timeout_header(headers, time);
        }
        headers.insert(X_REQUEST_TIMEOUT, self.client_timeout_header.clone());
        Ok(())
    }

    /// Takes an extra attempt from the budget. Returns `false` if it is spent.
    pub(super) fn take_from_budget(&self, attempt: ExtraAttempt) -> bool {
        // If retries have no budget, `self.budget` is the default one, which is only for hedges.
        let may_use_budget = attempt == ExtraAttempt::Hedge || self.limits.retries.has_budget();
        if may_use_budget && self.budget.take(Instant::now()) {
            return true;
        }
        if let Some(metrics) = &self.metrics {
            metrics.exhausted.inc();
        }
        false
    }

    /// Picks a node without waiting.
    pub(super) fn try_pick(&self, request: &PickRequest<'_>) -> Option<Pick> {
        self.balancer.pick(request).ok()
    }

    /// Picks a node. Waits only for the provider's first result.
    pub(super) async fn pick(
        &self,
        request: PickRequest<'_>,
        deadline: Instant,
    ) -> Result<Pick, ClientError<Problem>> {
        let picked = match self.balancer.pick(&request) {
            Err(NoNode::None) => {
                if timeout_at(deadline, self.balancer.known()).await.is_err() {
                    return Err(self.no_result_yet());
                }
                self.balancer.pick(&request)
            }
            picked => picked,
        };
        picked.map_err(|reason| match reason {
            NoNode::None => self.no_node(),
            NoNode::Busy => ClientError::Busy { service: self.service.to_string() },
        })
    }

    /// Waits until the provider drops a picked node that wasn't draining.
    pub(super) fn loss_of(&self, pick: &Pick) -> BoxFuture<'static, ()> {
        Box::pin(self.balancer.loss_of(pick.endpoint_id().clone()))
    }

    /// Returns the nodes that are known to lack a route.
    pub(super) fn coverage(&self, route: u64) -> Coverage {
        self.balancer.coverage(route)
    }

    /// Returns the total and the ejected number of nodes.
    pub(super) fn counts(&self) -> (usize, usize) {
        self.balancer.counts()
    }

    pub(super) fn has_plain_node(&self) -> bool {
        self.balancer.has_plain_node()
    }

    pub(super) fn has_concurrency_limit(&self) -> bool {
        self.balancer.has_limit()
    }

    /// Returns the error for a provider whose list of endpoints is empty.
    #[cold]
    fn no_node(&self) -> ClientError<Problem> {
        let provider = &self.provider;
        let question = "is one running, reachable from here, and registered under this name?";
        let reason = match self.join_problem() {
            Some(problem) => problem,
            None if let Some(cause) = self.outage() => {
                format!("{provider:?} has none, and service discovery fails: {cause}")
            }
            None if self.registry.is_some() => format!(
                "{provider:?} has none; {question} Both services need GDD_MODE=micro, and one \
                 needs the other in GDD_MEM_SEED; `doudou run --all` sets both"
            ),
            None => format!("{provider:?} has none; {question}"),
        };
        ClientError::NoNode { service: self.service.to_string(), reason }
    }

    /// Returns the error for a provider whose first result didn't arrive before the deadline.
    #[cold]
    fn no_result_yet(&self) -> ClientError<Problem> {
        let reason = self.join_problem().unwrap_or_else(|| match self.outage() {
            Some(cause) => format!("{:?} has no result yet: {cause}", self.provider),
            None => format!("{:?} has no result yet; check the log for errors", self.provider),
        });
        ClientError::NoNode { service: self.service.to_string(), reason }
    }

    /// Returns the last error of a provider that fails to find this service.
    fn outage(&self) -> Option<String> {
        let is_this_service = |service: &String| service.eq_ignore_ascii_case(&self.service);
        let outage = outages()
            .into_iter()
            .find(|outage| outage.service.as_ref().is_some_and(is_this_service))?;
        Some(outage.cause.clone())
    }

    /// Explains a missing service by a failed join, of this node or of one that it has rejected.
    fn join_problem(&self) -> Option<String> {
        let status = self.registry.as_ref()?.0.join_status();
        if let JoinState::Failed(failure) = status.state {
            return Some(format!("this node can't join its cluster: {failure}"));
        }
        status.rejected.first().map(|rejected| format!("the cluster has none, and {rejected}"))
    }
}

impl fmt::Debug for Nodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Nodes")
            .field("service", &self.service)
            .field("provider", &self.provider)
            .field("balancer", &self.balancer)
            .field("limits", &self.limits)
            .finish_non_exhaustive()
    }
}
