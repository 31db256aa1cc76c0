//! The differences between structs and tables, each with the decision about it.

use std::fmt;
use std::time::Duration;

use super::version::Version;
use crate::capacity::Capacity;
use crate::declared::TableName;

/// A change that would make a table more like its struct. It is displayed with its verdict.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Difference {
    /// The name of the table.
    pub table: String,
    /// The change: ``drop the column `author` ``.
    pub change: String,
    /// The decision.
    pub verdict: Verdict,
    /// A risk that remains for the versions that run together.
    pub caution: Option<String>,
    /// Whether the version fails without the change.
    pub is_needed: bool,
    /// The values that the column may still hold although the field can't read them.
    pub(super) unreadable: Option<Unreadable>,
}

/// The decision about a change.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// It is safe for all versions.
    Now,
    /// It follows in the same sync, once the rows have their values.
    Next,
    /// Other versions need the present form.
    Waits {
        /// Their [labels](Version::label).
        versions: Vec<String>,
        /// The time until the last of them counts as gone, unless it is seen again. `None` if one
        /// counts until its successor has started.
        time: Option<Duration>,
    },
    /// It is left to a person, for this reason.
    Left(String),
    /// It would break a version. The text has the cause and the steps that are safe.
    Refused(String),
}

#[derive(Debug, Clone)]
pub(super) struct Unreadable {
    pub(super) table: TableName,
    pub(super) column: String,
    /// The values that the field reads. `None` means all but `NULL`.
    pub(super) outside: Option<Capacity>,
}

impl Verdict {
    /// Returns the wait for these versions, or `None` if there are none.
    pub(super) fn waits(versions: &[&Version]) -> Option<Self> {
        let times: Option<Vec<_>> = versions.iter().map(|it| it.needed_for).collect();
        (!versions.is_empty()).then(|| Self::Waits {
            versions: versions.iter().map(|it| it.label()).collect(),
            time: times.and_then(|times| times.into_iter().max()),
        })
    }
}

/// Lists versions in a sentence.
pub(super) fn labels(versions: &[&Version]) -> String {
    Vec::from_iter(versions.iter().map(|it| it.label())).join(" and ")
}

impl Difference {
    /// Whether it remains after a sync.
    #[must_use]
    pub fn is_pending(&self) -> bool {
        matches!(self.verdict, Verdict::Waits { .. } | Verdict::Left(_))
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Now => f.write_str("is safe now"),
            Self::Next => f.write_str("follows when the rows have their values"),
            Self::Waits { versions, time } => {
                write!(f, "waits for {}", versions.join(" and "))?;
                let Some(seconds) = time.map(|time| time.as_secs() + 1) else { return Ok(()) };
                match seconds {
                    ..120 => write!(f, ", at least {seconds} s"),
                    120..7200 => write!(f, ", at least {} min", (seconds + 30) / 60),
                    _ => write!(f, ", at least {} h", (seconds + 1800) / 3600),
                }
            }
            Self::Left(reason) | Self::Refused(reason) => f.write_str(reason),
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.table, self.change)?;
        if self.verdict != Verdict::Now {
            write!(f, ": {}", self.verdict)?;
        }
        self.caution.iter().try_for_each(|caution| write!(f, "; {caution}"))
    }
}
