//! Quoting, and the names that keys and constraints have in the database.
//!
//! An unnamed key gets the name that PostgreSQL would give it: `t_pkey`, `t_a_key`, `t_a_idx`,
//! `t_a_fkey`, `t_a_check`, and a number at the end if that is taken. Index names are unique in a
//! namespace, so one that several tables state gets its table's name in front.

use std::collections::{HashMap, HashSet};

use crate::declared::{Check, Deferral, ForeignKey, Index, IndexKey, IndexKind, Table, TableName};

/// Maximum length of a name, in bytes.
pub const LONGEST: usize = 63;

/// Starts the name of an object that a plan drops before it ends. A later run drops it otherwise.
pub const LEFTOVER: &str = "doudou_old_";

/// Quotes a name.
#[must_use]
pub fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Quotes the name of a table or a type, with its namespace if it has one.
#[must_use]
pub fn qualified(name: &TableName) -> String {
    match &name.namespace {
        Some(namespace) => format!("{}.{}", identifier(namespace), identifier(&name.name)),
        None => identifier(&name.name),
    }
}

/// Quotes a text, for any value of `standard_conforming_strings`.
#[must_use]
pub fn string(text: &str) -> String {
    let escape = if text.contains('\\') { "E" } else { "" };
    format!("{escape}'{}'", text.replace('\'', "''").replace('\\', "\\\\"))
}

/// Cuts a name to [`LONGEST`] bytes, as the server does.
#[must_use]
pub fn clip(name: &str) -> &str {
    &name[..name.floor_char_boundary(LONGEST)]
}

/// Returns `table_columns_label`, shortening the longer of the first two as the server does.
#[must_use]
pub fn conventional(table: &str, columns: &str, label: &str) -> String {
    let room = LONGEST - label.len() - if columns.is_empty() { 1 } else { 2 };
    let mut first = table.len();
    let mut second = columns.len();
    while first + second > room {
        *(if first > second { &mut first } else { &mut second }) -= 1;
    }
    let table = &table[..table.floor_char_boundary(first)];
    match &columns[..columns.floor_char_boundary(second)] {
        "" => format!("{table}_{label}"),
        columns => format!("{table}_{columns}_{label}"),
    }
}

/// Returns the name of the check that keeps a column in the range of its field.
#[must_use]
pub fn range_check(table: &str, column: &str) -> String {
    conventional(table, column, "range")
}

