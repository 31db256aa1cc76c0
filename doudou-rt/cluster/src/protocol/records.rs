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
const EARLY_MAX: usize = 256;

/// Maximum fetch attempts. After that, the next push/pull requests the record again.
const TRIES: u8 = 8;

/// Records by member key, including the local record.
#[derive(Debug, Default)]
pub(super) struct Records {
    held: BTreeMap<u64, Held>,
    wanted: BTreeMap<u64, Wanted>,
    /// Pending fetches as (due time, member key).
    queue: BTreeSet<(Duration, u64)>,
}

#[derive(Debug)]
pub(super) struct Held {
    pub(super) digest: Digest,
    pub(super) bytes: Arc<[u8]>,
    /// The decoded record, or `None` if it is invalid.
    pub(super) record: Option<Arc<Record>>,
    since: Duration,
}

/// A record that is to be fetched.
#[derive(Debug, Clone, Copy)]
struct Wanted {
    /// The announced version, if known.
    digest: Option<Digest>,
    due: Duration,
    tries: u8,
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
        let held = Held { digest, bytes, record: Some(record), since: Duration::ZERO };
        self.held.insert(digest.key, held);
    }

    /// Handles a digest, scheduling a fetch at `due` if the record is missing.
    pub(super) fn offer_digest(&mut self, digest: Digest, due: Duration) -> Received {
        if let Some(held) = self.held.get_mut(&digest.key) {
            if !digest.is_newer_than(&held.digest) {
                return Received::Old;
            }
            // The content is unchanged, so no fetch is needed.
            if (held.digest.hash, held.digest.len) == (digest.hash, digest.len) {
                held.digest = digest;
                self.satisfied(&digest);
                return Received::Taken;
            }
        }
        let wanted = self.wanted.get(&digest.key);
        let received = wanted.and_then(|wanted| wanted.digest);
        if received.is_some_and(|received| !digest.is_newer_than(&received)) {
            return Received::Old;
        }
        let due = wanted.map_or(due, |wanted| wanted.due.min(due));
        self.schedule(digest.key, Wanted { digest: Some(digest), due, tries: 0 });
        Received::Missing
    }

    fn schedule(&mut self, key: u64, wanted: Wanted) {
        if let Some(before) = self.wanted.insert(key, wanted) {
            self.queue.remove(&(before.due, key));
        }
        self.queue.insert((wanted.due, key));
    }

    /// Validates and stores a received record.
    pub(super) fn take(&mut self, digest: Digest, bytes: &[u8], now: Duration) -> Received {
        if self.digest(digest.key).is_some_and(|held| !digest.is_newer_than(held)) {
            return Received::Old;
        }
        if digest.len as usize != bytes.len() || digest.hash != hash(bytes) {
            return Received::Refused;
        }
        let record = Record::decode(bytes).ok().map(Arc::new);
        let received = if record.is_some() { Received::Taken } else { Received::Refused };
        // Keep the digest of an invalid record to avoid fetching it again.
        let bytes = if record.is_some() { bytes.into() } else { Arc::default() };
        self.held.insert(digest.key, Held { digest, bytes, record, since: now });
        self.satisfied(&digest);
        received
    }

    fn satisfied(&mut self, digest: &Digest) {
        let is_satisfied =
            self.wanted.get(&digest.key).is_some_and(|wanted| match &wanted.digest {
                Some(wanted) => !wanted.is_newer_than(digest),
                None => true,
            });
        if is_satisfied {
            self.cancel_fetch(digest.key);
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

    /// Returns up to `most` due keys with their attempt counts, and schedules their retry at
    /// `again`. Drops keys that have no attempts left.
    pub(super) fn due(&mut self, now: Duration, again: Duration, most: usize) -> Vec<(u64, u8)> {
        let due = self.queue.iter().take_while(|(due, _)| *due <= now).take(most);
        let due: Vec<_> = due.map(|(_, key)| *key).collect();
        let reschedule = |key| {
            let wanted = *self.wanted.get(&key)?;
            if wanted.tries >= TRIES {
                self.cancel_fetch(key);
                return None;
            }
            self.schedule(key, Wanted { due: again, tries: wanted.tries + 1, ..wanted });
            Some((key, wanted.tries))
        };
        due.into_iter().filter_map(reschedule).collect()
    }

    /// Reschedules failed fetches.
    pub(super) fn missed(&mut self, keys: &[u64], at: Duration) {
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
        let mut early = 0;
        self.held.retain(|key, held| {
            is_member(*key) || {
                early += 1;
                now < held.since + EARLY_RECORD_LIFETIME && early <= EARLY_MAX
            }
        });
        let early = self.wanted.keys().filter(|key| !is_member(**key)).skip(EARLY_MAX);
        for key in early.copied().collect::<Vec<_>>() {
            self.cancel_fetch(key);
        }
    }

    /// Returns whether a record of an unknown member can be stored.
    pub(super) fn has_room(&self, members: usize) -> bool {
        self.held.len() + self.wanted.len() < 2 * (members + EARLY_MAX)
    }
}
