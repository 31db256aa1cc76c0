//! Record updates piggybacked on foca's packets.

use serde::{Deserialize, Serialize};

use super::packet::Malformed;

/// Identifies one version of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Digest {
    /// The key of the member.
    pub(crate) key: u64,
    /// Generation of the member that published the record.
    pub(crate) generation: u64,
    /// Increases with every change of the record.
    pub(crate) version: u64,
    pub(crate) len: u32,
    /// Hash of the encoded record.
    pub(crate) hash: u64,
}

impl Digest {
    /// Returns whether this digest supersedes another one of the same member.
    pub(crate) fn is_newer_than(&self, other: &Self) -> bool {
        (self.generation, self.version) > (other.generation, other.version)
    }
}

/// A custom foca broadcast. Variant order is part of the wire format; unknown variants are ignored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Broadcast<'a> {
    /// Announces a record that must be fetched over TCP.
    Digest(Digest),
    /// Carries a record inline.
    Record(Digest, &'a [u8]),
}

impl<'a> Broadcast<'a> {
    pub(crate) fn encode(&self) -> Vec<u8> {
        // Serializing this type cannot fail.
        postcard::to_vec(self).unwrap_or_default()
    }

    pub(crate) fn decode(bytes: &'a [u8]) -> Result<Self, Malformed> {
        postcard::take_from_bytes(bytes).map(|(broadcast, _)| broadcast).map_err(|_| Malformed)
    }
}
