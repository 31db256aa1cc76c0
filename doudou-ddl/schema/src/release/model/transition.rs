//! Transitions: the temporary triggers and views that let an old and a new version share a table.
//!
//! A transition is recorded before its column is added, and marked as closing before its trigger is
//! removed. If a sync is killed between two such steps, the next one can tell from the record how
//! to continue.

use serde::{Deserialize, Serialize};

use super::expression::mentions;
use crate::declared::{Table, TableName};
use crate::dialect::Health;
use crate::dialect::trigger::Filling;
use crate::naming::{Naming, TableKey};

/// The record of a temporary trigger, view or backfill of a migration. It is stored before the
/// trigger or view is created, and deleted only after that is removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Transition {
    /// The transition's id, which is part of the names of its database objects. It is 0 until a newly
    /// planned transition is given its number.
    pub(crate) number: u32,
    /// The table's name, including its namespace. After the table is renamed, the next pass updates
    /// this.
    pub(crate) table: String,
    /// The column that the trigger or backfill writes or, for a table rename, the name of the view.
    pub(crate) target: String,
    pub(crate) purpose: Purpose,
    pub(crate) stage: Stage,
    /// Whether the transition has a trigger. A backfill needs none if no other version writes to the
    /// table.
    pub(crate) has_trigger: bool,
    /// The old columns that the backfill's trigger also keeps up to date, using their `down`
    /// expressions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) down: Vec<String>,
    /// Whether the trigger was found missing, and the rows haven't been verified since. Writes may
    /// have bypassed it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_suspect: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Purpose {
    /// A column rename: the trigger keeps the new column equal to the old column `from`.
    Rename { from: String },
    /// A backfill, which computes the target column from the columns `inputs`.
    ///
    /// `is_new` is false if the target existed before, and so already has values of its own. `hash`
    /// identifies the expression, so that a change to it is noticed.
    Fill { inputs: Vec<String>, is_new: bool, hash: u32 },
    /// A table rename: a view with the table's new name exposes these columns.
    Alias { columns: Vec<String> },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stage {
    /// The rename or backfill was abandoned and its trigger removed, so the new column's values are
    /// out of date.
    Abandoned,
    /// The backfill hasn't finished, so some rows may still lack their value.
    Filling,
    /// The old and the new column (or table name) are both complete and usable.
    Open,
    /// The migration is being finished: versions that use the old name may no longer start.
    Closing,
    /// The trigger has been removed, so the old column's values are out of date.
    Closed,
}

impl Transition {
    pub(crate) fn new(table: &Table, target: &str, purpose: Purpose) -> Self {
        Self {
            number: 0,
            table: table.full_name().to_string(),
            target: target.to_owned(),
            has_trigger: !matches!(purpose, Purpose::Alias { .. }),
            purpose,
            stage: Stage::Filling,
            down: Vec::new(),
            is_suspect: false,
        }
    }

    pub(crate) fn table_key(&self, naming: &Naming) -> TableKey {
        naming.parse(&self.table)
    }

    /// Returns the key of the view of a table's rename.
    pub(crate) fn view_key(&self, naming: &Naming) -> TableKey {
        let namespace = self.table.rsplit_once('.').map(|(namespace, _)| namespace);
        naming.key_in(namespace, &self.target)
    }

    pub(crate) fn is_alias(&self) -> bool {
        matches!(self.purpose, Purpose::Alias { .. })
    }

    pub(crate) fn is_fill(&self) -> bool {
        matches!(self.purpose, Purpose::Fill { .. })
    }

    pub(crate) fn fills_new_column(&self) -> bool {
        matches!(self.purpose, Purpose::Fill { is_new: true, .. })
    }

    /// Returns the prefix of the names of the transition's database objects, such as its triggers.
    pub(crate) fn name(&self) -> String {
        format!("doudou_link_{:06}", self.number)
    }

    /// Returns the old column's name if this transition is a column rename.
    pub(crate) fn twin(&self) -> Option<&str> {
        match &self.purpose {
            Purpose::Rename { from } => Some(from),
            _ => None,
        }
    }

    /// Whether the transition's trigger or view depends on `column`, and would break if that were
    /// dropped.
    pub(crate) fn reads(&self, column: &str) -> bool {
        match &self.purpose {
            Purpose::Rename { from } => from == column,
            Purpose::Fill { inputs, .. } => inputs.iter().any(|name| name == column),
            // Assume that a view depends on every column: after a repair or a killed sync, it may
            // have more columns than its record lists.
            Purpose::Alias { .. } => true,
        }
    }

    pub(crate) fn writes(&self, column: &str) -> bool {
        !self.is_alias() && self.target == column
    }
}

