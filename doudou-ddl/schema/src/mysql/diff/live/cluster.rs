//! Refuses the plans that are unsafe on a replica or in a cluster.

use doudou_connect::topology::refuse_or_warn;

use crate::mysql::model::Server;
use crate::mysql::model::{IndexKind, Schema, Table};
use crate::mysql::normalise::canonical;
use crate::mysql::session::Connection;
use crate::mysql::steps::loss::is_lossy;
use crate::plan::{Error, Object, Plan, Sign, Statement};

/// Fails before the first statement of a plan, or warns if unsafe topologies are allowed.
pub(crate) fn admit(
    connection: &mut Connection,
    plan: &Plan,
    desired: &Schema,
) -> Result<(), Error> {
    if plan.is_empty() {
        return Ok(());
    }
    let node = &connection.session.node;
    let is_allowed = connection.allows_unsafe_topology;
    let mut warnings: Vec<_> = node.admit(is_allowed)?.into_iter().collect();

    if node.is_read_only {
        warnings.push(refuse_or_warn(
            is_allowed,
            "the server is read-only, and an administrator's change would make a replica differ \
             from its primary",
            "use the primary, or list all servers in the URL",
        )?);
    }
    warnings.into_iter().for_each(|warning| connection.warn(warning));
    admit_tables(connection, plan, desired)
}

/// Like [`admit`], without the checks of the connection's own node.
pub(crate) fn admit_tables(
    connection: &mut Connection,
    plan: &Plan,
    desired: &Schema,
) -> Result<(), Error> {
    for warning in check_replication(connection, plan, desired)? {
        connection.warn(warning);
    }

    let needs_lock =
        |statement: &&Statement| is_lossy(statement) || connection.steps.is_locked(statement);
    match plan.statements.iter().find(needs_lock) {
        Some(statement) => admit_lock(connection, &format!("the change of `{}`", statement.table)),
        None => Ok(()),
    }
}

/// Fails if the plan results in a table that the cluster can't replicate. If unsafe topologies are
/// allowed, returns a warning for each such table instead.
fn check_replication(
    connection: &Connection,
    plan: &Plan,
    desired: &Schema,
) -> Result<Vec<String>, Error> {
    let node = &connection.session.node;
    let cluster = if node.galera.is_some() {
        "Galera"
    } else if node.is_in_group() {
        "Group Replication"
    } else {
        return Ok(Vec::new());
    };

    let is_allowed = connection.allows_unsafe_topology;
    let server = connection.server();
    let mut warnings = Vec::new();
    for table in desired.tables.iter().filter(|table| is_reshaped(server, &table.name, plan)) {
        let name = &table.name;
        let table = canonical(table, server);
        if table.options.engine.as_deref() != Some("InnoDB") {
            let problem = format!("{cluster} doesn't replicate the rows of `{name}`");
            warnings.push(refuse_or_warn(is_allowed, &problem, "use the engine InnoDB")?);
        } else if !has_key(&table) {
            let problem = format!("{cluster} needs a primary key, which `{name}` lacks");
            warnings.push(refuse_or_warn(is_allowed, &problem, "add `#[dd(pk)]`")?);
        }
    }
    Ok(warnings)
}

/// Fails or warns if `LOCK TABLES` can't keep all writers away from some work. With a host list, the
/// service writes to the node of this session.
pub(crate) fn admit_lock(connection: &mut Connection, work: &str) -> Result<(), Error> {
    let galera = connection.session.node.galera.as_ref();
    if connection.is_listed || galera.is_none_or(|galera| galera.size < 2) {
        return Ok(());
    }
    let problem =
        format!("{work} must keep writers out, but Galera's LOCK TABLES stops none on other nodes");
    let way_out = "list all nodes in the URL of the service and of the sync";
    connection.warn(refuse_or_warn(connection.allows_unsafe_topology, &problem, way_out)?);
    Ok(())
}

/// Whether a plan creates a table, changes its engine, or may take a key away from it.
fn is_reshaped(server: &Server, table: &str, plan: &Plan) -> bool {
    let key = server.table_key(table);
    let statements =
        plan.statements.iter().filter(|statement| server.table_key(&statement.table) == key);
    statements.flat_map(|statement| &statement.changes).any(|change| match change.object() {
        Object::Table | Object::Engine => true,
        Object::Index(_) | Object::PrimaryKey => change.sign() == Sign::Remove,
        _ => false,
    })
}

/// Whether a table has a primary key, or a unique index that serves as one.
fn has_key(table: &Table) -> bool {
    let is_required = |name| table.column(name).is_some_and(|column| !column.nullable);
    let mut unique = table.indexes.iter().filter(|index| index.kind == IndexKind::Unique);
    table.primary_key.is_some() || unique.any(|index| index.columns().all(is_required))
}
