//! Makes an endpoint of an address that a registry lists.

use std::net::Ipv6Addr;

use super::base_url::{self, BaseUrl};
use crate::Endpoint;
use crate::syntax::is_root_path;

/// The longest root path, in bytes.
const LONGEST_PATH: usize = 255;

/// An entry of a registry whose address can't be called.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the entry with the host {host:?} and the port {port}: {reason}")]
#[non_exhaustive]
pub struct InvalidEndpoint {
    host: String,
    port: u16,
    pub(super) reason: &'static str,
}

impl InvalidEndpoint {
    /// Describes an entry that a provider can't use. `reason` is logged with the address.
    #[must_use]
    pub fn new(host: &str, port: u16, reason: &'static str) -> Self {
        Self { host: host.chars().take(100).collect(), port, reason }
    }
}

impl Endpoint {
    /// Creates an endpoint from the parts of its base URL. `host` is a name or an IP address, with
    /// or without brackets. `root_path` is empty, or a path such as `/api`.
    ///
    /// # Errors
    ///
    /// Fails if the scheme isn't `http` or `https`, if the port is 0, or if the host or the path is
    /// malformed.
    pub fn at(
        scheme: &str,
        host: &str,
        port: u16,
        root_path: &str,
    ) -> Result<Self, InvalidEndpoint> {
        let invalid = |reason| Err(InvalidEndpoint::new(host, port, reason));
        if !matches!(scheme, "http" | "https") {
            return invalid("the scheme isn't `http` or `https`");
        }
        let host = match host.parse::<Ipv6Addr>() {
            Ok(address) => format!("[{address}]"),
            Err(_) => host.to_ascii_lowercase(),
        };
        if !base_url::is_host(&host) {
            return invalid("`host` isn't the name of a host or an address");
        }
        if port == 0 {
            return invalid("`port` is 0");
        }
        let trimmed_path = root_path.strip_suffix('/').unwrap_or(root_path);
        if root_path.len() > LONGEST_PATH || !is_root_path(trimmed_path) {
            return invalid("`root_path` isn't a path like `/api`");
        }
        let url = BaseUrl {
            https: scheme == "https",
            user: None,
            host,
            port: Some(port),
            root_path: trimmed_path.to_owned(),
        };
        Ok(Self::new(&url.text()))
    }
}
