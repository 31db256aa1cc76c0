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
        let bare = |name: &str| Some(local(name).to_lowercase().strip_prefix(&prefix)?.to_owned());
        let tables: Vec<_> =
            declared.into_iter().filter(|table| bare(table.name).is_some()).collect();
        let names =
            tables.iter().flat_map(|table| table.renamed_from.into_iter().chain([table.name]));
        let declared: BTreeSet<String> = names.filter_map(bare).collect();
        let is_separated = prefix.is_empty() || prefix.ends_with('_');
        let mut copies = BTreeMap::<String, usize>::new();
        for name in undeclared.into_iter().filter_map(bare) {
            for (extra, rest) in name.char_indices().skip(1).map(|(at, _)| name.split_at(at)) {
                if (extra.ends_with('_') || !is_separated) && declared.contains(rest) {
                    *copies.entry(extra.to_owned()).or_default() += 1;
                }
            }
        }
        let least = if prefix.is_empty() { 2 } else { tables.len().min(2) };
        let enough = tables.len().div_ceil(2).max(least);
        copies.retain(|_, count| *count >= enough);
        let others = copies.keys().map(|extra| format!("{prefix}{extra}")).collect();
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
    /// Like [`is_listed`]. A pattern may also have any name that this connection takes for the table.
    #[must_use]
    pub fn is_listed(&self, patterns: &[String], prefix: &str, table: &str) -> bool {
        let key = self.parse(table);
        let is_at_home = !key.as_str().contains('.');
        let is_listed_at_home = |pattern: &str| {
            let Some((namespace, rest)) = pattern.split_once('.') else { return false };
            is_at_home
                && Some(namespace) == self.home()
                && is_listed(&[rest.to_owned()], prefix, table)
        };
        is_listed(patterns, prefix, table)
            || patterns
                .iter()
                .any(|pattern| self.is_meant(pattern, prefix, &key) || is_listed_at_home(pattern))
    }
}

/// Whether a pattern of a manifest names a table. Letter case is ignored, and the pattern may omit
/// the prefix and the schema.
#[must_use]
pub fn is_listed(patterns: &[String], prefix: &str, table: &str) -> bool {
    let name = local(table).to_lowercase();
    let bare = name.strip_prefix(&prefix.to_lowercase());
    let spellings = [&table.to_lowercase(), &name, bare.unwrap_or(&name)];
    // The tables of the connection's own schema are named without it.
    let patterns = patterns.iter().map(|pattern| pattern.to_lowercase());
    let mut patterns = patterns.map(|pattern| match pattern.strip_prefix("public.") {
        Some(rest) if !table.contains('.') => rest.to_owned(),
        _ => pattern,
    });
    patterns.any(|pattern| spellings.iter().any(|name| matches(&pattern, name)))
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
    let Some(inner) = inner else { return false };
    middle.split('*').try_fold(inner, |rest, part| Some(rest.split_once(part)?.1)).is_some()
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
