//! Discovery and registration in etcd.

mod announce;
mod connection;
mod fields;
mod follow;
mod go_doudou;
mod register;
mod value;

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::runtime;
use tokio::sync::watch;
use tokio::task::JoinHandle;

pub use register::Registration;

use super::combine::{combine, take_both};
use super::watched::Watched;
use super::{Discover, Endpoint, Endpoints, announce_until, base_url};
use crate::syntax::redact_url;
use crate::{EtcdFormat, Registry};
use connection::Connection;

/// Default etcd client port.
const PORT: u16 = 2379;

/// An etcd v3 provider. `doudou_rt::registry::Etcd` documents the keys, values and retries.
#[derive(Clone)]
pub struct Etcd {
    settings: Arc<Settings>,
    connection: Arc<Connection>,
    watched: Watched,
    /// Watches that merge the endpoints under a service's name as written and in lower case.
    merged: Watched,
}

impl EtcdFormat {
    /// Returns a service's name as it appears in keys.
    fn spelling(self, service: &str) -> String {
        match self {
            Self::Doudou => service.to_ascii_lowercase(),
            Self::GoDoudou => service.to_owned(),
        }
    }
}

/// Connection settings. Does not implement `Debug`, because it holds secrets.
#[derive(Clone)]
struct Settings {
    /// URLs of the etcd members.
    endpoints: Vec<String>,
    /// The user name and its password.
    user: Option<(String, String)>,
    #[cfg(feature = "etcd-tls")]
    tls: Tls,
    /// The key prefix, which begins and ends with a slash. `None` selects the format's default.
    prefix: Option<String>,
    format: EtcdFormat,
    lease: Duration,
}

/// TLS certificates and key, in PEM format.
#[cfg(feature = "etcd-tls")]
#[derive(Clone, Default)]
struct Tls {
    authority: String,
    /// The client certificate and its private key.
    identity: Option<(String, String)>,
}

impl Etcd {
    /// Creates a provider without connecting. Fails if there is no address or one is invalid.
    pub fn new<I>(endpoints: I) -> Result<Self, EtcdError>
    where
        I: IntoIterator<Item: AsRef<str>>,
    {
        let endpoints: Vec<_> = endpoints.into_iter().collect();
        base_url::check_split(&endpoints).map_err(|reason| EtcdError(reason.to_owned()))?;
        let endpoints = endpoints.iter().map(|endpoint| address(endpoint.as_ref().trim()));
        let endpoints = endpoints.collect::<Result<Vec<_>, _>>()?;
        if endpoints.is_empty() {
            return Err(EtcdError("the list of etcd addresses is empty".to_owned()));
        }
        let https_count = endpoints.iter().filter(|url| url.starts_with("https:")).count();
        if https_count != 0 && https_count != endpoints.len() {
            return Err(EtcdError("etcd addresses must be all http or all https".to_owned()));
        }
        Ok(Self::with(Settings {
            endpoints,
            user: None,
            #[cfg(feature = "etcd-tls")]
            tls: Tls::default(),
            prefix: None,
            format: EtcdFormat::default(),
            lease: Duration::from_secs(5),
        }))
    }

    /// Creates a provider from addresses that were read from `variable`, without connecting. Errors
    /// name the variable.
    pub fn from_variable(variable: &str, endpoints: &[String]) -> Result<Self, EtcdError> {
        if endpoints.is_empty() {
            return Err(EtcdError(format!(
                "{variable} isn't set, it should be the addresses of etcd, like \
                 `etcd-0:2379,etcd-1:2379`"
            )));
        }
        Self::new(endpoints).map_err(|EtcdError(text)| EtcdError(format!("{variable}: {text}")))
    }

