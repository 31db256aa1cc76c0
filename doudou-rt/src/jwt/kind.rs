//! Keeps the own tokens of two types of claims apart, if the program names no purposes.
//!
//! A token is refused only if its kind is that of another type in this process. So a type can be
//! renamed, another service can read the token into a type of its own, and a token without a kind
//! stays valid.

use std::collections::BTreeMap;
use std::hash::Hasher;
use std::sync::{PoisonError, RwLock};

use super::refusal::Refusal;
use super::token::Token;
use crate::config::notice;

/// The kinds of this process, by their ids.
static KINDS: RwLock<BTreeMap<String, Kind>> = RwLock::new(BTreeMap::new());

#[derive(Clone)]
pub(super) struct Kind {
    /// The value in the header of a token. Instances of different versions must agree on it.
    pub(super) id: String,
    type_name: &'static str,
    /// The crate and the audiences. Kinds that differ in these belong to different services.
    service: String,
}

impl Kind {
    /// Registers a type of claims. Returns `None` for a general type, such as a map.
    pub(super) fn register(type_name: &'static str, audiences: &[String]) -> Option<Self> {
        let service = format!("{} {}", own_crate(type_name)?, audiences.join(","));
        let mut hasher = fnv::FnvHasher::default();
        hasher.write(format!("{type_name} {service}").as_bytes());
        let kind = Self { id: format!("{:016x}", hasher.finish()), type_name, service };

        let mut kinds = KINDS.write().unwrap_or_else(PoisonError::into_inner);
        let is_new = kinds.insert(kind.id.clone(), kind.clone()).is_none();
        let shares_service = |other: &&Self| other.service == kind.service && other.id != kind.id;
        if is_new && let Some(Self { type_name: other, .. }) = kinds.values().find(shares_service) {
            notice(format_args!(
                "`Jwt<{other}>` and `Jwt<{type_name}>` refuse each other's tokens only in this \
                 process; derive one from the other with `for_purpose`, which shares the tokens \
                 for the purpose \"login\" and separates them everywhere for any other"
            ));
        }
        Some(kind)
    }

    /// Fails if the token was issued for another type of claims of the same service.
    pub(super) fn check(&self, token: &Token) -> Result<(), Refusal> {
        let Some(id) = &token.header.doudou else { return Ok(()) };
        if *id == self.id {
            return Ok(());
        }
        match KINDS.read().unwrap_or_else(PoisonError::into_inner).get(id) {
            Some(other) if other.service == self.service => {
                Err(Refusal::new("the token has another purpose", self.type_name, other.type_name))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the crate of a type, unless many services would have the same.
pub(super) fn own_crate(type_name: &str) -> Option<&str> {
    let (name, _) = type_name.split_once("::")?;
    if matches!(name, "alloc" | "core" | "std" | "serde_json") { None } else { Some(name) }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Claims;

    /// Rust doesn't specify the names of types, so a new compiler could change every id.
    #[test]
    fn the_id_in_a_token_stays_the_same() {
        let name = std::any::type_name::<Claims>();
        assert_eq!(name, "doudou_rt::jwt::kind::tests::Claims");
        assert_eq!(Kind::register(name, &["shop".to_owned()]).unwrap().id, "1e7994ef9e5d58aa");
    }
}
