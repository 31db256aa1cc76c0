//! The result of a check, in the one form that every front end prints.

use std::fmt;

use super::difference::Difference;
use crate::plan::Progress;

/// A problem or a risk that a check has found in a pass.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// The name of the check, as the manual lists it.
    pub check: &'static str,
    /// The consequence for the sync.
    pub level: Level,
    /// The table, unless the finding is about the whole sync.
    pub table: Option<String>,
    /// The change, in the words of [`Difference::change`], if the finding is about one.
    pub change: Option<String>,
    /// The problem, and how to resolve it.
    pub text: String,
}

/// The consequence of a finding, in ascending order of severity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Level {
    /// A fact for the reviewer.
    Note,
    /// A risk. The sync runs.
    Warning,
    /// The plan is shown, but doesn't run.
    Refusal,
    /// Planning fails.
    Error,
}

impl Level {
    /// Returns the word for the level, in lower case.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Note => "note",
            Self::Warning => "warning",
            Self::Refusal => "refusal",
            Self::Error => "error",
        }
    }
}

// The table of checks gives a finding its name and its level afterwards.
impl Finding {
    pub(crate) fn of_sync(text: impl Into<String>) -> Self {
        Self { check: "", level: Level::Note, table: None, change: None, text: text.into() }
    }

    pub(crate) fn of_table(table: impl fmt::Display, text: impl Into<String>) -> Self {
        Self { table: Some(table.to_string()), ..Self::of_sync(text) }
    }

    pub(crate) fn of_change(
        table: impl fmt::Display,
        change: impl Into<String>,
        text: impl Into<String>,
    ) -> Self {
        Self { change: Some(change.into()), ..Self::of_table(table, text) }
    }

    /// Whether the finding keeps the sync from running.
    #[must_use]
    pub fn is_refusal(&self) -> bool {
        self.level >= Level::Refusal
    }

    /// Passes a finding that doesn't stop the sync to `progress`, as a note or a warning.
    pub fn report(&self, progress: &mut dyn Progress) {
        match self.level {
            Level::Note => progress.noted(&self.to_string()),
            _ => progress.warned(&self.to_string()),
        }
    }

    /// Whether the finding is about this change.
    #[must_use]
    pub fn is_about(&self, difference: &Difference) -> bool {
        self.table.as_ref() == Some(&difference.table)
            && self.change.as_ref() == Some(&difference.change)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(table) = &self.table {
            write!(f, "{table}: ")?;
        }
        if let Some(change) = &self.change {
            write!(f, "{change}{} ", if self.is_refusal() { ':' } else { ';' })?;
        }
        f.write_str(&self.text)
    }
}
