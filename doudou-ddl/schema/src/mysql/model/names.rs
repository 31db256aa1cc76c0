//! The names of MySQL's indexes and foreign keys when a struct leaves them unnamed.

use super::{ForeignKey, Index, same_name};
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
    pub(crate) fn default_name(&self) -> String {
        names::foreign_key_name(&self.columns, &self.table, &self.references)
    }

    /// See [`names::qualified`].
    pub(crate) fn qualified_name(&self, owner: &str) -> String {
        names::qualified(&self.default_name(), owner)
    }

    /// See [`names::hashed`].
    pub(crate) fn hashed_name(&self, stem: &str, owner: &str) -> String {
        names::hashed(
            stem,
            self.columns.iter().chain(&self.database).chain(&self.references),
            owner,
        )
    }

    /// Whether the name has one of the three generated forms. The owner may have been renamed since.
    #[doc(hidden)]
    pub fn has_generated_name(&self) -> bool {
        let (name, default) = (self.name.to_lowercase(), self.default_name().to_lowercase());
        let is_hash = |end: &str| end.len() == 8 && end.bytes().all(|it| it.is_ascii_hexdigit());
        name.starts_with("fk_")
            && (name.ends_with(&default["fk".len()..])
                || name.rsplit('_').next().is_some_and(is_hash))
    }

    /// Whether both keys connect the same columns.
    pub(crate) fn has_same_columns(&self, other: &Self) -> bool {
        let same = |a: &[String], b: &[String]| {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same_name(a, b))
        };
        same_name(&self.table, &other.table)
            && self.database == other.database
            && same(&self.columns, &other.columns)
            && same(&self.references, &other.references)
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
