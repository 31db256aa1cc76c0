//! Plans for any database: ordered statements, their risks, and the policy for refusing them.

pub(crate) mod blocking;
mod change;
mod clauses;
mod cost;
mod error;
#[cfg(feature = "serde")]
mod json;
pub(crate) mod options;
mod policy;
mod run;
pub(crate) mod wording;
mod wrapper;

pub use crate::declared::{Conflict, Kept};
pub use blocking::Blocking;
pub use change::{AtStake, Attribute, Cause, Change, Edit, IndexState, Object};
pub use clauses::split_alter;
pub use cost::{Cost, TableLock, Work};
pub use error::{Error, Holder, Refusal, RefusedChange};
pub use options::Options;
pub use policy::{admit, count_drops, refused};
pub(crate) use run::AdvisoryLock;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) use run::cancel_on;
pub use run::{Algorithm, ApplyOptions, Done, Failed, Lock, Progress, Report, Stage, Waits};
pub use wrapper::Wrapper;

/// The statements that make a database match the structs.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Plan {
    /// The statements, in execution order.
    pub statements: Vec<Statement>,
    /// Differences that the plan leaves unchanged.
    pub kept: Vec<Kept>,
}

impl Plan {
    /// Whether there is nothing to run.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.statements.is_empty()
    }

    /// Every change of every statement.
    pub fn changes(&self) -> impl Iterator<Item = &Change> {
        self.statements.iter().flat_map(|statement| &statement.changes)
    }

    /// Every change, with the table of its statement.
    pub fn changes_by_table(&self) -> impl Iterator<Item = (&str, &Change)> + Clone {
        self.statements.iter().flat_map(|statement| {
            statement.changes.iter().map(|change| (&*statement.table, change))
        })
    }
}

/// One statement.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Statement {
    /// The table's name at the time the statement runs, without the connection's own namespace.
    pub table: String,
    /// The SQL, without a trailing semicolon.
    pub sql: String,
    /// The changes that the statement makes. Never empty.
    pub changes: Vec<Change>,
    /// Whether it is an `ALTER TABLE` to which `, ALGORITHM=…` and `, LOCK=…` can be added.
    pub alter: bool,
    /// Whether the change may be metadata-only, so that `ALGORITHM=INSTANT` is tried first.
    pub instant: bool,
    /// Whether an `ALTER TABLE` builds an index or enforces a check, which reads all rows.
    #[doc(hidden)]
    pub adds_rule: bool,
    /// The server's estimate of the table's current size.
    pub estimate: Option<Estimate>,
    /// The session setting with which `sql` begins, if the statement needs one.
    #[doc(hidden)]
    pub setting: Option<String>,
}

impl Statement {
    /// Returns the highest risk among the changes.
    #[must_use]
    pub fn risk(&self) -> Risk {
        self.changes.iter().map(|change| change.risk).max().unwrap_or(Risk::Safe)
    }

    /// Returns the effect on the table.
    #[must_use]
    pub fn effect(&self) -> Effect {
        let find = |object| self.changes.iter().find(|change| change.object() == object);
        match find(Object::Table).map(Change::sign) {
            Some(Sign::Add) => Effect::Create,
            Some(Sign::Change) => Effect::Rename,
            Some(Sign::Remove) => Effect::Drop,
            None if find(Object::Rows).is_some() => Effect::Rebuild,
            None => Effect::Alter,
        }
    }

    /// Whether it is an `UPDATE`, which fires triggers.
    #[must_use]
    pub fn is_update(&self) -> bool {
        self.effect() == Effect::Alter
            && self.changes.iter().any(|change| {
                matches!(
                    (change.object(), &change.edit),
                    (Object::Column(_), Edit::Relabel { .. } | Edit::FillNulls(_))
                )
            })
    }
}

/// The effect of a statement on its table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The table is created.
    Create,
    /// The table is renamed.
    Rename,
    /// Parts of the table are changed.
    Alter,
    /// The table is replaced by a changed copy.
    Rebuild,
    /// The table is dropped.
    Drop,
}

/// The server's estimate of a table's size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Estimate {
    /// Number of rows.
    pub rows: u64,
    /// Bytes of rows and indexes.
    pub bytes: u64,
}

/// The kind of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "lowercase"))]
pub enum Sign {
    /// The object is added.
    Add,
    /// The object is modified.
    Change,
    /// The object is dropped.
    Remove,
}

/// The worst possible consequence of a change, in ascending order of severity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "snake_case"))]
pub enum Risk {
    /// No effect on existing rows.
    Safe,
    /// The table may be locked or rebuilt.
    Rebuild,
    /// Existing rows may make the statement fail.
    MayFail,
    /// Values are lost.
    LosesData,
}

/// A permission for destructive changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "snake_case"))]
pub enum Allow {
    /// `--allow-drop`: tables and columns may be dropped.
    Drop,
    /// `--allow-data-loss`: values may be truncated, rounded or replaced.
    DataLoss,
}

impl Allow {
    /// All permissions. A change that is refused with them may not run by any route.
    #[doc(hidden)]
    pub const ALL: &[Self] = &[Self::Drop, Self::DataLoss];
}