    /// Returns the user name of the login, if one is set.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.settings.user.as_ref().map(|(user, _)| user.as_str())
    }

    /// Returns the lease duration.
    #[must_use]
    pub fn lease(&self) -> Duration {
        self.settings.lease
    }

    /// Sets the user name and password for etcd.
    #[must_use]
    pub fn with_user(self, user: &str, password: &str) -> Self {
        let user = Some((user.to_owned(), password.into()));
        Self::with(Settings { user, ..Arc::unwrap_or_clone(self.settings) })
    }

    /// Sets the trusted CA certificate (PEM).
    #[cfg(feature = "etcd-tls")]
    #[must_use]
    pub fn with_authority(self, pem: &str) -> Self {
        let mut settings = Arc::unwrap_or_clone(self.settings);
        settings.tls.authority = pem.to_owned();
        Self::with(settings)
    }

    /// Sets the client certificate and key (PEM).
    #[cfg(feature = "etcd-tls")]
    #[must_use]
    pub fn with_identity(self, certificate: &str, key: &str) -> Self {
        let mut settings = Arc::unwrap_or_clone(self.settings);
        settings.tls.identity = Some((certificate.to_owned(), key.into()));
        Self::with(settings)
    }

    /// Sets the layout of keys and values.
    #[must_use]
    pub fn with_format(self, format: EtcdFormat) -> Self {
        Self::with(Settings { format, ..Arc::unwrap_or_clone(self.settings) })
    }

    /// Sets the key prefix.
    #[must_use]
    pub fn with_prefix(self, prefix: &str) -> Self {
        let prefix = match prefix.trim_matches('/') {
            "" => "/".to_owned(),
            prefix => format!("/{prefix}/"),
        };
        Self::with(Settings { prefix: Some(prefix), ..Arc::unwrap_or_clone(self.settings) })
    }

    /// Sets the lease duration, in whole seconds, from 1 s to a year.
    #[must_use]
    pub fn with_lease(self, lease: Duration) -> Self {
        let lease = Duration::from_secs(lease.min(super::MAX_INTERVAL).as_secs().max(1));
        Self::with(Settings { lease, ..Arc::unwrap_or_clone(self.settings) })
    }

    fn with(settings: Settings) -> Self {
        let settings = Arc::new(settings);
        let connection = Arc::new(Connection::new(settings.clone()));
        Self { settings, connection, watched: Watched::default(), merged: Watched::default() }
    }

    /// Registers the local node of `registry` once `ready` returns `true`, and withdraws it when
    /// `stopping` completes. Fails outside a tokio runtime.
    pub fn announce(
        &self,
        ready: impl Future<Output = bool> + Send + 'static,
        stopping: impl Future<Output = ()> + Send + 'static,
        registry: Registry,
    ) -> Result<JoinHandle<()>, EtcdError> {
        let etcd = self.clone();
        Ok(runtime()?.spawn(async move {
            if ready.await {
                // The caller's readiness doesn't wait for etcd.
                let has_registered = watch::Sender::default();
                announce_until(&etcd, &registry, has_registered, stopping, Duration::ZERO).await;
            }
        }))
    }

    /// Keeps an endpoint registered. Fails on invalid arguments or outside a tokio runtime.
    pub fn register(
        &self,
        service: &str,
        name: &str,
        endpoint: &Endpoint,
    ) -> Result<Registration, EtcdError> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let now = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
        self.register_since(service, name, endpoint, now)
    }

    /// Registers a node with the given start time, in Unix milliseconds.
    fn register_since(
        &self,
        service: &str,
        name: &str,
        endpoint: &Endpoint,
        registered_at: u64,
    ) -> Result<Registration, EtcdError> {
        for name in [service, name] {
            value::check_name(name)
                .map_err(|reason| EtcdError(format!("the name `{name}` {reason}")))?;
        }
        let invalid =
            |reason| EtcdError(format!("the node `{name}` can't be registered: {reason}"));
        let value = value::write(self.settings.format, endpoint, registered_at).map_err(invalid)?;
        let name = match self.settings.format {
            EtcdFormat::Doudou => name.to_owned(),
            EtcdFormat::GoDoudou => go_doudou::node_name(endpoint).map_err(invalid)?,
        };
        let key = format!("{}{name}", self.settings.keys_of(service));
        let connection = self.connection.clone();
        let lease = self.settings.lease;
        Ok(Registration::begin(&runtime()?, connection, lease, key, value))
    }

    /// Watches the keys under one spelling of a service's name.
    fn watch_spelling(&self, name: String) -> watch::Receiver<Endpoints> {
        self.watched.watch(name, |name, publisher| {
            follow::follow(self.connection.clone(), self.settings.clone(), name, publisher)
        })
    }
}

impl Settings {
    /// Returns the key prefix of a service.
    fn keys_of(&self, service: &str) -> String {
        let needs_suffix = self.format == EtcdFormat::GoDoudou && !service.ends_with("_rest");
        let suffix = if needs_suffix { "_rest" } else { "" };
        format!("{}{}{suffix}/", self.prefix(), self.format.spelling(service))
    }

    fn prefix(&self) -> &str {
        self.prefix.as_deref().unwrap_or(match self.format {
            EtcdFormat::Doudou => "/doudou/",
            EtcdFormat::GoDoudou => "",
        })
    }
}

/// Watching needs a tokio runtime. Without one, it logs an error and reports no endpoints.
impl Discover for Etcd {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        let written = self.settings.format.spelling(service);
        let lower = service.to_ascii_lowercase();
        if written == lower {
            return self.watch_spelling(lower);
        }
        self.merged.watch(written, |written, publisher| {
            combine(take_both, self.watch_spelling(written), self.watch_spelling(lower), publisher)
        })
    }
}

impl fmt::Debug for Etcd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let endpoints = &self.settings.endpoints;
        let prefix = self.settings.prefix();
        let keys = if self.settings.format == EtcdFormat::GoDoudou { "*_rest/" } else { "" };
        write!(f, "Etcd({prefix}{keys} at {})", endpoints.join(", "))
    }
}

