//! The shared connection to one responding member of etcd.
//!
//! A channel that balances over all members would keep using a dead one.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use etcd_client::{Client, ConnectOptions, Error};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::Settings;

/// Timeout of an etcd request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout of the first attempt if etcd has other members. It doubles with each timeout.
const FIRST_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);

/// Delay between attempts after the second, such as during a leader election.
const RETRY_DELAY: Duration = Duration::from_millis(200);

const TIMED_OUT: &str = "etcd didn't answer in time";

/// Interval between keep-alive pings. etcd disconnects clients that ping more often than every 5 s.
const PING_INTERVAL: Duration = Duration::from_secs(6);

/// Timeout of a keep-alive ping.
const PING_TIMEOUT: Duration = Duration::from_secs(4);

/// A lazily established connection.
pub(super) struct Connection {
    settings: Arc<Settings>,
    current: Mutex<Option<Connected>>,
    /// The sequence number of the next connection.
    count: AtomicU64,
}

/// A client and the sequence number of its connection.
#[derive(Clone)]
pub(super) struct Connected {
    pub(super) client: Client,
    number: u64,
}

impl Connection {
    pub(super) fn new(settings: Arc<Settings>) -> Self {
        Self { settings, current: Mutex::default(), count: AtomicU64::new(0) }
    }

    /// Returns the shared client, connecting if necessary.
    pub(super) async fn client(&self) -> Result<Connected, String> {
        let mut current = self.current.lock().await;
        if let Some(connected) = &*current {
            return Ok(connected.clone());
        }

        let options = self.options()?;
        let client = match &*self.settings.endpoints {
            [only] => within(Client::connect([only], Some(options))).await?,
            members => first_responding(members, &options).await?,
        };
        let number = self.count.fetch_add(1, Ordering::Relaxed);
        let connected = Connected { client, number };
        *current = Some(connected.clone());
        Ok(connected)
    }

    fn options(&self) -> Result<ConnectOptions, String> {
        let mut options = ConnectOptions::new()
            .with_connect_timeout(REQUEST_TIMEOUT)
            .with_keep_alive(PING_INTERVAL, PING_TIMEOUT)
            .with_keep_alive_while_idle(false)
            // Make a partitioned etcd member fail instead of serving stale data.
            .with_require_leader(true);
        if let Some((user, password)) = &self.settings.user {
            options = options.with_user(user, password).with_auto_token_refresh(true);
        }
        #[cfg(feature = "etcd-tls")]
        if self.settings.endpoints.iter().any(|url| url.starts_with("https:")) {
            options = options.with_tls(self.tls()?);
        }
        Ok(options)
    }

    /// Sends a request that is safe to repeat, and retries it on other members within
    /// [`REQUEST_TIMEOUT`].
    pub(super) async fn call<T, F>(&self, request: impl Fn(Client) -> F) -> Result<T, String>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let has_others = self.settings.endpoints.len() > 1;
        let mut last_error = TIMED_OUT.to_owned();
        let attempts = async {
            let mut limit = if has_others { FIRST_ATTEMPT_TIMEOUT } else { REQUEST_TIMEOUT };
            let mut is_retry = false;
            loop {
                match self.client().await {
                    Ok(connected) => {
                        match timeout(limit, request(connected.client.clone())).await {
                            Ok(Err(error)) if is_outage(&error) => last_error = error.to_string(),
                            Ok(response) => return response.map_err(|error| error.to_string()),
                            Err(_) => limit *= 2,
                        }
                        self.forget(&connected).await;
                    }
                    Err(error) => last_error = error,
                }

                // If etcd has only one member, the request is retried once, on a new connection.
                if is_retry && !has_others {
                    return Err(last_error.clone());
                }
                let delay = if is_retry { RETRY_DELAY } else { Duration::ZERO };
                sleep(delay).await;
                is_retry = true;
            }
        };
        timeout(REQUEST_TIMEOUT, attempts).await.unwrap_or(Err(last_error))
    }

    #[cfg(feature = "etcd-tls")]
    fn tls(&self) -> Result<etcd_client::TlsOptions, String> {
        use etcd_client::{Certificate, Identity, TlsOptions};
        let tls = &self.settings.tls;
        if tls.authority.is_empty() {
            return Err("https needs etcd's CA certificate; call `with_authority`".into());
        }
        let options = TlsOptions::new().ca_certificate(Certificate::from_pem(&tls.authority));
        Ok(match &tls.identity {
            Some((certificate, key)) => options.identity(Identity::from_pem(certificate, key)),
            None => options,
        })
    }

    /// Discards a failed client, so that the next use reconnects.
    pub(super) async fn forget(&self, connected: &Connected) {
        let mut current = self.current.lock().await;
        // Another task may have reconnected already.
        if current.as_ref().is_some_and(|current| current.number == connected.number) {
            *current = None;
        }
    }
}

/// Connects to the first member that completes a read, which needs a quorum. A client with several
/// addresses would keep sending a share of its requests to a member that is down.
async fn first_responding(members: &[String], options: &ConnectOptions) -> Result<Client, String> {
    let mut attempts = JoinSet::new();
    for member in members {
        let member = member.clone();
        let options = options.clone();
        attempts.spawn(async move {
            let probe = async {
                let mut client = Client::connect([&member], Some(options)).await?;
                match client.get("health", None).await {
                    Err(error) if is_outage(&error) => Err(error),
                    // A denied read also shows that the member responds.
                    _ => Ok(client),
                }
            };
            within(probe).await.map_err(|error| format!("{member}: {error}"))
        });
    }

    let mut errors = Vec::new();
    loop {
        // Once a majority has failed, retrying them is faster than waiting for a silent member.
        let has_majority_failed = errors.len() * 2 > members.len();
        let limit =
            if has_majority_failed { FIRST_ATTEMPT_TIMEOUT * 2 } else { REQUEST_TIMEOUT * 2 };
        let Ok(Some(attempt)) = timeout(limit, attempts.join_next()).await else { break };
        match attempt.unwrap_or_else(|error| Err(error.to_string())) {
            Ok(client) => return Ok(client),
            Err(error) => errors.push(error),
        }
    }
    Err(errors.join("; "))
}

/// Returns whether the request might succeed on another etcd member.
fn is_outage(error: &Error) -> bool {
    match error {
        // `CANCELLED`, `UNKNOWN`, `DEADLINE_EXCEEDED`, `INTERNAL` and `UNAVAILABLE`.
        Error::GRpcStatus(status) => matches!(i32::from(status.code()), 1 | 2 | 4 | 13 | 14),
        _ => true,
    }
}

/// Applies [`REQUEST_TIMEOUT`] to an etcd request.
pub(super) async fn within<T>(answer: impl Future<Output = Result<T, Error>>) -> Result<T, String> {
    match timeout(REQUEST_TIMEOUT, answer).await {
        Ok(answer) => answer.map_err(|error| error.to_string()),
        Err(_) => Err(TIMED_OUT.to_owned()),
    }
}
