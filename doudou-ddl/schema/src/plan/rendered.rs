//! The released form of a plan, in which a change is text.
//!
//! Two released interfaces take it as input: a confirmed plan is compared with the new one for
//! equality, and [`Change::advice`] recovers the cause from its text. No other rule reads it.

use super::wording::SUCH_AS;
use super::{Allow, Cause, Estimate, Kept, Risk, Sign, refusal};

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
}

/// One statement.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Statement {
    /// The table's name at the time the statement runs.
    pub table: String,
    /// The SQL, without a trailing semicolon.
    pub sql: String,
    /// The changes that the statement makes. Never empty.
    pub changes: Vec<Change>,
    /// Whether it is an `ALTER TABLE` to which `, ALGORITHM=…` and `, LOCK=…` can be added.
    pub alter: bool,
    /// Whether the change may be metadata-only, so that `ALGORITHM=INSTANT` is tried first.
    pub instant: bool,
    /// The server's estimate of the table's current size.
    pub estimate: Option<Estimate>,
}

impl Statement {
    /// Returns the highest risk among the changes.
    #[must_use]
    pub fn risk(&self) -> Risk {
        self.changes.iter().map(|change| change.risk).max().unwrap_or(Risk::Safe)
    }
}

/// One change to a table.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Change {
    /// Whether the object is added, changed or removed.
    pub sign: Sign,
    /// The object: ``column `name` ``.
    pub object: String,
    /// A description of the change: `varchar(80) → varchar(40)`.
    pub reason: String,
    /// The worst possible consequence.
    pub risk: Risk,
    /// The permission that overrides a refusal. `None` if the rows must be fixed first.
    pub allow: Option<Allow>,
    /// The rows that block the change or lose data through it.
    pub at_stake: Option<AtStake>,
}

impl Change {
    /// Whether the change is refused under the given permissions.
    ///
    /// A lossy change always needs its permission. A change that may fail is refused if rows block
    /// it, or if those rows have not been counted.
    #[must_use]
    pub fn is_refused(&self, allowed: &[Allow]) -> bool {
        let is_blocked = self.at_stake.as_ref().is_some_and(|stake| stake.rows != Some(0));
        refusal::needs_permission(self.risk, is_blocked)
            && !self.allow.is_some_and(|allow| allowed.contains(&allow))
    }

    /// Returns advice for a refused change that no permission overrides.
    #[must_use]
    pub fn advice(&self) -> &'static str {
        match &self.at_stake {
            Some(stake) => refusal::advice(stake.rows, &Cause::read(&stake.what)),
            None => refusal::FIX_ROWS,
        }
    }
}

/// The rows that block a change or lose data through it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct AtStake {
    /// A query that counts the rows. It runs before the first statement of the plan. With
    /// [`Options::shows_values`](super::Options::shows_values), a second column may have one of
    /// their values.
    pub query: String,
    /// A description of the rows: `rows longer than 40 characters`.
    pub what: String,
    /// The number of rows. `None` if the query has not run or has failed.
    pub rows: Option<u64>,
}

impl AtStake {
    /// Splits [`what`](Self::what) before its example, if it has one.
    #[doc(hidden)]
    #[must_use]
    pub fn split_example(&self) -> (&str, &str) {
        self.what.split_at(self.what.find(SUCH_AS).unwrap_or(self.what.len()))
    }
}

impl super::Plan {
    /// Returns the released form.
    #[must_use]
    pub fn render(&self) -> Plan {
        let statements = self.statements.iter().map(super::Statement::render).collect();
        Plan { statements, kept: self.kept.clone() }
    }
}

impl super::Statement {
    /// Returns the released form.
    #[must_use]
    pub fn render(&self) -> Statement {
        let Self { table, sql, changes, alter, instant, estimate, .. } = self.clone();
        let changes = changes.iter().map(super::Change::render).collect();
        Statement { table, sql, changes, alter, instant, estimate }
    }
}

impl super::Change {
    /// Returns the released form.
    #[must_use]
    pub fn render(&self) -> Change {
        // A confirmed plan is compared by its reasons, so they must not depend on a count.
        let value = match self.invention() {
            Some(invention) if self.sign() == Sign::Add => format!("; {invention}"),
            _ => String::new(),
        };
        Change {
            sign: self.sign(),
            object: self.object().to_string(),
            reason: format!("{}{value}{}", self.edit, self.hint),
            risk: self.risk,
            allow: self.allow,
            at_stake: self.at_stake.as_ref().map(|stake| AtStake {
                query: stake.query.clone(),
                what: stake.to_string(),
                rows: stake.rows,
            }),
        }
    }
}
