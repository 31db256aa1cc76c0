//! Binds a credential to one row of one table. The primary key alone can't: another table has the
//! same numbers, and a table that was emptied or restored uses them again.
//!
//! A token ends with a *tag*, a digest of its table's name. An API key stores the tag, and the
//! *marks* of its row: digests of the password's salt and of each unique value. The key belongs to a
//! row that still has one of them. The ORM replaces the marks when it changes these values, and
//! deletes the credentials of a key that it gives to a new row. Credentials without a tag or marks
//! are from an earlier version, which also accepts the newer ones.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Identify, Sessions};
use crate::db::{Db, Keyed};
use crate::login_table::digest;
use crate::logins::hashing::stamp;

/// The marks of a row, by the names of their columns.
pub(in crate::logins) type Marks = BTreeMap<String, String>;

/// The name of the password's mark, which no column has.
const PASSWORD: &str = "";

/// The number of hexadecimal digits before the tag of a token.
const SECRET: usize = 64;

fn tag(table: &str) -> String {
    digest(&["table", table])[..8].to_owned()
}

pub(super) fn marks<T: Keyed>(account: &T, identify: Identify<T>) -> Marks {
    let hash = Some(identify(account).1).filter(|hash| !hash.is_empty());
    let password = hash.map(|hash| (PASSWORD.to_owned(), stamp(hash)));
    let values = Db::unique_values(account).into_iter().chain(password);
    values.map(|(name, value)| (name.clone(), digest(&["mark", &name, &value]))).collect()
}

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    pub(in crate::logins) fn own_tag() -> String {
        tag(&Db::table_names::<T>()[0])
    }

    pub(in crate::logins) fn marks(&self, account: &T) -> Marks {
        marks(account, self.identify)
    }

    /// Whether a tag is that of `T`. An unknown one may be from before a rename, and counts if the
    /// credential is known to be for the account's password.
    fn has_tag(&self, found: &str, has_password: bool) -> bool {
        let is_among = |tables: Vec<String>| tables.iter().any(|table| tag(table) == found);
        is_among(Db::table_names::<T>())
            || has_password && !is_among(self.table.0.known_tables::<T>())
    }

    /// Whether a token is for the table of this account. The caller must compare its stamp too.
    pub(in crate::logins) fn owns_token(&self, account: &T, token: &str) -> bool {
        let found = token.get(SECRET..).unwrap_or_default();
        found.is_empty() || self.has_tag(found, !(self.identify)(account).1.is_empty())
    }

    /// Whether an API key with this tag and these marks is for the row whose marks are `now`.
    pub(in crate::logins) fn owns_key(&self, now: &Marks, tag: Option<&str>, then: &Marks) -> bool {
        let compare = |name: &str| Some(then.get(name)? == now.get(name)?);
        let results = Vec::from_iter(now.keys().filter_map(|name| compare(name)));
        // The password's mark may be outdated if the table has had a unique index, then or now.
        let is_unknown = now.keys().all(|name| name == PASSWORD || !then.contains_key(name))
            && then.keys().chain(now.keys()).any(|name| name != PASSWORD);
        (results.is_empty() || is_unknown || results.contains(&true))
            && tag.is_none_or(|tag| self.has_tag(tag, compare(PASSWORD) == Some(true)))
    }
}
