//! The keys of an OpenID Connect provider: cached, refreshed, and kept during an outage.

use std::sync::{Arc, Once, Weak};
use std::time::Duration;

use arc_swap::ArcSwap;
use reqwest::Url;
use serde::Deserialize;
use serde_json::Value;
use tokio::runtime::Handle;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::claims::Use;
use super::keys::{self, Key};
use super::refusal::{Refusal, UNKNOWN_KEY, UNREACHABLE};
use super::rules::{self, ANY_TENANT, Rules};
use super::token::Token;
use crate::client::discovery::{Discovery, Metadata};
use crate::config::notice;

/// Minimum time between two fetches that tokens with unknown keys cause.
const MIN_FETCH_INTERVAL: Duration = Duration::from_secs(10);

/// The same while there are no keys at all.
const MIN_FETCH_INTERVAL_WITHOUT_KEYS: Duration = Duration::from_secs(1);

/// Some providers serve their keys with only one of these media types.
const KEY_SET: &str = "application/json, application/jwk-set+json, */*;q=0.1";

/// The settings of a provider.
pub(super) struct Options {
    /// Without issuers, `iss` must be the provider's URL.
    pub(super) rules: Rules,
    /// The URL of the key set, which makes the metadata unnecessary.
    pub(super) keys_url: Option<Url>,
    /// Interval between fetches in the background.
    pub(super) refresh: Duration,
    pub(super) accepts_id_tokens: bool,
}

pub(super) struct Provider {
    pub(super) discovery: Discovery,
    pub(super) options: Options,
    state: ArcSwap<State>,
    /// Locked during a fetch. Holds the end of the last fetch that a token caused.
    fetching: Arc<Mutex<Option<Instant>>>,
    started: Once,
}

#[derive(Default, Clone)]
struct State {
    /// The keys of the last successful fetch.
    keys: Arc<[Key]>,
    /// The metadata of the last successful fetch.
    metadata: Option<Arc<Metadata>>,
    /// Whether any fetch has found a key.
    is_ready: bool,
    /// Whether the last fetch got no key set, so that there may be other keys.
    is_stale: bool,
    /// The error of the last fetch.
    failure: Option<String>,
}

impl State {
    /// Logs the success or failure of the last fetch.
    fn log_outcome(&self) {
        match &self.failure {
            // The first fetch may end before the server has set up the log.
            Some(failure) if self.keys.is_empty() => {
                notice(format_args!(
                    "JWT_PROVIDER: {failure}; no token is accepted until there are keys"
                ));
            }
            Some(failure) => tracing::warn!("JWT_PROVIDER: {failure}; the known keys stay in use"),
            None => tracing::info!("JWT_PROVIDER: the keys were fetched"),
        }
    }
}

impl Provider {
    /// Starts to fetch the keys; without a runtime, the first use does.
    pub(super) fn new(discovery: Discovery, options: Options) -> Arc<Self> {
        let provider = Arc::new(Self {
            discovery,
            options,
            state: ArcSwap::default(),
            fetching: Arc::default(),
            started: Once::new(),
        });
        provider.start();
        provider
    }

    /// Starts the background refresh, unless it runs already or there is no runtime.
    fn start(self: &Arc<Self>) {
        if let Ok(runtime) = Handle::try_current() {
            self.started.call_once(|| {
                runtime.spawn(Self::refresh_periodically(Arc::downgrade(self)));
            });
        }
    }

    /// Refreshes the keys until the provider is dropped, so that a withdrawn key stops working.
    async fn refresh_periodically(weak: Weak<Self>) {
        while let Some(provider) = weak.upgrade() {
            let before = provider.state.load_full();
            let fetching = provider.fetching.lock().await;
            // Skip this fetch if another one has ended during the wait for the lock.
            if Arc::ptr_eq(&before, &provider.state.load()) {
                provider.refresh().await;
            }
            drop(fetching);

            let mut delay = provider.options.refresh;
            if provider.state.load().failure.is_some() {
                delay = delay.min(MIN_FETCH_INTERVAL);
            }
            // A sleeping task must not keep the provider alive.
            drop(provider);
            sleep(delay).await;
        }
    }

