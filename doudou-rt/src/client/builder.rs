//! Configuration of load-balanced clients.

use std::any::Any;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use super::balance::{BalanceOptions, Balancer};
use super::nodes::{Channels, Limits, Nodes};
use super::timeouts::NO_LIMIT;
use super::transport::{Channel, Transport};
use super::{AddressError, Balance, Client, Hedge, Retries, connections, metrics, zone};
use crate::registry::{Discover, Registry};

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
///     .zone("eu-1")
///     .concurrency(200)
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
/// An idempotent call is retried on another node after a connection failure, a broken response, a
/// 502 or 503, or a 429 whose `Retry-After` fits the deadline. GET, HEAD, OPTIONS, PUT and DELETE
/// are idempotent; `#[annotation(idempotent = "true")]` and
/// [`Request::idempotent`](super::Request::idempotent) override that.
///
/// After an attempt timeout, a hedge delay or a 504, the earlier attempt may still be running. Only
/// reads and methods with `#[idempotency_key]` get such overlapping attempts, because a late write
/// could undo the caller's next one. To allow them for another write, declare it idempotent
/// explicitly, and set [`hedge`](Self::hedge) or [`attempt_timeout`](Self::attempt_timeout).
///
/// Other calls are retried only if their handler cannot have begun: the connection failed, or the
/// node refused the HTTP/2 stream or shed the request beforehand. Otherwise a lost request or
/// response is a [`Transport`](super::ClientError::Transport) error.
///
/// Any call goes to another node if a server's router answers 404 or 405, as an older release does
/// for a new method. That node is then avoided for the method for 30 s. Such attempts may exceed
/// [`Retries::attempts`] within the budget. A handler's own 404 is never retried.
///
/// Calls that wait for `Retry-After` return one at a time, and more slowly if refused again.
///
/// A retry sends the whole body again. A streamed response is not retried after its head arrives.
///
/// After a broken connection, the retry opens a new one, because other idle connections may be
/// stale too. Your own `reqwest::Client` keeps using its pool.
#[must_use = "a builder does nothing until its client is built"]
pub struct ClientBuilder {
    service: Arc<str>,
    provider: Option<Arc<dyn Discover>>,
    /// The provider, if it is a gossip cluster.
    registry: Option<Registry>,
    zone: Option<String>,
    options: BalanceOptions,
    limits: Limits,
    connect_timeout: Option<Duration>,
    http2: bool,
    pub(super) http: Option<Channel>,
}

