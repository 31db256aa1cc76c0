//! `doudou new --database`: a service for the tables of an existing database.

mod code;
mod resource;
mod source;

use std::collections::{BTreeSet, HashMap};

use doudou_schema::declared::names::same_name;
use doudou_schema::declared::{Described, Index, Table};

use super::contents::Application;
use super::names::Names;
use crate::outcome::{Result, failure};
use crate::output;
use resource::{Resource, defaults_to_zero_date};

/// The bookkeeping tables of migration tools. They are left out unless `--tables` names them.
#[rustfmt::skip]
const MIGRATION_TABLES: &[&str] = &[
    "__diesel_schema_migrations", "_prisma_migrations", "_sqlx_migrations", "alembic_version",
    "ar_internal_metadata", "django_migrations", "flyway_schema_history", "goose_db_version",
    "schema_migrations", "seaql_migrations",
];

/// Reads the database without changing it. An empty `chosen` means all tables.
pub(super) fn application(url: &str, chosen: &[String], names: &Names) -> Result<Application> {
    let (source, Described { mut tables, omitted, approximate }) = source::read(url)?;
    let mut left_out: Vec<_> = omitted.into_iter().map(|it| (it.table, it.reason)).collect();
    let all: Vec<String> = tables.iter().map(name).collect();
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
    keep_with_references(&mut tables, &wanted);
    let is_approximate = tables.iter().any(|table| approximate.contains(&table.name));
    let mut difference = is_approximate.then_some("only approximate the SQLite tables");
    let columns = tables.iter_mut().flat_map(|Table { columns, primary_key, .. }| {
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

    // The first files are those of the tables, in the same order.
    let structs = doudou_ddl::emit::emit_declared("", &tables);
    let mut resources = Vec::new();
    for (table, file) in tables.iter().zip(&structs).filter(|it| wanted.contains(&name(it.0))) {
        match Resource::new(table, file, &resources) {
            Ok(resource) => resources.push(resource),
            Err(reason) => left_out.push((name(table), reason.message)),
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
        "the API reads and changes all rows, for any caller: add `#[security]` before you deploy it",
    );
    for resource in &resources {
        for field in resource.secrets() {
            output::note(format!(
                "responses omit `{}.{}`: if it is no secret, replace its `#[serde(skip)]` in \
                 src/domain/{} with `// doudou: keep`",
                resource.name,
                field.wire_name(),
                resource.file
            ));
        }
    }
    if let Some(difference) = difference {
        output::note(format!(
            "the structs {difference}: change tables with SQL, not with `doudou ddl sync`"
        ));
    }
    Ok(code::application(
        &resources,
        &structs,
        &source.url,
        source.features(&tables),
        difference,
        names,
    ))
}

/// Returns the name by which `--tables` chooses a table: `users` or `auth.users`.
fn name(table: &Table) -> String {
    table.full_name().to_string()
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

/// Removes all tables but the wanted ones, their parents and the targets of their foreign keys.
fn keep_with_references(tables: &mut Vec<Table>, wanted: &[String]) {
    let by_name: HashMap<_, _> = tables.iter().map(|table| (name(table), table)).collect();
    let (mut kept, mut pending) = (BTreeSet::new(), wanted.to_vec());
    while let Some(name) = pending.pop() {
        if let Some(table) = by_name.get(&name)
            && kept.insert(name)
        {
            let parents = table.inherits.iter().chain(table.partition_of.iter().map(|it| &it.0));
            let referenced = table.foreign_keys.iter().map(|key| &key.parent);
            pending.extend(parents.chain(referenced).map(ToString::to_string));
        }
    }
    tables.retain(|table| kept.contains(&name(table)));
}
