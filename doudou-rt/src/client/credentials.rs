//! Access tokens by the client credentials grant (RFC 6749, section 4.4).

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use http::StatusCode;
use http::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::{Instant, timeout};

use super::call::Exchange;
use super::discovery::Discovery;
use super::exchange::{self, ReadMode};
use super::timeouts::{self, NO_LIMIT};
use super::{ClientError, Request};
use crate::config::Secret;
use crate::{ConfigError, Settings};

/// Minimum time between two requests for a token.
const MIN_TOKEN_REQUEST_INTERVAL: Duration = Duration::from_secs(1);

/// The lifetime of a token if the provider states none.
const DEFAULT_TOKEN_LIFETIME: Duration = Duration::from_secs(300);

/// The account of a service at an OpenID Connect provider. A client that has it
/// [fetches and renews](super::Client::with_client_credentials) its own access token.
///
/// ```
/// use doudou_rt::client::{Client, ClientCredentials};
///
/// # fn main() -> doudou_rt::Result<()> {
/// let account = ClientCredentials::new("http://localhost:8080/realms/shop", "orders", "…")?;
/// let billing = Client::new("http://localhost:6061")?;
/// let billing = billing.with_client_credentials(account.scope("invoices:write"));
/// # Ok(())
/// # }
/// ```
///
/// Clones share their token. [`scope`](Self::scope) and [`parameter`](Self::parameter) return
/// credentials with a token of their own.
///
/// The client of every service with `#[security(bearer)]` accepts these credentials. The calling
/// service doesn't need the feature `jwt`, and the token doesn't have to be a JWT.
///
/// # Renewal
///
/// - Concurrent calls share one request for the token. The provider gets at most one such request
///   per second.
/// - After half of the token's lifetime, a call renews it in the background. The old token serves
///   until shortly before its expiry, so a short outage goes unnoticed. Without `expires_in`, the
///   lifetime is 5 minutes.
/// - A 401 is returned to the caller, and discards the token.
/// - Without a token, a call fails with `ClientError::Token`, which has the provider's reason. The
///   wait counts toward the call's own timeout and its deadline.
/// - The secret is sent as Basic credentials, or in the form if the provider's metadata excludes
///   those.
#[derive(Clone)]
pub struct ClientCredentials(Arc<Tokens>);

#[derive(Settings)]
struct Account {
    /// The issuer URL of the provider that gives this service its tokens.
    oauth_provider: String,
    /// The client id of this service at the provider.
    oauth_client_id: String,
    /// The client secret of this service at the provider.
    oauth_client_secret: Secret,
}

struct Tokens {
    grant: Grant,
    current: ArcSwapOption<Token>,
    /// The last request for a token. It is locked while another one is in progress.
    last: Arc<Mutex<Option<Attempt>>>,
}

/// The contents of a request for a token.
#[derive(Clone)]
struct Grant {
    discovery: Discovery,
    id: String,
    secret: Secret,
    parameters: Vec<(String, String)>,
}

struct Token {
    header: HeaderValue,
    renew_at: Instant,
    /// The end of its use. It is before the expiry, so that the last call arrives in time.
    usable_until: Instant,
}

/// A finished request for a token.
struct Attempt {
    ended: Instant,
    result: Result<Arc<Token>, String>,
}

impl ClientCredentials {
    /// Creates credentials for the provider with this issuer URL. Nothing is fetched yet.
    ///
    /// # Errors
    ///
    /// Fails if the URL is invalid.
    pub fn new(provider: &str, client_id: &str, secret: &str) -> Result<Self, ConfigError> {
        let account = Account {
            oauth_provider: provider.to_owned(),
            oauth_client_id: client_id.to_owned(),
            oauth_client_secret: secret.into(),
        };
        Self::of_account(account, "the provider of client credentials")
    }

    /// Reads `OAUTH_PROVIDER`, `OAUTH_CLIENT_ID` and `OAUTH_CLIENT_SECRET` from the environment and
    /// the `.env` files. `OAUTH_CLIENT_SECRET_FILE` can name a file with the secret.
    ///
    /// | Variable | Default | Meaning |
    /// |---|---|---|
    /// | `OAUTH_PROVIDER` | required | The issuer URL of the provider that gives this service its tokens. |
    /// | `OAUTH_CLIENT_ID` | required | The client id of this service at the provider. |
    /// | `OAUTH_CLIENT_SECRET` | required | The client secret of this service at the provider. To read it from a file, put the path into `OAUTH_CLIENT_SECRET_FILE` instead. |
    ///
    /// # Errors
    ///
    /// Reports all missing variables, or an invalid URL.
    pub fn from_env() -> Result<Self, ConfigError> {
        Self::of_account(Account::from_env()?, "OAUTH_PROVIDER")
    }