    /// Whether the token claims to be from this provider.
    pub(super) fn has_issuer(&self, token: &Token) -> bool {
        if !self.options.rules.issuers.is_empty() {
            return self.options.rules.has_issuer(token);
        }
        let Some(issuer) = token.standard.iss.as_str() else { return false };
        match &self.state.load().metadata {
            Some(metadata) => issuer == metadata.issuer,
            None => self.discovery.is_issuer(issuer),
        }
    }

    /// Returns the expected issuers, for the log.
    pub(super) fn issuers(&self) -> Vec<String> {
        match (&self.options.rules.issuers[..], &self.state.load().metadata) {
            ([], Some(metadata)) => vec![metadata.issuer.clone()],
            ([], None) => vec![self.discovery.url.clone()],
            (issuers, _) => issuers.to_vec(),
        }
    }

    pub(super) async fn verify(self: &Arc<Self>, token: &Token) -> Result<(), Refusal> {
        let state = self.state.load_full();
        // Even a wrong signature causes a fetch, because a new key may have the id of the old one.
        if keys::verify(&state.keys, token).is_err() {
            Box::pin(self.verify_with_new_keys(token, &state.keys)).await?;
        }
        // Check the issuer again, because the first fetch may just have shown its exact spelling.
        if !self.has_issuer(token) {
            return Err(rules::wrong_issuer(token, &self.issuers()));
        }
        self.options.rules.check(token)?;
        self.check_usage(token)
    }

    /// Fails unless the token is an access token, or an ID token where those are accepted.
    fn check_usage(&self, token: &Token) -> Result<(), Refusal> {
        let (reason, received) = match token.usage() {
            Use::Access => return Ok(()),
            Use::Identity if self.options.accepts_id_tokens => return Ok(()),
            Use::Identity => (
                "the token is no access token; an ID token isn't accepted without \
                 JWT_ACCEPT_ID_TOKENS",
                "no sign of one, such as `scope`",
            ),
            Use::Other => ("the token is no access token", "a logout, event or refresh token"),
        };
        Err(Refusal::new(reason, "an access token", received))
    }

    /// Verifies a signature for which the keys in `tried` have failed, after a fetch if one is due.
    async fn verify_with_new_keys(
        self: &Arc<Self>,
        token: &Token,
        tried: &[Key],
    ) -> Result<(), Refusal> {
        let suffice = |new: &[Key]| !std::ptr::eq(new, tried) && keys::verify(new, token).is_ok();
        let state = self.fetch_unless(suffice).await;
        keys::verify(&state.keys, token).map_err(|mut refusal| {
            // The token may be valid, and a 401 would make its holder discard it.
            if refusal.reason == UNKNOWN_KEY && state.is_stale {
                refusal.reason = UNREACHABLE;
            }
            refusal
        })
    }

    /// Waits for the first keys.
    pub(super) async fn ready(self: &Arc<Self>) -> Result<(), String> {
        let mut state = self.state.load_full();
        if !state.is_ready {
            state = self.fetch_unless(|keys| !keys.is_empty()).await;
        }
        if state.is_ready { Ok(()) } else { Err(state.failure.clone().unwrap_or_default()) }
    }

    /// Returns the metadata, and fetches it if the keys didn't need it.
    pub(super) async fn metadata(self: &Arc<Self>) -> Result<Arc<Metadata>, String> {
        self.ready().await?;
        match self.state.load_full().metadata.clone() {
            Some(metadata) => Ok(metadata),
            None => self.discovery.metadata().await.map(Arc::new),
        }
    }

