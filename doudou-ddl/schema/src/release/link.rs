//! The triggers and views that serve two versions at once, and the work on them.
//!
//! A link is stored before its column exists, and marked as closing before its trigger is removed.
//! So the next sync can continue one that was killed in between.

use serde::{Deserialize, Serialize};

use super::rule::mentions;
use crate::declared::{Table, TableName};
use crate::dialect::Health;
use crate::dialect::trigger::Filling;

/// A trigger or a view of ours. It is stored before it is created, and forgotten after it is gone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Link {
    /// Part of the names of its objects. It is 0 while a new link is planned.
    pub(super) number: u32,
    /// The table's name with its namespace. After a rename, the next pass updates it.
    pub(super) table: String,
    /// The column that gets values, or the name of the view.
    pub(super) target: String,
    pub(super) purpose: Purpose,
    pub(super) stage: Stage,
    /// A fill needs none if no other version writes to the table.
    pub(super) has_trigger: bool,
    /// The old columns that a fill's trigger writes too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) down: Vec<String>,
    /// Whether its trigger was lost, and the rows haven't been found right since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_suspect: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Purpose {
    /// Keeps the target equal to the column with its former name.
    Rename { from: String },
    /// Computes the target from these columns. Unless it `is_new`, it has values of its own.
    /// `hash` is that of the expression.
    Fill { inputs: Vec<String>, is_new: bool, hash: u32 },
    /// Shows these columns of the table under its future name.
    Alias { columns: Vec<String> },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Stage {
    /// The rename was given up, and its trigger is gone. The new column is stale.
    Abandoned,
    /// Some rows may still lack their value.
    Filling,
    /// Both forms are complete.
    Open,
    /// No version may start on the old form any more.
    Closing,
    /// The trigger is gone, so the old column is stale.
    Closed,
}

impl Link {
    pub(super) fn new(table: &Table, target: &str, purpose: Purpose) -> Self {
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

    pub(super) fn is_alias(&self) -> bool {
        matches!(self.purpose, Purpose::Alias { .. })
    }

    pub(super) fn is_fill(&self) -> bool {
        matches!(self.purpose, Purpose::Fill { .. })
    }

    pub(super) fn fills_new_column(&self) -> bool {
        matches!(self.purpose, Purpose::Fill { is_new: true, .. })
    }

    /// Returns the start of the names of its objects.
    pub(super) fn name(&self) -> String {
        format!("doudou_link_{:06}", self.number)
    }

    /// Returns the column that it keeps equal to the target.
    pub(super) fn twin(&self) -> Option<&str> {
        match &self.purpose {
            Purpose::Rename { from } => Some(from),
            _ => None,
        }
    }

    /// Whether it would break without a column.
    pub(super) fn reads(&self, column: &str) -> bool {
        match &self.purpose {
            Purpose::Rename { from } => from == column,
            Purpose::Fill { inputs, .. } => inputs.iter().any(|name| name == column),
            // After a repair or a killed sync, the view may have more columns than its record.
            Purpose::Alias { .. } => true,
        }
    }

    pub(super) fn writes(&self, column: &str) -> bool {
        !self.is_alias() && self.target == column
    }
}

/// Work on a link, after the tables have changed.
#[derive(Debug, Clone)]
pub(super) struct Task {
    /// The table's name in the database.
    pub(super) table: TableName,
    pub(super) link: Link,
    pub(super) action: Action,
    /// The name of the next link whose trigger exists. A repaired one must keep its place before it.
    pub(super) precedes: Option<String>,
}

#[derive(Debug, Clone)]
pub(super) enum Action {
    /// Copies a column to its new name, and keeps the two equal.
    Copy,
    /// Gives the rows their values.
    Fill(Filling),
    /// Creates the trigger of a rename again. `is_required` means that no version writes `NULL`.
    RepairTwins { health: Health, is_required: bool },
    /// Creates the trigger of a fill again, or with a corrected expression.
    RepairFill { health: Health, filling: Filling },
    /// Compares a filled column with the old ones that `down` has written.
    Prove(Filling),
    /// Creates the view, or adds new columns to it.
    Alias,
    /// Gives the table the name of its view.
    ReplaceAlias,
    /// Removes the view of a rename that was rolled back.
    DropAlias,
    /// Removes the trigger of a change that was rolled back.
    Abandon,
    /// Keeps versions from starting on the old form.
    Close,
    /// Removes the trigger of a rename.
    Detach,
    /// Removes the remaining trigger or view, and the record of the link.
    Forget,
}

impl Task {
    /// Returns the SQL of its fill, if that has a subquery.
    pub(super) fn subquery(&self) -> Option<&str> {
        let (Action::Fill(filling) | Action::RepairFill { filling, .. }) = &self.action else {
            return None;
        };
        Some(&*filling.value.sql).filter(|sql| mentions(sql, "select"))
    }

    /// Whether its fill may read a column of another table.
    pub(super) fn reads(&self, table: &TableName, column: &str) -> bool {
        *table != self.table
            && self
                .subquery()
                .is_some_and(|sql| mentions(sql, &table.name) && mentions(sql, column))
    }

    /// Describes it for a plan or a log. Bookkeeping has no description.
    pub(super) fn describe(&self) -> Option<String> {
        let Link { target, .. } = &self.link;
        let twin = self.link.twin().unwrap_or_default();
        let what = match &self.action {
            Action::Copy => {
                format!("copy `{twin}` to `{target}`, and keep them equal with a trigger")
            }
            Action::Fill(Filling { value, down, .. }) => {
                let later =
                    if self.link.has_trigger { ", and later rows with a trigger" } else { "" };
                let down = down
                    .iter()
                    .map(|old| format!(", which sets `{}` to `{}`", old.column, old.sql));
                format!("fill `{target}` with `{}`{later}{}", value.sql, String::from_iter(down))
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
            Action::Abandon if !self.link.is_fill() => {
                format!("give up the rename of `{twin}`, and remove its copy `{target}`")
            }
            Action::Abandon | Action::Forget if self.link.is_fill() => {
                format!("remove the trigger of `{target}`")
            }
            Action::Abandon | Action::Detach | Action::Forget => return None,
        };
        Some(format!("{}: {what}", self.table))
    }
}
