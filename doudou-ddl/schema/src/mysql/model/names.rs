//! The names of indexes and constraints that a struct leaves unnamed.
//!
//! Databases hold these names, so the rules and the hash must never change.

use super::{ForeignKey, Index, IndexKey, IndexKind, same_name};

/// Maximum length of an identifier, in characters.
pub const LONGEST: usize = 64;

/// Returns the default index name: `<column>_idx`.
#[must_use]
pub fn index_name<'a>(columns: impl IntoIterator<Item = &'a str>) -> String {
    let mut name: String = columns.into_iter().flat_map(|column| [column, "_"]).collect();
    name.push_str("idx");
    name
}

/// Returns the default foreign key name: `fk_<column>_<table>_<referenced column>`.
#[must_use]
pub fn foreign_key_name(columns: &[String], table: &str, references: &[String]) -> String {
    format!("fk_{}_{table}_{}", columns.join("_"), references.join("_"))
}

pub fn fits(name: &str) -> bool {
    name.chars().count() <= LONGEST
}

/// Returns the FNV-1a hash of the parts.
pub fn hash<'a>(parts: impl IntoIterator<Item = &'a str>) -> u32 {
    let bytes = parts.into_iter().flat_map(|part| part.bytes().chain([0]));
    bytes.fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}

/// Appends `suffix` to as much of `stem` as an identifier has room for.
pub fn with_suffix(stem: &str, suffix: &str) -> String {
    stem.chars().take(LONGEST - suffix.len()).chain(suffix.chars()).collect()
}

impl Index {
    /// Returns the names for this index if it has none, best first: `a_idx`, `a_fulltext_idx`, and
    /// `a_<hash>_idx`. The last one always fits.
    #[doc(hidden)]
    pub fn default_names(&self) -> [String; 3] {
        let kind = match self.kind {
            IndexKind::Primary | IndexKind::Unique => "unique",
            IndexKind::Plain => "plain",
            IndexKind::Fulltext => "fulltext",
            IndexKind::Spatial => "spatial",
        };
        let parts = self.parts.iter().map(|part| {
            let (IndexKey::Column(key) | IndexKey::Expression(key)) = &part.key;
            format!("{key} {} {}", part.prefix.unwrap_or(0), part.descending)
        });
        let parts: Vec<String> = parts.collect();
        let hash = hash(parts.iter().map(String::as_str).chain([kind]));
        let stem: String = self.columns().flat_map(|column| [column, "_"]).collect();
        [
            index_name(self.columns()),
            index_name(self.columns().chain([kind])),
            with_suffix(stem.trim_end_matches('_'), &format!("_{hash:08x}_idx")),
        ]
    }
}

impl ForeignKey {
    #[doc(hidden)]
    pub fn default_name(&self) -> String {
        foreign_key_name(&self.columns, &self.table, &self.references)
    }

    /// Returns the default name with the key's own table in it: `fk_<owner>_<column>_…`.
    #[doc(hidden)]
    pub fn qualified_name(&self, owner: &str) -> String {
        self.default_name().replacen("fk_", &format!("fk_{owner}_"), 1)
    }

    /// Returns a name that always fits: `stem`, shortened if necessary, and a hash of `owner` and
    /// the key's columns.
    #[doc(hidden)]
    pub fn hashed_name(&self, stem: &str, owner: &str) -> String {
        let columns = self.columns.iter().chain(&self.database).chain(&self.references);
        let hash = hash(columns.map(String::as_str).chain([owner]));
        with_suffix(stem, &format!("_{hash:08x}"))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashed_names_never_change() {
        let index = Index::new("", IndexKind::Unique, ["a", "b"]);
        assert_eq!(index.default_names(), ["a_b_idx", "a_b_unique_idx", "a_b_14065507_idx"]);
    }
}
