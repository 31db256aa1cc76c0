//! Calls services over HTTP. The generated `…Client` types wrap a [`Client`].
//!
//! ```no_run
//! use doudou_rt::Error;
//! use doudou_rt::client::{Client, ClientError};
//! use doudou_rt::http::Method;
//!
//! # async fn call() -> Result<(), ClientError> {
//! let users = Client::new("http://localhost:6060/api")?;
//! let names: Vec<String> = users
//!     .request(Method::GET)
//!     .literal("/users/")
//!     .path("id", &7)
//!     .literal("/names")
//!     .query("page", &Some(1))
//!     .send::<_, Error>()
//!     .await?;
//! # Ok(())
//! # }
//! ```
//!
#![doc = include_str!("calls.md")]

mod answer;
mod attempt;
mod balance;
mod budget;
mod builder;
mod call;
mod connections;
mod credentials;
mod direct;
pub(crate) mod discovery;
mod envelope;
mod error;
mod exchange;
mod expected;
mod failure;
mod hedge;
mod held;
mod identity;
mod idle_timeout;
mod metrics;
mod missing_routes;
mod mocked;
mod nodes;
mod options;
#[cfg(feature = "jobs")]
mod outbox;
mod pacing;
mod payload;
mod recorded;
mod redirect;
mod reply;
mod request;
mod resume;
mod retry;
mod signed;
mod spec;
mod timeouts;
mod transport;
mod undecoded;
mod zone;

pub use balance::Balance;
#[doc(hidden)]
pub use balance::Balanced;
pub use budget::Retries;
pub use builder::ClientBuilder;
pub use call::Call;
pub use credentials::ClientCredentials;
pub use error::{AddressError, ClientError};
#[doc(hidden)]
pub use expected::{Expected, Variant};
pub use hedge::Hedge;
pub(crate) use missing_routes::missing_routes;
#[cfg(feature = "jobs")]
pub use outbox::outbox;
pub use reply::Answer;
pub use request::Request;
pub use reqwest;
pub use undecoded::Undecoded;

use crate::registry::{Discover, ListError, StaticList};
use crate::service::BoxFuture;
use crate::{Body, Context, KeyPlace, Response, config};
use doudou_cluster::syntax::redact_url;
use http::Method;
use identity::Identity;
use reqwest::Url;
use std::any::Any;
use std::sync::Arc;
use std::time::Duration;
use transport::{Channel, Transport};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

const NEEDS_TLS: &str = "https needs the feature `client-tls` of doudou-rt";

/// The outbox of a client, if it stores calls.
#[cfg(feature = "jobs")]
type MaybeOutbox = Option<Arc<outbox::Outbox>>;
#[cfg(not(feature = "jobs"))]
type MaybeOutbox = Option<Arc<std::convert::Infallible>>;

