//! The triggers and views that serve two versions at once, and the work on them.

use serde::{Deserialize, Serialize};

use crate::declared::{Table, TableName};

/// A trigger or a view of ours. It is stored before it is created, and forgotten after it is gone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Link {
    /// Part of the names of its objects. It is 0 until the link is stored.
    pub(super) number: u32,
    /// The table's name with its namespace, when the link was made.
    pub(super) table: String,
    /// The column that gets values, or the name of the view.
    pub(super) target: String,
    pub(super) purpose: Purpose,
    pub(super) stage: Stage,
    /// A fill needs none if no other version writes to the table.
    pub(super) has_trigger: bool,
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
        let (table, target) = (table.full_name().to_string(), target.to_owned());
        let has_trigger = !matches!(purpose, Purpose::Alias { .. });
        Self { number: 0, table, target, purpose, stage: Stage::Filling, has_trigger }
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
            Purpose::Fill { inputs: columns, .. } | Purpose::Alias { columns } => {
                columns.iter().any(|name| name == column)
            }
        }
    }

    pub(super) fn writes(&self, column: &str) -> bool {
        !matches!(self.purpose, Purpose::Alias { .. }) && self.target == column
    }
}

/// Work on a link, after the tables have changed.
#[derive(Debug, Clone)]
pub(super) struct Task {
    /// The table's name in the database.
    pub(super) table: TableName,
    pub(super) link: Link,
    pub(super) action: Action,
}

#[derive(Debug, Clone)]
pub(super) enum Action {
    /// Copies a column to its new name, and keeps the two equal.
    Copy,
    /// Gives the rows their values.
    Fill(Filling),
    /// Creates the view, or adds new columns to it.
    Alias,
    /// Gives the table the name of its view.
    ReplaceAlias,
    /// Removes the trigger of a rename that was rolled back.
    Abandon,
    /// Keeps versions from starting on the old form.
    Close,
    /// Removes the trigger of a rename.
    Detach,
    /// Removes the remaining trigger or view, and the record of the link.
    Forget,
}

#[derive(Debug, Clone)]
pub(super) struct Filling {
    pub(super) sql: String,
    pub(super) is_required: bool,
    /// Whether a version writes rows without the value, so that a trigger must add it.
    pub(super) needs_trigger: bool,
    /// The inputs that the struct doesn't declare.
    pub(super) foreign: Vec<String>,
    /// The required inputs that links fill too.
    pub(super) awaited: Vec<String>,
}

impl Task {
    /// Describes it for a plan or a log. Bookkeeping has no description.
    pub(super) fn describe(&self) -> Option<String> {
        let Link { target, .. } = &self.link;
        let twin = self.link.twin().unwrap_or_default();
        let what = match &self.action {
            Action::Copy => {
                format!("copy `{twin}` to `{target}`, and keep them equal with a trigger")
            }
            Action::Fill(Filling { sql, needs_trigger, .. }) => {
                let later = if *needs_trigger { ", and later rows with a trigger" } else { "" };
                format!("fill `{target}` with `{sql}`{later}")
            }
            Action::Alias => format!("create the view `{target}` of the table"),
            Action::ReplaceAlias => format!("rename the table to `{target}`, in place of its view"),
            Action::Close => {
                format!("finish the rename to `{target}`: remove its trigger and `{twin}`")
            }
            Action::Abandon => {
                format!("give up the rename of `{twin}`, and remove its copy `{target}`")
            }
            Action::Forget if matches!(self.link.purpose, Purpose::Fill { .. }) => {
                format!("remove the trigger of `{target}`")
            }
            Action::Detach | Action::Forget => return None,
        };
        Some(format!("{}: {what}", self.table))
    }
}
