//! Spreads records. Small ones are piggybacked on gossip; large ones are announced by digest and
//! fetched over TCP.

use std::sync::Arc;
use std::time::Duration;

use rand::Rng;

use super::exchanges::RequestKind;
use super::records::Received;
use super::roster::Peer;
use super::swim;
use super::{Clock, Core, Transport};
use crate::hash::hash;
use crate::protocol::record::RecordError;
use crate::protocol::wire::{Body, Broadcast, Digest, Id, Request};
use crate::{Event, EventKind, Record};

const TARGET: &str = "doudou_rt::registry::core::tell";

/// Maximum size of a piggybacked record, in bytes. foca never drops a broadcast that does not fit.
const IN_BAND: usize = 900;

/// Above this broadcast backlog, only digests are queued.
const CROWDED: usize = 32;

/// Bytes reserved in a packet for two identities and a digest.
const HEAD: usize = 260;

/// Maximum random delay before a fetch, to spread the load on the owner.
const MAX_FETCH_JITTER: Duration = Duration::from_millis(500);

/// Retry interval of a fetch.
const FETCH_RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Maximum concurrent fetches.
const PULLS: usize = 4;

/// Maximum records per fetch.
const BATCH: usize = 256;

/// Up to this many due records are fetched directly from their owners.
const FROM_OWNERS: usize = 4;

