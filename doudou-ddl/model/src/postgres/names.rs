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
    let underscores = if columns.is_empty() { 1 } else { 2 };
    let room = LONGEST - label.len() - underscores;
    let mut table_length = table.len();
    let mut columns_length = columns.len();
    while table_length + columns_length > room {
        if table_length > columns_length {
            table_length -= 1;
        } else {
            columns_length -= 1;
        }
    }

    let table = &table[..table.floor_char_boundary(table_length)];
    match &columns[..columns.floor_char_boundary(columns_length)] {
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

    /// Returns the name that the struct states, cut as the server cuts it.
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
    let mut relations: Relations<'a> =
        others.into_iter().map(|(namespace, name)| ((Some(namespace), name.into()), 1)).collect();

    // Count all stated names first, so that a shared name changes in each table that states it.
    for table in tables {
        let namespace = table.namespace.as_deref().or(home);
        let indexes = table.keys().filter_map(|index| Key::Index(index).stated());
        let exclusions = table.exclusions.iter().map(|exclusion| clip(&exclusion.name));
        for name in indexes.chain(exclusions).chain([clip(&table.name)]) {
            *relations.entry((namespace, name.to_owned())).or_default() += 1;
        }
    }

    let mut names_by_table = Vec::with_capacity(tables.len());
    for table in tables {
        let namespace = table.namespace.as_deref().or(home);
        names_by_table.push(name_keys(table, namespace, &mut relations));
    }
    names_by_table
}

/// The number of uses of each name of a table or an index, by namespace and name. Tables and indexes
/// share the names of their namespace.
type Relations<'a> = HashMap<(Option<&'a str>, String), usize>;

/// Returns the names of one table's keys and exclusions, and adds the names that it chooses for
/// indexes to `relations`.
fn name_keys<'a>(
    table: &Table,
    namespace: Option<&'a str>,
    relations: &mut Relations<'a>,
) -> Vec<String> {
    let relation = |name: &str| (namespace, name.to_owned());
    let mut taken_in_table: HashSet<_> =
        Key::all(table).filter_map(Key::stated).map(str::to_owned).collect();
    let mut names = Vec::new();

    for key in Key::all(table) {
        // Only an index needs a name that is unique beyond its table.
        let is_index = matches!(key, Key::Index(_));
        if let Some(stated) = key.stated() {
            let is_shared = is_index && relations[&relation(stated)] > 1;
            if !is_shared {
                names.push(stated.to_owned());
                continue;
            }
        }

        let is_taken = |name: &str| {
            taken_in_table.contains(name) || (is_index && relations.contains_key(&relation(name)))
        };
        // The candidates never end, so one is free.
        let name = key.candidates(&table.name).find(|candidate| !is_taken(candidate));
        let name = name.unwrap_or_default();
        if is_index {
            relations.insert(relation(&name), 1);
        }
        taken_in_table.insert(name.clone());
        names.push(name);
    }

    for stated in table.exclusions.iter().map(|exclusion| clip(&exclusion.name)) {
        let is_shared = relations[&relation(stated)] > 1;
        names.push(if is_shared { with_table(stated, &table.name, 0) } else { stated.into() });
    }
    names
}

/// Returns the key of `table` that has `name` in the database, as in an error of the server.
#[must_use]
pub fn key_named<'a>(table: &'a Table, name: &str) -> Option<Key<'a>> {
    let names_without_other_tables = of_keys(std::slice::from_ref(table)).concat();
    for (key, own_name) in Key::all(table).zip(names_without_other_tables) {
        if own_name == name {
            return Some(key);
        }
    }

    // Another table may have taken the first names.
    Key::all(table)
        .find(|key| key.candidates(&table.name).take(10).any(|candidate| candidate == name))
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