/// An HTTP client for one service.
///
/// [`new`](Self::new) calls a single base URL. [`builder`](Self::builder) discovers the nodes of a
/// service, balances calls across them and retries failures.
///
/// Calls made inside a handler inherit its request id, trace and deadline (see
/// [`layer`](crate::layer)).
///
/// Clones are cheap and share one pool of connections, also between threads. The pool has no size
/// limit, and keeps an idle connection for 30 s.
///
/// `UsersvcClient::from(client)` makes a generated client of a `Client`, and `Client::from(users)`
/// converts in the other direction.
///
/// The base URL can't be changed per request. For a dynamic host, create another client. To leave
/// load balancing to Kubernetes or a service mesh, give `Client::new` the service's address.
///
/// # Credentials
///
/// A credential replaces an earlier one that is sent in the same place under the same name.
/// `Debug` shows none of them.
///
/// ```
/// use doudou_rt::client::Client;
///
/// // Both use the `Authorization` header, so only the token is sent.
/// let users = Client::new("http://ada:hunter2@localhost:6060/api/")?.with_bearer("t-123");
/// assert_eq!(users.base_url(), "http://localhost:6060/api");
/// assert!(!format!("{users:?}").contains("t-123"));
/// # Ok::<(), doudou_rt::client::AddressError>(())
/// ```
///
/// # Timeouts
///
/// A call ends at its timeout, or at an inherited deadline if that is earlier. The call's own
/// timeout takes precedence over the method's, and the method's over the client's (default: 60 s).
/// The timeout covers all attempts, and each attempt may use all the remaining time.
/// `Duration::MAX` means no limit.
///
/// For a download or event stream, the timeout ends with the response head. The body then has an
/// [idle timeout](Request::idle_timeout): by default 60 s, or the call's timeout if that is longer.
///
/// A client from `Client::with_http` and the in-memory test client have no timeouts unless you set
/// them.
#[derive(Debug, Clone)]
pub struct Client {
    /// The base URL, without a trailing slash. Empty for a load-balanced client.
    base_url: Arc<str>,
    /// Whether the URL was given with a trailing slash, which a request without a path keeps.
    has_slash: bool,
    transport: Transport,
    identity: Arc<Identity>,
    /// The generated mock that answers all calls instead of the transport.
    mock: Option<Arc<dyn Any + Send + Sync>>,
    outbox: MaybeOutbox,
}

impl Client {
    /// Creates a client for a base URL: `http://host`, with an optional port and path. Credentials
    /// in the URL are used as in [`with_basic`](Self::with_basic).
    ///
    /// The connect timeout is 5 s. An idempotent request is sent once more if its connection ends
    /// before the response. `HTTP_PROXY` and related variables apply, except to loopback hosts.
    /// `https` needs the feature `client-tls`.
    ///
    /// # Errors
    ///
    /// [`AddressError::Url`] if the URL is invalid, [`AddressError::System`] if the HTTP client
    /// cannot be initialized.
    pub fn new(base_url: &str) -> Result<Self, AddressError> {
        let has_slash = base_url.ends_with('/');
        let (base_url, identity) = parse(base_url)?;
        if base_url.starts_with("https:") && !cfg!(feature = "client-tls") {
            return Err(AddressError::Url(format!(
                "base URL `{}`: {NEEDS_TLS}",
                redact_url(&base_url)
            )));
        }
        let http = connections::to_url(&base_url, CONNECT_TIMEOUT);
        let http = http.map_err(AddressError::System)?;
        let transport = Transport::Direct(Channel::Default(http));
        Ok(Self { base_url, has_slash, transport, identity, mock: None, outbox: None })
    }

    /// Like [`new`](Self::new), for doudou-registries. The client trusts only `authorities`, and
    /// shows `identity`, a certificate with its key. Both are in PEM.
    #[doc(hidden)]
    #[cfg_attr(not(feature = "client-tls"), expect(unused_variables))]
    pub fn with_certificates(
        base_url: &str,
        authorities: Option<&[u8]>,
        identity: Option<&[u8]>,
    ) -> Result<Self, AddressError> {
        #[cfg(not(feature = "client-tls"))]
        return Err(AddressError::Url(NEEDS_TLS.to_owned()));
        #[cfg(feature = "client-tls")]
        {
            let http =
                connections::with_certificates(base_url, CONNECT_TIMEOUT, authorities, identity);
            Self::direct(base_url, Channel::Default(http.map_err(AddressError::System)?))
        }
    }

    /// Starts building a load-balanced client. `service` is the trait's name. Most providers ignore
    /// its case.
    ///
    /// ```
    /// use doudou_rt::client::Client;
    /// use doudou_rt::registry::Registry;
    ///
    /// let cluster = Registry::new(); // also pass a clone to `Server::registry`
    /// let users = Client::builder("Usersvc").discover(cluster).build()?;
    /// # Ok::<(), doudou_rt::client::AddressError>(())
    /// ```
    pub fn builder(service: &str) -> ClientBuilder {
        ClientBuilder::new(service)
    }

