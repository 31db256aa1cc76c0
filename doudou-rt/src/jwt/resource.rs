//! Finds the providers whose tokens are accepted for a URL, for the sign-in of MCP clients.

use std::sync::{Arc, Mutex, PoisonError, Weak};

use super::provider::Provider;
use super::rules::ANY_TENANT;

/// The providers of this process. A `Jwt` may be hidden in the user's own `Authenticate`.
static PROVIDERS: Mutex<Vec<Weak<Provider>>> = Mutex::new(Vec::new());

pub(super) fn register(providers: &[Arc<Provider>]) {
    let mut all = PROVIDERS.lock().unwrap_or_else(PoisonError::into_inner);
    all.retain(|provider| provider.strong_count() > 0);
    all.extend(providers.iter().map(Arc::downgrade));
}

fn providers(resource: &str) -> Vec<Arc<Provider>> {
    let all = PROVIDERS.lock().unwrap_or_else(PoisonError::into_inner);
    let accepts = |provider: &Arc<Provider>| {
        provider.options.rules.audiences.iter().any(|audience| audience == resource)
    };
    all.iter().filter_map(Weak::upgrade).filter(accepts).collect()
}

/// Whether any provider's tokens may have this audience.
pub(crate) fn is_audience(resource: &str) -> bool {
    !providers(resource).is_empty()
}

/// Returns the public issuer URL of each provider for this audience.
pub(crate) async fn issuers(resource: &str) -> Vec<String> {
    let mut urls = Vec::new();
    for provider in providers(resource) {
        // The first fetch shows the issuer's exact spelling. During an outage, the setting is used.
        let _ = provider.ready().await;
        let is_url = |issuer: &String| issuer.starts_with("http") && !issuer.contains(ANY_TENANT);
        let url = provider.issuers().into_iter().find(is_url);
        let url = url.unwrap_or_else(|| provider.discovery.url.clone());
        if !urls.contains(&url) {
            urls.push(url);
        }
    }
    urls
}
