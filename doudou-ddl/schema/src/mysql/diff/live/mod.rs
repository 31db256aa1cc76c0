//! Plans against a live database: compares, validates definitions and counts rows.

pub(crate) mod cluster;
mod expressions;
pub(crate) mod foreign_keys;
mod lossless;
pub(crate) mod online;
mod preflight;
pub(crate) mod rights;
pub(crate) mod scratch;
pub(crate) mod timestamps;
pub(crate) mod trial;
pub(crate) mod zone;

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

use doudou_connect::mysql::batch::Row;
use doudou_connect::mysql::error;
use timestamps::keep_implicit;

use crate::mysql::diff::{Changing, Spellings, complete, diff_completed};
use crate::mysql::model::by_name;
use crate::mysql::model::{Schema, Server, Table};
use crate::mysql::session::Connection;
use crate::mysql::steps::Steps;
use crate::mysql::{inspect, naming, sql};
use crate::plan::wording::example;
use crate::plan::{
    Allow, AtStake, Cause, Change, Effect, Error, Estimate, Kept, Options, Plan, Refusal, Risk,
};

/// A plan and the tables that it can't cover.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Planned {
    /// The plan, with row counts and table size estimates.
    pub plan: Plan,
    /// Tables that are unreadable or use unsupported features. They are never changed.
    pub inexpressible: Vec<Kept>,
}

/// Compares the database with `desired`.
///
/// New and differing tables are [tried on the server](trial::ask), which removes differences in
/// spelling and finds invalid definitions before anything changes. If nothing differs, planning
/// takes two round trips regardless of the number of tables.
///
/// # Errors
/// Fails if a struct maps to an unreadable table, definitions conflict, the server rejects a
/// definition, or a query fails.
pub async fn plan(
    connection: &mut Connection,
    desired: &Schema,
    options: &Options,
) -> Result<Planned, Error> {
    let mut inspected = inspect::read(connection, desired).await?;
    let server = connection.server().clone();
    let naming = naming(&server);
    // A view that is gone before the plan runs doesn't conflict with the table that gets its name.
    inspected
        .schema
        .views
        .retain(|view| !options.replaced_views.contains(&naming.key_in(None, view)));
    let unreadable = declared_among(&inspected.inexpressible, desired, &server);
    if !unreadable.is_empty() {
        return Err(Error::Unreadable(unreadable));
    }
    zone::check(connection, desired, &inspected.schema, options).await?;

    // The first comparison needs no query, and usually finds nothing to do.
    let desired = &*keep_implicit(connection, desired, &inspected.schema);
    let completed =
        complete(desired, &inspected.schema, &server, Changing::Tables, options.saved_revision);
    completed.warnings.into_iter().for_each(|warning| connection.warn(warning));
    let compare = |respelled: &[Table]| {
        diff_completed(&completed.tables, respelled, &inspected.schema, &server, options)
            .map_err(Error::Conflicts)
    };
    let mut plan = compare(&[])?;
    if plan.is_empty() {
        return Ok(Planned { plan, inexpressible: inspected.inexpressible });
    }

    // The differing tables are compared again in the server's own spelling.
    let tables = completed.tables.iter().cloned().map(Cow::into_owned).collect();
    let declared = Schema { tables, views: Vec::new() };
    let tables = changed(&plan, &declared, &server);
    let (respelled, refusals) = trial::respell(connection, &tables, &inspected.schema).await?;
    plan = compare(&respelled)?;
    if let Some(remembered) = &mut connection.remembered {
        remembered.watch(&naming, &plan);
    }

    let mut policy = connection.session.policy;
    policy.deterministic_defaults &= !options.follows_additions;
    let conflicts = preflight::check(&plan, &declared, &inspected, &server, policy);
    if !conflicts.is_empty() {
        return Err(Error::Conflicts(conflicts));
    }
    let tables = changed(&plan, &declared, &server);
    check_definitions(connection, &tables, refusals).await?;

    // The definitions are valid. The remaining risks depend on the rows.
    count_rows(connection, &mut plan, options).await?;
    let existing = inspected.schema.matcher(&server);
    for table in &tables {
        if let Some(old) = existing(table) {
            zone::choose(connection, &mut plan, [old, table], options).await?;
        }
    }
    // Galera's `LOCK TABLES` stops no writer on another node.
    if options.proves_lossless && connection.session.node.galera.is_none() {
        lossless::permit(&mut plan, &tables, &inspected.schema, &server);
    }

    // The connection keeps the steps, which say how each statement will run and what it costs.
    let spellings = Spellings::new(declared.tables.iter(), &server, options);
    connection.steps = Steps::new(&plan, &tables, &inspected.schema, &server, &spellings);
    if connection.session.node.galera.is_some() {
        connection.steps.block_cluster();
    }
    connection.measure_plan().await?;
    Ok(Planned { plan, inexpressible: inspected.inexpressible })
}

/// Fails if the server rejects one of the `tables` that the plan changes. `refusals` are those of
/// the earlier trial.
async fn check_definitions(
    connection: &mut Connection,
    tables: &[Table],
    mut refusals: Vec<Refusal>,
) -> Result<(), Error> {
    // A table that differed only in spelling needs no statement, so its rejection doesn't matter.
    let names = by_name(tables);
    refusals.retain(|refusal| names.contains_key(&*refusal.table));
    if refusals.is_empty() {
        refusals = trial::check_omitted_parts(connection, tables).await?;
    }
    if refusals.is_empty() { Ok(()) } else { Err(Error::Definitions(refusals)) }
}

