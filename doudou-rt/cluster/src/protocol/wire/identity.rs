//! Node identity.

use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::hash::hash;

/// The longest name of a node, in bytes.
pub(crate) const NAME_MAX: usize = 63;

/// Identifies one generation of a node. Every packet carries two, so it is small and immutable.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Id {
    /// Hash of the name, used as foca's member key. Not transmitted.
    pub(crate) key: u64,
    pub(crate) name: Arc<str>,
    pub(crate) addr: SocketAddr,
    /// Among identities with the same name, the highest generation wins.
    pub(crate) generation: u64,
}

impl Id {
    /// Creates an identity. Returns `None` if the name is invalid or the address is not a usable
    /// unicast address.
    pub(crate) fn new(name: &str, addr: SocketAddr, generation: u64) -> Option<Self> {
        let addr = SocketAddr::new(addr.ip().to_canonical(), addr.port());
        if !is_valid_name(name) || !is_usable_unicast(addr) {
            return None;
        }
        Some(Self { key: hash(name.as_bytes()), name: name.into(), addr, generation })
    }

    /// Returns the same identity with another generation.
    pub(crate) fn with_generation(&self, generation: u64) -> Self {
        Self { generation, ..self.clone() }
    }
}

fn is_valid_name(name: &str) -> bool {
    !name.is_empty() && name.len() <= NAME_MAX && !name.chars().any(char::is_control)
}

/// Returns whether a canonical address names one port on one host.
fn is_usable_unicast(addr: SocketAddr) -> bool {
    let ip = addr.ip();
    ip != Ipv4Addr::BROADCAST && !ip.is_unspecified() && !ip.is_multicast() && addr.port() != 0
}

impl fmt::Debug for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}#{}", self.name, self.addr, self.generation)
    }
}

impl foca::Identity for Id {
    type Addr = u64;

    /// Disables foca's automatic rejoin. The next generation depends on the clock and on peers, and
    /// a leaving node must not rejoin, so `Core` renews the identity itself.
    fn renew(&self) -> Option<Self> {
        None
    }

    fn addr(&self) -> u64 {
        self.key
    }

    /// Returns whether this identity replaces another with the same name. The order must be strict
    /// and total, or the two nodes would keep replacing each other.
    fn win_addr_conflict(&self, other: &Self) -> bool {
        (self.generation, self.addr) > (other.generation, other.addr)
    }
}

impl Serialize for Id {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (&*self.name, self.addr, self.generation).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Id {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (name, addr, generation) = <(&str, SocketAddr, u64)>::deserialize(deserializer)?;
        Self::new(name, addr, generation).ok_or_else(|| de::Error::custom("not a node"))
    }
}
