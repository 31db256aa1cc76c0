//! Protocol settings.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use crate::syntax::is_host_name;

/// The protocol settings of a node, fixed at startup.
#[derive(Clone)]
pub struct Settings {
    /// `GDD_MEM_NAME`: the name of the node, at most 63 bytes long.
    pub name: Arc<str>,
    /// Whether `name` is the host's, which the other nodes of this machine have too.
    pub has_default_name: bool,
    /// `GDD_MEM_CLUSTER`: packets with a different label are rejected.
    pub cluster: String,
    /// `GDD_MEM_SECRET_KEY`: the first key encrypts, all keys decrypt. Empty disables encryption.
    pub keys: Vec<[u8; 32]>,
    /// The use of unencrypted messages although there are keys.
    pub plaintext: Plaintext,
    /// `GDD_MEM_CIDRS_ALLOWED`: accepted peer addresses.
    pub allowed: AddressFilter,
    /// `GDD_MEM_SEED`: nodes to join. A seed that resolves to this node is skipped.
    pub seeds: Vec<Seed>,
    /// `GDD_MEM_ON_CONFLICT`: the action to take when a live node already has this name.
    pub on_conflict: OnConflict,
    /// Protocol intervals and counts.
    pub timing: Timing,
    /// `GDD_MEM_UDP_BUFFER`: the largest datagram, in bytes.
    pub datagram: usize,
    /// `GDD_MEM_MAX_MEMBERS`: joins beyond this size are rejected.
    pub max_members: usize,
}

/// Shows the number of keys, never the keys themselves.
impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Settings")
            .field("name", &self.name)
            .field("cluster", &self.cluster)
            .field("keys", &self.keys.len())
            .field("seeds", &self.seeds)
            .field("timing", &self.timing)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
impl Settings {
    /// Returns LAN settings without keys.
    pub(crate) fn for_test(name: &str, cluster: &str, seeds: Vec<Seed>) -> Self {
        Self {
            name: name.into(),
            has_default_name: false,
            cluster: cluster.to_owned(),
            keys: Vec::new(),
            plaintext: Plaintext::Rejected,
            allowed: AddressFilter::default(),
            seeds,
            on_conflict: OnConflict::Fail,
            timing: Timing::LAN,
            datagram: 1232,
            max_members: 10_000,
        }
    }
}

/// The use of unencrypted messages by a node that has keys. A running cluster switches encryption on
/// by going through the variants in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Plaintext {
    /// The node sends and accepts them. It only decrypts with its keys.
    Sent,
    /// The node encrypts its own messages, but still accepts unencrypted ones.
    Accepted,
    /// The node accepts only encrypted messages.
    Rejected,
}

/// Decides which peer addresses are accepted. The default accepts all.
#[derive(Clone, Default)]
pub struct AddressFilter(Option<Arc<dyn Fn(IpAddr) -> bool + Send + Sync>>);

impl AddressFilter {
    /// Accepts the addresses for which `allows` returns `true`.
    pub fn new(allows: impl Fn(IpAddr) -> bool + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(allows)))
    }

    pub(crate) fn allows(&self, ip: IpAddr) -> bool {
        self.0.as_ref().is_none_or(|allows| allows(ip))
    }
}

impl fmt::Debug for AddressFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AddressFilter").finish_non_exhaustive()
    }
}

/// A node to join, whose addresses are looked up at every attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Seed {
    /// Host name or IP address.
    pub host: String,
    /// Gossip port.
    pub port: u16,
}

impl Seed {
    /// Default seed port, the same as in go-doudou.
    pub const PORT: u16 = 56_199;
}

/// Reads `host`, `host:port`, and IPv6 addresses, in brackets if a port follows.
impl FromStr for Seed {
    type Err = InvalidSeed;

    fn from_str(text: &str) -> Result<Self, InvalidSeed> {
        if let Ok(address) = text.parse::<IpAddr>() {
            return Ok(Self { host: address.to_string(), port: Self::PORT });
        }

        // `after_host` is empty or `:port` in a valid seed.
        let bracketed = text.strip_prefix('[').and_then(|rest| rest.split_once(']'));
        let (host, after_host) = match bracketed {
            Some((host, after_host)) => {
                let host: Ipv6Addr = host.parse().map_err(|_| InvalidSeed)?;
                (host.to_string(), after_host)
            }
            None => {
                let (host, after_host) = text.split_at(text.find(':').unwrap_or(text.len()));
                let is_address = host.parse::<IpAddr>().is_ok();
                if !is_address && !is_host_name(host) {
                    return Err(InvalidSeed);
                }
                (host.to_owned(), after_host)
            }
        };
        if after_host.is_empty() {
            return Ok(Self { host, port: Self::PORT });
        }

        let digits = after_host.strip_prefix(':').ok_or(InvalidSeed)?;
        let port: u16 = digits.parse().map_err(|_| InvalidSeed)?;
        if port == 0 {
            return Err(InvalidSeed);
        }
        Ok(Self { host, port })
    }
}

