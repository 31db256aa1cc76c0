//! `doudou new --database`: a service for the tables of an existing database.

mod code;
mod resource;

use std::collections::BTreeSet;

use doudou_ddl::database::{ConnectOptions, Connection, Inspected, inspect};
use doudou_ddl::{Schema, Server};

use super::contents::Application;
use super::names::Names;
use crate::outcome::{Context, Result, failure};
use crate::output;
use resource::Resource;

/// The bookkeeping tables of migration tools. They are left out unless `--tables` names them.
#[rustfmt::skip]
const MIGRATION_TABLES: &[&str] = &[
    "__diesel_schema_migrations", "_prisma_migrations", "_sqlx_migrations", "alembic_version",
    "ar_internal_metadata", "django_migrations", "flyway_schema_history", "goose_db_version",
    "schema_migrations", "seaql_migrations",
];

/// Reads the database without changing it. An empty `chosen` means all tables.
pub(super) fn application(url: &str, chosen: &[String], names: &Names) -> Result<Application> {
    let (Inspected { mut schema, inexpressible, .. }, server) = read(url)?;
    let mut left_out: Vec<_> = inexpressible.into_iter().map(|it| (it.table, it.reason)).collect();
    let all: Vec<String> = schema.tables.iter().map(|table| table.name.clone()).collect();
    let exists = |name: &String| all.contains(name) || left_out.iter().any(|it| it.0 == *name);
    if let Some(unknown) = chosen.iter().find(|name| !exists(name)) {
        return Err(failure!("the database has no table `{unknown}`")
            .help(format!("it has: {}", all.join(", "))));
    }
    output::line(format_args!("Found {}", output::count(all.len() + left_out.len(), "table")));
    let mut wanted = chosen.to_vec();
    if chosen.is_empty() {
        let bookkeeping: Vec<String>;
        (bookkeeping, wanted) = all.into_iter().partition(|it| MIGRATION_TABLES.contains(&&**it));
        left_out.extend(
            bookkeeping.into_iter().map(|it| (it, "it belongs to a migration tool".into())),
        );
    }
    keep_with_references(&mut schema, &wanted);

    // `emit` returns one file per table in the same order, and then mod.rs.
    let structs = doudou_ddl::emit("", &schema, &server);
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
    Ok(code::application(&resources, &structs, url, names))
}

fn read(url: &str) -> Result<(Inspected, Server)> {
    if !["mysql://", "mariadb://"].iter().any(|scheme| url.to_lowercase().starts_with(scheme)) {
        return Err(failure!("--database reads only MySQL and MariaDB")
            .help("write the URL as mysql://user:password@host/database"));
    }
    let runtime = tokio::runtime::Runtime::new().context("can't read the database")?;
    let read = async {
        let mut connection = Connection::open(&url.parse::<ConnectOptions>()?).await?;
        inspect(&mut connection).await.map(|tables| (tables, connection.server().clone()))
    };
    runtime.block_on(read).context("can't read the database")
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