    /// `label` names the provider's URL in an error.
    fn of_account(account: Account, label: &str) -> Result<Self, ConfigError> {
        let discovery = Discovery::new(&account.oauth_provider).map_err(|reason| {
            ConfigError::Settings { mistakes: vec![format!("{label} {reason}")] }
        })?;
        let id = account.oauth_client_id;
        let secret = account.oauth_client_secret;
        Ok(Self::of(Grant { discovery, id, secret, parameters: Vec::new() }))
    }

    fn of(grant: Grant) -> Self {
        Self(Arc::new(Tokens { grant, current: ArcSwapOption::empty(), last: Arc::default() }))
    }

    /// Sets the scopes to ask for, separated by spaces.
    #[must_use]
    pub fn scope(&self, scopes: &str) -> Self {
        self.parameter("scope", scopes)
    }

    /// Sets a further parameter of the request for a token, such as `audience` or `resource`.
    #[must_use]
    pub fn parameter(&self, name: &str, value: &str) -> Self {
        let mut grant = self.0.grant.clone();
        grant.parameters.retain(|(other, _)| other != name);
        grant.parameters.push((name.to_owned(), value.to_owned()));
        Self::of(grant)
    }

    /// Sends a request with the token. The wait for the token counts toward the call's own timeout
    /// and its deadline.
    pub(super) fn authorize(self, mut request: Request, mode: ReadMode) -> Exchange {
        Box::pin(async move {
            let start = Instant::now();
            let call_timeout = request.options().timeout;
            let limit = timeouts::shorter(call_timeout, request.inherited_timeout());
            let token = timeout(limit.unwrap_or(NO_LIMIT), self.0.token()).await;
            let token = token.map_err(|_| ClientError::TimedOut { attempts: 0 })?;
            let token = token.map_err(ClientError::Token)?;

            request.headers_mut().insert(AUTHORIZATION, token.header.clone());
            if let Some(call_timeout) = call_timeout {
                request = request.timeout(call_timeout.saturating_sub(start.elapsed()));
            }
            let answer = exchange::begin(request, mode).await;

            let status = match &answer {
                Ok(answer) => Some(answer.status),
                Err(error) => error.answered(),
            };
            if status == Some(StatusCode::UNAUTHORIZED) {
                // Discard the rejected token, but not a newer one that has replaced it.
                self.0.current.compare_and_swap(&token, None);
            }
            answer
        })
    }
}

impl Tokens {
    /// Returns a usable token. A token that is due is renewed in the background.
    async fn token(self: &Arc<Self>) -> Result<Arc<Token>, String> {
        let now = Instant::now();
        if let Some(token) = self.usable() {
            if now >= token.renew_at
                && let Ok(last) = self.last.clone().try_lock_owned()
                && recent_result(&last).is_none()
            {
                tokio::spawn(self.clone().renew(last));
            }
            return Ok(token);
        }

        let last = self.last.clone().lock_owned().await;
        // Another call may have fetched a token while this one waited for the lock.
        if let Some(token) = self.usable() {
            return Ok(token);
        }
        if let Some(result) = recent_result(&last) {
            return result;
        }
        // The request runs in its own task. It is then recorded even if this call is cancelled, so
        // the minimum interval still applies to the next one.
        tokio::spawn(self.clone().renew(last)).await.map_err(|error| error.to_string())?
    }

    fn usable(&self) -> Option<Arc<Token>> {
        self.current.load_full().filter(|token| Instant::now() < token.usable_until)
    }

    async fn renew(
        self: Arc<Self>,
        mut last: OwnedMutexGuard<Option<Attempt>>,
    ) -> Result<Arc<Token>, String> {
        let result = self.grant.request().await.map(Arc::new);
        match &result {
            Ok(token) => self.current.store(Some(token.clone())),
            // Only the first of consecutive failures is logged.
            Err(error) if last.as_ref().is_none_or(|last| last.result.is_ok()) => {
                tracing::warn!("couldn't get a token for the client `{}`: {error}", self.grant.id);
            }
            Err(_) => {}
        }
        *last = Some(Attempt { ended: Instant::now(), result: result.clone() });
        result
    }
}

