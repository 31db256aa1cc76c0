//! Tells the documentation page how to sign in at the provider.
//!
//! The provider's URL is a setting, so the generated document lacks it. The page adds it in the
//! browser.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use reqwest::Url;
use serde_json::{Value, json};

use super::provider::{Provider, rebase};
use crate::client::discovery::Metadata;

/// The latest offer of this process. A server can't see the `Authenticate` of its services.
static OFFER: Mutex<Option<Offer>> = Mutex::new(None);

#[derive(Clone)]
struct Offer {
    provider: Weak<Provider>,
    client_id: String,
    /// Further parameters of the authorization request.
    query: BTreeMap<String, String>,
}

/// The settings of the authorization code flow.
pub(crate) struct SignIn {
    /// The origin of the token endpoint, which the page must be allowed to call.
    pub(crate) origin: String,
    /// The object `signIn` of the page's script.
    pub(crate) options: Value,
}

pub(super) fn offer(provider: &Arc<Provider>, client_id: &str, query: &str) {
    let query = form_urlencoded::parse(query.as_bytes()).into_owned().collect();
    let offer = Offer { provider: Arc::downgrade(provider), client_id: client_id.into(), query };
    *OFFER.lock().unwrap_or_else(PoisonError::into_inner) = Some(offer);
}

/// Returns `None` if no sign-in is offered, and an error if the provider's endpoints are unknown.
pub(crate) async fn sign_in() -> Option<Result<SignIn, String>> {
    let offer = OFFER.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
    let provider = offer.provider.upgrade()?;
    let metadata = provider.metadata().await;
    Some(metadata.and_then(|metadata| SignIn::new(&offer, &provider, &metadata)))
}

impl SignIn {
    fn new(offer: &Offer, provider: &Provider, metadata: &Metadata) -> Result<Self, String> {
        let authorization = public_endpoint(
            provider,
            "authorization_endpoint",
            metadata.authorization_endpoint.as_deref(),
        )?;
        let token =
            public_endpoint(provider, "token_endpoint", metadata.token_endpoint.as_deref())?;
        let options = json!({
            "authorizationUrl": authorization.as_str(),
            "tokenUrl": token.as_str(),
            "clientId": offer.client_id,
            "query": offer.query,
        });
        Ok(Self { origin: token.origin().ascii_serialization(), options })
    }
}

/// Returns the URL at which a browser reaches an endpoint. The metadata has `url` under `name`.
fn public_endpoint(provider: &Provider, name: &str, url: Option<&str>) -> Result<Url, String> {
    // A browser can't reach the internal address of a provider that has two. One with https may be
    // public although the issuer differs, as at Entra ID.
    let internal = &provider.discovery.url;
    if internal.starts_with("http:")
        && let Some(issuer) = provider.options.rules.issuers.first()
        && issuer.starts_with("http")
        && let Some(url) = url
        && let Some(public) = rebase(url, internal, issuer)
    {
        return provider.discovery.endpoint(name, Some(&public));
    }
    provider.discovery.endpoint(name, url)
}