    /// Creates a load-balanced client with the defaults of the [builder](Self::builder).
    ///
    /// # Errors
    ///
    /// [`AddressError::System`] if the HTTP client cannot be initialized.
    pub fn discover(service: &str, provider: impl Discover) -> Result<Self, AddressError> {
        Self::builder(service).discover(provider).build()
    }

    /// Creates a client from a variable in the environment or in `.env`. The value is a base URL or
    /// a comma-separated [`StaticList`]. A list gives a load-balanced client with default settings,
    /// named after the variable in lower case.
    ///
    /// # Errors
    ///
    /// [`AddressError::Url`] if the variable is unset or invalid; otherwise as [`new`](Self::new).
    pub fn from_env(variable: &str) -> Result<Self, AddressError> {
        let Some(base_url) = config::var(variable) else {
            return Err(AddressError::Url(format!(
                "variable `{variable}` isn't set, it should be the base URL of the service"
            )));
        };
        let client = if base_url.contains([',', ';']) {
            Self::of_list(&variable.to_lowercase(), &base_url)
        } else {
            Self::new(&base_url)
        };
        client.map_err(|error| match error {
            AddressError::Url(text) => AddressError::Url(format!("variable `{variable}`: {text}")),
            other => other,
        })
    }

    fn of_list(service: &str, list: &str) -> Result<Self, AddressError> {
        let nodes: StaticList =
            list.parse().map_err(|error: ListError| AddressError::Url(error.to_string()))?;
        if list.contains("https:") && !cfg!(feature = "client-tls") {
            return Err(AddressError::Url(NEEDS_TLS.to_owned()));
        }
        // Like a single URL, the list may name a third party.
        Ok(Self::discover(service, nodes)?.with_propagated_headers(false))
    }

    /// Creates a client that uses a custom [`reqwest::Client`], with its timeouts, proxies,
    /// headers, certificates and redirect policy. They replace the defaults, but not the options of
    /// a call. So there is no timeout unless you set one, and a call's timeout replaces reqwest's
    /// total timeout.
    ///
    /// Turn its redirects off. By default, reqwest turns a redirected POST into a GET, and sends
    /// headers with API keys to other origins.
    ///
    /// ```
    /// use doudou_rt::client::{Client, reqwest};
    ///
    /// let http = reqwest::Client::builder()
    ///     .redirect(reqwest::redirect::Policy::none())
    ///     .retry(reqwest::retry::never())
    ///     .timeout(std::time::Duration::from_secs(10))
    ///     .build()?;
    /// let users = Client::with_http("http://localhost:6060", http)?;
    /// assert_eq!(users.base_url(), "http://localhost:6060");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// [`AddressError::Url`] if the base URL is invalid.
    pub fn with_http(base_url: &str, http: reqwest::Client) -> Result<Self, AddressError> {
        Self::direct(base_url, Channel::Custom(http))
    }

    fn direct(base_url: &str, channel: Channel) -> Result<Self, AddressError> {
        let transport = Transport::Direct(channel);
        let has_slash = base_url.ends_with('/');
        let (base_url, identity) = parse(base_url)?;
        Ok(Self { base_url, has_slash, transport, identity, mock: None, outbox: None })
    }

    /// Creates a client that calls a service in this process directly.
    pub(crate) fn in_memory(
        call: impl Fn(http::Request<Body>) -> BoxFuture<Response> + Send + Sync + 'static,
    ) -> Self {
        let transport = Transport::Direct(Channel::Memory(Arc::new(call)));
        Self {
            base_url: "http://localhost".into(),
            has_slash: false,
            transport,
            identity: Arc::default(),
            mock: None,
            outbox: None,
        }
    }

    /// Returns the base URL without a trailing slash. It is empty for a load-balanced client.
    pub fn base_url(&self) -> &str {
        &self.base_url
    }