/// Omits the HTTP client, whose default headers and proxy URLs may contain secrets.
impl fmt::Debug for ClientBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientBuilder")
            .field("service", &self.service)
            .field("provider", &self.provider)
            .field("zone", &self.zone)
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
            registry: None,
            zone: None,
            options: BalanceOptions::default(),
            limits: Limits::default(),
            connect_timeout: None,
            http2: false,
            http: None,
        }
    }

    /// Sets the source of endpoints, such as a cluster, a list, DNS or etcd. Required.
    pub fn discover(mut self, provider: impl Discover) -> Self {
        self.registry = as_registry(&provider).cloned();
        self.provider = Some(Arc::new(provider));
        self
    }

    /// Sets the balancing strategy. Default: [`Balance::LeastLatency`].
    pub fn balance(mut self, balance: Balance) -> Self {
        self.options.balance = balance;
        self
    }

    /// Sets the time in which a new or restored node reaches its full share. Zero disables slow
    /// start. Default: 10 s.
    ///
    /// The node starts at a tenth of its share, or higher if the other nodes would get more than
    /// 1.2 times theirs. [`Balance::ConsistentHash`] has no slow start, and neither have the nodes
    /// that are found in the first 10 s.
    pub fn slow_start(mut self, time: Duration) -> Self {
        self.options.slow_start = Some(time);
        self
    }

    /// Prefers nodes in this zone; an empty name prefers none. Default: `GDD_MEM_ZONE` if
    /// `GDD_PREFER_ZONE` is on, and otherwise none.
    ///
    /// If the zone has less than the average capacity, part of the calls go to other zones.
    pub fn zone(mut self, zone: &str) -> Self {
        self.zone = Some(zone.to_owned());
        self
    }

    /// Sets the retry limits. Default: 3 attempts per call, within a budget of 20 % of the calls
    /// or 10 per second, whichever is more.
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
    /// 60 s. See [`Client`](Client#timeouts).
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.limits.timeout = Some(timeout.min(NO_LIMIT));
        self
    }

    /// Sets how long a call waits for an attempt before it starts another, if
    /// [they may overlap](Self#retries). The slow attempt continues; the first success wins.
    ///
    /// Default: a quarter of the call's time, and at most 15 s unless the method or call sets its
    /// own timeout. The default applies only if an untried node exists and the request body is at
    /// most 1 MiB. The wait ends early if the provider drops the node, as when it is declared dead.
    pub fn attempt_timeout(mut self, timeout: Duration) -> Self {
        self.limits.attempt_timeout = Some(timeout.min(NO_LIMIT));
        self
    }

    /// Sets how long a download or event stream may deliver no data. A call can override it.
    /// Default: 60 s, or the call's timeout if that is longer.
    ///
    /// A doudou server sends a keep-alive comment after 15 s without events.
    pub fn idle_timeout(mut self, timeout: Duration) -> Self {
        self.limits.idle_timeout = Some(timeout);
        self
    }

    /// Sets the timeout for establishing a connection. Default: 1 s.
    pub fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.connect_timeout = Some(timeout.min(NO_LIMIT));
        self
    }

    /// Limits the in-flight requests across all nodes. Further calls fail with
    /// [`Busy`](super::ClientError::Busy). Default: unlimited.
    ///
    /// A download or event stream counts until it ends or is dropped. A hedge needs a free slot.
    /// An attempt after the [attempt timeout](Self::attempt_timeout) does not, because a hanging
    /// node may hold all slots.
    pub fn concurrency(mut self, requests: u32) -> Self {
        self.options.limit = Some(requests);
        self
    }

    /// Limits the in-flight requests per node. Full nodes are skipped. Default: unlimited.
    pub fn node_concurrency(mut self, requests: u32) -> Self {
        self.options.node_limit = Some(requests);
        self
    }

    /// Uses HTTP/2 with prior knowledge. Default: HTTP/1.1, or the protocol that TLS negotiates.
    ///
    /// Requests to a node share two connections: one for streams and most writes, and one
    /// for the rest. A server closes a connection if many of its requests are cancelled at once (a
    /// doudou server: more than 400), which breaks the other requests on that connection.
    pub fn http2(mut self, http2: bool) -> Self {
        self.http2 = http2;
        self
    }

    /// Uses a custom [`reqwest::Client`], with its certificates, proxies, headers and redirect
    /// policy. Disable its own retries: they go to the same node and bypass the budget.
    ///
    /// Also set [`Policy::none`](reqwest::redirect::Policy::none). An unreachable redirect target
    /// looks like an unreachable node, so even a POST that was processed would be retried.
    ///
    /// Its total timeout limits each attempt, unless this builder, the method or the call sets a
    /// timeout.
    pub fn http(mut self, http: reqwest::Client) -> Self {
        self.http = Some(Channel::Custom(http));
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
        let Self {
            service,
            provider,
            registry,
            zone,
            mut options,
            limits,
            connect_timeout,
            http2,
            http,
        } = self;
        let refuse = |reason: &str| AddressError::Builder {
            service: service.to_string(),
            reason: reason.to_owned(),
        };
        let Some(provider) = provider else {
            return Err(refuse("no endpoint provider; call `discover`"));
        };
        let channels = match http {
            Some(_) if http2 || connect_timeout.is_some() => {
                return Err(refuse(
                    "with `http`, set `connect_timeout` and `http2` on the `reqwest::Client`",
                ));
            }
            Some(main) => Channels { main, unrepeatable: None },
            None => default_channels(connect_timeout.unwrap_or(CONNECT_TIMEOUT), http2)
                .map_err(AddressError::System)?,
        };

        options.follows_config = zone.is_none();
        let zone = zone.or_else(|| zone::of_variables(registry.is_some()));
        options.zone = zone.unwrap_or_default().into();
        if let Some(registry) = &registry {
            registry.0.require(&service);
        }
        let balancer = Balancer::new(provider.watch(&service), options);
        let mut nodes = Nodes::new(service, provider, balancer, channels, limits);
        nodes.registry = registry;
        let nodes = Arc::new(nodes);
        metrics::watch(&nodes);

        let client = Client {
            base_url: Arc::default(),
            has_slash: false,
            mock: None,
            outbox: None,
            transport: Transport::Nodes(nodes),
            identity: Arc::default(),
        };
        Ok(client.with_propagated_headers(true))
    }
}

/// Returns the provider as a gossip cluster, if it is a `Registry` or an `Arc<Registry>`.
fn as_registry(provider: &dyn Any) -> Option<&Registry> {
    match provider.downcast_ref::<Arc<Registry>>() {
        Some(shared) => Some(Arc::as_ref(shared)),
        None => provider.downcast_ref::<Registry>(),
    }
}

/// Creates the connection pools of a client that has no custom HTTP client.
fn default_channels(connect_timeout: Duration, http2: bool) -> reqwest::Result<Channels> {
    let main = Channel::Default(connections::to_nodes(connect_timeout, http2)?);
    if !http2 {
        return Ok(Channels { main, unrepeatable: None });
    }
    let unrepeatable = Channel::Default(connections::to_nodes(connect_timeout, http2)?);
    Ok(Channels { main, unrepeatable: Some(unrepeatable) })
}