/// Work on a transition's trigger, view or backfill, which runs after the pass's schema changes.
#[derive(Debug, Clone)]
pub(crate) struct Task {
    /// The table's name in the database.
    pub(crate) table: TableName,
    pub(crate) key: TableKey,
    pub(crate) transition: Transition,
    pub(crate) action: Action,
    /// The name of a later transition whose trigger reads this transition's column. When this transition's trigger is
    /// recreated, it must still fire before that one.
    pub(crate) precedes: Option<String>,
    /// Whether its `fill` may read columns that it doesn't name, as through a view.
    pub(crate) reads_unnamed: bool,
}

#[derive(Debug, Clone)]
pub(crate) enum Action {
    /// Backfills a renamed column from the old one, and creates the trigger that keeps both equal.
    Copy,
    /// Backfills a column from its `fill` expression.
    Fill(Filling),
    /// Recreates the trigger of a column rename. `is_required` means that no version writes `NULL`
    /// to either column, so a `NULL` is a missed write and is filled from the other column.
    RepairTwins { health: Health, is_required: bool },
    /// Recreates the trigger of a backfill, because it is missing or broken or its expression was
    /// changed.
    RepairFill { health: Health, filling: Filling },
    /// Checks the rows before a backfill's trigger is removed. In each row, the new column must
    /// equal its `fill` expression, or the old columns must equal their `down` expressions.
    Prove(Filling),
    /// Creates the view that provides a table's new name, or adds new columns to that view.
    Alias,
    /// Finishes a table rename: replaces the view by renaming the table to the view's name.
    ReplaceAlias,
    /// Drops the view of a table rename that was rolled back.
    DropAlias,
    /// Removes the trigger of a column rename or backfill that was rolled back.
    Abandon,
    /// Verifies that both columns of a rename are equal, and marks the transition as closing, so that
    /// versions which use the old name can no longer start.
    Close,
    /// Removes the trigger of a column rename that is being finished.
    Detach,
    /// Removes any remaining trigger or view of the transition, and then deletes its record.
    Forget,
}

impl Task {
    /// Returns the task's `fill` expression if that contains a subquery.
    pub(crate) fn subquery(&self) -> Option<&str> {
        let (Action::Fill(filling) | Action::RepairFill { filling, .. }) = &self.action else {
            return None;
        };
        Some(&*filling.value.sql).filter(|sql| mentions(sql, "select"))
    }

    /// Whether a subquery in the task's `fill` may read `column` of the table with this key and
    /// name. It is always false for the task's own table.
    pub(crate) fn reads(&self, key: &TableKey, name: &str, column: &str) -> bool {
        *key != self.key
            && self.subquery().is_some_and(|sql| mentions(sql, name) && mentions(sql, column))
    }

    /// Describes the task for a plan or a log. Returns `None` for internal steps that aren't shown.
    pub(crate) fn describe(&self) -> Option<String> {
        let Transition { target, .. } = &self.transition;
        let twin = self.transition.twin().unwrap_or_default();
        let what = match &self.action {
            Action::Copy => {
                format!("copy `{twin}` to `{target}`, and keep them equal with a trigger")
            }
            Action::Fill(Filling { value, down, .. }) => {
                let later = if self.transition.has_trigger {
                    ", and later rows with a trigger"
                } else {
                    ""
                };
                let down = down
                    .iter()
                    .map(|old| format!(", which sets `{}` to `{}`", old.column, old.sql));
                format!("fill `{target}` with `{}`{later}{}", value.sql, down.collect::<String>())
            }
            Action::RepairTwins { .. } | Action::RepairFill { .. } => {
                format!("create the trigger of `{target}` again")
            }
            Action::Prove(_) => format!("compare `{target}` with the columns that it replaces"),
            Action::Alias => format!("create the view `{target}` of the table"),
            Action::DropAlias => format!("give up the rename, and remove the view `{target}`"),
            Action::ReplaceAlias => format!("rename the table to `{target}`, in place of its view"),
            Action::Close => {
                format!(
                    "finish the rename to `{target}`: compare the values, and remove its trigger and `{twin}`"
                )
            }
            Action::Abandon if !self.transition.is_fill() => {
                format!("give up the rename of `{twin}`, and remove its copy `{target}`")
            }
            Action::Abandon if !self.transition.has_trigger => {
                format!("give up the backfill of `{target}`")
            }
            Action::Abandon | Action::Forget if self.transition.is_fill() => {
                format!("remove the trigger of `{target}`")
            }
            Action::Abandon | Action::Detach | Action::Forget => return None,
        };
        Some(format!("{}: {what}", self.table))
    }
}
