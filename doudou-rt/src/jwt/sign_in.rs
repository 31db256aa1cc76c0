//! Tells the documentation page how to sign in at the provider.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use serde_json::{Value, json};

use super::provider::Provider;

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
        let endpoint =
            |name, url: &Option<String>| provider.discovery.endpoint(name, url.as_deref());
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