/// Returns the result of the last request for a token, if it is too early for another request.
fn recent_result(last: &Option<Attempt>) -> Option<Result<Arc<Token>, String>> {
    match last {
        Some(last) if last.ended.elapsed() < MIN_TOKEN_REQUEST_INTERVAL => {
            Some(last.result.clone())
        }
        _ => None,
    }
}

/// A response of the token endpoint (RFC 6749, sections 5.1 and 5.2).
#[derive(Deserialize, Default)]
struct Reply {
    access_token: Option<String>,
    /// Seconds. Some providers send a string.
    expires_in: Option<Value>,
    error: Option<String>,
    error_description: Option<String>,
}

impl Reply {
    /// Returns the `Authorization` header, or `None` if the token is missing or not a valid value.
    fn authorization(&self) -> Option<HeaderValue> {
        let token = self.access_token.as_ref()?;
        let mut header = HeaderValue::try_from(format!("Bearer {token}").into_bytes()).ok()?;
        header.set_sensitive(true);
        Some(header)
    }

    /// Returns the token's lifetime, or `None` if it is missing or not a number of seconds.
    fn lifetime(&self) -> Option<Duration> {
        let seconds = match self.expires_in.as_ref()? {
            Value::String(text) => text.parse::<u64>().ok()?,
            other => other.as_u64()?,
        };
        Some(Duration::from_secs(seconds))
    }

    /// Returns the provider's error and its description, each after a colon, with `secret` hidden.
    fn reasons(&self, secret: &str) -> String {
        let mut reasons = String::new();
        for reason in [&self.error, &self.error_description].into_iter().flatten() {
            reasons.push_str(": ");
            reasons.push_str(reason);
        }
        if secret.is_empty() { reasons } else { reasons.replace(secret, "…") }
    }
}

impl Token {
    fn new(header: HeaderValue, requested_at: Instant, lifetime: Duration) -> Self {
        let lifetime = lifetime.min(NO_LIMIT);
        // `exp` is in whole seconds, so a token may expire almost a second early.
        let margin = (lifetime / 10).clamp(Duration::from_secs(1), Duration::from_secs(30));
        Self {
            header,
            renew_at: requested_at + lifetime / 2,
            usable_until: requested_at + lifetime.saturating_sub(margin),
        }
    }
}

impl Grant {
    /// Requests a token from the provider.
    async fn request(&self) -> Result<Token, String> {
        let metadata = self.discovery.metadata().await?;
        let url = self.discovery.endpoint("token_endpoint", metadata.token_endpoint.as_deref())?;
        let is_basic = match metadata.token_endpoint_auth_methods_supported {
            Some(methods) => methods.iter().any(|method| method == "client_secret_basic"),
            None => true,
        };

        let mut request = self.discovery.post(url.clone()).body(self.form(is_basic));
        if is_basic {
            // RFC 6749, section 2.3.1.
            let encode = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect();
            let id: String = encode(&self.id);
            let secret: String = encode(self.secret.expose());
            request = request.basic_auth(id, Some(secret));
        }
        let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");

        let requested_at = Instant::now();
        let (status, body) = super::discovery::send(request).await?;
        // The parser's error is discarded, because it could quote the token.
        let reply: Reply = serde_json::from_slice(&body).unwrap_or_default();
        if status.is_success()
            && let Some(header) = reply.authorization()
        {
            let lifetime = reply.lifetime().unwrap_or(DEFAULT_TOKEN_LIFETIME);
            return Ok(Token::new(header, requested_at, lifetime));
        }
        let reasons = reply.reasons(self.secret.expose());
        Err(format!("{url} answered {status} without a token{}", reasons.escape_debug()))
    }

    /// Encodes the request body. It has the id and the secret unless they are Basic credentials.
    fn form(&self, is_basic: bool) -> String {
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.append_pair("grant_type", "client_credentials").extend_pairs(&self.parameters);
        if !is_basic {
            form.append_pair("client_id", &self.id)
                .append_pair("client_secret", self.secret.expose());
        }
        form.finish()
    }
}

/// Omits the secret, the parameters and the token.
impl fmt::Debug for ClientCredentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientCredentials").field("id", &self.0.grant.id).finish_non_exhaustive()
    }
}
