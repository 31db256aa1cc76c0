//! Stores member records and queues missing ones for fetching.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::Record;
use crate::hash::hash;
use crate::protocol::wire::{Body, Digest};

/// Lifetime of a record that arrives before its member is known.
const EARLY_RECORD_LIFETIME: Duration = Duration::from_secs(10);
/// Maximum number of records kept for unknown members.
const MAX_EARLY_RECORDS: usize = 256;

/// Maximum fetch attempts. After that, the next push/pull requests the record again.
const MAX_FETCH_ATTEMPTS: u8 = 8;

/// Records by member key, including the local record.
#[derive(Debug, Default)]
pub(super) struct Records {
    held: BTreeMap<u64, Held>,
    /// The records to fetch. Each has one entry in `queue`.
    wanted: BTreeMap<u64, Wanted>,
    /// Pending fetches as (due time, member key).
    queue: BTreeSet<(Duration, u64)>,
}

/// A stored record.
#[derive(Debug)]
pub(super) struct Held {
    pub(super) digest: Digest,
    pub(super) bytes: Arc<[u8]>,
    /// The decoded record, or `None` if it is invalid.
    pub(super) record: Option<Arc<Record>>,
    received_at: Duration,
}

/// A record that is to be fetched.
#[derive(Debug, Clone, Copy)]
struct Wanted {
    /// The announced version, if known.
    digest: Option<Digest>,
    due: Duration,
    tries: u8,
}

/// A record whose fetch is due.
#[derive(Debug, Clone, Copy)]
pub(super) struct DueFetch {
    pub(super) key: u64,
    pub(super) is_first_attempt: bool,
}

/// The result of receiving a digest or record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Received {
    /// The received version is not newer than the known one.
    Old,
    /// The received version was stored.
    Taken,
    /// The announced record is newer and was queued for fetching.
    Missing,
    /// The received record is newer, but invalid.
    Refused,
}

impl Records {
    pub(super) fn get(&self, key: u64) -> Option<&Held> {
        self.held.get(&key)
    }

    pub(super) fn digest(&self, key: u64) -> Option<&Digest> {
        self.held.get(&key).map(|held| &held.digest)
    }

    pub(super) fn pending(&self) -> usize {
        self.wanted.len()
    }

    /// Stores the local record.
    pub(super) fn put(&mut self, digest: Digest, bytes: Arc<[u8]>, record: Arc<Record>) {
        let held = Held { digest, bytes, record: Some(record), received_at: Duration::ZERO };
        self.held.insert(digest.key, held);
    }

    /// Handles a digest, scheduling a fetch at `due` if the record is missing.
    pub(super) fn offer_digest(&mut self, digest: Digest, mut due: Duration) -> Received {
        if let Some(held) = self.held.get_mut(&digest.key) {
            if !digest.is_newer_than(&held.digest) {
                return Received::Old;
            }
            // The content is unchanged, so no fetch is needed.
            if held.digest.hash == digest.hash && held.digest.len == digest.len {
                held.digest = digest;
                self.cancel_satisfied_fetch(&digest);
                return Received::Taken;
            }
        }

        if let Some(wanted) = self.wanted.get(&digest.key) {
            if wanted.digest.is_some_and(|announced| !digest.is_newer_than(&announced)) {
                return Received::Old;
            }
            // A newer version doesn't delay the fetch that is already queued.
            due = due.min(wanted.due);
        }
        self.schedule(digest.key, Wanted { digest: Some(digest), due, tries: 0 });
        Received::Missing
    }

    /// Queues a fetch, and replaces any earlier one for the same member.
    fn schedule(&mut self, key: u64, wanted: Wanted) {
        if let Some(before) = self.wanted.insert(key, wanted) {
            self.queue.remove(&(before.due, key));
        }
        self.queue.insert((wanted.due, key));
    }

    /// Validates and stores a received record.
    pub(super) fn offer_record(&mut self, digest: Digest, bytes: &[u8], now: Duration) -> Received {
        if self.digest(digest.key).is_some_and(|held| !digest.is_newer_than(held)) {
            return Received::Old;
        }
        if digest.len as usize != bytes.len() || digest.hash != hash(bytes) {
            return Received::Refused;
        }

        let record = Record::decode(bytes).ok().map(Arc::new);
        let is_valid = record.is_some();
        // Keep the digest of an invalid record to avoid fetching it again.
        let bytes = if is_valid { bytes.into() } else { Arc::default() };
        self.held.insert(digest.key, Held { digest, bytes, record, received_at: now });
        self.cancel_satisfied_fetch(&digest);
        if is_valid { Received::Taken } else { Received::Refused }
    }

