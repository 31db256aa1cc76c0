//! Decides whether a table without a struct is ignored, kept or dropped.

use std::collections::{BTreeMap, BTreeSet};

use super::names::Name;
use crate::naming::Naming;
use crate::plan::Options;

/// The treatment of a table that has the prefix, but no struct.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate<'a> {
    /// A pattern of [`Options::ignored_tables`] leaves it out.
    Ignored,
    /// It seems to belong to an installation of the same structs under this longer prefix.
    Foreign(&'a str),
    /// It is dropped.
    Dropped,
    /// It is reported, and stays.
    Kept,
}

/// The rules for the tables without a struct in one database.
#[derive(Debug)]
pub struct Scope<'a> {
    naming: &'a Naming,
    options: &'a Options,
    /// The prefixes of other installations, in lower case.
    others: Vec<String>,
}

impl<'a> Scope<'a> {
    /// Looks for other installations among the `undeclared` tables.
    ///
    /// One may be a release behind or ahead, so half of the `declared` tables are enough. A single
    /// one is not, unless it is the only one and has a prefix: `order_item` is no copy of `item`.
    pub fn new<'n>(
        naming: &'a Naming,
        options: &'a Options,
        declared: impl IntoIterator<Item = Name<'n>>,
        undeclared: impl IntoIterator<Item = &'n str>,
    ) -> Self {
        let prefix = options.prefix.to_lowercase();

        // Another installation may still have a table under its former name.
        let mut table_count: usize = 0;
        let mut stems = BTreeSet::new();
        for table in declared {
            let Some(stem) = without_prefix(table.name, &prefix) else { continue };
            table_count += 1;
            stems.insert(stem);
            stems.extend(table.renamed_from.and_then(|name| without_prefix(name, &prefix)));
        }

        // Count the copies under each extension of the prefix: `a_eu_item` is one of `a_item` under
        // `eu_`. An extension must end in `_`, unless the prefix itself ends in another character.
        let needs_separator = prefix.is_empty() || prefix.ends_with('_');
        let mut copies = BTreeMap::<String, usize>::new();
        for name in undeclared.into_iter().filter_map(|name| without_prefix(name, &prefix)) {
            for (at, _) in name.char_indices().skip(1) {
                let (extension, stem) = name.split_at(at);
                if (extension.ends_with('_') || !needs_separator) && stems.contains(stem) {
                    *copies.entry(extension.to_owned()).or_default() += 1;
                }
            }
        }

        let least = if prefix.is_empty() { 2 } else { table_count.min(2) };
        let enough = table_count.div_ceil(2).max(least);
        copies.retain(|_, count| *count >= enough);
        let others = copies.keys().map(|extension| format!("{prefix}{extension}")).collect();
        Self { naming, options, others }
    }

    /// Returns the fate of a table. On PostgreSQL, `table` may begin with its schema and a dot.
    #[must_use]
    pub fn fate(&self, table: &str) -> Fate<'_> {
        let name = local(table).to_lowercase();
        if self.naming.is_listed(&self.options.ignored_tables, &self.options.prefix, table) {
            return Fate::Ignored;
        }
        if self.is_named_for_drop(table) {
            return Fate::Dropped;
        }
        match self.others.iter().find(|prefix| name.starts_with(*prefix)) {
            Some(prefix) => Fate::Foreign(prefix),
            None if self.options.prune => Fate::Dropped,
            None => Fate::Kept,
        }
    }

    /// Whether [`Options::dropped_tables`] has the table.
    pub(crate) fn is_named_for_drop(&self, table: &str) -> bool {
        let mut names = self.options.dropped_tables.iter();
        names.any(|name| self.naming.parse(name) == self.naming.parse(table))
    }
}

impl Naming {
    /// Like [`is_listed`]. A pattern may also use any other name that means the same table on this
    /// connection.
    #[must_use]
    pub fn is_listed(&self, patterns: &[String], prefix: &str, table: &str) -> bool {
        if is_listed(patterns, prefix, table) {
            return true;
        }

        let key = self.parse(table);
        let is_at_home = !key.as_str().contains('.');
        for pattern in patterns {
            if self.is_meant(pattern, prefix, &key) {
                return true;
            }
            // A pattern may name the connection's own namespace, which the table's key omits.
            if is_at_home
                && let Some((namespace, rest)) = pattern.split_once('.')
                && Some(namespace) == self.home()
                && is_listed(&[rest.to_owned()], prefix, table)
            {
                return true;
            }
        }
        false
    }
}

/// Whether a pattern of a manifest names a table. Letter case is ignored, and the pattern may omit
/// the prefix and the schema.
#[must_use]
pub fn is_listed(patterns: &[String], prefix: &str, table: &str) -> bool {
    let name = local(table).to_lowercase();
    let bare = name.strip_prefix(&prefix.to_lowercase());
    let spellings = [&table.to_lowercase(), &name, bare.unwrap_or(&name)];
    patterns.iter().any(|pattern| {
        let pattern = pattern.to_lowercase();
        // The tables of the connection's own schema are named without it.
        let pattern = match pattern.strip_prefix("public.") {
            Some(rest) if !table.contains('.') => rest,
            _ => pattern.as_str(),
        };
        spellings.iter().any(|name| matches(pattern, name))
    })
}

/// Returns a table's name in lower case, without its schema and the lower-case `prefix`. Returns
/// `None` if it lacks the prefix.
fn without_prefix(table: &str, prefix: &str) -> Option<String> {
    local(table).to_lowercase().strip_prefix(prefix).map(str::to_owned)
}

/// Removes the schema from a name.
fn local(table: &str) -> &str {
    table.rsplit('.').next().unwrap_or(table)
}

/// Whether a name matches a pattern in which `*` stands for any text.
fn matches(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = name.strip_prefix(start).and_then(|name| name.strip_suffix(end));
    let Some(mut unmatched) = inner else { return false };

    // The texts between the stars must follow each other. The earliest match leaves the most room.
    for part in middle.split('*') {
        let Some((_, after)) = unmatched.split_once(part) else { return false };
        unmatched = after;
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stands_for_any_text() {
        for pattern in ["aba", "*", "a*", "*a", "a*a", "*b*", "a*b*a", "**", "aba*"] {
            assert!(matches(pattern, "aba"), "{pattern}");
        }
        for pattern in ["", "ab", "b*", "*b", "ab*ba", "*b*b*", "a_a", "a%"] {
            assert!(!matches(pattern, "aba"), "{pattern}");
        }
    }

    #[test]
    fn half_of_the_tables_make_another_installation() {
        let options = Options { prefix: "a_".to_owned(), prune: true, ..Options::default() };
        let declared = ["a_item", "a_tag", "a_user", "a_new"].map(|name| Name::new(name, None));
        let naming = Naming::flat(crate::naming::Case::Sensitive);
        let scope =
            Scope::new(&naming, &options, declared, ["a_eu_item", "a_eu_tag", "a_order_item"]);
        assert_eq!(scope.fate("a_eu_old"), Fate::Foreign("a_eu_"));
        assert_eq!(scope.fate("a_order_item"), Fate::Dropped);
    }
}
