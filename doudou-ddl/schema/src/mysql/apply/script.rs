//! Writes a plan as a script that runs as a sync would.

use std::collections::BTreeSet;

use doudou_connect::mysql::session::{SET_EXPLICIT, STRICT};

use super::key_checks::{CHECKS_OFF, CHECKS_ON, validation};
use super::statement::{lock_for_loss, loose_mode, recounts};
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
    script.extend(connection.session.overrides_timestamps.then(|| format!("{SET_EXPLICIT};\n")));
    script.extend(plan.statements.iter().flat_map(|statement| expect_no_loss(statement, &restore)));
    let steps = &connection.steps;
    let mut converted = BTreeSet::new();
    for group in plan.statements.chunk_by(|one, next| steps.is_locked(one) == steps.is_locked(next))
    {
        let is_locked = steps.is_locked(&group[0]);
        script.extend(is_locked.then(|| format!("\n{};\n", steps.lock)));
        for statement in group {
            let mut pinned = statement.sql.clone();
            let step = steps.of(statement).filter(|step| !step.cost.is_estimate);
            pinned.extend(step.and_then(|step| Some(format!(", {}", step.algorithm?))));
            let mut shown = show(statement, &pinned);
            if is_lossy(statement) && converted.insert(&statement.table) {
                shown = with_counted_loss(connection, statement, &shown);
            }
            script.extend(statement.is_update().then_some("\nSET @doudou_backfill = 1;"));
            script += &match steps.of(statement).map(|step| &step.key_checks) {
                Some(KeyChecks::Needless) => format!("\n{CHECKS_OFF};{shown}{CHECKS_ON};\n"),
                Some(KeyChecks::Afterwards(keys)) => {
                    let check = validation(connection.server(), &statement.table, keys);
                    format!("\n{CHECKS_OFF};{shown}{CHECKS_ON};\n{check}")
                }
                Some(KeyChecks::On) | None => shown,
            };
            script.extend(statement.setting.as_ref().map(|_| format!("{restore};\n")));
        }
        script.extend(is_locked.then_some("\nUNLOCK TABLES;\n"));
    }
    script
}

/// Returns the checks that a statement's conversions and drops still lose no value, where the plan
/// has counted none. Strict mode alone would let the server round numbers and times.
fn expect_no_loss(statement: &Statement, restore: &str) -> impl Iterator<Item = String> {
    let changes = statement.changes.iter().filter(|change| {
        change.allow == Some(Allow::Drop) || matches!(change.object, Object::Column(_))
    });
    let stakes = changes.filter_map(Change::limited_loss);
    stakes.filter(|stake| stake.rows == Some(0)).map(move |stake| {
        // In a `SET`, the subquery would lock every row that it reads.
        let check = format!(
            "SELECT ({}) = 0 INTO @doudou_counted;\n\
             SET sql_mode = IF(@doudou_counted, '{STRICT}', '{UNCOUNTED}');\n",
            stake.query
        );
        match &statement.setting {
            Some(zone) => format!("{zone};\n{check}{restore};\n"),
            None => check,
        }
    })
}

/// Lifts strict mode for a statement, if no more rows lose values than the plan has counted.
fn with_counted_loss(connection: &Connection, statement: &Statement, shown: &str) -> String {
    let Some(table) = connection.steps.altered.get(&statement.table) else {
        return shown.to_owned();
    };
    let counts = recounts(statement, &table.new);
    // A statement can read a locked table only once.
    let conditions = counts.iter().map(|(_, stake, query)| {
        format!(
            "\nSET @doudou_counted = @doudou_counted AND ({query}) <= {};",
            stake.rows.unwrap_or(0)
        )
    });
    let guarded = format!(
        "\n{};\nSET @doudou_counted = TRUE;{}\n\
         SET sql_mode = IF(@doudou_counted, '{}', '{UNCOUNTED}');\
         {shown}SET sql_mode = '{STRICT}';\n",
        statement.setting.clone().unwrap_or_else(|| connection.restore_zone()),
        conditions.collect::<String>(),
        loose_mode()
    );
    if connection.steps.is_locked(statement) {
        guarded
    } else {
        format!("\n{};{guarded}UNLOCK TABLES;\n", lock_for_loss(statement, &table.new))
    }
}
