//! The headers that only a proxy may set, because a server believes them.

use std::net::IpAddr;

use super::HEADER;

/// The sender of a request to the proxy.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Peer {
    /// Anyone. The proxy replaces or removes its forwarding headers.
    Caller,
    /// A load balancer that the user has declared. Its forwarding headers pass.
    Balancer,
}

/// `Forwarded`, and the `X-Forwarded-*` headers that servers and frameworks read. Neither nginx nor
/// Traefik can remove headers by a prefix.
const FORWARDING: [&str; 23] = [
    "Forwarded",
    "X-Forwarded-For",
    "X-Forwarded-Host",
    "X-Forwarded-Proto",
    "X-Forwarded-Access-Token",
    "X-Forwarded-By",
    "X-Forwarded-Client-Cert",
    "X-Forwarded-Context",
    "X-Forwarded-Email",
    "X-Forwarded-Groups",
    "X-Forwarded-Method",
    "X-Forwarded-Path",
    "X-Forwarded-Port",
    "X-Forwarded-Prefix",
    "X-Forwarded-Protocol",
    "X-Forwarded-Roles",
    "X-Forwarded-Scheme",
    "X-Forwarded-Server",
    "X-Forwarded-Ssl",
    "X-Forwarded-Uri",
    "X-Forwarded-Url",
    "X-Forwarded-User",
    "X-Forwarded-Username",
];

impl Peer {
    /// Returns the headers to remove from this peer's requests, in one group for each name.
    ///
    /// CGI, PHP and WSGI read `_` in a name as `-`. No balancer sets such a spelling, so it is
    /// always a caller's.
    pub(super) fn refused_headers(self) -> Vec<Vec<String>> {
        let mut groups = Vec::new();
        for name in FORWARDING {
            let mut group = with_underscores(name);
            if self == Self::Caller {
                group.insert(0, name.to_owned());
            }
            groups.push(group);
        }
        groups.push(with_underscores(HEADER));
        groups
    }
}

/// Returns the spellings of a name in which one or more hyphens are underscores.
fn with_underscores(name: &str) -> Vec<String> {
    let mut words = name.split('-');
    let mut spellings = vec![words.next().unwrap_or_default().to_owned()];
    for word in words {
        let longer = |start: &String| [format!("{start}-{word}"), format!("{start}_{word}")];
        spellings = spellings.iter().flat_map(longer).collect();
    }
    // The first has only hyphens.
    spellings.split_off(1)
}

/// Checks an IP address, or a network such as `10.0.0.0/8`.
pub(crate) fn network(text: &str) -> Result<String, String> {
    let text = text.trim();
    let (address, length) = match text.split_once('/') {
        Some((address, length)) => (address, Some(length)),
        None => (text, None),
    };
    let help = "write an IP address, or a network such as 10.0.0.0/8";
    let address: IpAddr = address.parse().map_err(|_| help)?;
    let bits = if address.is_ipv4() { 32 } else { 128 };
    match length.map(str::parse::<u8>) {
        None => Ok(address.to_string()),
        Some(Ok(length)) if length <= bits => Ok(format!("{address}/{length}")),
        Some(_) => Err(help.to_owned()),
    }
}
