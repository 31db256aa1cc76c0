//! The cryptography and the test secret for the tokens of users and of services.

use std::hash::{BuildHasher, RandomState};
use std::sync::OnceLock;

use jsonwebtoken::crypto::{CryptoProvider, aws_lc};

/// Selects the cryptography. jsonwebtoken can't, if another crate enables its second backend.
pub(crate) fn select_backend() {
    if CryptoProvider::try_get_default().is_none() {
        let _ = aws_lc::DEFAULT_PROVIDER.install_default();
    }
}

/// Returns the random secret that the tests of this process share.
pub(crate) fn test_secret() -> &'static [u8] {
    static SECRET: OnceLock<[[u8; 8]; 4]> = OnceLock::new();
    select_backend();
    // The standard library seeds `RandomState` from the system's random source.
    let word = |index| RandomState::new().hash_one(index).to_le_bytes();
    SECRET.get_or_init(|| [0, 1, 2, 3].map(word)).as_flattened()
}
