//! The keys of an OpenID Connect provider: cached, refreshed, and kept during an outage.

use std::sync::{Arc, Once, Weak};
use std::time::Duration;

use arc_swap::ArcSwap;
use jsonwebtoken::jwk::Jwk;
use serde::Deserialize;
use serde_json::Value;
use tokio::runtime::Handle;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::claims::Claims;
use super::keys::{Key, Keys, Refusal, Token};
use crate::client::discovery::{Discovery, Metadata};
use crate::config::notice;
use crate::{Error, Result};

/// Minimum time between two fetches that tokens with unknown keys cause.
const PAUSE: Duration = Duration::from_secs(10);

/// The same while there are no keys at all.
const FIRST_PAUSE: Duration = Duration::from_secs(1);

/// The settings of a provider.
pub(super) struct Options {
    /// The expected `iss`, if it isn't the provider's URL.
    pub(super) issuer: Option<String>,
    pub(super) audiences: Vec<String>,
    /// Interval between fetches in the background.
    pub(super) refresh: Duration,
    pub(super) accepts_id_tokens: bool,
}

pub(super) struct Provider {
    pub(super) discovery: Discovery,
    options: Options,
    state: ArcSwap<State>,
    /// Locked during a fetch. Holds the end of the last fetch that a token caused.
    fetching: Arc<Mutex<Option<Instant>>>,
    started: Once,
}

#[derive(Default, Clone)]
struct State {
    /// The keys of the last successful fetch.
    keys: Arc<Keys>,
    /// The metadata of the last successful fetch.
    metadata: Option<Arc<Metadata>>,
    /// The error of the last fetch.
    failure: Option<String>,
}

impl Provider {
    /// Starts to fetch the keys; without a runtime, the first use does.
    pub(super) fn new(discovery: Discovery, options: Options) -> Arc<Self> {
        let (state, fetching) = Default::default();
        let provider = Arc::new(Self { discovery, options, state, fetching, started: Once::new() });
        provider.start();
        provider
    }

    fn start(self: &Arc<Self>) {
        if let Ok(runtime) = Handle::try_current() {
            self.started.call_once(|| drop(runtime.spawn(Self::follow(Arc::downgrade(self)))));
        }
    }

    /// Refreshes the keys until the provider is dropped, so that a withdrawn key stops working.
    async fn follow(weak: Weak<Self>) {
        while let Some(provider) = weak.upgrade() {
            let before = provider.state.load_full();
            let fetching = provider.fetching.lock().await;
            if Arc::ptr_eq(&before, &provider.state.load()) {
                provider.refresh().await;
            }
            drop(fetching);
            let (refresh, failed) =
                (provider.options.refresh, provider.state.load().failure.is_some());
            drop(provider);
            sleep(if failed { refresh.min(PAUSE) } else { refresh }).await;
        }
    }

    pub(super) async fn verify(self: &Arc<Self>, token: &Token<'_>) -> Result<Claims> {
        let known = self.state.load().keys.verify(token);
        let claims = match known {
            Err(Refusal::UnknownKey) => Box::pin(self.verify_with_new_keys(token)).await?,
            other => other?,
        };
        if self.options.accepts_id_tokens || claims.is_access_token(token.header.typ.as_deref()) {
            return Ok(claims);
        }
        Err(Error::unauthorized("the token is no access token; an ID token isn't accepted"))
    }

    async fn verify_with_new_keys(self: &Arc<Self>, token: &Token<'_>) -> Result<Claims> {
        let is_known = |keys: &Keys| !matches!(keys.verify(token), Err(Refusal::UnknownKey));
        let state = self.demand(is_known).await;
        match state.keys.verify(token) {
            // The token may be valid, and a 401 would make its holder discard it.
            Err(Refusal::UnknownKey) if state.failure.is_some() => {
                Err(Error::unavailable("the keys of the identity provider can't be fetched"))
            }
            other => Ok(other?),
        }
    }

    /// Returns the metadata, and waits for it if no fetch has succeeded yet.
    pub(super) async fn metadata(self: &Arc<Self>) -> Result<Arc<Metadata>, String> {
        let mut state = self.state.load_full();
        if state.metadata.is_none() {
            state = self.demand(|keys| !keys.is_empty()).await;
        }
        state.metadata.clone().ok_or_else(|| state.failure.clone().unwrap_or_default())
    }

    /// Waits for a running fetch, then fetches if the keys don't suffice and the pause is over.
    async fn demand(self: &Arc<Self>, suffice: impl Fn(&Keys) -> bool) -> Arc<State> {
        self.start();
        let mut last = self.fetching.clone().lock_owned().await;
        let state = self.state.load_full();
        let pause = if state.keys.is_empty() { FIRST_PAUSE } else { PAUSE };
        if last.is_some_and(|last| last.elapsed() < pause) || suffice(&state.keys) {
            return state;
        }
        let provider = self.clone();
        // In a task of its own, so that a cancelled request can't skip the pause.
        let fetch = tokio::spawn(async move {
            provider.refresh().await;
            // The first keys may predate a rotation like any others, so they start no pause.
            let is_first = state.keys.is_empty() && !provider.state.load().keys.is_empty();
            *last = (!is_first).then(Instant::now);
        });
        let _ = fetch.await;
        self.state.load_full()
    }

    /// Replaces the keys, or keeps them and records the failure. Logs only changes.
    async fn refresh(&self) {
        let old = self.state.load_full();
        let new = self
            .fetch()
            .await
            .unwrap_or_else(|failure| State { failure: Some(failure), ..State::clone(&old) });
        match &new.failure {
            same if *same == old.failure => {}
            // The first fetch may end before the server has set up the log.
            Some(failure) if new.keys.is_empty() => {
                notice(format_args!(
                    "JWT_PROVIDER: {failure}; tokens get a 503 until there are keys"
                ));
            }
            Some(failure) => tracing::warn!("JWT_PROVIDER: {failure}; the known keys stay in use"),
            None => tracing::info!("JWT_PROVIDER: the keys were fetched"),
        }
        self.state.store(Arc::new(new));
    }

    async fn fetch(&self) -> Result<State, String> {
        /// A JWK set. Its keys are parsed one by one, because some may be unsupported.
        #[derive(Deserialize)]
        struct Set {
            keys: Vec<Value>,
        }

        let metadata = self.discovery.metadata().await?;
        let issuer = match &self.options.issuer {
            Some(issuer) => issuer,
            None if self.discovery.is_issuer(&metadata.issuer) => &metadata.issuer,
            None => {
                return Err(format!(
                    "the provider calls itself `{}`; set JWT_PROVIDER to that URL, or JWT_ISSUER \
                     if the service must reach it by another",
                    metadata.issuer.escape_debug()
                ));
            }
        };
        let url = self.discovery.endpoint("jwks_uri", metadata.jwks_uri.as_deref())?;
        let set: Set = self.discovery.get(url.clone()).await?;
        let keys = set.keys.iter().filter_map(|key| Key::of_jwk(&Jwk::deserialize(key).ok()?));
        let keys = Keys::new(keys.collect(), issuer, &self.options.audiences);
        if keys.is_empty() {
            return Err(format!("{url} has no supported signing key"));
        }
        Ok(State { keys: Arc::new(keys), metadata: Some(Arc::new(metadata)), failure: None })
    }
}
