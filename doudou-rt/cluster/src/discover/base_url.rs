//! Parsing and validation of base URLs.

use std::net::{Ipv4Addr, Ipv6Addr};

use http::Uri;
use http::uri::Authority;

use crate::syntax::is_host_name;

/// A validated base URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct BaseUrl {
    pub(super) https: bool,
    /// The credentials, as `user:password`.
    pub(super) user: Option<String>,
    /// The lowercase host. An IPv6 address is in brackets.
    pub(super) host: String,
    pub(super) port: Option<u16>,
    /// The path of the URL, without a trailing slash.
    pub(super) root_path: String,
}

impl BaseUrl {
    /// Formats the URL without a trailing slash or default port.
    pub(super) fn text(&self) -> String {
        let Self { host, root_path, .. } = self;
        let scheme = self.scheme();
        let user = match &self.user {
            Some(user) => format!("{user}@"),
            None => String::new(),
        };
        let port = match self.port {
            Some(port) if port != self.default_port() => format!(":{port}"),
            _ => String::new(),
        };
        format!("{scheme}://{user}{host}{port}{root_path}")
    }

    /// Formats the URL without credentials.
    pub(super) fn redacted(&self) -> String {
        Self { user: None, ..self.clone() }.text()
    }

    pub(super) fn scheme(&self) -> &'static str {
        if self.https { "https" } else { "http" }
    }

    /// Returns the default port of the scheme.
    pub(super) fn default_port(&self) -> u16 {
        if self.https { 443 } else { 80 }
    }
}

/// Parses `http://host` or `https://host`, with an optional port and path.
///
/// # Errors
///
/// Returns the reason without quoting the input, which may contain a password.
pub(super) fn parse(text: &str) -> Result<BaseUrl, String> {
    let begins_with = |scheme: &str| {
        text.get(..scheme.len()).is_some_and(|begin| begin.eq_ignore_ascii_case(scheme))
    };
    let https = begins_with("https://");
    if !https && !begins_with("http://") {
        return Err("it should begin with http:// or https://".to_owned());
    }
    if text.contains(['?', '#']) {
        return Err("it should end with the path, without `?` and `#`".to_owned());
    }
    let uri: Uri = text.parse().map_err(|_| "it isn't a URL".to_owned())?;
    let authority = uri.authority().map_or_default(Authority::as_str);
    let (user, address) = match authority.rsplit_once('@') {
        Some((user, address)) => (Some(user.to_owned()), address),
        None => (None, authority),
    };
    let (host, port) = split_port(address);
    if !is_host(host) {
        return Err("the host is missing or invalid".to_owned());
    }
    let port = match port {
        "" => None,
        port => match port.parse() {
            Ok(0) | Err(_) => return Err("the port must be between 1 and 65535".to_owned()),
            Ok(port) => Some(port),
        },
    };
    let root_path = uri.path().trim_end_matches('/').to_owned();
    Ok(BaseUrl { https, user, host: host.to_ascii_lowercase(), port, root_path })
}

/// Rejects a list that may have been split at a comma inside a password or a query. Errors about
/// the single items would quote parts of that secret.
pub(super) fn check_split(items: &[impl AsRef<str>]) -> Result<(), &'static str> {
    // The attributes of a valid item, such as its zone, may contain any character.
    let is_url = |item: &str| parse(item.split(';').next().unwrap_or_default().trim()).is_ok();
    for pair in items.windows(2) {
        let before = pair[0].as_ref();
        let item = pair[1].as_ref();
        // `http://user:a,b@host` was split before `b@host`.
        if !is_url(item) && item.contains('@') {
            return Err("an address with credentials is invalid; write `,` in a password as `%2C`");
        }
        // `http://host?token=a,b` was split after `http://host?token=a`.
        if !is_url(before) && before.contains(['?', '#']) {
            return Err("an address contains `?` or `#`; it should end with the path");
        }
    }
    Ok(())
}

/// Splits `host:port`; the port may be missing. An IPv6 address keeps its brackets.
fn split_port(address: &str) -> (&str, &str) {
    match address.rsplit_once(':') {
        Some((host, port)) if !port.ends_with(']') => (host, port),
        _ => (address, ""),
    }
}

/// Whether a text is the name of a host, an IPv4 address, or an IPv6 address in brackets.
pub(super) fn is_host(text: &str) -> bool {
    if let Some(address) = text.strip_prefix('[') {
        return address
            .strip_suffix(']')
            .is_some_and(|address| address.parse::<Ipv6Addr>().is_ok());
    }
    let name = text.strip_suffix('.').unwrap_or(text);
    // URL parsers treat a host with a numeric last label as an IPv4 address.
    let last = name.rsplit('.').next().unwrap_or_default();
    let is_number = last.bytes().all(|byte| byte.is_ascii_digit());
    is_host_name(name) && (!is_number || name.parse::<Ipv4Addr>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_base_url_is_http_with_a_host() {
        for (text, kept) in [
            ("http://localhost:6060", "http://localhost:6060"),
            ("http://localhost:6060/", "http://localhost:6060"),
            ("HTTP://[::1]:80/a/b//", "http://[::1]/a/b"),
            ("https://Users.Default.SVC:443", "https://users.default.svc"),
            ("https://a:80/api", "https://a:80/api"),
            ("http://a.:1", "http://a.:1"),
            ("http://my_host-1:6060", "http://my_host-1:6060"),
            ("http://10.0.0.1", "http://10.0.0.1"),
        ] {
            let url = parse(text).unwrap();
            assert_eq!((url.text().as_str(), url.redacted().as_str()), (kept, kept));
        }
    }

    #[test]
    fn invalid_base_urls_are_rejected_with_a_reason() {
        for (text, reason) in [
            ("", "it should begin with http:// or https://"),
            ("localhost:6060", "it should begin with http:// or https://"),
            ("ftp://localhost", "it should begin with http:// or https://"),
            ("http:/a", "it should begin with http:// or https://"),
            ("ääääää", "it should begin with http:// or https://"),
            ("http://localhost?a=1", "it should end with the path, without `?` and `#`"),
            ("http://localhost/#a", "it should end with the path, without `?` and `#`"),
            ("http://", "it isn't a URL"),
            ("http://a b", "it isn't a URL"),
            ("http://ä", "it isn't a URL"),
            ("http://[::1", "it isn't a URL"),
            ("http://a:x", "the port must be between 1 and 65535"),
            ("http://a:0", "the port must be between 1 and 65535"),
            ("http://a:65536", "the port must be between 1 and 65535"),
            ("http://:80", "the host is missing or invalid"),
            ("http://a..b", "the host is missing or invalid"),
            ("http://a*b", "the host is missing or invalid"),
            ("http://1.2.3.4.5", "the host is missing or invalid"),
            ("http://1.2.3.999", "the host is missing or invalid"),
            ("http://[fe80::1::2]", "the host is missing or invalid"),
        ] {
            assert_eq!(parse(text).unwrap_err(), reason, "{text}");
        }
    }

    #[test]
    fn a_password_is_kept_but_not_shown() {
        let url = parse("http://user:hunter2@A:80/x").unwrap();
        assert_eq!(url.text(), "http://user:hunter2@a/x");
        assert_eq!(url.redacted(), "http://a/x");
        assert!(!parse("http://user:hunter2@a:0").unwrap_err().contains("hunter2"));
    }
}
