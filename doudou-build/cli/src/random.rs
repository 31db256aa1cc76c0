//! Generates keys and passwords.

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use rand::TryRng;
use rand::rngs::SysRng;

use crate::outcome::{Context, Result};

/// Returns a value for `GDD_MEM_SECRET_KEY`.
pub(crate) fn gossip_key() -> Result<String> {
    Ok(BASE64_STANDARD.encode(bytes()?))
}

/// Returns a password that needs no escapes in a URL.
pub(crate) fn password() -> Result<String> {
    Ok(BASE64_URL_SAFE_NO_PAD.encode(bytes()?))
}

pub(crate) fn bytes() -> Result<[u8; 32]> {
    let mut bytes = [0; 32];
    SysRng.try_fill_bytes(&mut bytes).context("can't generate a key")?;
    Ok(bytes)
}
