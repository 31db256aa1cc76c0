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
    /// Those without which the model has no meaning.
    Meaning,
    /// Also the server's limits of names, comments, rows and keys.
    All,
}

/// A table in both models.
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
}

/// Checks each table and the relations between tables.
pub(crate) fn check(declared: &[declared::Table], rules: Rules) -> Vec<Finding> {
    let mut drafts = Vec::new();
    let mut found = Vec::new();
    for (at, (declared, (table, unread))) in declared.iter().zip(lower::all(declared)).enumerate() {
        if !declared.is_view {
            drafts.push(Draft { declared, table, place: Place::table(at), rules });
        }
        found.extend(unread);
    }
    let within = parallel::map(&drafts, |draft| {
        let mut found = Vec::new();
        for check in [names::within, columns::check, defaults::check, indexes::check] {
            check(draft, &mut found);
        }
        if rules == Rules::All {
            sizes::check(draft, &mut found);
        }
        found
    });
    if rules == Rules::All {
        names::across(&drafts, &mut found);
    }
    found.extend(within.into_iter().flatten());
    foreign_keys::check(&drafts, &mut found);
    parallel::discard(drafts.into_iter().map(|draft| draft.table).collect());
    found
}
