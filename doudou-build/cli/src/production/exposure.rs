//! The settings that a service needs behind a public proxy or Gateway.

use super::service::{Service, System};
use crate::outcome::{Result, failure};
use crate::output;

pub(super) const TRUSTED_PROXIES: &str = "GDD_TRUSTED_PROXIES";

/// Returns the profile's public host name.
pub(super) fn host<'a>(service: &'a Service<'_>) -> Result<Option<&'a str>> {
    match service.settings.host.as_deref() {
        Some(host) if !is_dns_name(host) => {
            Err(failure!("DOUDOU_HOST: `{host}` is not a host name")
                .help("write it without a scheme or a port, as in `shop.example.com`"))
        }
        host => Ok(host),
    }
}

pub(super) fn is_dns_name(name: &str) -> bool {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    name.split('.').all(|label| {
        !label.is_empty() && label.trim_matches('-') == label && label.bytes().all(is_allowed)
    })
}

pub(super) fn warn_of_untrusted_proxy(system: &System<'_>, service: &Service<'_>) {
    if service.settings.value(TRUSTED_PROXIES).is_none() {
        output::warning(format_args!(
            "{} will take the proxy for its only client, also in rate limits: set \
             {TRUSTED_PROXIES} to the proxy's network in .env.{}",
            service.name, system.profile
        ));
    }
}
