//! Tells the documentation page how to sign in at the provider.
//!
//! The provider's URL is a setting, so the generated document lacks it. The page adds it in the
//! browser.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use serde_json::{Value, json};

use super::provider::{Provider, rebase};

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
    Some(provider.metadata().await.and_then(|metadata| {
        // A browser can't reach the internal address of a provider that has two. One with https
        // may be public although the issuer differs, as at Entra ID.
        let internal = &provider.discovery.url;
        let issuer = provider
            .options
            .rules
            .issuers
            .first()
            .filter(|issuer| internal.starts_with("http:") && issuer.starts_with("http"));
        let endpoint = |name, url: &Option<String>| {
            let public = issuer.and_then(|issuer| rebase(url.as_ref()?, internal, issuer));
            provider.discovery.endpoint(name, public.as_deref().or(url.as_deref()))
        };
        let authorization = endpoint("authorization_endpoint", &metadata.authorization_endpoint)?;
        let token = endpoint("token_endpoint", &metadata.token_endpoint)?;
        let options = json!({
            "authorizationUrl": authorization.as_str(),
            "tokenUrl": token.as_str(),
            "clientId": offer.client_id,
            "query": offer.query,
        });
        Ok(SignIn { origin: token.origin().ascii_serialization(), options })
    }))
}
