//! Non-cryptographic hashes that are identical on every machine and in every release.
//!
//! Gossip packets and consistent hashing depend on the exact values, which `std` does not promise.

use std::hash::Hasher;

use fnv::FnvHasher;

/// 2⁶⁴ divided by the golden ratio. Its multiples are spread evenly over 64 bits.
pub const GOLDEN: u64 = 0x9e37_79b9_7f4a_7c15;

/// A streaming 64-bit FNV-1a hasher. Unlike that of the crate `fnv`, it is `Debug` and `Clone`.
#[derive(Debug, Clone)]
pub struct Fnv1a(u64);

impl Default for Fnv1a {
    fn default() -> Self {
        Self(FnvHasher::default().finish())
    }
}

impl Hasher for Fnv1a {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let mut hasher = FnvHasher::with_key(self.0);
        hasher.write(bytes);
        self.0 = hasher.finish();
    }

    #[inline]
    fn finish(&self) -> u64 {
        self.0
    }
}

/// Returns the 64-bit FNV-1a hash of `bytes`.
#[inline]
#[must_use]
pub fn fnv1a(bytes: &[u8]) -> u64 {
    let mut hasher = Fnv1a::default();
    hasher.write(bytes);
    hasher.finish()
}

/// Spreads each input bit over all output bits (the splitmix64 finalizer).
#[inline]
#[must_use]
pub const fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

/// Returns [`fnv1a`] followed by [`mix`]. It does not resist deliberate collisions.
#[inline]
#[must_use]
pub fn hash(bytes: &[u8]) -> u64 {
    mix(fnv1a(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_match_the_reference_values() {
        assert_eq!(fnv1a(b"foobar"), 0x8594_4171_f739_67e8);
        assert_eq!(mix(GOLDEN), 0xe220_a839_7b1d_cdaf);
    }
}
