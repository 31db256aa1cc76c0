//! Parses the address of a registry's server.

use doudou_rt::ConfigError;
use doudou_rt::client::reqwest::Url;
use doudou_rt::http::Uri;

use crate::source::wrong_value;

/// The variable with the address of a registry, and the parts that its value may omit.
pub(crate) struct AddressVariable {
    pub(crate) name: &'static str,
    pub(crate) default_port: u16,
    pub(crate) default_path: &'static str,
    /// The accepted form for a value with credentials. It names the variables for those.
    pub(crate) without_credentials: &'static str,
}

/// The parsed value of such a variable.
pub(crate) enum Addresses {
    /// The base URLs. There is at least one.
    Urls(Vec<String>),
    /// A value that may have a password. It is refused only after the settings are read, because
    /// their reader omits the reason for a value that it must hide.
    WithCredentials,
}

impl AddressVariable {
    /// Parses URLs, or hosts with optional ports, with commas between them.
    pub(crate) fn parse(&self, text: &str) -> Result<Addresses, String> {
        if text.contains(['@', '?', '#']) {
            return Ok(Addresses::WithCredentials);
        }
        let urls = text.split(',').map(|address| self.url(address.trim()));
        urls.collect::<Result<_, _>>().map(Addresses::Urls)
    }

    /// Returns the base URLs, or the error about credentials.
    pub(crate) fn urls<'a>(&self, addresses: &'a Addresses) -> Result<&'a [String], ConfigError> {
        match addresses {
            Addresses::Urls(urls) => Ok(urls),
            Addresses::WithCredentials => {
                Err(wrong_value(self.name, "…", self.without_credentials))
            }
        }
    }

    /// Adds the scheme, the port and the path that an address omits. A URL with a scheme doesn't
    /// get the default port.
    fn url(&self, address: &str) -> Result<String, String> {
        if address.is_empty() {
            return Err("an address is empty".to_owned());
        }
        let has_scheme = address.contains("://");
        let url = if has_scheme { address.to_owned() } else { format!("http://{address}") };
        // Only `Url` checks the port, and only `Uri` tells whether the text has one.
        Url::parse(&url).map_err(|error| error.to_string())?;
        let uri: Uri = url.parse().map_err(|_| "it isn't a URL")?;
        let (Some(scheme @ ("http" | "https")), Some(authority)) =
            (uri.scheme_str(), uri.authority())
        else {
            return Err("it should begin with http:// or https://".to_owned());
        };

        let has_port = authority.as_str() != authority.host();
        let port =
            if has_scheme || has_port { String::new() } else { format!(":{}", self.default_port) };
        let path = match uri.path().trim_end_matches('/') {
            "" => self.default_path,
            path => path,
        };
        Ok(format!("{scheme}://{authority}{port}{path}"))
    }
}