/// Returns the entries for which a struct exists.
fn declared_among(inexpressible: &[Kept], desired: &Schema, server: &Server) -> Vec<Kept> {
    let names =
        desired.tables.iter().flat_map(|table| table.renamed_from.iter().chain([&table.name]));
    let names: BTreeSet<_> = names.map(|name| server.table_key(name)).collect();
    inexpressible
        .iter()
        .filter(|kept| names.contains(&server.table_key(&kept.table)))
        .cloned()
        .collect()
}

/// Returns the declared tables that the plan creates or changes.
fn changed(plan: &Plan, declared: &Schema, server: &Server) -> Vec<Table> {
    let names: BTreeSet<_> =
        plan.statements.iter().map(|statement| server.table_key(&statement.table)).collect();
    declared
        .tables
        .iter()
        .filter(|table| names.contains(&server.table_key(&table.name)))
        .cloned()
        .collect()
}

/// Whether a row of `SHOW WARNINGS` reports an invalid number, date or JSON text.
fn is_invalid_value(warning: &Row) -> bool {
    warning.text(0) == "Warning"
        && matches!(warning.number(1), Some(1292 | 1411 | 3156 | 4037 | 4038))
}

/// Whether a warning of the count would be an error when the value is stored. Counts that use new
/// columns are exempt: the stand-ins for those columns can cause warnings themselves.
fn heeds_warnings(stake: &AtStake) -> bool {
    stake.cause == Cause::Computed
}

/// Counts the affected rows and reads the table sizes, in one batch. A failed count stays `None`,
/// and its cause is appended to the description of the rows.
async fn count_rows(
    connection: &mut Connection,
    plan: &mut Plan,
    options: &Options,
) -> Result<(), Error> {
    if plan.is_empty() {
        return Ok(());
    }
    let mut queries = count_queries(plan, options);
    let counted = queries.len();
    queries.extend(size_queries(plan, connection.server()));
    let mut answers = connection.query_each("counting rows", &queries).await?;

    // The sizes are the last answer after the counts. If that query fails, there are no estimates.
    let server = connection.server();
    let sizes = match answers.split_off(counted.min(answers.len())).pop() {
        Some(Ok(rows)) => read_sizes(&rows, server),
        _ => HashMap::new(),
    };

    // The changes are visited in the same order as in `count_queries`.
    let mut counts = answers.iter();
    for statement in &mut plan.statements {
        statement.estimate = sizes.get(&server.table_key(&statement.table)).copied();
        for change in &mut statement.changes {
            if is_counted(change, options) {
                read_count(change, &mut counts);
            }
        }
    }
    Ok(())
}

fn is_counted(change: &Change, options: &Options) -> bool {
    !options.skips_drop_counts || change.allow != Some(Allow::Drop)
}

/// Returns the queries for the rows at stake, each followed by `SHOW WARNINGS` if those matter.
fn count_queries(plan: &Plan, options: &Options) -> Vec<String> {
    let mut queries = Vec::new();
    for change in plan.changes().filter(|change| is_counted(change, options)) {
        let Some(stake) = &change.at_stake else { continue };
        queries.push(stake.query.clone());
        if heeds_warnings(stake) {
            queries.push("SHOW WARNINGS".to_owned());
        }
    }
    queries
}

/// Stores the result of a change's count. Takes one of the `answers` for each query that
/// [`count_queries`] has for the change.
fn read_count(change: &mut Change, answers: &mut std::slice::Iter<'_, sqlx::Result<Vec<Row>>>) {
    let Some(stake) = &mut change.at_stake else { return };
    match answers.next().map(Result::as_deref) {
        Some(Ok([row, ..])) => {
            stake.rows = row.number(0);
            if row.bytes(1).is_some() {
                stake.example = Some(example(&row.text(1)));
            }
        }
        Some(Err(error)) => stake.remark += &format!(" ({})", error::describe(error)),
        _ => {}
    }

    match (change.allow, stake.rows) {
        // No flag allows a loss in uncounted rows.
        (Some(Allow::DataLoss), None) => change.allow = None,
        (Some(Allow::DataLoss), Some(1..)) => change.risk = Risk::LosesData,
        _ => {}
    }

    // A query only warns of an invalid value, so a count of 0 proves nothing then.
    if heeds_warnings(stake)
        && let Some(Ok(warnings)) = answers.next()
        && stake.rows == Some(0)
        && let Some(warning) = warnings.iter().find(|row| is_invalid_value(row))
    {
        stake.rows = None;
        stake.remark += &format!(" ({})", warning.text(2));
    }
}

/// Returns the statements that read the sizes of the plan's existing tables. The last has the rows.
fn size_queries(plan: &Plan, server: &Server) -> Vec<String> {
    let existing: BTreeSet<String> = plan
        .statements
        .iter()
        .filter(|statement| statement.effect() != Effect::Create)
        .map(|statement| sql::string(&server.table_key(&statement.table)))
        .collect();
    if existing.is_empty() {
        return Vec::new();
    }

    let mut queries = Vec::new();
    if server.mysql(8, 0, 0) {
        // Otherwise the sizes may be a day old.
        queries.push("SET information_schema_stats_expiry = 0".to_owned());
    }
    let names = existing.into_iter().collect::<Vec<_>>().join(", ");
    queries.push(format!(
        "SELECT table_name, table_rows, data_length + index_length \
         FROM information_schema.tables \
         WHERE table_schema = DATABASE() AND table_name IN ({names})"
    ));
    queries
}

/// Returns the result of [`size_queries`], by [`Server::table_key`].
fn read_sizes(rows: &[Row], server: &Server) -> HashMap<String, Estimate> {
    let mut sizes = HashMap::new();
    for row in rows {
        if let (Some(rows), Some(bytes)) = (row.number(1), row.number(2)) {
            sizes.insert(server.table_key(&row.text(0)), Estimate { rows, bytes });
        }
    }
    sizes
}
