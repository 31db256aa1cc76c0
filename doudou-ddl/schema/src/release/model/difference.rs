//! The differences between the structs and the existing tables, each with a verdict that says
//! whether and when it is migrated.

use std::fmt;
use std::time::Duration;

use super::version::Version;
use crate::capacity::Capacity;
use crate::declared::TableName;

/// A schema change that would bring a table closer to its struct. `Display` includes the verdict.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Difference {
    /// The name of the table.
    pub table: String,
    /// A description of the change: ``drop the column `author` ``.
    pub change: String,
    /// Whether the change is made now, postponed or refused.
    pub verdict: Verdict,
    /// A warning about a risk that remains while several versions run together.
    pub caution: Option<String>,
    /// The effect of the change on existing rows, if any: `copies the table, blocking writes`.
    pub cost: Option<&'static str>,
    /// Whether the version that runs the sync can't work without this change.
    pub is_needed: bool,
    /// Whether another program owns the table. `change` then states the difference as a fact.
    pub is_external: bool,
    /// The difference as a fact: ``only the table has the column `author` ``.
    pub(crate) fact: Option<String>,
    /// Whether the change recreates a missing or broken trigger or view that doudou had created.
    pub(crate) is_repair: bool,
    /// The values that the column can hold until this change is made, but that the field can't
    /// read.
    pub(crate) unreadable: Option<Unreadable>,
}

/// The decision whether a schema change is made now, postponed or refused.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// The change is safe for all versions, and is made in this pass.
    Now,
    /// The change is made in a later pass of the same sync, once the rows have been backfilled.
    Next,
    /// The change is postponed, because other versions still need the current schema.
    Waits {
        /// The [labels](Version::label) of the versions that the change waits for.
        versions: Vec<String>,
        /// The ids of the versions that the change waits for. See [`Verdict::ids`].
        ids: Vec<String>,
        /// The time until the last of these versions counts as gone, if it sends no further
        /// heartbeat. `None` if one of them has no deadline, for example because it counts until
        /// its successor has started.
        time: Option<Duration>,
    },
    /// The sync continues without the change, which needs an operator's action. The text says why.
    Left(String),
    /// The change is refused, because it would break a version or lose data.
    Refused(Refusal),
}

/// The reason why a change is refused. Its text includes a safe way to make the change.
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
pub(crate) mod cost {
    pub(crate) const COPIES: &str = "copies the table, blocking writes";
    pub(crate) const MAY_COPY: &str = "may copy the table or its indexes, blocking writes";
    pub(crate) const SCANS: &str = "scans the table";
    pub(crate) const UPDATES: &str = "updates all rows in batches";
}

#[derive(Debug, Clone)]
pub(crate) struct Unreadable {
    pub(crate) table: TableName,
    pub(crate) column: String,
    /// The values that the field can read; all others are unreadable. `None` means that only `NULL`
    /// is unreadable.
    pub(crate) outside: Option<Capacity>,
}

impl Verdict {
    /// Returns the verdict that postpones a change until `versions` are gone, or `None` if the list
    /// is empty.
    pub(crate) fn waits(versions: &[&Version]) -> Option<Self> {
        if versions.is_empty() {
            return None;
        }

        // One version without a deadline leaves the whole wait without one.
        let times: Option<Vec<_>> = versions.iter().map(|version| version.needed_for).collect();
        Some(Self::Waits {
            versions: versions.iter().map(|version| version.label()).collect(),
            ids: ids(versions),
            time: times.and_then(|times| times.into_iter().max()),
        })
    }

    /// Returns a refusal that names `versions`, or `Now` if the list is empty. Its message is the
    /// versions' labels followed by `predicate`.
    pub(crate) fn unless_used(versions: &[&Version], predicate: &str) -> Self {
        match sentence(versions, predicate) {
            Some(text) => Self::Refused(Refusal { text, ids: ids(versions) }),
            None => Self::Now,
        }
    }

    /// Returns a refusal that doesn't depend on which versions are running.
    pub(crate) fn refused(text: impl Into<String>) -> Self {
        Self::Refused(Refusal { text: text.into(), ids: Vec::new() })
    }

    /// Returns the ids of the versions for which the change is postponed or refused. External
    /// readers are left out.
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

/// Returns the labels of `versions` followed by `predicate`, or `None` if the list is empty.
pub(crate) fn sentence(versions: &[&Version], predicate: &str) -> Option<String> {
    if versions.is_empty() {
        return None;
    }
    let labels: Vec<_> = versions.iter().map(|version| version.label()).collect();
    Some(format!("{} {predicate}", labels.join(" and ")))
}

impl Difference {
    pub(crate) fn costs(&mut self, cost: &'static str) -> &mut Self {
        self.cost = Some(cost);
        self
    }

    pub(crate) fn states(&mut self, fact: String) -> &mut Self {
        self.fact = Some(fact);
        self
    }

    /// Whether the change is postponed or left to an operator, and so remains to be made after this
    /// sync.
    #[must_use]
    pub fn is_pending(&self) -> bool {
        matches!(self.verdict, Verdict::Waits { .. } | Verdict::Left(_))
    }
}

/// Formats a duration approximately, in whole seconds, minutes or hours.
pub(crate) fn rough(time: Duration) -> String {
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
                if let Some(time) = time {
                    write!(f, ", at least {}", rough(*time))?;
                }
                Ok(())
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
        if let Some(caution) = &self.caution {
            write!(f, "; {caution}")?;
        }
        Ok(())
    }
}
