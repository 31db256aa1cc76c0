//! Random numbers for ids.

use std::hash::{BuildHasher, RandomState};

/// Returns a random number that is not suitable for cryptography.
pub fn random() -> u64 {
    RandomState::new().hash_one(())
}