/// An invalid etcd setting or registration, or a failed withdrawal.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct EtcdError(String);

fn runtime() -> Result<runtime::Handle, EtcdError> {
    let message = "registering a node needs a tokio runtime";
    runtime::Handle::try_current().map_err(|_| EtcdError(message.to_owned()))
}

/// Parses and normalizes an etcd address.
fn address(text: &str) -> Result<String, EtcdError> {
    let refuse =
        |reason: &str| EtcdError(format!("the address `{}` of etcd: {reason}", redact_url(text)));
    let parsed = if text.contains("://") {
        base_url::parse(text)
    } else {
        base_url::parse(&format!("http://{text}"))
    };
    let mut url = parsed.map_err(|reason| refuse(&reason))?;
    if url.user.is_some() {
        return Err(refuse(
            "credentials belong in GDD_ETCD_USER and GDD_ETCD_PASS, or `with_user`",
        ));
    }
    if !url.root_path.is_empty() {
        return Err(refuse("it must not have a path"));
    }
    if url.https && !cfg!(feature = "etcd-tls") {
        return Err(refuse("https needs the feature `etcd-tls` of doudou-rt"));
    }
    url.port.get_or_insert(PORT);
    Ok(url.text())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn etcd_addresses_are_normalised_and_validated() {
        for (text, kept) in [
            ("localhost:2379", "http://localhost:2379"),
            ("http://Etcd/", "http://etcd:2379"),
            ("[::1]", "http://[::1]:2379"),
        ] {
            assert_eq!(address(text).unwrap(), kept);
        }
        for (text, message) in [
            ("", "the address `` of etcd: it isn't a URL"),
            ("etcd/v3", "the address `etcd/v3` of etcd: it must not have a path"),
            (
                "http://root:hunter2@etcd",
                "the address `http://etcd` of etcd: credentials belong in GDD_ETCD_USER and \
                 GDD_ETCD_PASS, or `with_user`",
            ),
            (
                "unix://etcd",
                "the address `unix://etcd` of etcd: it should begin with http:// or https://",
            ),
        ] {
            assert_eq!(address(text).unwrap_err().to_string(), message);
        }
        let none: [&str; 0] = [];
        assert!(Etcd::new(none).is_err());
        if cfg!(feature = "etcd-tls") {
            assert_eq!(address("https://etcd").unwrap(), "https://etcd:2379");
            assert_eq!(
                Etcd::new(["https://a", "b"]).unwrap_err().to_string(),
                "etcd addresses must be all http or all https"
            );
        } else {
            let error = address("https://etcd").unwrap_err().to_string();
            assert!(error.ends_with("https needs the feature `etcd-tls` of doudou-rt"), "{error}");
        }
    }

    #[test]
    fn the_longest_lease_is_a_year() {
        assert_eq!(
            Etcd::new(["a"]).unwrap().with_lease(Duration::MAX).lease(),
            super::super::MAX_INTERVAL
        );
    }

    #[test]
    fn keys_begin_with_the_prefix_and_the_service_in_lower_case() {
        let etcd = Etcd::new(["a"]).unwrap();
        assert_eq!(etcd.settings.keys_of("Usersvc"), "/doudou/usersvc/");
        for (prefix, keys) in [("a/b", "/a/b/x/"), ("/a/", "/a/x/"), ("", "/x/")] {
            assert_eq!(etcd.clone().with_prefix(prefix).settings.keys_of("X"), keys);
        }
    }

    #[tokio::test]
    async fn invalid_registrations_fail_immediately() {
        let etcd = Etcd::new(["127.0.0.1:1"]).unwrap();
        let refusal = |service: &str, name: &str, base_url: &str| {
            etcd.register(service, name, &Endpoint::new(base_url)).unwrap_err().to_string()
        };
        assert_eq!(
            refusal("users", "a/b", "http://a"),
            "the name `a/b` must be 1 to 255 bytes without slashes and control characters"
        );
        assert!(refusal("", "a", "http://a").contains("must be 1 to 255 bytes"));
        assert_eq!(
            refusal("users", "a", "a:1"),
            "the node `a` can't be registered: it should begin with http:// or https://"
        );
        assert!(refusal("users", "a", "http://u:hunter2@a").ends_with("a user or password"));
    }

    #[test]
    fn a_password_is_not_shown() {
        for list in ["root:4711,hunter2@a", "root:hunter2", "a?token=hunter2", "a?t=1,hunter2"] {
            let error = Etcd::new(list.split(',')).unwrap_err().to_string();
            assert!(!error.contains("hunter2") && !error.contains("4711"), "{error}");
        }
        let etcd = Etcd::new(["a", "b:1"]).unwrap().with_user("root", "hunter2");
        assert_eq!(format!("{etcd:?}"), "Etcd(/doudou/ at http://a:2379, http://b:1)");
    }
}
