//! One request of a load-balanced call, and its effect on the node's statistics.

use std::sync::Arc;
use std::time::Duration;

use doudou_cluster::syntax::redact_url;
use futures_util::future::BoxFuture;
use http::HeaderValue;
use tokio::time::Instant;

use super::balance::{Outcome, Pick};
use super::connections::Connection;
use super::failure::Failure;
use super::metrics::AttemptResult;
use super::spec::CallSpec;
use super::transport::Channel;
use super::{Answer, ClientError, envelope, exchange, recorded};
use crate::Problem;
use crate::context::callee::{self, X_CALLEE};
use crate::context::{X_REQUEST_TIMEOUT, no_route};

/// An attempt in progress. Dropping it cancels the request.
pub(super) struct Running<'a> {
    pub(super) pick: Pick,
    pub(super) began: Instant,
    pub(super) result: BoxFuture<'a, Attempt>,
}

/// The result of one attempt.
pub(super) struct Attempt {
    pub(super) answer: Result<Answer, ClientError<Problem>>,
    /// The cause, if the failure may be retryable.
    pub(super) failure: Option<Failure>,
    /// The outcome to report to the balancer, or `None` if it says nothing about the node's health.
    outcome: Option<Outcome>,
}

impl CallSpec {
    /// Starts an attempt. The caller enforces the deadline.
    pub(super) fn attempt(
        &self,
        mut pick: Pick,
        now: Instant,
        connection: Connection,
    ) -> Running<'_> {
        pick.is_expected = true;
        let base_url = pick.base_url().clone();
        let result = Box::pin(self.exchange(base_url, pick.callee(), now, connection));
        Running { pick, began: now, result }
    }

    async fn exchange(
        &self,
        base_url: Arc<str>,
        callee: Option<HeaderValue>,
        now: Instant,
        connection: Connection,
    ) -> Attempt {
        let names_callee = callee.is_some();
        // Consume the request before the first await, to keep the future small.
        let sending = match self.request.to(&base_url) {
            Ok(mut request) => {
                // The prepared timeout header is right only for an attempt at the call's start.
                if now != self.start {
                    let left = exchange::timeout_header(self.deadline - now);
                    request.headers_mut().insert(X_REQUEST_TIMEOUT, left);
                }
                if let Some(callee) = callee {
                    request.headers_mut().insert(X_CALLEE, callee);
                }
                // The members of a gossip cluster have their names in their records.
                if self.nodes.registry.is_none() {
                    recorded::name_callee(&request, &self.nodes.service);
                }
                self.channel().send(request, connection)
            }
            // Treat an endpoint with an invalid URL as unreachable.
            Err(text) => return Attempt::failed(ClientError::Request(text), Failure::Unreachable),
        };

        let response = match sending.await {
            Ok(response) if response.status().is_redirection() => {
                let following = Box::pin(self.channel().follow(
                    &self.request,
                    &base_url,
                    self.mode,
                    connection,
                    response,
                ));
                match following.await {
                    Ok(response) => response,
                    Err(error) => return self.unanswered(error),
                }
            }
            Ok(response) if names_callee && callee::is_refusal(&response) => {
                return self.misdirected(&base_url);
            }
            Ok(response)
                if no_route::mark_of(&response).is_some()
                    && self.is_mark_for_this_request(&response, &base_url) =>
            {
                return Box::pin(self.unrouted(response)).await;
            }
            Ok(response) => response,
            Err(error) => return self.unanswered(self.request.failed(error)),
        };

        let mut failure = self.request.failure(&response);
        let answer = exchange::read(response, self.mode, Some(self.idle_timeout)).await;
        if let Err(ClientError::Transport(error)) = &answer {
            // The head arrived, so the node has processed the request.
            failure = Some(Failure::of_body(error));
        }
        Attempt::new(envelope::open(self.request.envelope, answer), failure)
    }

    /// Whether the response's mark of a missing route identifies this call's request. A proxy may
    /// have copied the mark from the response to another request.
    #[cold]
    fn is_mark_for_this_request(&self, response: &reqwest::Response, base_url: &str) -> bool {
        let Ok(sent) = self.request.to(base_url) else { return false };
        // The user's client may have followed a redirect to the same path of another server.
        let was_redirected =
            matches!(self.channel(), Channel::Custom(_)) && response.url() != sent.url();
        let expected_mark = no_route::mark(sent.method(), sent.url().path());
        !was_redirected && no_route::mark_of(response) == Some(&expected_mark)
    }

    /// Reads the router's 404 or 405, which is the call's result if no node has the route.
    async fn unrouted(&self, response: reqwest::Response) -> Attempt {
        let answer = exchange::read(response, self.mode, Some(self.idle_timeout)).await;
        Attempt::new(envelope::open(self.request.envelope, answer), Some(Failure::NoRoute))
    }

    /// Treats a node whose address has a new owner like one that is gone.
    #[cold]
    fn misdirected(&self, base_url: &str) -> Attempt {
        let reason = format!("{} now belongs to another cluster or service", redact_url(base_url));
        let service = self.nodes.service.to_string();
        Attempt::failed(ClientError::NoNode { service, reason }, Failure::Unreachable)
    }

    /// Classifies an error that occurred before the head of the final response.
    #[cold]
    fn unanswered(&self, error: ClientError<Problem>) -> Attempt {
        let failure = match &error {
            ClientError::Transport(error) => Failure::of_error(error),
            // The client lacks TLS. Only a node without https can take the call.
            ClientError::Address(_) if self.nodes.has_plain_node() => Some(Failure::Unreachable),
            _ => None,
        };
        Attempt::new(Err(error), failure)
    }

    /// Reports an attempt's outcome to the balancer and the metrics.
    pub(super) fn settle(&self, pick: &mut Pick, attempt: &Attempt) {
        if let Err(error) = &attempt.answer {
            let service = &*self.nodes.service;
            let node = redact_url(pick.base_url());
            tracing::debug!(service, %node, %error, "an attempt failed");
        }
        if let Some(metrics) = &self.nodes.metrics {
            metrics.attempt(attempt.label());
        }
        if let Some(outcome) = attempt.outcome {
            pick.report(outcome);
        }
    }

    /// Reports the outcome of the attempt that ends the call. A streamed response keeps its
    /// concurrency slot until it ends.
    pub(super) fn conclude(
        &self,
        mut pick: Pick,
        attempt: Attempt,
    ) -> Result<Answer, ClientError<Problem>> {
        self.settle(&mut pick, &attempt);
        if self.mode.is_streamed() && self.nodes.has_concurrency_limit() {
            return attempt.answer.map(|answer| answer.holding(pick));
        }
        attempt.answer
    }

    /// Cancels an attempt that took too long. It counts towards an ejection only if it ran for at
    /// least `min_time`.
    pub(super) fn time_out(&self, mut running: Running<'_>, min_time: Duration) {
        let mut attempt = Attempt::failed(ClientError::TimedOut { attempts: 1 }, Failure::TimedOut);
        if running.began.elapsed() < min_time {
            attempt.outcome = None;
        }
        self.settle(&mut running.pick, &attempt);
    }
}

