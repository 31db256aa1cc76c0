//! The timers that foca asks for.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::time::Duration;

use foca::Timer;

use crate::protocol::wire::Id;

/// A timer queue ordered by deadline, then by foca's priority, then by insertion.
#[derive(Debug, Default)]
pub(super) struct Timers {
    heap: BinaryHeap<Entry>,
    next_sequence: u64,
}

#[derive(Debug, PartialEq, Eq)]
struct Entry {
    at: Duration,
    timer: Timer<Id>,
    sequence: u64,
}

impl Timers {
    pub(super) fn push(&mut self, at: Duration, timer: Timer<Id>) {
        self.heap.push(Entry { at, timer, sequence: self.next_sequence });
        self.next_sequence += 1;
    }

    /// Returns the earliest deadline.
    pub(super) fn next(&self) -> Option<Duration> {
        self.heap.peek().map(|entry| entry.at)
    }

    /// Removes and returns the earliest timer if it is due.
    pub(super) fn pop(&mut self, now: Duration) -> Option<Timer<Id>> {
        if self.next()? > now {
            return None;
        }
        self.heap.pop().map(|entry| entry.timer)
    }

    /// Postpones all timers.
    pub(super) fn shift(&mut self, by: Duration) {
        let late = std::mem::take(&mut self.heap);
        self.heap = late.into_iter().map(|entry| Entry { at: entry.at + by, ..entry }).collect();
    }

    /// Drops timers that foca has invalidated. Its 8-bit token would match again after 256
    /// generations.
    pub(super) fn clear(&mut self) {
        self.heap.clear();
    }
}

impl Ord for Entry {
    /// Compares in reverse order, so that the max-heap yields the earliest timer.
    fn cmp(&self, other: &Self) -> Ordering {
        let order = other.at.cmp(&self.at);
        order.then_with(|| other.timer.cmp(&self.timer)).then(other.sequence.cmp(&self.sequence))
    }
}

impl PartialOrd for Entry {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