    /// Sends Basic credentials with every request, replacing any bearer token.
    ///
    /// A user name with a colon makes calls fail. A method's own `authorization` parameter takes
    /// precedence.
    #[must_use]
    pub fn with_basic(self, user: &str, password: &str) -> Self {
        self.identified(|identity| identity.basic(user, password))
    }

    /// Sends a bearer token with every request, replacing any Basic credentials.
    ///
    /// A token that is not a valid header value makes calls fail. A method's own `authorization`
    /// parameter takes precedence.
    #[must_use]
    pub fn with_bearer(self, token: &str) -> Self {
        self.identified(|identity| identity.bearer(token))
    }

    /// Sends an access token from a provider with every request, replacing any Basic credentials or
    /// bearer token.
    ///
    /// The first call fetches the token. After half of its lifetime, a call renews it in the
    /// background. After a 401, the next call fetches a new one. A method's own `authorization`
    /// parameter takes precedence.
    #[must_use]
    pub fn with_client_credentials(self, credentials: ClientCredentials) -> Self {
        self.identified(|identity| identity.client_credentials(credentials))
    }

    /// Sends an API key with every request, replacing any key of the same place and name.
    ///
    /// An invalid header name or value makes calls fail.
    #[must_use]
    pub fn with_api_key(self, place: KeyPlace, name: &str, key: &str) -> Self {
        self.identified(|identity| identity.api_key(place, name, key))
    }

    /// Sets whether calls pass on the headers that `GDD_PROPAGATE_HEADERS` names, from the request
    /// that is being handled. A call's own header of that name takes precedence.
    ///
    /// Default: `true` for a client from [`discover`](Self::discover) or the
    /// [builder](Self::builder). `false` for a client with URLs, which may be a third party's.
    ///
    /// ```
    /// use doudou_rt::client::Client;
    ///
    /// let prices = Client::new("http://prices:8080")?.with_propagated_headers(true);
    /// # Ok::<(), doudou_rt::client::AddressError>(())
    /// ```
    #[must_use]
    pub fn with_propagated_headers(mut self, propagates: bool) -> Self {
        Arc::make_mut(&mut self.identity).propagates_headers = propagates;
        self
    }

    /// Returns a client that propagates the request id, trace (`traceparent` and `tracestate`),
    /// [deadline](Context::deadline) and [named headers](Self::with_propagated_headers) of
    /// `context`. Each request gets its own span.
    ///
    /// Use it in spawned tasks; calls made directly by a handler do this automatically. A method's
    /// own header parameters take precedence.
    #[must_use]
    pub fn with_context<P>(&self, context: &Context<P>) -> Self {
        let client = self.clone().identified(|identity| identity.call_of(context));
        Self { outbox: self.outbox.clone(), ..client }
    }

    /// Changes the identity of this client, but not of its clones, and detaches its outbox.
    fn identified(mut self, change: impl FnOnce(&mut Identity)) -> Self {
        change(Arc::make_mut(&mut self.identity));
        // The outbox would deliver with its own credentials, not with these.
        self.outbox = None;
        self
    }

    /// Starts building a request.
    pub fn request(&self, method: Method) -> Request {
        Request::new(self, method)
    }
}

/// Splits a base URL into its address and its credentials.
fn parse(base_url: &str) -> Result<(Arc<str>, Arc<Identity>), AddressError> {
    let refuse = |reason: &str| {
        let shown = redact_url(base_url);
        AddressError::Url(format!("base URL `{shown}`: {reason}"))
    };
    let mut url = Url::parse(base_url).map_err(|error| refuse(&error.to_string()))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(refuse("it should begin with http:// or https://"));
    }
    if url.query().is_some() || url.fragment().is_some() {
        return Err(refuse("it should end with the path, without `?` and `#`"));
    }
    let identity = Identity::of_url(&mut url);
    Ok((url.as_str().trim_end_matches('/').into(), Arc::new(identity)))
}

#[cfg(test)]
mod tests;
