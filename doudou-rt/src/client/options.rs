//! Per-call options.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use doudou_cluster::hash::{Fnv1a, GOLDEN, fnv1a};

use super::failure::{self, Repeat};
use crate::envelope::Envelope;

/// Overrides for a single call.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Options {
    /// Overrides the idempotency of the HTTP method.
    pub(super) idempotent: Option<bool>,
    /// Whether the idempotency key was added for a method that may ignore it.
    pub(super) has_spare_key: bool,
    /// Overrides the client's timeout.
    pub(super) timeout: Option<Duration>,
    /// Overrides the client's idle timeout for a streamed response.
    pub(super) idle_timeout: Option<Duration>,
    /// Hashed key for consistent hashing.
    pub(super) key: Option<u64>,
    /// Hash of the HTTP method and the literal parts of the path. It identifies the service method.
    pub(super) route: u64,
    /// The envelope around the result and the errors.
    pub(super) envelope: Option<&'static Envelope>,
}

impl Options {
    pub(super) fn extend_route(&mut self, text: &str) {
        self.route = self.route.wrapping_mul(GOLDEN) ^ fnv1a(text.as_bytes());
    }

    /// Returns whether the call is safe to repeat.
    pub(super) fn is_idempotent(&self, method: &http::Method) -> bool {
        self.idempotent.unwrap_or_else(|| failure::is_idempotent(method))
    }

    /// Returns how the call may be repeated.
    ///
    /// The attempts of a write overlap only if it is declared idempotent and `allows_overlap`
    /// returns `true`. That is the case for a request with an idempotency key, and for a client
    /// that is configured with a hedge or an attempt timeout.
    pub(super) fn repeat(
        &self,
        method: &http::Method,
        allows_overlap: impl Fn() -> bool,
    ) -> Repeat {
        if !self.is_idempotent(method) {
            return Repeat::Never;
        }
        if method.is_safe() {
            return Repeat::Overlapping;
        }
        // A spare key doesn't count, because the method may ignore it.
        let is_declared_idempotent = self.idempotent == Some(true) && !self.has_spare_key;
        if is_declared_idempotent && allows_overlap() {
            Repeat::Overlapping
        } else {
            Repeat::InTurn
        }
    }
}

/// Hashes a key without a random seed, so that all clients map it to the same node.
pub(super) fn hash<K: Hash + ?Sized>(key: &K) -> u64 {
    let mut hasher = Fnv1a::default();
    key.hash(&mut hasher);
    let hash = hasher.finish();
    let bits = (hash ^ (hash >> 32)).wrapping_mul(GOLDEN);
    bits ^ (bits >> 29)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    #[test]
    fn key_hashes_are_stable_and_well_distributed() {
        assert_eq!(hash("ann"), 0xa99f_7273_9e68_1ca8);
        let numbers: HashSet<u64> = (0..100_000_u64).map(|key| hash(&key)).collect();
        assert_eq!(numbers.len(), 100_000);
        // The high bits must be spread too.
        let tops: HashSet<u64> = numbers.iter().map(|hash| hash >> 56).collect();
        assert_eq!(tops.len(), 256);
    }
}
