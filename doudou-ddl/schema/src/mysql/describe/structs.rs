//! Describes tables in the spelling of the structs that declare them already.

use std::borrow::Cow;
use std::collections::HashMap;

use super::spelling::{self, Comparison};
use super::{case, fresh, renames};
use crate::declared;
use crate::mysql::diff::{Changing, complete, diff_completed};
use crate::mysql::model::{Mapping, Schema, Server, Table, by_name};
use crate::mysql::normalise::canonical;
use crate::naming::Case;
use crate::plan::Options;

/// The structs that exist already.
#[derive(Debug, Default)]
pub struct Structs<'a> {
    /// Their tables.
    pub declared: &'a [declared::Table],
    /// The same tables in MySQL's model, in the same order.
    pub lowered: Option<&'a Schema>,
    /// Some of them in the server's own spelling.
    pub understood: &'a [Table],
}

/// Describes the tables of `actual` that have a struct or whose names begin with `prefix`.
///
/// Whatever a struct declares in a way that means the same keeps that spelling. All else has the
/// fewest attributes.
#[must_use]
pub fn describe(
    structs: &Structs<'_>,
    actual: &Schema,
    prefix: &str,
    server: &Server,
    mapping: Mapping,
) -> Vec<declared::Table> {
    let none = Schema::default();
    let lowered = structs.lowered.unwrap_or(&none);
    let actual = after_renames(actual, lowered, prefix, server);
    let fresh = |table: &Table| {
        let mut described = fresh::table(table, server, mapping);
        fresh::omit_installed_names(&mut described, table, prefix);
        described
    };
    let completed = complete(lowered, &actual, server, Changing::Structs, None).tables;
    let understood = by_name(structs.understood);
    let positions: HashMap<_, _> =
        lowered.tables.iter().map(|table| &table.name).zip(0..).collect();

    let mut tables = Vec::new();
    for table in &actual.tables {
        let Some(&at) = positions.get(&table.name) else {
            if table.name.starts_with(prefix) {
                tables.push(fresh(table));
            }
            continue;
        };
        let declared: &declared::Table = &structs.declared[at];
        let completed: &Table = &completed[at];
        let understood = understood.get(&*table.name).copied().unwrap_or(completed);
        if means_the_same(understood, table, server) {
            tables.push(spelling::in_order_of(table, declared));
            continue;
        }

        // Columns are compared under the options that the struct is going to have. The options
        // themselves are compared as it has them now.
        let written = inheriting(understood, &lowered.tables[at], table, server);
        let mut meant = canonical(&written, server);
        meant.options = canonical(understood, server).options;
        let actual = canonical(table, server);
        let comparison = Comparison { declared, completed, meant: &meant, actual: &actual, server };
        tables.push(comparison.respell(&fresh(table)));
    }
    spelling::share_enums(&mut tables, structs.declared);
    tables
}

/// Returns the existing tables with the names that they and their columns have after the next sync.
pub(crate) fn after_renames(
    actual: &Schema,
    declared: &Schema,
    prefix: &str,
    server: &Server,
) -> Schema {
    let mut actual = case::as_declared(actual, &declared.tables, prefix, server).into_owned();
    let of_tables = if server.lower_case_tables { Case::Insensitive } else { Case::Sensitive };
    let comparable = |table: &Table| canonical(table, server);
    renames::apply(
        &mut actual.tables,
        &declared.tables,
        [of_tables, Case::Insensitive],
        comparable,
    );
    actual
}

/// Whether the tables are equal, ignoring column order.
fn means_the_same(declared: &Table, actual: &Table, server: &Server) -> bool {
    let actual = Schema { tables: vec![actual.clone()], views: Vec::new() };
    let options = Options { ignore_order: true, ..Options::default() };
    diff_completed(&[Cow::Borrowed(declared)], &[], &actual, server, &options)
        .is_ok_and(|plan| plan.is_empty())
}

/// Returns `understood` with the options that its struct is going to have: those of `actual`. If
/// that changes the collation, the columns that have none in `written` inherit it.
fn inheriting(understood: &Table, written: &Table, actual: &Table, server: &Server) -> Table {
    let mut table = Table { options: actual.options.clone(), ..understood.clone() };
    let collation = |table| canonical(table, server).options.collation;
    if collation(understood) != collation(actual) {
        for (column, written) in table.columns.iter_mut().zip(&written.columns) {
            if written.charset.is_none() && written.collation.is_none() {
                column.charset = None;
                column.collation = None;
            }
        }
    }
    table
}