impl Attempt {
    fn new(answer: Result<Answer, ClientError<Problem>>, failure: Option<Failure>) -> Self {
        let outcome = match (failure, &answer) {
            (Some(Failure::Unreachable), _) => Some(Outcome::Unreachable),
            (Some(Failure::NoRoute), _) => Some(Outcome::NoRoute),
            // A shutdown, a stream limit or a busy callee is no reason to eject the node.
            (Some(Failure::Unprocessed | Failure::ShedFurtherOn), _) => None,
            (Some(Failure::Broken | Failure::TimedOut), _) => {
                Some(Outcome::Failed { retry_after: None })
            }
            (Some(Failure::Unavailable(retry_after) | Failure::GatewayTimeout(retry_after)), _) => {
                Some(Outcome::Failed { retry_after })
            }
            (Some(Failure::Shed { .. }), _) => Some(Outcome::Busy),
            (Some(Failure::TooMany(_)), _) => Some(Outcome::Rejected),
            (None, Ok(_)) => Some(Outcome::Success),
            (None, Err(error)) => match error.answered() {
                Some(status) if status.is_server_error() => {
                    Some(Outcome::Failed { retry_after: None })
                }
                Some(_) => Some(Outcome::Rejected),
                None => None,
            },
        };
        Self { answer, failure, outcome }
    }

    fn failed(error: ClientError<Problem>, failure: Failure) -> Self {
        Self::new(Err(error), Some(failure))
    }

    fn label(&self) -> AttemptResult {
        match (self.failure, self.outcome) {
            (Some(failure), _) => failure.into(),
            (None, Some(Outcome::Success | Outcome::Rejected)) => AttemptResult::Answered,
            (None, Some(_)) => AttemptResult::Failed,
            (None, None) => AttemptResult::Broken,
        }
    }
}
