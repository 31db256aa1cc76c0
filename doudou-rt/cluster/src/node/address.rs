//! Resolves the advertised address of a node.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::time::timeout;

use super::Advertised;
use super::NodeConfig;
use super::sockets::Sockets;

/// Interval between lookups of the advertised name.
pub(super) const REFRESH: Duration = Duration::from_secs(60);

/// Delay after the first failed lookup. It doubles with each failure.
pub(super) const FIRST_RETRY: Duration = Duration::from_secs(1);

/// Timeout of the first lookup. After it, the node starts with the fallback address.
const FIRST: Duration = Duration::from_secs(3);

/// Timeout of later lookups.
pub(super) const LOOK_UP: Duration = Duration::from_secs(10);

/// Returns the initial address, and `false` if the advertised name did not resolve.
pub(super) async fn first<S: Sockets>(
    sockets: &S,
    config: &NodeConfig,
    port: u16,
    is_ipv6: bool,
) -> (SocketAddr, bool) {
    let fallback = SocketAddr::new(config.fallback, port);
    let Advertised::Name(name) = &config.advertised else { return (fallback, true) };
    let found = match timeout(FIRST, look_up(sockets, name, port, None, is_ipv6)).await {
        Ok(found) => found,
        Err(_) => Err(format!("no answer within {FIRST:?}")),
    };
    match found {
        Ok(address) => (address, true),
        Err(error) => {
            tracing::warn!(
                target: super::TARGET,
                name,
                error,
                "GDD_MEM_HOST does not resolve yet; advertising {fallback} until it does"
            );
            (fallback, false)
        }
    }
}

/// Resolves a name, preferring the previous address.
pub(super) async fn look_up<S: Sockets>(
    sockets: &S,
    name: &str,
    port: u16,
    before: Option<IpAddr>,
    is_ipv6: bool,
) -> Result<SocketAddr, String> {
    let found = match timeout(LOOK_UP, sockets.look_up(name, port)).await {
        Ok(found) => found.map_err(|error| error.to_string())?,
        Err(_) => return Err(format!("no answer within {LOOK_UP:?}")),
    };
    choose(&found, before, is_ipv6)
        .ok_or_else(|| "no address matches the socket's IP version".to_owned())
}

/// Picks the previous address, else IPv4, which most peers can reach. IPv6 needs an IPv6 socket.
fn choose(found: &[SocketAddr], before: Option<IpAddr>, is_ipv6: bool) -> Option<SocketAddr> {
    let fit = || found.iter().filter(|address| is_ipv6 || address.is_ipv4());
    let same = fit().find(|address| Some(address.ip()) == before);
    same.or_else(|| fit().find(|address| address.is_ipv4())).or_else(|| fit().next()).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_with_several_addresses_keeps_the_one_it_had() {
        let [a, b, c] =
            ["[2001:db8::1]:1", "10.0.0.1:1", "10.0.0.2:1"].map(|it| it.parse().unwrap());
        assert_eq!(choose(&[a, b, c], None, true), Some(b));
        assert_eq!(choose(&[a], None, true), Some(a));
        assert_eq!(choose(&[a, b, c], Some(a.ip()), true), Some(a));
        assert_eq!(choose(&[a, b, c], None, false), Some(b));
        assert_eq!(choose(&[a, b, c], Some(c.ip()), false), Some(c));
        assert_eq!(choose(&[a, b], Some(c.ip()), false), Some(b));
        assert_eq!(choose(&[a], None, false), None);
    }
}
