//! `doudou new --database`: a service for the tables of an existing database.

mod code;
mod resource;
mod source;

use std::collections::BTreeSet;

use doudou_ddl::Schema;
use doudou_ddl::model::{Index, Table, same_name};

use super::contents::Application;
use super::names::Names;
use crate::outcome::{Result, failure};
use crate::output;
use resource::{Resource, defaults_to_zero_date};
use source::Source;

/// The bookkeeping tables of migration tools. They are left out unless `--tables` names them.
#[rustfmt::skip]
const MIGRATION_TABLES: &[&str] = &[
    "__diesel_schema_migrations", "_prisma_migrations", "_sqlx_migrations", "alembic_version",
    "ar_internal_metadata", "django_migrations", "flyway_schema_history", "goose_db_version",
    "schema_migrations", "seaql_migrations",
];

/// Reads the database without changing it. An empty `chosen` means all tables.
pub(super) fn application(url: &str, chosen: &[String], names: &Names) -> Result<Application> {
    let Source { url, mut schema, omitted, server, is_sqlite } = source::read(url)?;
    let mut left_out: Vec<_> = omitted.into_iter().map(|it| (it.table, it.reason)).collect();
    let all: Vec<String> = schema.tables.iter().map(|table| table.name.clone()).collect();
    let known: Vec<&String> = all.iter().chain(left_out.iter().map(|it| &it.0)).collect();
    let chosen = chosen.iter().map(|name| find_table(&known, name)).collect::<Result<Vec<_>>>()?;
    output::line(format_args!("Found {}", output::count(known.len(), "table")));
    let mut wanted = chosen.clone();
    if chosen.is_empty() {
        let bookkeeping: Vec<String>;
        (bookkeeping, wanted) = all.into_iter().partition(|it| MIGRATION_TABLES.contains(&&**it));
        left_out.extend(
            bookkeeping.into_iter().map(|it| (it, "it belongs to a migration tool".into())),
        );
    }
    keep_with_references(&mut schema, &wanted);
    let mut difference = is_sqlite.then_some("only approximate the SQLite tables");
    let columns = schema.tables.iter_mut().flat_map(|Table { columns, primary_key, .. }| {
        let is_key = |name: &str| primary_key.iter().flat_map(Index::columns).any(|it| it == name);
        columns.iter_mut().filter(move |column| !is_key(&column.name))
    });
    for column in columns {
        // Only an `Option` can read a zero date.
        if defaults_to_zero_date(column) && !column.nullable {
            column.nullable = true;
            difference = Some("have an `Option` for `NOT NULL` columns with zero dates");
        }
    }

    // `emit_wide` returns one file per table in the same order, and then mod.rs.
    let structs = doudou_ddl::emit::emit_wide("", &schema, &server);
    let mut resources = Vec::new();
    for (table, file) in schema.tables.iter().zip(&structs).filter(|it| wanted.contains(&it.0.name))
    {
        match Resource::new(table, file, &resources) {
            Ok(resource) => resources.push(resource),
            Err(reason) => left_out.push((table.name.clone(), reason.message)),
        }
    }
    for (table, reason) in left_out {
        if chosen.contains(&table) {
            return Err(failure!("can't serve `{table}`: {reason}").help("remove it from --tables"));
        } else if chosen.is_empty() {
            output::line(format_args!("No routes for `{table}`: {reason}"));
        }
    }
    if resources.is_empty() {
        return Err(failure!("the database has no table that can be served")
            .help("to start without tables, omit --database"));
    }
    output::note(
        "the API reads and changes all columns, for any caller: add `#[security]` before you deploy it",
    );
    if let Some(difference) = difference {
        output::note(format!(
            "the structs {difference}: change tables with SQL, not with `doudou ddl sync`"
        ));
    }
    Ok(code::application(&resources, &structs, &url, difference, names))
}

/// Returns a table's name as the database spells it.
fn find_table(known: &[&String], name: &str) -> Result<String> {
    let name = name.trim();
    let similar: Vec<_> = known.iter().filter(|it| same_name(it, name)).collect();
    match similar[..] {
        [only] => Ok((*only).clone()),
        _ if known.iter().any(|it| *it == name) => Ok(name.to_owned()),
        _ => Err(failure!("the database has no table `{name}`")
            .help(format!("it has: {}", output::list(known)))),
    }
}

/// Removes all tables but the wanted ones and the targets of their foreign keys.
fn keep_with_references(schema: &mut Schema, wanted: &[String]) {
    let (mut kept, mut pending) = (BTreeSet::new(), wanted.to_vec());
    while let Some(name) = pending.pop() {
        if let Some(table) = schema.table(&name)
            && kept.insert(name)
        {
            pending.extend(table.foreign_keys.iter().map(|key| key.table.clone()));
        }
    }
    schema.tables.retain(|table| kept.contains(&table.name));
}
