//! Protects the sources of a backfill: the old columns that its `fill` reads and that a sync drops
//! or converts.
//!
//! Only recorded versions get a trigger. If another program changes a source after the backfill has
//! passed that row, the write would be lost with the source. So the rows are compared first.

use super::expression::{is_volatile, mentions};
use super::operations::disagrees;
use super::pass::count;
use super::transition::{Action, Task};
use super::{Pass, Release, Role, store};
use crate::Connection;
use crate::declared::names::same_name;
use crate::declared::{Table, Type};
use crate::dialect::trigger::{Filling, Formula};
use crate::plan::{Allow, Change, Edit, Error, Object, Progress};
use crate::storage::Storage as _;

/// Fails if the statements of a pass would truncate or round a source before its backfill reads it.
pub(super) fn refuse_lossy_sources(Pass { survey, plan, .. }: &Pass) -> Result<(), Error> {
    let is_lossy =
        |change: &Change| change.allow == Some(Allow::DataLoss) && change.is_refused(&[]);
    for (table, change) in plan.changes_by_table().filter(|(_, change)| is_lossy(change)) {
        for task in &survey.bridge.tasks {
            if let (Object::Column(source), Action::Fill(Filling { value, .. })) =
                (change.object(), &task.action)
                && same_name(&task.table.to_string(), table)
                && !same_name(&value.column, source)
                && value.inputs.iter().any(|input| same_name(input, source))
            {
                return Err(task.conflict(format!(
                    "the `fill` of `{}` would read `{source}` after its values were truncated or \
                     rounded; make the two changes in separate syncs",
                    value.column
                )));
            }
        }
    }
    Ok(())
}

impl Release {
    /// Checks a finished backfill without a trigger, if this sync is going to drop one of its
    /// sources. Fails if it has missed a write, and returns `false` if the sync was interrupted. In
    /// both cases it is recorded as unfinished, so that the next sync repeats it.
    pub(super) async fn confirm_backfill(
        &self,
        connection: &mut Connection,
        task: &Task,
        table: &Table,
        allow: &[Allow],
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let Action::Fill(Filling { value, removed, .. }) = &task.action else { return Ok(true) };
        let dropped = removed.iter().find(|name| {
            let change = Change::new(Object::Column(name), Edit::Drop(String::new()));
            allow.contains(&Allow::Drop) || self.allows_drop(&task.table.to_string(), &change)
        });
        let Some(source) =
            dropped.filter(|_| self.role == Role::Command && !task.transition.has_trigger)
        else {
            return Ok(true);
        };
        // Other types may round or respell a value, so a difference there only gets a warning.
        let is_exact = table.column(&value.column).is_some_and(|column| {
            matches!(column.ty, Type::Int { .. })
                || column.ty == Type::Text
                    && column
                        .sql_type
                        .as_ref()
                        .is_none_or(|sql| mentions(sql, "varchar") || mentions(sql, "text"))
        });
        let mut missed = 0;
        if is_exact
            && !is_volatile(&value.sql)
            && !allow.contains(&Allow::DataLoss)
            && !progress.interrupted()
        {
            missed = count_differing(connection, table, value).await?;
        }
        if missed == 0 && !progress.interrupted() {
            return Ok(true);
        }
        store::add_transition(connection, &task.transition).await?;
        if missed == 0 {
            return Ok(false);
        }
        Err(task.conflict(format!(
            "`{source}` is not dropped, because another program has written during the backfill \
             (rows in which `{}` differs from its `fill`: {missed}); stop that program and run \
             again, or pass --allow-data-loss, which a `fill` with changing results also needs",
            value.column
        )))
    }

    /// Adds a warning for each dropped source whose values differ from those of the new column.
    /// Either column may have the newer value by now, so this can't be a refusal.
    pub(super) async fn compare_sources(
        &self,
        connection: &mut Connection,
        Pass { survey, plan, .. }: &mut Pass,
    ) {
        let facts = &survey.facts;
        for (table, change) in plan.changes_by_table().filter(|_| !self.options.skips_drop_counts) {
            let (Object::Column(source), Edit::Drop(_)) = (change.object(), &change.edit) else {
                continue;
            };
            let own =
                facts.wanted.iter().find(|own| same_name(&own.full_name().to_string(), table));
            let Some((own, actual)) = own.and_then(|own| Some((own, facts.table_of(own)?))) else {
                continue;
            };
            for field in &own.columns {
                let Some(sql) = field.fill.as_ref().filter(|sql| mentions(sql, source)) else {
                    continue;
                };
                // After a version has started with the new column, the source is expected to be stale.
                if survey.versions().any(|version| {
                    version.table(own).is_some_and(|used| used.column(&field.name).is_some())
                }) {
                    continue;
                }
                let formula = Formula {
                    column: field.name.clone(),
                    sql: facts.kind.stored(sql, &facts.kind.capacity(own, field)),
                    inputs: Vec::new(),
                    is_required: false,
                    is_text: field.is_text(),
                };
                // The query fails if another source is gone already, which must not block this drop.
                let rows = match count_differing(connection, actual, &formula).await {
                    Ok(0) => continue,
                    Ok(rows) => rows.to_string(),
                    Err(_) => "unknown".to_owned(),
                };
                survey.notes.push(format!(
                    "{table}: dropping `{source}` loses any write to it since the backfill; rows in \
                     which `{}` differs from its `fill`: {rows}",
                    field.name
                ));
            }
        }
    }
}

/// Counts the rows in which a column differs from the result of its formula.
async fn count_differing(
    connection: &mut Connection,
    table: &Table,
    formula: &Formula,
) -> Result<u64, Error> {
    let dialect = connection.dialect();
    let query = format!(
        "{}SELECT count(*) FROM {} WHERE {}",
        connection.like_writers(),
        dialect.table(&table.full_name()),
        connection.with_clock(disagrees(dialect, table, formula))
    );
    Ok(count(connection, &query).await?.unwrap_or(0))
}