    /// Cancels the fetch of a record that was just stored, unless a newer version was announced.
    fn cancel_satisfied_fetch(&mut self, stored: &Digest) {
        let Some(wanted) = self.wanted.get(&stored.key) else { return };
        let wants_newer = wanted.digest.is_some_and(|announced| announced.is_newer_than(stored));
        if !wants_newer {
            self.cancel_fetch(stored.key);
        }
    }

    /// Schedules a fetch unless the record of this generation is stored or queued.
    pub(super) fn want(&mut self, key: u64, generation: u64, due: Duration) {
        let is_held = self.digest(key).is_some_and(|held| held.generation >= generation);
        if !is_held && !self.wanted.contains_key(&key) {
            self.schedule(key, Wanted { digest: None, due, tries: 0 });
        }
    }

    /// Returns the time of the next fetch.
    pub(super) fn next_due(&self) -> Option<Duration> {
        self.queue.first().map(|(due, _)| *due)
    }

    /// Returns up to `limit` due fetches, and schedules their retry at `retry_at`. Drops the
    /// fetches that have no attempts left.
    pub(super) fn start_due_fetches(
        &mut self,
        now: Duration,
        retry_at: Duration,
        limit: usize,
    ) -> Vec<DueFetch> {
        let due_entries = self.queue.iter().take_while(|(due, _)| *due <= now);
        let due_keys: Vec<u64> = due_entries.take(limit).map(|(_, key)| *key).collect();

        let mut fetches = Vec::new();
        for key in due_keys {
            let Some(wanted) = self.wanted.get(&key).copied() else { continue };
            if wanted.tries >= MAX_FETCH_ATTEMPTS {
                self.cancel_fetch(key);
                continue;
            }
            self.schedule(key, Wanted { due: retry_at, tries: wanted.tries + 1, ..wanted });
            fetches.push(DueFetch { key, is_first_attempt: wanted.tries == 0 });
        }
        fetches
    }

    /// Reschedules failed fetches.
    pub(super) fn reschedule(&mut self, keys: &[u64], at: Duration) {
        for key in keys {
            if let Some(wanted) = self.wanted.get(key).copied() {
                self.schedule(*key, Wanted { due: at, ..wanted });
            }
        }
    }

    /// Returns a valid record in its wire form.
    pub(super) fn body(&self, key: u64) -> Option<Body> {
        let held = self.held.get(&key).filter(|held| held.record.is_some())?;
        Some(Body { digest: held.digest, bytes: held.bytes.to_vec() })
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Held> {
        self.held.values()
    }

    /// Removes a record and its pending fetch.
    pub(super) fn remove(&mut self, key: u64) {
        self.held.remove(&key);
        self.cancel_fetch(key);
    }

    /// Cancels a pending fetch.
    pub(super) fn cancel_fetch(&mut self, key: u64) {
        if let Some(wanted) = self.wanted.remove(&key) {
            self.queue.remove(&(wanted.due, key));
        }
    }

    /// Forgets records of nodes that didn't become members.
    pub(super) fn forget(&mut self, now: Duration, is_member: impl Fn(u64) -> bool) {
        let mut early_records = 0;
        self.held.retain(|key, held| {
            if is_member(*key) {
                return true;
            }
            early_records += 1;
            now < held.received_at + EARLY_RECORD_LIFETIME && early_records <= MAX_EARLY_RECORDS
        });

        // The same limit applies to the pending fetches for unknown members.
        let early_fetches = self.wanted.keys().copied().filter(|key| !is_member(*key));
        let excess: Vec<u64> = early_fetches.skip(MAX_EARLY_RECORDS).collect();
        for key in excess {
            self.cancel_fetch(key);
        }
    }

    /// Returns whether a record of an unknown member can be stored.
    pub(super) fn has_room(&self, members: usize) -> bool {
        self.held.len() + self.wanted.len() < 2 * (members + MAX_EARLY_RECORDS)
    }
}
