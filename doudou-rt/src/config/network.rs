//! IP networks.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::str::FromStr;

use ipnet::Ipv6Net;

/// An IP address or a CIDR network (RFC 4632), like `10.0.0.0/8` or `2001:db8::/32`.
///
/// ```
/// use doudou_rt::config::Network;
///
/// let network: Network = "10.0.0.0/8".parse()?;
/// assert!(network.contains("10.1.2.3".parse().unwrap()));
/// assert!(network.contains("::ffff:10.1.2.3".parse().unwrap()));
/// assert!(!network.contains("11.1.2.3".parse().unwrap()));
/// # Ok::<(), doudou_rt::config::NetworkError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Network(
    /// IPv4 networks are stored within `::ffff:0:0/96`, so that mapped addresses match them.
    Ipv6Net,
);

/// Prefix length of the IPv4-mapped range of IPv6.
const MAPPED_PREFIX_LEN: u8 = 96;

impl Network {
    /// Whether the network contains `address`. An IPv4-mapped address equals its IPv4 address.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&to_ipv6(address))
    }
}

/// Converts an address to IPv6, mapping it if it is IPv4.
fn to_ipv6(address: IpAddr) -> Ipv6Addr {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    }
}

impl FromStr for Network {
    type Err = NetworkError;

    fn from_str(text: &str) -> Result<Self, NetworkError> {
        let wrong = || NetworkError { text: text.to_owned() };
        let (address, prefix) = match text.split_once('/') {
            Some((address, prefix)) => (address, Some(prefix)),
            None => (text, None),
        };
        let address: IpAddr = address.parse().map_err(|_| wrong())?;
        let offset = if address.is_ipv4() { MAPPED_PREFIX_LEN } else { 0 };
        let prefix = match prefix {
            Some(prefix) => prefix.parse::<u8>().map_err(|_| wrong())?.saturating_add(offset),
            None => 128,
        };
        Ipv6Net::new(to_ipv6(address), prefix).map(Self).map_err(|_| wrong())
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.0.addr().to_ipv4_mapped(), self.0.prefix_len().checked_sub(MAPPED_PREFIX_LEN)) {
            (Some(address), Some(prefix)) => write!(f, "{address}/{prefix}"),
            _ => write!(f, "{}", self.0),
        }
    }
}

/// The error returned when parsing a [`Network`] fails.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the network is `{text}`, but must be an address, or a network like `10.0.0.0/8`")]
pub struct NetworkError {
    text: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn networks_match_addresses_by_cidr_prefix() {
        for (network, inside, outside) in [
            ("192.168.1.1", "192.168.1.1", "192.168.1.2"),
            ("192.168.0.0/16", "192.168.255.1", "192.169.0.0"),
            ("0.0.0.0/0", "8.8.8.8", "::1"),
            ("::/0", "::ffff:1.2.3.4", ""),
            ("2001:db8::/32", "2001:db8:1::1", "2001:db9::1"),
            ("::1", "::1", "::2"),
            ("10.1.2.3/31", "10.1.2.2", "10.1.2.4"),
        ] {
            let parsed: Network = network.parse().unwrap();
            assert!(parsed.contains(inside.parse().unwrap()), "{network}");
            assert!(outside.parse().map_or(true, |address| !parsed.contains(address)), "{network}");
            assert_eq!(parsed.to_string().parse(), Ok(parsed));
        }
        for wrong in ["", "x", "10.0.0.0/33", "::1/129", "10.0.0/8", "10.0.0.0/", "10.0.0.0/-1"] {
            assert!(wrong.parse::<Network>().is_err(), "{wrong}");
        }
    }
}
