//! Random numbers for ids and jitter. Never use them for a secret or as the key of a hash.

use std::hash::{BuildHasher, RandomState};

/// Returns a random number that is not suitable for cryptography.
pub fn number() -> u64 {
    // Each `RandomState` has other keys, so its hash of a constant is a random number.
    RandomState::new().hash_one(())
}

/// Returns a random number that is at least 0 and less than 1.
pub fn fraction() -> f64 {
    let numerator = (number() >> 32) as u32;
    f64::from(numerator) / 2_f64.powi(32)
}