    /// Waits for a running fetch, then fetches if the keys don't suffice and the pause is over.
    async fn fetch_unless(self: &Arc<Self>, suffice: impl Fn(&[Key]) -> bool) -> Arc<State> {
        self.start();
        let mut last_fetch = self.fetching.clone().lock_owned().await;
        let state = self.state.load_full();
        let pause = if state.keys.is_empty() {
            MIN_FETCH_INTERVAL_WITHOUT_KEYS
        } else {
            MIN_FETCH_INTERVAL
        };
        let is_paused = last_fetch.is_some_and(|end| end.elapsed() < pause);
        if is_paused || suffice(&state.keys) {
            return state;
        }

        let provider = self.clone();
        // In a task of its own, so that a cancelled request can't skip the pause.
        let fetch = tokio::spawn(async move {
            provider.refresh().await;
            // The first keys may predate a rotation like any others, so they start no pause.
            let is_first = state.keys.is_empty() && !provider.state.load().keys.is_empty();
            *last_fetch = if is_first { None } else { Some(Instant::now()) };
        });
        let _ = fetch.await;
        self.state.load_full()
    }

    /// Replaces the keys, or keeps them and records the failure. Logs only changes.
    async fn refresh(&self) {
        let old = self.state.load_full();
        let new = self.fetch().await.unwrap_or_else(|failure| State {
            failure: Some(failure),
            is_stale: true,
            ..State::clone(&old)
        });
        if new.failure != old.failure {
            new.log_outcome();
        }
        self.state.store(Arc::new(new));
    }

    async fn fetch(&self) -> Result<State, String> {
        if let Some(url) = &self.options.keys_url {
            return self.fetch_keys(url.clone(), None).await;
        }
        let metadata = Arc::new(self.discovery.metadata().await?);
        if self.options.rules.issuers.is_empty() && !self.discovery.is_issuer(&metadata.issuer) {
            return Err(unexpected_issuer(&metadata.issuer));
        }

        // A provider with a fixed host name publishes an address that the service may not reach.
        let published = metadata.jwks_uri.as_deref();
        let internal = published.and_then(|url| rebase(url, &metadata.issuer, &self.discovery.url));
        if let Ok(url) = self.discovery.endpoint("jwks_uri", internal.as_deref())
            && internal.as_deref() != published
            && let Ok(state) = self.fetch_keys(url, Some(&metadata)).await
        {
            return Ok(state);
        }
        let url = self.discovery.endpoint("jwks_uri", published)?;
        self.fetch_keys(url, Some(&metadata)).await
    }

    /// Fetches the key set at `url`. A set without usable keys is no outage, and so returns `Ok`:
    /// the provider has withdrawn the old ones.
    async fn fetch_keys(
        &self,
        url: Url,
        metadata: Option<&Arc<Metadata>>,
    ) -> Result<State, String> {
        /// A JWK set. Its keys are parsed one by one, because some may be unsupported.
        #[derive(Deserialize)]
        struct Set {
            /// Go writes an empty list as null. The member itself is required.
            #[serde(deserialize_with = "Option::deserialize")]
            keys: Option<Vec<Value>>,
        }

        let set: Set = self.discovery.get(url.clone(), KEY_SET).await?;
        let keys: Arc<[Key]> = set.keys.iter().flatten().filter_map(Key::of_published).collect();
        let failure = if keys.is_empty() {
            Some(format!("{url} has no supported signing key"))
        } else {
            None
        };
        let is_ready = failure.is_none() || self.state.load().is_ready;
        Ok(State { keys, metadata: metadata.cloned(), is_ready, is_stale: false, failure })
    }
}

/// Returns the error for metadata whose issuer isn't the URL in `JWT_PROVIDER`.
fn unexpected_issuer(issuer: &str) -> String {
    let advice = if issuer.contains(ANY_TENANT) {
        "list the issuers of your tenants in JWT_ISSUER"
    } else {
        "set JWT_PROVIDER to that URL, or JWT_ISSUER if the service must reach it by another"
    };
    let issuer = issuer.escape_debug();
    format!("the provider calls itself `{issuer}`; {advice}")
}

/// Moves a URL that is below `from` to the same place below `to`.
pub(super) fn rebase(url: &str, from: &str, to: &str) -> Option<String> {
    let path = url.strip_prefix(from.trim_end_matches('/'))?.strip_prefix('/')?;
    Some(format!("{}/{path}", to.trim_end_matches('/')))
}
