//! Parses the address of a registry's server.

use doudou_rt::ConfigError;
use doudou_rt::client::Client;
use doudou_rt::http::Uri;

use crate::source::wrong_value;

const ACCEPTS: &str = "an address like `host`, `host:port` or `http://host:port/path`";

/// The variable with the address of a registry, and the parts that its value may omit.
pub(crate) struct AddressVariable {
    pub(crate) name: &'static str,
    pub(crate) default_port: u16,
    pub(crate) default_path: &'static str,
    /// The accepted form for a value with credentials. It names the variables for those.
    pub(crate) without_credentials: &'static str,
}

impl AddressVariable {
    /// Returns the base URL for a URL, or for a host with an optional port.
    pub(crate) fn url(&self, address: &str) -> Result<String, ConfigError> {
        self.refuse_credentials(address)?;
        self.complete(address).ok_or_else(|| wrong_value(self.name, address, ACCEPTS))
    }

    /// Fails if a value may have a credential. The error doesn't quote it.
    pub(crate) fn refuse_credentials(&self, value: &str) -> Result<(), ConfigError> {
        if value.contains(['@', '?', '#']) {
            return Err(wrong_value(self.name, "…", self.without_credentials));
        }
        Ok(())
    }

    /// Returns a client that trusts the system's certificates.
    pub(crate) fn client(&self, url: &str) -> Result<Client, ConfigError> {
        Client::new(url).map_err(|_| {
            let accepts = if url.starts_with("https:") {
                "a URL with http, unless doudou-rt has the feature `client-tls` and the system has \
                 CA certificates"
            } else {
                ACCEPTS
            };
            wrong_value(self.name, url, accepts)
        })
    }

    fn complete(&self, address: &str) -> Option<String> {
        let has_scheme = address.contains("://");
        let url = if has_scheme { address.to_owned() } else { format!("http://{address}") };
        let uri: Uri = url.parse().ok()?;
        let scheme = uri.scheme()?;
        let authority = uri.authority()?;
        let port = if has_scheme || authority.as_str() != authority.host() {
            String::new()
        } else {
            format!(":{}", self.default_port)
        };
        let path = match uri.path().trim_end_matches('/') {
            "" => self.default_path,
            path => path,
        };
        Some(format!("{scheme}://{authority}{port}{path}"))
    }
}