/// The error for a seed that is not `host` or `host:port`.
#[derive(Debug, PartialEq, Eq)]
pub struct InvalidSeed;

/// The action a node takes when a live node already has its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum OnConflict {
    /// Logs a warning and keeps retrying. The node stays out of the cluster while the name is
    /// taken.
    #[default]
    Fail,
    /// Appends a number to the name: the node's port if the name is the host's, or else a counter.
    Suffix,
}

/// Protocol intervals and counts. The profile sets defaults, which individual variables override.
#[derive(Debug, Clone, PartialEq)]
pub struct Timing {
    /// Time between probes.
    pub probe_interval: Duration,
    /// Timeout of a direct probe; after it, other nodes probe the target indirectly.
    pub probe_timeout: Duration,
    /// Number of nodes that probe indirectly.
    pub indirect_checks: usize,
    /// A suspect is declared dead `suspicion_mult` × max(1, log10 n) probe intervals after the
    /// unanswered ping, in a cluster of n nodes.
    pub suspicion_mult: u32,
    /// Each update is sent `retransmit_mult` × ⌈log10(5(n − 1))⌉ times.
    pub retransmit_mult: u32,
    /// Number of peers contacted in each gossip round.
    pub gossip_nodes: usize,
    /// Time between gossip rounds.
    pub gossip_interval: Duration,
    /// Time between push/pull syncs. Zero disables them.
    pub sync_interval: Duration,
    /// Time for which a dead member stays listed.
    pub dead_timeout: Duration,
    /// Maximum time to take over the name of a silent member that is not yet dead. Zero disables
    /// takeovers.
    pub reclaim_timeout: Duration,
    /// Timeout of a whole TCP exchange.
    pub tcp_timeout: Duration,
    /// Delay between announcing the drain and leaving.
    pub drain: Duration,
}

impl Timing {
    /// Timing for a local network. Detects a failure within seconds.
    pub const LAN: Self = Self {
        probe_interval: Duration::from_secs(1),
        probe_timeout: Duration::from_millis(500),
        indirect_checks: 3,
        suspicion_mult: 4,
        retransmit_mult: 4,
        gossip_nodes: 3,
        gossip_interval: Duration::from_millis(200),
        sync_interval: Duration::from_secs(5),
        dead_timeout: Duration::from_secs(30),
        reclaim_timeout: Duration::from_secs(3),
        tcp_timeout: Duration::from_secs(10),
        drain: Duration::from_secs(1),
    };

    /// Timing for a wide-area network, as in go-doudou. Detects a failure within one or two
    /// minutes.
    pub const WAN: Self = Self {
        probe_interval: Duration::from_secs(5),
        probe_timeout: Duration::from_secs(3),
        suspicion_mult: 6,
        gossip_nodes: 4,
        gossip_interval: Duration::from_millis(500),
        tcp_timeout: Duration::from_secs(30),
        ..Self::LAN
    };
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seed(text: &str) -> Option<(String, u16)> {
        text.parse().ok().map(|Seed { host, port }| (host, port))
    }

    #[test]
    fn debug_output_hides_the_keys() {
        let settings = Settings { keys: vec![[171; 32]], ..Settings::for_test("a", "", vec![]) };
        assert!(!format!("{settings:?}").contains("171"));
    }

    #[test]
    fn a_seed_is_a_host_with_a_port_or_without() {
        for (text, host, port) in [
            ("node-1", "node-1", 56_199),
            ("node-1.svc.local.:1", "node-1.svc.local.", 1),
            ("10.0.0.1:80", "10.0.0.1", 80),
            ("::1", "::1", 56_199),
            ("[::1]", "::1", 56_199),
            ("[2001:db8::1]:80", "2001:db8::1", 80),
        ] {
            assert_eq!(seed(text), Some((host.to_owned(), port)), "{text}");
        }
        for wrong in ["", ":80", "a:", "a:0", "a:x", "a:1:2", "[::1", "[::1]80", "[a]:1", "a b"] {
            assert_eq!(seed(wrong), None, "{wrong}");
        }
    }
}
