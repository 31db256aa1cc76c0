//! A position in the replication log, in one form for all databases.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The commits that a server has: ranges of their numbers, by the name of the log that numbers them.
///
/// A name without ranges is a fact that a replica must share with its primary, such as the name of
/// the database.
#[derive(Debug, Default)]
pub(crate) struct Position {
    logs: BTreeMap<String, Vec<RangeInclusive<u64>>>,
    /// The name of the log of the server's own commits, where each server has one.
    pub(crate) own_log: Option<String>,
    pub(crate) replication: Replication,
}

/// The evidence that a replica has the rows of its position. A dump sets the position first.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
#[allow(dead_code, reason = "the position of a physical replica is always proven")]
pub(crate) enum Replication {
    /// It replicates, or has done so since its position was last set.
    #[default]
    Proven,
    /// It doesn't replicate. Holds the number of tables that it has created, which a restore raises.
    Stopped(u64),
    /// Its position or its tables have changed without replication.
    Restoring,
    /// The server doesn't tell.
    Unknown,
}

impl Position {
    /// Accepts the position if it is that of the primary itself, which may be listed as a replica.
    pub(super) fn recognize(&mut self, primary: &Self) {
        if self.own_log == primary.own_log {
            self.replication = Replication::Proven;
        }
    }

    /// Adds commits to a log. A replica's ranges must be ascending, and must not touch each other.
    pub(crate) fn add(&mut self, log: String, commits: RangeInclusive<u64>) {
        self.logs.entry(log).or_default().push(commits);
    }

    pub(crate) fn add_fact(&mut self, fact: String) {
        self.logs.entry(fact).or_default();
    }

    /// Describes the first fact or log of `primary` that this position doesn't have in full.
    pub(crate) fn lacks<'a>(&self, primary: &'a Self) -> Option<&'a str> {
        let contains = |own: &[RangeInclusive<u64>], range: &RangeInclusive<u64>| {
            let candidate = own.get(own.partition_point(|own| own.end() < range.end()));
            candidate.is_some_and(|own| own.start() <= range.start())
        };
        let missing = primary.logs.iter().find(|(log, ranges)| {
            !self.logs.get(*log).is_some_and(|own| ranges.iter().all(|range| contains(own, range)))
        });
        missing.map(|(log, _)| &**log)
    }

    /// Returns whether this position is further than `other` in a log that both have.
    pub(super) fn exceeds(&self, other: &Self, ignored: Option<&String>) -> bool {
        let end = |ranges: &Vec<RangeInclusive<u64>>| ranges.last().map(|range| *range.end());
        let mut logs = other.logs.iter().filter(|(log, _)| Some(*log) != ignored);
        logs.any(|(log, ranges)| self.logs.get(log).and_then(end) > end(ranges))
    }
}
