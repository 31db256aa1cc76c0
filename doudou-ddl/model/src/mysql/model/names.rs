//! The names of MySQL's indexes and foreign keys when a struct leaves them unnamed.

use super::{Check, ForeignKey, Index, Table, same_name};
use crate::declared::names;

impl Index {
    /// See [`declared::Index::default_names`](crate::declared::Index::default_names).
    #[doc(hidden)]
    pub fn default_names(&self) -> [String; 3] {
        let parts = self.parts.iter().map(|part| (&part.key, part.prefix, part.descending));
        names::of_index(self.kind, parts, None)
    }
}

impl ForeignKey {
    #[doc(hidden)]
    pub fn default_name(&self) -> String {
        names::foreign_key_name(&self.columns, &self.table, &self.references)
    }

    /// See [`names::qualified`].
    #[doc(hidden)]
    pub fn qualified_name(&self, owner: &str) -> String {
        names::qualified(&self.default_name(), owner)
    }

    /// See [`names::hashed`].
    #[doc(hidden)]
    pub fn hashed_name(&self, stem: &str, owner: &str) -> String {
        names::hashed(
            stem,
            self.columns.iter().chain(&self.database).chain(&self.references),
            owner,
        )
    }

    /// Whether the name has one of the three generated forms. The owner may have been renamed since.
    #[doc(hidden)]
    pub fn has_generated_name(&self) -> bool {
        let name = self.name.to_lowercase();
        if !name.starts_with("fk_") {
            return false;
        }

        // The default and the qualified name differ only in the owner that follows `fk`.
        let default = self.default_name().to_lowercase();
        if name.ends_with(&default["fk".len()..]) {
            return true;
        }

        // The third form ends in a hash.
        let end = name.rsplit('_').next().unwrap_or_default();
        end.len() == 8 && end.bytes().all(|byte| byte.is_ascii_hexdigit())
    }

    /// Returns `n` if the server named this key of the table `owner`: `<owner>_ibfk_<n>`.
    #[doc(hidden)]
    pub fn number(&self, owner: &str) -> Option<u32> {
        server_number(&self.name, owner, "_ibfk_")
    }

    /// Whether both keys connect the same columns.
    #[doc(hidden)]
    pub fn has_same_columns(&self, other: &Self) -> bool {
        let same = |a: &[String], b: &[String]| {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same_name(a, b))
        };
        same_name(&self.table, &other.table)
            && self.database == other.database
            && same(&self.columns, &other.columns)
            && same(&self.references, &other.references)
    }
}

impl Check {
    /// Whether the server named this check of the table `owner`: `<owner>_chk_<n>`.
    #[doc(hidden)]
    pub fn has_generated_name(&self, owner: &str) -> bool {
        self.name.as_ref().is_some_and(|name| server_number(name, owner, "_chk_").is_some())
    }
}

/// Returns `n` if `name` is `<owner><infix><n>`.
fn server_number(name: &str, owner: &str, infix: &str) -> Option<u32> {
    let (table, number) = name.rsplit_once(infix)?;
    if !same_name(table, owner) {
        return None;
    }
    number.parse().ok()
}

impl Table {
    /// Returns the suffix for a constraint's stated name if another installation has that name.
    #[doc(hidden)]
    pub fn name_suffix(&self) -> String {
        format!("_{:08x}", names::hash([&*self.name.to_lowercase()]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::declared::IndexKind;

    #[test]
    fn hashed_names_never_change() {
        let index = Index::new("", IndexKind::Unique, ["a", "b"]);
        assert_eq!(index.default_names(), ["a_b_idx", "a_b_unique_idx", "a_b_14065507_idx"]);
    }
}
