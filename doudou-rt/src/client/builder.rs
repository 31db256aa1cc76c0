//! Configuration of load-balanced clients.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use super::balance::{BalanceOptions, Balancer};
use super::nodes::{Limits, Nodes};
use super::transport::{Channel, Transport};
use super::{AddressError, Balance, Client, Hedge, Retries, connections, metrics, timeouts};
use crate::registry::Discover;

/// Default connect timeout. It is short because another node can be tried.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Builds a load-balanced client. Created by [`Client::builder`].
///
/// ```
/// use doudou_rt::client::{Balance, Client, Hedge, Retries};
/// use doudou_rt::registry::StaticList;
/// use std::time::Duration;
///
/// let nodes = StaticList::new(["http://10.0.0.7:6060", "http://10.0.0.8:6060"])?;
/// let users = Client::builder("Usersvc")
///     .discover(nodes)
///     .balance(Balance::LeastLatency)
///     .timeout(Duration::from_secs(10))
///     .retries(Retries { attempts: 2, ..Retries::default() })
///     .hedge(Hedge::After(Duration::from_millis(50)))
///     .build()?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// Convert the result to a generated client with `UsersvcClient::from(users)`.
///
/// # Retries
///
/// An idempotent call is retried on another node after a connection failure, a broken response, an
/// attempt timeout, a 502, 503 or 504, or a 429 whose `Retry-After` fits the deadline. GET, HEAD,
/// OPTIONS, PUT and DELETE are idempotent; `#[annotation(idempotent = "true")]` and
/// [`Request::idempotent`](super::Request::idempotent) override that.
///
/// Other calls are retried only if the node cannot have processed them: the connection failed, or
/// the node refused the HTTP/2 stream. Otherwise a lost request or response is a
/// [`Transport`](super::ClientError::Transport) error.
///
/// A retry sends the whole body again. A streamed response is not retried after its head arrives.
#[must_use = "a builder does nothing until its client is built"]
pub struct ClientBuilder {
    service: Arc<str>,
    provider: Option<Arc<dyn Discover>>,
    options: BalanceOptions,
    limits: Limits,
    connect_timeout: Option<Duration>,
    http2: bool,
    http: Option<reqwest::Client>,
}

/// Omits the HTTP client, whose default headers and proxy URLs may contain secrets.
impl fmt::Debug for ClientBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientBuilder")
            .field("service", &self.service)
            .field("provider", &self.provider)
            .field("options", &self.options)
            .field("limits", &self.limits)
            .finish_non_exhaustive()
    }
}

impl ClientBuilder {
    pub(super) fn new(service: &str) -> Self {
        Self {
            service: service.into(),
            provider: None,
            options: BalanceOptions::default(),
            limits: Limits {
                timeout: timeouts::CALL,
                attempt_timeout: None,
                retries: Retries::default(),
                hedge: None,
            },
            connect_timeout: None,
            http2: false,
            http: None,
        }
    }

    /// Sets the source of endpoints, such as a cluster, a list, DNS or etcd. Required.
    pub fn discover(mut self, provider: impl Discover) -> Self {
        self.provider = Some(Arc::new(provider));
        self
    }

    /// Sets the balancing strategy. Default: [`Balance::LeastLatency`].
    pub fn balance(mut self, balance: Balance) -> Self {
        self.options.balance = balance;
        self
    }

    /// Prefers nodes in this zone. Default: no preference.
    pub fn zone(mut self, zone: &str) -> Self {
        self.options.zone = zone.into();
        self
    }

    /// Sets the retry limits. Default: 3 attempts per call, within a budget of 20 % of the calls
    /// plus 10 per second.
    pub fn retries(mut self, retries: Retries) -> Self {
        self.limits.retries = retries;
        self
    }

    /// Sends a second request when the first is slow. Default: off.
    pub fn hedge(mut self, hedge: Hedge) -> Self {
        self.limits.hedge = Some(hedge);
        self
    }

    /// Sets the timeout of a call, including retries. A method or call can override it. Default:
    /// 60 s.
    ///
    /// For downloads and event streams, it limits the wait for the response head and then each idle
    /// period. A call made by a handler also ends at the deadline of the handler's request.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.limits.timeout = timeout;
        self
    }

    /// Sets the timeout of each attempt of an idempotent call, except the last. Default: 15 s, or
    /// none if the method or call sets its own timeout.
    pub fn attempt_timeout(mut self, timeout: Duration) -> Self {
        self.limits.attempt_timeout = Some(timeout);
        self
    }

    /// Sets the timeout for establishing a connection. Default: 1 s.
    pub fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.connect_timeout = Some(timeout);
        self
    }

    /// Limits the in-flight requests across all nodes. Further calls fail with
    /// [`Busy`](super::ClientError::Busy). Default: unlimited.
    pub fn concurrency(mut self, requests: u32) -> Self {
        self.options.limit = Some(requests);
        self
    }

    /// Limits the in-flight requests per node. Full nodes are skipped. Default: unlimited.
    pub fn node_concurrency(mut self, requests: u32) -> Self {
        self.options.node_limit = Some(requests);
        self
    }

    /// Uses HTTP/2 with prior knowledge, so that requests to a node share one connection. Default:
    /// HTTP/1.1, or the protocol that TLS negotiates.
    pub fn http2(mut self, http2: bool) -> Self {
        self.http2 = http2;
        self
    }

    /// Uses a custom [`reqwest::Client`], with its certificates, proxies, headers and connection
    /// limits. Disable its own retries: they go to the same node and bypass the budget.
    pub fn http(mut self, http: reqwest::Client) -> Self {
        self.http = Some(http);
        self
    }

    /// Builds the client without connecting. Calls wait for the provider's first result.
    ///
    /// # Errors
    ///
    /// [`AddressError::Builder`] if [`discover`](Self::discover) was not called, or if
    /// [`http`](Self::http) is combined with `connect_timeout` or `http2`. [`AddressError::System`]
    /// if the HTTP client cannot be initialized.
    pub fn build(self) -> Result<Client, AddressError> {
        let Self { service, provider, options, limits, connect_timeout, http2, http } = self;
        let refuse = |reason: &str| AddressError::Builder {
            service: service.to_string(),
            reason: reason.to_owned(),
        };
        let Some(provider) = provider else {
            return Err(refuse("no endpoint provider; call `discover`"));
        };
        let http = match http {
            Some(_) if http2 || connect_timeout.is_some() => {
                return Err(refuse(
                    "with `http`, set `connect_timeout` and `http2` on the `reqwest::Client`",
                ));
            }
            Some(http) => Channel::Custom(http),
            None => connections::to_nodes(connect_timeout.unwrap_or(CONNECT_TIMEOUT), http2)
                .map(Channel::Default)
                .map_err(AddressError::System)?,
        };
        let balancer = Balancer::new(provider.watch(&service), options);
        let nodes = Arc::new(Nodes::new(service, provider, balancer, http, limits));
        metrics::watch(&nodes);
        Ok(Client {
            base_url: Arc::default(),
            transport: Transport::Nodes(nodes),
            identity: Arc::default(),
        })
    }
}
