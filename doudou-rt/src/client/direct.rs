//! Calls to a single base URL.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::call::Exchange;
use super::connections::Connection;
use super::exchange::{self, ReadMode};
use super::failure::{Failure, Repeat};
use super::options::Options;
use super::pacing::backoff;
use super::request::{Prepared, Request};
use super::transport::Channel;
use super::{Answer, ClientError, envelope, timeouts};
use crate::Problem;

/// Maximum number of attempts of a call with an idempotency key.
const KEYED_ATTEMPTS: u32 = 3;

/// Maximum number of times that one attempt resends a request which got no response.
const MAX_RESENDS: u32 = 2;

/// The timeouts of a call, apart from an inherited deadline. `None` means no limit.
struct Timeouts {
    call: Option<Duration>,
    idle: Option<Duration>,
}

impl Timeouts {
    fn new(channel: &Channel, options: &Options) -> Self {
        // Only the built-in HTTP client has default timeouts.
        if !matches!(channel, Channel::Default(_)) {
            return Self { call: options.timeout, idle: options.idle_timeout };
        }
        let call = options.timeout.unwrap_or(timeouts::DEFAULT_CALL_TIMEOUT);
        let idle = options.idle_timeout.unwrap_or(timeouts::idle(call));
        Self { call: Some(call), idle: Some(idle) }
    }
}

struct DirectCall {
    channel: Channel,
    request: Prepared,
    mode: ReadMode,
    repeat: Repeat,
    idle_timeout: Option<Duration>,
}

/// Prepares a request and returns the future that performs it.
pub(super) fn begin(
    channel: Channel,
    request: Request,
    mode: ReadMode,
) -> Result<Exchange, ClientError<Problem>> {
    let options = request.options();
    let inherited = request.inherited_timeout();
    let mut request = request.prepare().map_err(ClientError::Request)?;

    let call_timeouts = Timeouts::new(&channel, &options);
    let limit = timeouts::shorter(call_timeouts.call, inherited);
    // The server gets no deadline if the default timeout is the only limit.
    let sends_deadline = options.timeout.is_some() || inherited.is_some();
    if sends_deadline && let Some(limit) = limit {
        exchange::set_timeout_header(request.headers_mut(), limit)?;
    }
    // The total timeout of a custom HTTP client would also cut off a streamed body.
    request.overrides_timeout =
        matches!(channel, Channel::Custom(_)) && (options.timeout.is_some() || mode.is_streamed());

    let repeat = options.repeat(&request.method, || request.has_idempotency_key());
    let call = DirectCall { channel, request, mode, repeat, idle_timeout: call_timeouts.idle };
    if call.repeat != Repeat::Never && call.request.has_idempotency_key() {
        return Ok(Box::pin(call.run_with_retries(limit.unwrap_or(timeouts::NO_LIMIT))));
    }
    Ok(match limit {
        Some(limit) => Box::pin(async move {
            timeout(limit, call.run()).await.unwrap_or(Err(ClientError::TimedOut { attempts: 1 }))
        }),
        None => Box::pin(async move { call.run().await }),
    })
}

impl DirectCall {
    /// Makes the only attempt of a call that isn't retried with an idempotency key.
    async fn run(&self) -> Result<Answer, ClientError<Problem>> {
        let sending = self
            .channel
            .send(self.request.to("").map_err(ClientError::Request)?, Connection::Pooled);
        let response = match sending.await {
            Ok(response) if !response.status().is_redirection() => response,
            other => Box::pin(self.recover(other)).await?,
        };
        let answer = exchange::read(response, self.mode, self.idle_timeout).await;
        envelope::open(self.request.envelope, answer)
    }

    /// Makes up to [`KEYED_ATTEMPTS`] attempts of a request that has an idempotency key.
    async fn run_with_retries(self, limit: Duration) -> Result<Answer, ClientError<Problem>> {
        let deadline = Instant::now() + limit.min(timeouts::NO_LIMIT);
        let mut attempts = 0;
        loop {
            attempts += 1;
            let attempt = timeout_at(deadline, self.attempt()).await;
            let (answer, failure) = attempt.map_err(|_| ClientError::TimedOut { attempts })?;
            match self.retry_delay(failure, attempts, deadline) {
                Some(delay) => sleep(delay).await,
                None => return answer.map_err(|error| error.after(attempts)),
            }
        }
    }

    /// Returns the delay before the next attempt, or `None` if the last one ends the call.
    fn retry_delay(
        &self,
        failure: Option<Failure>,
        attempts: u32,
        deadline: Instant,
    ) -> Option<Duration> {
        let failure = failure?;
        // There is neither another node nor a budget for a call that was shed.
        if failure.is_overload() {
            return None;
        }
        if !self.repeat.allows(failure) || attempts >= KEYED_ATTEMPTS {
            return None;
        }

        let delay = failure.retry_after().unwrap_or_else(|| backoff(attempts));
        let time_left = deadline - Instant::now();
        if delay < time_left { Some(delay) } else { None }
    }

    /// Makes one attempt. Returns its result, and the cause if it failed and may be retryable.
    async fn attempt(&self) -> (Result<Answer, ClientError<Problem>>, Option<Failure>) {
        let mut failure = None;
        let answer = async {
            let request = self.request.to("").map_err(ClientError::Request)?;
            let response =
                self.recover(self.channel.send(request, Connection::Pooled).await).await?;
            failure = self.request.failure(&response);
            exchange::read(response, self.mode, self.idle_timeout).await
        };
        match answer.await {
            Err(ClientError::Transport(error)) => {
                let failure = Failure::of_error(&error);
                (Err(ClientError::Transport(error)), failure)
            }
            answer => (envelope::open(self.request.envelope, answer), failure),
        }
    }

    /// Follows redirects, and repeats the request if its connection ended before the response. A
    /// server may close an idle connection just when a request is on its way.
    async fn recover(
        &self,
        mut result: reqwest::Result<reqwest::Response>,
    ) -> Result<reqwest::Response, ClientError<Problem>> {
        let mut connection = Connection::Pooled;
        for _ in 0..MAX_RESENDS {
            let error = match self.follow(result, connection).await {
                Err(ClientError::Transport(error)) => error,
                other => return other,
            };
            match (Failure::of_error(&error), connection) {
                // The server hasn't processed the request, so any method may be sent again.
                (Some(Failure::Unprocessed), _) => {}
                // The server may have processed it, so it must be idempotent.
                (Some(Failure::Broken), Connection::Pooled) if self.repeat != Repeat::Never => {
                    connection = Connection::New;
                }
                _ => return Err(ClientError::Transport(error)),
            }
            let request = self.request.to("").map_err(ClientError::Request)?;
            result = self.channel.send(request, connection).await;
        }
        self.follow(result, connection).await
    }

    async fn follow(
        &self,
        result: reqwest::Result<reqwest::Response>,
        connection: Connection,
    ) -> Result<reqwest::Response, ClientError<Problem>> {
        let response = result.map_err(|error| self.request.failed(error))?;
        self.channel.follow(&self.request, "", self.mode, connection, response).await
    }
}
