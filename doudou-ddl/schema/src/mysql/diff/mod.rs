//! Compares two schemas and produces a [`Plan`].
//!
//! A table is *declared* as its struct spells it, *desired* in canonical form, *actual* as it
//! exists in the database, and *original* before its renames.

mod clause;
mod columns;
mod complete;
mod computed;
mod conversion;
mod counts;
mod drops;
mod key_moves;
mod keys;
mod labels;
pub(crate) mod live;
mod method;
mod options;
mod order;
mod pair;
mod partitions;
mod renames;
mod spellings;
mod statements;
mod table;
mod table_plan;
#[cfg(test)]
mod tests;
mod undeclared;
mod zone;

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

pub(crate) use complete::{Changing, complete};
pub(crate) use spellings::Spellings;
pub(crate) use {
    conversion::{differ, rounded},
    method::Method,
    zone::{follows_zone, is_local, sessions_zone},
};

use crate::mysql::model::{Schema, Server, Table, by_name};
use crate::mysql::normalise::unsupported;
use crate::parallel;
use crate::plan::{Conflict, Options, Plan};

/// Returns the plan that turns `actual` into `desired`.
///
/// The plan is empty if the schemas are equivalent on this server. No rows are read: a change that
/// depends on rows carries a query that counts them ([`AtStake`](crate::plan::AtStake)).
///
/// # Errors
/// Returns all conflicts that prevent planning.
pub fn diff(
    desired: &Schema,
    actual: &Schema,
    server: &Server,
    options: &Options,
) -> Result<Plan, Vec<Conflict>> {
    let completed = complete(desired, actual, server, Changing::Tables, options.saved_revision);
    diff_completed(&completed.tables, &[], actual, server, options)
}

/// Like [`diff`], for the result of [`complete()`]. The tables in `understood` have the server's own
/// spelling, and are compared in place of their declarations. Statements use the declared spelling.
pub(crate) fn diff_completed(
    declared: &[Cow<'_, Table>],
    understood: &[Table],
    actual: &Schema,
    server: &Server,
    options: &Options,
) -> Result<Plan, Vec<Conflict>> {
    let mut conflicts = conflicts(declared, actual, server);

    let understood = by_name(understood);
    let spellings = Spellings::new(declared.iter().map(|table| &**table), server, options);
    let to_canonical = |declared: &Cow<'_, Table>| {
        let Some(&respelled) = understood.get(&*declared.name) else {
            return spellings.canonical(declared);
        };
        let mut table = respelled.clone();
        keep_renames(&mut table, declared);
        spellings.canonical(&table)
    };
    let desired = parallel::map(declared, to_canonical);
    let actual = parallel::map(&actual.tables, |table| spellings.canonical(table));

    let plan = order::plan(declared, desired, &actual, server, options, &mut conflicts);
    parallel::discard(actual);
    if conflicts.is_empty() { Ok(plan) } else { Err(conflicts) }
}

/// Restores the `rename_from` names, which a table read from the server lacks.
fn keep_renames(table: &mut Table, declared: &Table) {
    table.renamed_from.clone_from(&declared.renamed_from);
    for column in &mut table.columns {
        let field = declared.column(&column.name);
        column.renamed_from = field.and_then(|field| field.renamed_from.clone());
    }
}

/// Returns the conflicts of the declarations themselves: features that the server doesn't support,
/// and names that another declared table or a view has.
fn conflicts(declared: &[Cow<'_, Table>], actual: &Schema, server: &Server) -> Vec<Conflict> {
    let mut conflicts = Vec::new();
    let mut names = HashMap::new();
    let views: BTreeSet<_> = actual.views.iter().map(|view| server.table_key(view)).collect();
    let checked = parallel::map(declared, |table| (table, unsupported(table, server)));
    for (table, problems) in checked {
        for problem in problems {
            conflicts.push(Conflict { table: problem.table, message: problem.message });
        }

        let key = server.table_key(&table.name);
        if let Some(other) = names.insert(key.clone(), &table.name) {
            let message = format!("`{other}` is the same table on this server: rename one of them");
            conflicts.push(Conflict { table: table.name.clone(), message });
        }
        if views.contains(&key) {
            conflicts.push(Conflict::view(table.name.clone()));
        }
    }
    conflicts
}
