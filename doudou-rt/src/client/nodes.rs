//! The shared state of a load-balanced client.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use http::header::{HeaderMap, HeaderValue};
use tokio::time::timeout;

use super::attempts::ATTEMPT;
use super::balance::{Balancer, NoNode, NodeId, Pick, PickRequest};
use super::budget::{Budget, Retries};
use super::hedge::{Hedge, Latencies};
use super::metrics::Metrics;
use super::transport::Channel;
use super::{ClientError, exchange};
use crate::Problem;
use crate::context::X_REQUEST_TIMEOUT;
use crate::registry::Discover;

/// Timeout, retry and hedge settings.
#[derive(Debug, Clone)]
pub(super) struct Limits {
    /// Timeout of a call, including retries.
    pub(super) timeout: Duration,
    /// Timeout of one attempt, if configured.
    pub(super) attempt_timeout: Option<Duration>,
    pub(super) retries: Retries,
    pub(super) hedge: Option<Hedge>,
}

/// The balancer, connections and retry budget for one service.
pub(super) struct Nodes {
    pub(super) service: Arc<str>,
    provider: Arc<dyn Discover>,
    balancer: Balancer,
    pub(super) http: Channel,
    pub(super) limits: Limits,
    pub(super) budget: Budget,
    /// Preformatted timeout headers for the two common values.
    usual: [(Duration, HeaderValue); 2],
    /// Call latencies, tracked only for [`Hedge::P95`].
    pub(super) latencies: Option<Latencies>,
    pub(super) metrics: Option<Metrics>,
}

impl Nodes {
    pub(super) fn new(
        service: Arc<str>,
        provider: Arc<dyn Discover>,
        balancer: Balancer,
        http: Channel,
        limits: Limits,
    ) -> Self {
        let Limits { timeout, attempt_timeout, .. } = limits;
        let usual = [attempt_timeout.unwrap_or(ATTEMPT).min(timeout), timeout];
        Self {
            usual: usual.map(|time| (time, exchange::timeout_header(time))),
            budget: Budget::new(limits.retries, Instant::now()),
            latencies: (limits.hedge == Some(Hedge::P95)).then(Latencies::new),
            metrics: Metrics::of(&service),
            service,
            provider,
            balancer,
            http,
            limits,
        }
    }

    /// Sets the timeout header for the first attempt.
    pub(super) fn set_timeout_header(
        &self,
        headers: &mut HeaderMap,
        time: Duration,
    ) -> Result<(), ClientError<Problem>> {
        match self.usual.iter().find(|(usual, _)| *usual == time && !time.is_zero()) {
            Some((_, timeout_header)) => {
                headers.insert(X_REQUEST_TIMEOUT, timeout_header.clone());
                Ok(())
            }
            None => exchange::set_timeout_header(headers, time),
        }
    }

    /// Picks a node for the first attempt without waiting.
    pub(super) fn pick_at_once(&self, key: Option<u64>, now: Instant) -> Option<Pick> {
        self.balancer.pick(&PickRequest { key, avoid: &[], now: Some(now) }).ok()
    }

    /// Picks a node, preferring untried ones. Waits only for the provider's first result.
    pub(super) async fn pick(
        &self,
        key: Option<u64>,
        tried: &[NodeId],
        now: Instant,
        deadline: Instant,
    ) -> Result<Pick, ClientError<Problem>> {
        let want = PickRequest { key, avoid: tried, now: Some(now) };
        let found = match self.balancer.pick(&want) {
            Err(NoNode::None) => {
                let time = deadline.saturating_duration_since(now);
                if timeout(time, self.balancer.known()).await.is_err() {
                    return Err(self.unknown());
                }
                self.balancer.pick(&PickRequest { now: None, ..want })
            }
            found => found,
        };
        found.map_err(|reason| match reason {
            NoNode::None => self.no_node(),
            NoNode::Busy => ClientError::Busy { service: self.service.to_string() },
        })
    }

    /// Returns the total and the ejected number of nodes.
    pub(super) fn counts(&self) -> (usize, usize) {
        self.balancer.counts()
    }

    /// Picks an untried node without waiting.
    pub(super) fn pick_another(&self, key: Option<u64>, tried: &[NodeId]) -> Option<Pick> {
        let pick = self.balancer.pick(&PickRequest { key, avoid: tried, now: None }).ok()?;
        (!tried.contains(&pick.node())).then_some(pick)
    }

    #[cold]
    fn no_node(&self) -> ClientError<Problem> {
        let reason = format!(
            "{:?} has none; is one running, reachable from here, and registered under this name?",
            self.provider
        );
        ClientError::NoNode { service: self.service.to_string(), reason }
    }

    #[cold]
    fn unknown(&self) -> ClientError<Problem> {
        let reason = format!("{:?} has no result yet; check the log for errors", self.provider);
        ClientError::NoNode { service: self.service.to_string(), reason }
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
