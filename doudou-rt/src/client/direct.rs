//! Calls to a single base URL.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::call::Exchange;
use super::connections::Connection;
use super::exchange::{self, ReadMode};
use super::failure::{Failure, Repeat};
use super::pacing::backoff;
use super::request::{Prepared, Request};
use super::transport::Channel;
use super::{Answer, ClientError, envelope, timeouts};
use crate::Problem;

/// Maximum number of attempts of a call with an idempotency key.
const KEYED_ATTEMPTS: u32 = 3;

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
    let default = matches!(channel, Channel::Default(_)).then_some(timeouts::DEFAULT_CALL_TIMEOUT);
    let own = options.timeout.or(default);
    let limit = own.into_iter().chain(inherited).min();
    if let (Some(limit), Some(_)) = (limit, options.timeout.or(inherited)) {
        exchange::set_timeout_header(request.headers_mut(), limit)?;
    }
    request.overrides_timeout =
        matches!(channel, Channel::Custom(_)) && (own.is_some() || mode.is_streamed());
    let call = DirectCall {
        repeat: options.repeat(&request.method, || request.has_idempotency_key()),
        idle_timeout: options.idle_timeout.or(default.and(own).map(timeouts::idle)),
        channel,
        request,
        mode,
    };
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
            // There is neither another node nor a budget for a call that was shed.
            let failure =
                failure.filter(|failure| !failure.is_overload() && self.repeat.allows(*failure));
            let wait =
                failure.map(|failure| failure.retry_after().unwrap_or_else(|| backoff(attempts)));
            match wait.filter(|wait| attempts < KEYED_ATTEMPTS && *wait < deadline - Instant::now())
            {
                Some(wait) => sleep(wait).await,
                None => return answer.map_err(|error| error.after(attempts)),
            }
        }
    }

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
        for _ in 0..2 {
            let error = match self.follow(result, connection).await {
                Err(ClientError::Transport(error)) => error,
                other => return other,
            };
            match (Failure::of_error(&error), connection) {
                (Some(Failure::Unprocessed), _) => {}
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
