//! Binds a credential to one table. The primary key alone can't: another table has the same numbers.
//!
//! A token ends with a *tag*, a digest of its table's name, and an API key stores the tag. Credentials
//! without a tag are from an earlier version, which also accepts the newer ones.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Sessions;
use crate::Result;
use crate::db::{Db, Keyed};
use crate::login_table::{digest, new_secret};
use crate::logins::hashing::stamp;

/// The length of a token's secret, in hexadecimal digits.
const SECRET_DIGITS: usize = 64;

/// The digits before a tag that replaces the end of the secret. Stored tokens of 64 characters
/// have this form.
const BEFORE_INNER_TAG: &str = "d0d07ab1";

const TAG_DIGITS: usize = 8;

/// The offset of `BEFORE_INNER_TAG` in a token that has it.
const INNER_TAG_PREFIX_START: usize = SECRET_DIGITS - TAG_DIGITS - BEFORE_INNER_TAG.len();

fn tag(table: &str) -> String {
    digest(&["table", table])[..TAG_DIGITS].to_owned()
}

/// Returns the tag of a token, if it has one. It follows the secret, or replaces the secret's end.
fn tag_of(token: &str) -> Option<&str> {
    match token.get(SECRET_DIGITS..)? {
        "" => token.get(INNER_TAG_PREFIX_START..)?.strip_prefix(BEFORE_INNER_TAG),
        tag => Some(tag),
    }
}

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    pub(in crate::logins) fn own_tag() -> String {
        tag(&Db::table_names::<T>()[0])
    }

    pub(super) fn new_token() -> Result<String> {
        Ok(new_secret()? + &Self::own_tag())
    }

    /// Returns the digest of an account's password that its keys store, if it has a password.
    pub(in crate::logins) fn password_digest(&self, account: &T) -> Option<String> {
        let hash = self.password_hash(account);
        if hash.is_empty() {
            return None;
        }
        Some(digest(&["mark", "", &stamp(hash)]))
    }

    /// Whether a tag is that of `T`. An unknown one may be from before a rename, and counts if the
    /// credential is known to be for the account's password.
    pub(in crate::logins) fn has_tag(&self, credential_tag: &str, is_for_password: bool) -> bool {
        let is_among =
            |tables: Vec<String>| tables.iter().any(|table| tag(table) == credential_tag);
        if is_among(Db::table_names::<T>()) {
            return true;
        }
        is_for_password && !is_among(self.table.0.known_tables::<T>())
    }

    /// Whether a token is for the table of this account. The caller must compare its stamp too.
    pub(in crate::logins) fn owns_token(&self, account: &T, token: &str) -> bool {
        let Some(tag) = tag_of(token) else { return true };
        let has_password = !self.password_hash(account).is_empty();
        self.has_tag(tag, has_password)
    }
}
