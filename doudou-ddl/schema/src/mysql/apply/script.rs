//! Writes a plan as a script that runs as a sync would.

use std::collections::BTreeSet;

use doudou_connect::mysql::session::{SET_EXPLICIT, STRICT};

use super::key_checks::{CHECKS_OFF, CHECKS_ON, validation};
use super::statement::{Recount, lock_for_loss, loose_mode, recounts};
use super::wrapper::leftovers;
use crate::mysql::diff::live::{cluster, scratch};
use crate::mysql::model::Schema;
use crate::mysql::session::Connection;
use crate::mysql::steps::foreign_keys::KeyChecks;
use crate::mysql::steps::loss::is_lossy;
use crate::plan::{Allow, Change, Error, Object, Plan, Statement};

/// SQL has no assertion outside routines, but an invalid `sql_mode` fails with its own text.
const UNCOUNTED: &str = "more rows lose values than were counted";

/// See [`crate::Connection::vet`]. A script may be written on a replica.
pub(crate) async fn vet(
    connection: &mut Connection,
    plan: &Plan,
    desired: &Schema,
) -> Result<(), Error> {
    cluster::admit_tables(connection, plan, desired)?;
    leftovers::refuse(connection, plan).await?;
    if connection.session.node.is_read_only {
        return Ok(());
    }
    scratch::validate(connection, plan, desired).await
}

/// See [`crate::Connection::script`].
pub(crate) fn write(
    connection: &Connection,
    plan: &Plan,
    show: &dyn Fn(&Statement, &str) -> String,
) -> String {
    let wait = connection.options().lock_wait_timeout.as_secs().max(1);
    let restore = connection.restore_zone();
    let mut script = format!(
        "SET NAMES utf8mb4;\nSET sql_mode = '{STRICT}';\nSET lock_wait_timeout = {wait};\n{restore};\n"
    );
    if connection.session.overrides_timestamps {
        script += &format!("{SET_EXPLICIT};\n");
    }

    // These checks come first, so that nothing has changed if one fails.
    for statement in &plan.statements {
        script += &expect_no_loss(statement, &restore);
    }

    // Consecutive statements that need the plan's `LOCK TABLES` share it.
    let steps = &connection.steps;
    let mut converted = BTreeSet::new();
    for group in plan.statements.chunk_by(|one, next| steps.is_locked(one) == steps.is_locked(next))
    {
        let is_locked = steps.is_locked(&group[0]);
        if is_locked {
            script += &format!("\n{};\n", steps.lock);
        }
        for statement in group {
            let mut shown = show(statement, &with_algorithm(connection, statement));
            // The counts of the plan hold only until the first conversion of a table.
            if is_lossy(statement) && converted.insert(&statement.table) {
                shown = with_counted_loss(connection, statement, &shown);
            }
            if statement.is_update() {
                script += "\nSET @doudou_backfill = 1;";
            }
            script += &with_key_checks(connection, statement, shown);
            if statement.setting.is_some() {
                script += &format!("{restore};\n");
            }
        }
        if is_locked {
            script += "\nUNLOCK TABLES;\n";
        }
    }
    script
}

/// Returns the SQL of a statement. If its cost was measured, that includes the `ALGORITHM` and
/// `LOCK` that hold the server to the cost.
fn with_algorithm(connection: &Connection, statement: &Statement) -> String {
    if let Some(step) = connection.steps.of(statement)
        && !step.cost.is_estimate
        && let Some(algorithm) = step.algorithm
    {
        return format!("{}, {algorithm}", statement.sql);
    }
    statement.sql.clone()
}

/// Turns `foreign_key_checks` off around `shown`, the text of a statement, if its step has another
/// proof for its foreign keys.
fn with_key_checks(connection: &Connection, statement: &Statement, shown: String) -> String {
    match connection.steps.of(statement).map(|step| &step.key_checks) {
        Some(KeyChecks::Needless) => format!("\n{CHECKS_OFF};{shown}{CHECKS_ON};\n"),
        Some(KeyChecks::Afterwards(keys)) => {
            let check = validation(connection.server(), &statement.table, keys);
            format!("\n{CHECKS_OFF};{shown}{CHECKS_ON};\n{check}")
        }
        Some(KeyChecks::On) | None => shown,
    }
}

/// Returns the checks that a statement's conversions and drops still lose no value, where the plan
/// has counted none. Strict mode alone would let the server round numbers and times.
fn expect_no_loss(statement: &Statement, restore: &str) -> String {
    let changes = statement.changes.iter().filter(|change| {
        change.allow == Some(Allow::Drop) || matches!(change.object, Object::Column(_))
    });
    let stakes = changes.filter_map(Change::limited_loss);

    let mut checks = String::new();
    for stake in stakes.filter(|stake| stake.rows == Some(0)) {
        // In a `SET`, the subquery would lock every row that it reads.
        let check = format!(
            "SELECT ({}) = 0 INTO @doudou_counted;\n\
             SET sql_mode = IF(@doudou_counted, '{STRICT}', '{UNCOUNTED}');\n",
            stake.query
        );
        checks += &match &statement.setting {
            Some(zone) => format!("{zone};\n{check}{restore};\n"),
            None => check,
        };
    }
    checks
}

/// Lifts strict mode for a statement, if no more rows lose values than the plan has counted.
fn with_counted_loss(connection: &Connection, statement: &Statement, shown: &str) -> String {
    let Some(table) = connection.steps.altered.get(&statement.table) else {
        return shown.to_owned();
    };

    // Each count gets a statement of its own, because a statement can read a locked table only once.
    let mut conditions = String::new();
    for Recount { stake, query, .. } in recounts(statement, &table.new) {
        let counted = stake.rows.unwrap_or(0);
        conditions +=
            &format!("\nSET @doudou_counted = @doudou_counted AND ({query}) <= {counted};");
    }

    let set_zone = statement.setting.clone().unwrap_or_else(|| connection.restore_zone());
    let guarded = format!(
        "\n{set_zone};\nSET @doudou_counted = TRUE;{conditions}\n\
         SET sql_mode = IF(@doudou_counted, '{}', '{UNCOUNTED}');\
         {shown}SET sql_mode = '{STRICT}';\n",
        loose_mode()
    );
    if connection.steps.is_locked(statement) {
        guarded
    } else {
        format!("\n{};{guarded}UNLOCK TABLES;\n", lock_for_loss(statement, &table.new))
    }
}
