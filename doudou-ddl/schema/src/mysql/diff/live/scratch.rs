//! Validates partitions, table options and special indexes, which temporary tables don't support,
//! on an empty ordinary table.

use std::collections::HashMap;

use doudou_connect::mysql::error;

use super::trial;
use crate::mysql::apply::lock;
use crate::mysql::model::{IndexKind, Schema, Server, Table};
use crate::mysql::normalise::canonical;
use crate::mysql::session::Connection;
use crate::mysql::sql;
use crate::mysql::steps::trials::SCRATCH;
use crate::plan::{Change, Error, Object, Plan, Refusal};

const DOING: &str = "validating partitions and table options";

/// Keeps other sessions away from [`SCRATCH`], because a plan takes no other lock. Returns `false`
/// if one still uses it after 30 s, or if a proxy's pooled session would keep the lock. A server
/// without such locks allows only one run anyway.
pub(super) async fn reserve(connection: &mut Connection) -> bool {
    if connection.is_pooled().await.unwrap_or(true) {
        return false;
    }
    let query = format!("SELECT GET_LOCK({}, 30)", lock::name_for(connection, SCRATCH));
    connection.rows(query).await.iter().all(|row| row.number(0) != Some(0))
}

pub(crate) async fn release(connection: &mut Connection) {
    connection.query(format!("SELECT RELEASE_LOCK({})", lock::name_for(connection, SCRATCH))).await;
}

/// Fails if the server rejects a table that a later statement of the plan creates or changes.
pub(crate) async fn validate(
    connection: &mut Connection,
    plan: &Plan,
    declared: &Schema,
) -> Result<(), Error> {
    let server = connection.server().clone();
    let remove = format!("DROP TABLE IF EXISTS {SCRATCH}");
    let mut refusals = Vec::new();
    for table in tables_to_try(plan, declared, &server) {
        let create = create_copy(table, &server);
        if !reserve(connection).await {
            connection.warn(format!("continuing without {DOING}: `{SCRATCH}` can't be reserved"));
            break;
        }
        // The batch stops at its first error, so nothing is created that can't be dropped.
        let answer = connection.query(format!("{remove}; {create}; {remove}")).await;
        release(connection).await;

        let Some(error) = answer.error else { continue };
        if error::is_lost(&error) {
            return Err(Error::server(DOING, &error));
        }
        let message = error::describe(&error);
        // The definition is at fault only if `CREATE TABLE` failed, which is the second statement,
        // and not for a missing privilege or a read-only server.
        let creation_failed = answer.sets.len() == 1;
        if !creation_failed || trial::is_about_temporary(&error) {
            connection.warn(format!("continuing without {DOING}: {message}"));
            break;
        }
        let message = message.replace(SCRATCH, &table.name);
        refusals.push(Refusal { table: table.name.clone(), message });
    }
    if refusals.is_empty() { Ok(()) } else { Err(Error::Definitions(refusals)) }
}

/// Returns the declared tables that need a trial on an ordinary table.
fn tables_to_try<'a>(plan: &Plan, declared: &'a Schema, server: &Server) -> Vec<&'a Table> {
    // The first statement needs no trial: if it fails, nothing has changed.
    let mut later: HashMap<String, Vec<&Change>> = HashMap::new();
    for statement in plan.statements.iter().skip(1) {
        later.entry(server.table_key(&statement.table)).or_default().extend(&statement.changes);
    }

    let mut tables = Vec::new();
    for table in &declared.tables {
        let Some(changes) = later.get(&server.table_key(&table.name)) else { continue };
        if changes.iter().any(|change| is_relevant(change, table))
            && trial::has_omitted_parts(table)
            && is_local(table, server)
        {
            tables.push(table);
        }
    }
    tables
}

/// Returns the statement that creates `table` as [`SCRATCH`], without its constraints.
fn create_copy(table: &Table, server: &Server) -> String {
    let mut copy = table.clone();
    SCRATCH.clone_into(&mut copy.name);
    // Constraint names are unique in the database.
    copy.checks.clear();
    copy.indexes = trial::with_implicit_indexes(table, server);
    sql::create_table(&copy, false, server)
}

/// Whether a change concerns a part that the trial on a temporary table omits.
fn is_relevant(change: &Change, table: &Table) -> bool {
    match change.object() {
        Object::Table
        | Object::Partitions
        | Object::Engine
        | Object::RowFormat
        | Object::Option => true,
        Object::Index(name) => (table.index(name))
            .is_some_and(|index| matches!(index.kind, IndexKind::Fulltext | IndexKind::Spatial)),
        Object::Column(_)
        | Object::PrimaryKey
        | Object::FullText
        | Object::ForeignKey(_)
        | Object::Check(_)
        | Object::Exclusion(_)
        | Object::Charset
        | Object::Comment(_)
        | Object::Parent
        | Object::Placement
        | Object::Schema(_)
        | Object::Type(_)
        | Object::Sequence(_)
        | Object::Rows
        | Object::Columns
        | Object::Constraints
        | Object::Attached(_) => false,
    }
}

/// Whether the engine owns its data. Other engines may touch files or servers that options name.
fn is_local(table: &Table, server: &Server) -> bool {
    let engine = canonical(table, server).options.engine;
    matches!(engine.as_deref(), Some("InnoDB" | "MyISAM" | "Aria" | "MEMORY"))
}