/// Maximum bytes of records per response.
const ANSWER: usize = 1 << 20;

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Replaces and announces the local record. On error, the old record stays.
    pub(crate) fn set_record(&mut self, record: Record) -> Result<(), RecordError> {
        let bytes = record.encode()?;
        self.version += 1;
        let digest = Digest {
            key: self.id.key,
            generation: self.id.generation,
            version: self.version,
            len: u32::try_from(bytes.len()).unwrap_or(u32::MAX),
            hash: hash(&bytes),
        };
        self.records.put(digest, bytes.into(), Arc::new(record));
        self.roster.changed = true;
        self.announce();
        self.update_gauges();
        Ok(())
    }

    /// Queues the local record for gossip.
    pub(super) fn announce(&mut self) {
        if let Some(held) = self.records.get(self.id.key) {
            let broadcast = if held.bytes.len() <= self.in_band() {
                Broadcast::Record(held.digest, &held.bytes).encode()
            } else {
                Broadcast::Digest(held.digest).encode()
            };
            self.queue_broadcast(&broadcast);
        }
    }

    /// Announces the unchanged record under a new generation. Peers match it by hash.
    pub(super) fn announce_again(&mut self) {
        let id = self.id.clone();
        let Some(held) = self.records.get(id.key) else { return };
        let digest = Digest { generation: id.generation, key: id.key, ..held.digest };
        if let (bytes, Some(record)) = (held.bytes.clone(), held.record.clone()) {
            self.records.put(digest, bytes, record);
        }
        self.queue_broadcast(&Broadcast::Digest(digest).encode());
    }

    /// Returns the current size limit for piggybacked records.
    fn in_band(&self) -> usize {
        if self.foca.custom_broadcast_backlog() > CROWDED {
            return 0;
        }
        IN_BAND.min(swim::packet_size(&self.settings).saturating_sub(HEAD))
    }

    fn queue_broadcast(&mut self, broadcast: &[u8]) {
        if let Err(error) = self.foca.add_broadcast(broadcast) {
            tracing::debug!(target: TARGET, %error, "couldn't queue a broadcast");
        }
    }

    /// Handles a piggybacked broadcast.
    pub(super) fn handle_broadcast(&mut self, item: &[u8]) {
        // Later versions may add other kinds of broadcast.
        let Ok(broadcast) = Broadcast::decode(item) else { return };
        match broadcast {
            Broadcast::Digest(digest) => {
                if matches!(self.handle_digest(digest), Received::Taken | Received::Missing) {
                    self.queue_broadcast(item);
                }
            }
            Broadcast::Record(digest, bytes) => {
                let received = self.take(digest, bytes);
                if received == Received::Taken {
                    // Others may have larger packets than this node.
                    if bytes.len() <= self.in_band() {
                        self.queue_broadcast(item);
                    } else {
                        self.queue_broadcast(&Broadcast::Digest(digest).encode());
                    }
                }
            }
        }
    }

    /// Handles a received digest.
    pub(super) fn handle_digest(&mut self, digest: Digest) -> Received {
        if !self.may_hold(&digest) {
            return Received::Old;
        }
        let due = self.clock.now() + self.jitter(MAX_FETCH_JITTER);
        let received = self.records.offer_digest(digest, due);
        if received == Received::Taken {
            self.roster.changed = true;
        }
        received
    }

    /// Handles a record from a sync, and gossips it if it came from its owner.
    pub(super) fn take_record(&mut self, body: Body, from: u64) {
        let Body { digest, bytes } = body;
        if self.take(digest, &bytes) == Received::Taken && digest.key == from {
            let broadcast = if bytes.len() <= self.in_band() {
                Broadcast::Record(digest, &bytes).encode()
            } else {
                Broadcast::Digest(digest).encode()
            };
            self.queue_broadcast(&broadcast);
        }
    }

    fn take(&mut self, digest: Digest, bytes: &[u8]) -> Received {
        if !self.may_hold(&digest) {
            return Received::Old;
        }
        let before = self.roster.get(digest.key).and_then(|known| self.record_of(known));
        let received = self.records.take(digest, bytes, self.clock.now());
        match received {
            Received::Taken => {
                self.roster.changed = true;
                let known = self.roster.get(digest.key).filter(|known| known.state.is_active());
                if let (Some(known), Some(before)) = (known, before)
                    && self.record_of(known).is_some_and(|after| after != before)
                {
                    let at = self.wall_time();
                    let member = known.id.name.clone();
                    let event = Event { at, member, kind: EventKind::Updated };
                    self.roster.push_event(event);
                }
            }
            Received::Refused => {
                self.counters.records_refused += 1;
                if let Some(times) = self.throttle.allow("record", self.clock.now()) {
                    let name = self.roster.get(digest.key).map(|known| known.id.name.clone());
                    tracing::warn!(
                        target: TARGET,
                        member = name.as_deref().unwrap_or("unknown"),
                        times,
                        "a member sent an invalid record; compare the versions of both nodes"
                    );
                }
            }
            Received::Old | Received::Missing => {}
        }
        received
    }

    /// Returns whether the record is current and within the limits.
    fn may_hold(&self, digest: &Digest) -> bool {
        if digest.key == self.id.key || digest.len as usize > Record::MAX_LEN {
            return false;
        }
        match self.roster.get(digest.key) {
            Some(known) => known.id.generation <= digest.generation,
            None => self.records.has_room(self.settings.max_members),
        }
    }

    /// Returns the record that applies to the member's current generation.
    pub(super) fn record_of(&self, known: &Peer) -> Option<Arc<Record>> {
        let held = self.records.get(known.id.key)?;
        let counts = held.digest.generation >= known.record_from;
        held.record.clone().filter(|_| counts)
    }

    /// Returns the requested records, up to the size limit.
    pub(super) fn bodies(&self, keys: &[u64]) -> Vec<Body> {
        let mut room = ANSWER;
        let mut bodies = Vec::new();
        for body in keys.iter().take(BATCH).filter_map(|key| self.records.body(*key)) {
            let Some(left) = room.checked_sub(body.bytes.len()) else { break };
            room = left;
            bodies.push(body);
        }
        bodies
    }

    /// Returns the time of the next fetch.
    pub(super) fn next_pull(&self) -> Option<Duration> {
        // At the concurrency limit, wait for a response instead of a timer.
        let is_free = self.pulls() < PULLS;
        self.records.next_due().filter(|_| is_free)
    }

    fn pulls(&self) -> usize {
        let is_pull = |asked: &RequestKind| matches!(asked, RequestKind::Pull(_));
        self.exchanges.count_recent(self.clock.now(), FETCH_RETRY_INTERVAL, is_pull)
    }

    /// Fetches due records: a few from their owners, or a batch from a random peer.
    pub(super) fn pull(&mut self) {
        let now = self.clock.now();
        if self.records.next_due().is_none_or(|due| due > now) {
            return;
        }
        let free = PULLS.saturating_sub(self.pulls());
        if free == 0 {
            return;
        }
        let due = self.records.due(now, now + FETCH_RETRY_INTERVAL, BATCH);
        if due.len() > FROM_OWNERS.min(free) {
            let keys = due.into_iter().map(|(key, _)| key).collect();
            if let Some(other) = self.random_active_peer() {
                self.pull_from(&other, keys);
            }
            return;
        }
        for (key, tries) in due {
            let owner = self.roster.get(key).filter(|known| known.state.is_active() && tries == 0);
            let from = owner.map(|known| known.id.clone()).or_else(|| self.random_active_peer());
            if let Some(from) = from {
                self.pull_from(&from, vec![key]);
            }
        }
    }

    fn pull_from(&mut self, from: &Id, keys: Vec<u64>) {
        let request = Request::Pull { keys: keys.clone() };
        self.start_exchange(from.addr, &request, RequestKind::Pull(keys));
    }

    /// Handles the response to a fetch.
    pub(super) fn pulled(&mut self, asked: &[u64], records: Vec<Body>) {
        let mut missing: Vec<_> = asked.to_vec();
        for body in records.into_iter().filter(|body| asked.contains(&body.digest.key)) {
            missing.retain(|key| *key != body.digest.key);
            self.counters.records_pulled += 1;
            self.take(body.digest, &body.bytes);
        }
        // Retry the records that the peer did not have.
        let at = self.clock.now() + self.jitter(MAX_FETCH_JITTER);
        self.records.missed(&missing, at);
    }

    pub(super) fn pull_failed(&mut self, asked: &[u64]) {
        let at = self.clock.now() + self.jitter(MAX_FETCH_JITTER);
        self.records.missed(asked, at);
    }
}
