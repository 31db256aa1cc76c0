//! Checks declared tables against MySQL's rules, without a server.

mod columns;
mod defaults;
mod foreign_keys;
mod indexes;
mod names;
mod sizes;

pub use foreign_keys::is_compatible;

use super::lower;
use super::model::{Column, ForeignKey, Index, Table};
use crate::declared::{self, Finding, Part, Place};
use crate::parallel;

/// The rules to check.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rules {
    /// Only the rules that any table of this model must follow, also on SQLite.
    Meaning,
    /// Also the server's limits of names, comments, rows and keys.
    All,
}

/// A table to check, both as it was declared and in MySQL's model.
struct Draft<'a> {
    declared: &'a declared::Table,
    table: Table,
    place: Place,
    rules: Rules,
}

impl Draft<'_> {
    fn columns(&self) -> impl Iterator<Item = (&Column, Place)> {
        self.table
            .columns
            .iter()
            .enumerate()
            .map(|(at, column)| (column, self.place.of(Part::Column(at))))
    }

    /// Returns the primary key and the indexes, each with its declaration and that one's position.
    fn keys(&self) -> impl Iterator<Item = (&Index, (usize, &declared::Index))> {
        let declared = self.declared.keys().enumerate().filter(|(_, index)| lower::is_held(index));
        self.table.primary_key.iter().chain(&self.table.indexes).zip(declared)
    }

    fn foreign_keys(&self) -> impl Iterator<Item = (&ForeignKey, Place)> {
        let keys = self.table.foreign_keys.iter().enumerate();
        keys.map(|(at, key)| (key, self.place.of(Part::ForeignKey(at))))
    }

    /// Returns the foreign keys whose names the struct states.
    fn named_foreign_keys(&self) -> impl Iterator<Item = (&ForeignKey, Place)> {
        self.foreign_keys()
            .zip(&self.declared.foreign_keys)
            .filter(|(_, declared)| declared.is_named)
            .map(|(key_and_place, _)| key_and_place)
    }

    /// Whether the engine is InnoDB, which is assumed if the struct states none.
    fn is_innodb(&self) -> bool {
        let engine = self.table.options.engine.as_deref();
        engine.is_none_or(|engine| engine.eq_ignore_ascii_case("innodb"))
    }
}

/// Checks each table and the relations between tables.
pub(crate) fn check(declared: &[declared::Table], rules: Rules) -> Vec<Finding> {
    let mut drafts = Vec::new();
    let mut found = Vec::new();
    for (at, (table, conversion_findings)) in lower::all(declared).into_iter().enumerate() {
        let declared = &declared[at];
        if !declared.is_view {
            drafts.push(Draft { declared, table, place: Place::table(at), rules });
        }
        found.extend(conversion_findings);
    }

    let found_by_table = parallel::map(&drafts, check_table);
    if rules == Rules::All {
        names::check_across_tables(&drafts, &mut found);
    }
    found.extend(found_by_table.into_iter().flatten());
    foreign_keys::check(&drafts, &mut found);

    parallel::discard(drafts.into_iter().map(|draft| draft.table).collect());
    found
}

/// Checks the rules that concern a single table.
fn check_table(draft: &Draft<'_>) -> Vec<Finding> {
    let mut found = Vec::new();
    names::check(draft, &mut found);
    columns::check(draft, &mut found);
    defaults::check(draft, &mut found);
    indexes::check(draft, &mut found);
    if draft.rules == Rules::All {
        sizes::check(draft, &mut found);
    }
    found
}
