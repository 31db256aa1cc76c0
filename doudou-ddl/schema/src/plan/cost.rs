//! The effect of a statement on the sessions that use its table.

use std::fmt;

/// The cost of a statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
#[non_exhaustive]
pub struct Cost {
    /// The strongest lock on an existing table. It lasts until the end of the transaction.
    pub lock: Option<TableLock>,
    /// The work on the rows.
    pub work: Work,
    /// The number of the statement's transaction, from 1. `None` if it runs outside of one.
    pub transaction: Option<usize>,
    /// Whether the server chooses how to run the statement, and no trial has shown its choice.
    pub is_estimate: bool,
    /// Whether a [`Wrapper`](super::Wrapper) makes the change.
    pub is_wrapped: bool,
    /// Whether the writes to all tables of a Galera cluster wait for the statement.
    #[cfg_attr(feature = "serde", serde(skip_serializing_if = "std::ops::Not::not"))]
    pub blocks_cluster: bool,
    /// Whether the text names the lock and the transaction, in PostgreSQL's terms.
    #[cfg_attr(feature = "serde", serde(skip))]
    pub(crate) is_detailed: bool,
}

impl Cost {
    /// Creates a cost whose text has only the effect of the lock, and the work.
    #[cfg(any(feature = "mysql", feature = "sqlite"))]
    pub(crate) fn plain(lock: Option<TableLock>, work: Work, transaction: Option<usize>) -> Self {
        Self {
            lock,
            work,
            transaction,
            is_estimate: false,
            is_wrapped: false,
            blocks_cluster: false,
            is_detailed: false,
        }
    }

    /// Whether the statement copies its table, or blocks writes while it scans it.
    #[must_use]
    pub fn is_heavy(&self) -> bool {
        self.work == Work::Rewrite || self.work == Work::Scan && self.blocks_writes()
    }

    /// Whether writes wait until the statement's work is done.
    #[must_use]
    pub fn blocks_writes(&self) -> bool {
        self.blocks_cluster || self.lock > Some(TableLock::ShareUpdateExclusive)
    }
}

/// A lock on a table, in ascending order of strength.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "snake_case"))]
#[non_exhaustive]
pub enum TableLock {
    /// Blocks only other changes of the table's definition.
    ShareUpdateExclusive,
    /// Blocks writes.
    Share,
    /// Blocks writes, and other holders of `Share`.
    ShareRowExclusive,
    /// Blocks reads and writes.
    AccessExclusive,
}

impl TableLock {
    /// Returns the SQL keywords.
    #[must_use]
    pub fn as_sql(self) -> &'static str {
        match self {
            Self::ShareUpdateExclusive => "SHARE UPDATE EXCLUSIVE",
            Self::Share => "SHARE",
            Self::ShareRowExclusive => "SHARE ROW EXCLUSIVE",
            Self::AccessExclusive => "ACCESS EXCLUSIVE",
        }
    }
}

/// The work that a statement does on the rows of its table, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "snake_case"))]
#[non_exhaustive]
pub enum Work {
    /// Only the catalogue changes.
    #[default]
    None,
    /// All rows are read.
    Scan,
    /// All rows may be written again.
    Rewrite,
}

impl fmt::Display for Cost {
    /// Writes `SHARE lock, blocks writes; scans the table; transaction 1`, or
    /// `blocks writes; copies the table`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.blocks_cluster {
            f.write_str("blocks writes to all tables of the Galera cluster")?;
            let blocks_reads = self.lock == Some(TableLock::AccessExclusive);
            f.write_str(if blocks_reads { ", and reads of this one; " } else { "; " })?;
        } else if let Some(lock) = self.lock {
            let blocked = match lock {
                TableLock::ShareUpdateExclusive => "no reads or writes",
                TableLock::Share | TableLock::ShareRowExclusive => "writes",
                TableLock::AccessExclusive => "reads and writes",
            };
            if self.is_detailed {
                write!(f, "{} lock, ", lock.as_sql())?;
            }
            write!(f, "blocks {blocked}; ")?;
        }

        // The plain form ends with the work. The detailed one goes on to the transaction.
        if !self.is_detailed {
            f.write_str(match self.work {
                Work::None => "no scan or copy",
                Work::Scan => "scans the table",
                Work::Rewrite => "copies the table",
            })?;
            if self.is_wrapped {
                f.write_str(" through --alter-wrapper")?;
            }
            return f.write_str(if self.is_estimate { " (an estimate)" } else { "" });
        }

        match self.work {
            Work::None => {}
            Work::Scan => f.write_str("scans the table; ")?,
            Work::Rewrite => f.write_str("rewrites the table; ")?,
        }
        match self.transaction {
            Some(number) => write!(f, "transaction {number}"),
            None => f.write_str("outside a transaction"),
        }
    }
}
