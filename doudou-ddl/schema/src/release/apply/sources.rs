//! Protects the sources of a backfill: the old columns that its `fill` reads and that a sync drops.
//!
//! Only recorded versions get a trigger. If another program changes a source after the backfill has
//! passed that row, the write would be lost with the source. So the rows are compared first.

use crate::Connection;
use crate::declared::{Column, Table, Type};
use crate::dialect::trigger::Filling;
use crate::plan::{Allow, Change, Edit, Error, Object, Progress};
use crate::release::model::expression::{is_volatile, mentions};
use crate::release::model::transition::{Action, Task};
use crate::release::records::store;
use crate::release::tasks::count_differing;
use crate::release::{Release, Role};

impl Release {
    /// Checks a finished backfill without a trigger, if this sync is going to drop one of its
    /// sources. Fails if it has missed a write, and returns `false` if the sync was interrupted. In
    /// both cases it is recorded as unfinished, so that the next sync repeats it.
    pub(crate) async fn confirm_backfill(
        &self,
        connection: &mut Connection,
        task: &Task,
        table: &Table,
        allow: &[Allow],
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let Action::Fill(Filling { value, removed, .. }) = &task.action else { return Ok(true) };
        // This concerns only the command. A backfill with a trigger misses no write.
        if self.role != Role::Command || task.transition.has_trigger {
            return Ok(true);
        }

        let naming = connection.naming();
        let dropped = removed.iter().find(|name| {
            let change = Change::new(Object::Column(name), Edit::Drop(String::new()));
            allow.contains(&Allow::Drop) || self.allows_drop(&naming, &task.key, &change)
        });
        let Some(source) = dropped else { return Ok(true) };

        // A difference proves a missed write only if the `fill` gives the same result each time,
        // and its column stores that result exactly. In other columns it only gets a warning.
        let is_comparable =
            table.column(&value.column).is_some_and(stores_exactly) && !is_volatile(&value.sql);
        let mut missed = 0;
        if is_comparable && !allow.contains(&Allow::DataLoss) && !progress.interrupted() {
            missed = count_differing(connection, table, value).await?;
        }
        if missed == 0 && !progress.interrupted() {
            return Ok(true);
        }

        // Record the backfill as unfinished again.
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
}

/// Whether a column is an integer or a text of variable length. Other types may round or respell a
/// value.
fn stores_exactly(column: &Column) -> bool {
    match (&column.ty, &column.sql_type) {
        (Type::Int { .. }, _) | (Type::Text, None) => true,
        (Type::Text, Some(sql)) => mentions(sql, "varchar") || mentions(sql, "text"),
        _ => false,
    }
}
