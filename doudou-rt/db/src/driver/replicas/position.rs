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
        for (log, needed) in &primary.logs {
            let Some(present) = self.logs.get(log) else { return Some(log.as_str()) };
            if !needed.iter().all(|range| covers(present, range)) {
                return Some(log.as_str());
            }
        }
        None
    }

    /// Returns whether this position is further than `other` in a log that both have, apart from
    /// the log `ignored`.
    pub(super) fn exceeds(&self, other: &Self, ignored: Option<&String>) -> bool {
        let mut logs = other.logs.keys().filter(|log| Some(*log) != ignored);
        // `None`, for a log without commits, is less than any number.
        logs.any(|log| self.last_commit(log) > other.last_commit(log))
    }

    /// Returns the number of the last commit in a log.
    fn last_commit(&self, log: &str) -> Option<u64> {
        let last_range = self.logs.get(log)?.last()?;
        Some(*last_range.end())
    }
}

/// Whether one of the ascending `ranges` includes all of `needed`.
fn covers(ranges: &[RangeInclusive<u64>], needed: &RangeInclusive<u64>) -> bool {
    let first_to_reach_end = ranges.partition_point(|range| range.end() < needed.end());
    ranges.get(first_to_reach_end).is_some_and(|range| range.start() <= needed.start())
}
