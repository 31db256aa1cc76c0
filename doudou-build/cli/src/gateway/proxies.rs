//! A proxy and the servers behind it. `nginx` and `traefik` write its configuration.

use std::hash::Hasher as _;

use url::Url;

use super::Table;
use crate::outcome::{Result, failure};

/// A proxy with the servers behind it.
pub(crate) struct Proxy<'a> {
    pub(crate) table: &'a Table,
    pub(crate) upstreams: Vec<Upstream<'a>>,
    /// The public host name. `None` accepts any.
    pub(crate) host: Option<&'a str>,
    /// The `host:port` that gets all other requests.
    pub(crate) web: Option<String>,
    /// The addresses and networks of the load balancers in front of the proxy.
    pub(crate) balancers: Vec<String>,
}

/// The replicas of a service.
pub(crate) struct Upstream<'a> {
    pub(crate) package: &'a str,
    /// Each replica as `host:port`.
    pub(crate) addresses: Vec<String>,
    /// The path of the readiness check, and its port if that is another. `None` if it is off.
    pub(crate) health: Option<(String, Option<u16>)>,
}

/// Converts `host:port` or `http://host[:port]` to `host:port`, which needs no quoting.
pub(crate) fn address(text: &str) -> Result<String, String> {
    let bare = text.strip_prefix("http://").unwrap_or(text).trim_end_matches('/');
    let is_plain = |symbol: char| symbol.is_ascii_alphanumeric() || "._-:[]".contains(symbol);
    if text.contains(':')
        && bare.chars().all(is_plain)
        && let Ok(url) = Url::parse(&format!("http://{bare}"))
        && let Some(host) = url.host_str()
        && let Some(port) = url.port_or_known_default()
    {
        return Ok(format!("{host}:{port}"));
    }
    Err("write HOST:PORT or http://HOST:PORT, without a path".to_owned())
}

/// Refuses a front end that is one of the services.
pub(crate) fn refuse_as_web<T>(package: &str) -> Result<T> {
    Err(failure!("--web is the address of {package}, and would publish its private methods")
        .help("serve the front end from a server of its own"))
}

fn hash_text(hasher: &mut fnv::FnvHasher, text: &str) {
    hasher.write(text.as_bytes());
    // No text has this byte.
    hasher.write(&[0xff]);
}

fn hash_list(hasher: &mut fnv::FnvHasher, texts: &[impl AsRef<str>]) {
    hasher.write(&(texts.len() as u64).to_le_bytes());
    for text in texts {
        hash_text(hasher, text.as_ref());
    }
}

impl Proxy<'_> {
    /// Returns the prefix of all names, which alone names the front end. Names are global in both
    /// proxies, so two files with equal ones would reach each other's services.
    pub(super) fn id(&self, listen: &str) -> String {
        // The names are in users' files, so these bytes must never change.
        let mut hasher = fnv::FnvHasher::default();
        hash_list(&mut hasher, self.host.as_slice());
        hash_text(&mut hasher, listen);
        hash_list(&mut hasher, self.web.as_slice());
        for service in &self.upstreams {
            hash_list(&mut hasher, &service.addresses);
        }
        format!("doudou_{:08x}", hasher.finish() & 0xffff_ffff)
    }
}
