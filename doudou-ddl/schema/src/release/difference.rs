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
    /// The work on the rows, if the change has any: `copies the table, blocking writes`.
    pub cost: Option<&'static str>,
    /// Whether the version fails without the change.
    pub is_needed: bool,
    /// Whether it restores a trigger or a view of ours.
    pub(super) is_repair: bool,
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
        /// See [`Verdict::ids`].
        ids: Vec<String>,
        /// The time until the last of them counts as gone, unless it is seen again. `None` if one
        /// counts until its successor has started.
        time: Option<Duration>,
    },
    /// It is left to a person, for this reason.
    Left(String),
    /// It would break a version, or lose values.
    Refused(Refusal),
}

/// The cause of a refusal. It is displayed with the steps that are safe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    text: String,
    ids: Vec<String>,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The texts for [`Difference::cost`].
pub(super) mod cost {
    pub(in crate::release) const COPIES: &str = "copies the table, blocking writes";
    pub(in crate::release) const MAY_COPY: &str =
        "may copy the table or its indexes, blocking writes";
    pub(in crate::release) const SCANS: &str = "scans the table";
    pub(in crate::release) const UPDATES: &str = "updates all rows in batches";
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
        let times: Option<Vec<_>> = versions.iter().map(|version| version.needed_for).collect();
        (!versions.is_empty()).then(|| Self::Waits {
            versions: versions.iter().map(|version| version.label()).collect(),
            ids: ids(versions),
            time: times.and_then(|times| times.into_iter().max()),
        })
    }

    /// Returns the refusal of a change that would break these versions, or `Now` if there are none.
    /// `predicate` continues a sentence that begins with their labels.
    pub(super) fn unless_used(versions: &[&Version], predicate: &str) -> Self {
        sentence(versions, predicate)
            .map_or(Self::Now, |text| Self::Refused(Refusal { text, ids: ids(versions) }))
    }

    /// Returns a refusal that holds whichever versions run.
    pub(super) fn refused(text: impl Into<String>) -> Self {
        Self::Refused(Refusal { text: text.into(), ids: Vec::new() })
    }

    /// Returns the ids of the versions that hold the change up, without readers from outside.
    #[must_use]
    pub fn ids(&self) -> &[String] {
        match self {
            Self::Waits { ids, .. } | Self::Refused(Refusal { ids, .. }) => ids,
            Self::Now | Self::Next | Self::Left(_) => &[],
        }
    }
}

fn ids(versions: &[&Version]) -> Vec<String> {
    versions
        .iter()
        .filter(|version| !version.is_reader())
        .map(|version| version.id.clone())
        .collect()
}

/// Returns a sentence about these versions, or `None` if there are none.
pub(super) fn sentence(versions: &[&Version], predicate: &str) -> Option<String> {
    let labels = Vec::from_iter(versions.iter().map(|version| version.label()));
    (!labels.is_empty()).then(|| format!("{} {predicate}", labels.join(" and ")))
}

impl Difference {
    pub(super) fn costs(&mut self, cost: &'static str) -> &mut Self {
        self.cost = Some(cost);
        self
    }

    /// Whether it remains after a sync.
    #[must_use]
    pub fn is_pending(&self) -> bool {
        matches!(self.verdict, Verdict::Waits { .. } | Verdict::Left(_))
    }
}

/// Writes a time in whole seconds, minutes or hours.
pub(super) fn rough(time: Duration) -> String {
    match time.as_secs() + 1 {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ 120..7200 => format!("{} min", (seconds + 30) / 60),
        seconds => format!("{} h", (seconds + 1800) / 3600),
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Now => f.write_str("is safe now"),
            Self::Next => f.write_str("follows when the rows have their values"),
            Self::Waits { versions, time, .. } => {
                write!(f, "waits for {}", versions.join(" and "))?;
                time.iter().try_for_each(|time| write!(f, ", at least {}", rough(*time)))
            }
            Self::Left(reason) => f.write_str(reason),
            Self::Refused(refusal) => refusal.fmt(f),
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