/// A declared key or check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Key<'a> {
    /// The primary key or another index.
    Index(&'a Index),
    /// A foreign key.
    Foreign(&'a ForeignKey),
    /// A check.
    Check(&'a Check),
}

impl<'a> Key<'a> {
    /// Returns the primary key, the indexes, the foreign keys and the checks, in this order.
    pub fn all(table: &'a Table) -> impl Iterator<Item = Self> {
        (table.primary_key.iter().chain(&table.indexes).map(Self::Index))
            .chain(table.foreign_keys.iter().map(Self::Foreign))
            .chain(table.checks.iter().map(Self::Check))
    }

    fn stated(self) -> Option<&'a str> {
        match self {
            Self::Index(index) => index.is_named.then_some(&*index.name),
            Self::Foreign(key) => key.is_named.then_some(&*key.name),
            Self::Check(check) => check.name.as_deref(),
        }
        .map(clip)
    }

    /// Returns the name that the key has if it is unnamed and `taken` other names came first.
    pub fn conventional(self, table: &str, taken: usize) -> String {
        let (columns, label) = match self {
            Self::Index(index) if index.kind == IndexKind::Primary => (String::new(), "pkey"),
            Self::Index(index) => {
                let parts = index.parts.iter().map(|part| match &part.key {
                    IndexKey::Column(name) => &**name,
                    IndexKey::Expression(_) => "expr",
                });
                let parts: Vec<_> =
                    parts.chain(index.include.iter().map(|column| &**column)).collect();
                let is_constraint = index.is_constraint || index.deferral != Deferral::Never;
                (parts.join("_"), if is_constraint { "key" } else { "idx" })
            }
            Self::Foreign(key) => (key.columns.join("_"), "fkey"),
            Self::Check(check) => (check.column.clone().unwrap_or_default(), "check"),
        };
        let number = if taken == 0 { String::new() } else { taken.to_string() };
        conventional(clip(table), &columns, &format!("{label}{number}"))
    }

    /// Returns the names for a key that is unnamed or whose name is shared, best first.
    fn candidates(self, table: &'a str) -> impl Iterator<Item = String> {
        (0..).map(move |taken| match self.stated() {
            Some(name) => with_table(name, table, taken),
            None => self.conventional(table, taken),
        })
    }
}

/// Returns a shared name with its table's name in front, if `taken` other names came first.
fn with_table(name: &str, table: &str, taken: usize) -> String {
    if taken == 0 && table.len() + name.len() < LONGEST {
        format!("{table}_{name}")
    } else {
        conventional(table, name, &taken.to_string())
    }
}

/// Returns the name of every key: for each table, in the order of [`Key::all`], followed by those of
/// its exclusions.
#[must_use]
pub fn of_keys(tables: &[Table]) -> Vec<Vec<String>> {
    of_keys_beside(tables, None, [])
}

/// Like [`of_keys`], where `home` is the connection's namespace, and `others` are the namespaces and
/// names of objects that no struct manages.
pub fn of_keys_beside<'a>(
    tables: &'a [Table],
    home: Option<&'a str>,
    others: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Vec<Vec<String>> {
    // The tables and the stated index names of each namespace, with the number of their uses.
    let mut relations: HashMap<(Option<&str>, String), usize> =
        others.into_iter().map(|(namespace, name)| ((Some(namespace), name.into()), 1)).collect();
    for table in tables {
        let indexes = table.primary_key.iter().chain(&table.indexes);
        let others = table.exclusions.iter().map(|exclusion| &exclusion.name).chain([&table.name]);
        let stated = indexes.filter_map(|index| Key::Index(index).stated());
        for name in stated.chain(others.map(|name| clip(name))) {
            *relations
                .entry((table.namespace.as_deref().or(home), name.to_owned()))
                .or_default() += 1;
        }
    }
    let mut all = Vec::with_capacity(tables.len());
    for table in tables {
        let mut own: HashSet<_> =
            Key::all(table).filter_map(Key::stated).map(str::to_owned).collect();
        let relation = |name: &str| (table.namespace.as_deref().or(home), name.to_owned());
        let mut name = |key: Key<'_>| {
            let is_index = matches!(key, Key::Index(_));
            if let Some(name) = key.stated()
                && !(is_index && relations[&relation(name)] > 1)
            {
                return name.to_owned();
            }
            let is_taken = |name: &str| {
                own.contains(name) || is_index && relations.contains_key(&relation(name))
            };
            let name = key.candidates(&table.name).find(|candidate| !is_taken(candidate));
            let name = name.unwrap_or_default();
            if is_index {
                relations.insert(relation(&name), 1);
            }
            own.insert(name.clone());
            name
        };
        let mut names: Vec<_> = Key::all(table).map(&mut name).collect();
        for stated in table.exclusions.iter().map(|exclusion| clip(&exclusion.name)) {
            let is_shared = relations[&relation(stated)] > 1;
            names.push(if is_shared { with_table(stated, &table.name, 0) } else { stated.into() });
        }
        all.push(names);
    }
    all
}

/// Returns the key of `table` that has `name` in the database, as in an error of the server.
#[must_use]
pub fn key_named<'a>(table: &'a Table, name: &str) -> Option<Key<'a>> {
    let alone = of_keys(std::slice::from_ref(table)).concat();
    let found = Key::all(table).zip(alone).find(|(_, own)| own == name).map(|(key, _)| key);
    // Another table may have taken the first names.
    let could_have =
        |key: &Key<'_>| key.candidates(&table.name).take(10).any(|candidate| candidate == name);
    found.or_else(|| Key::all(table).find(could_have))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::declared::IndexPart;

    #[test]
    fn names_are_unique_and_lead_back_to_their_keys() {
        let index = |name: &str| Index {
            name: name.into(),
            is_named: !name.is_empty(),
            parts: vec![IndexPart::new(IndexKey::Column("a".into()))],
            ..Index::default()
        };
        let table = |name: &str, indexes| Table { name: name.into(), indexes, ..Table::default() };
        let tables = [
            table("t", vec![index(""), index(""), index("shared"), index("own")]),
            table("u", vec![index("shared")]),
        ];
        let names = of_keys(&tables);
        assert_eq!(names.concat(), ["t_a_idx", "t_a_idx1", "t_shared", "own", "u_shared"]);
        for (name, index) in names[0].iter().zip(&tables[0].indexes) {
            assert_eq!(key_named(&tables[0], name), Some(Key::Index(index)));
        }
        let cut = conventional(&"é".repeat(30), &"c".repeat(40), "fkey");
        assert_eq!(cut, format!("{}_{}_fkey", "é".repeat(14), "c".repeat(28)));
    }
}
