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
use crate::{Event, EventKind, Record, TARGET};

/// Maximum size of a piggybacked record, in bytes. foca never drops a broadcast that does not fit.
const MAX_PIGGYBACKED_LEN: usize = 900;

/// Above this broadcast backlog, only digests are queued.
const MAX_RECORD_BACKLOG: usize = 32;

/// Bytes reserved in a packet for two identities and a digest.
const RESERVED_BYTES: usize = 260;

/// Maximum random delay before a fetch, to spread the load on the owner.
const MAX_FETCH_JITTER: Duration = Duration::from_millis(500);

/// Retry interval of a fetch.
const FETCH_RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Maximum concurrent fetches.
const MAX_PULLS: usize = 4;

/// Maximum records per fetch.
const MAX_RECORDS_PER_PULL: usize = 256;

/// Up to this many due records are fetched directly from their owners.
const MAX_PULLS_FROM_OWNERS: usize = 4;

/// Maximum bytes of records per response.
const MAX_RESPONSE_BYTES: usize = 1 << 20;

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
            let broadcast = self.encode_broadcast(held.digest, &held.bytes);
            self.queue_broadcast(&broadcast);
        }
    }

    /// Announces the unchanged record under a new generation. Peers match it by hash.
    pub(super) fn announce_again(&mut self) {
        let Some(held) = self.records.get(self.id.key) else { return };
        let digest = Digest { generation: self.id.generation, key: self.id.key, ..held.digest };
        if let Some(record) = held.record.clone() {
            let bytes = held.bytes.clone();
            self.records.put(digest, bytes, record);
        }
        self.queue_broadcast(&Broadcast::Digest(digest).encode());
    }

    /// Encodes the broadcast of a record, or only of its digest if it is too large to piggyback.
    fn encode_broadcast(&self, digest: Digest, bytes: &[u8]) -> Vec<u8> {
        if bytes.len() <= self.piggyback_limit() {
            Broadcast::Record(digest, bytes).encode()
        } else {
            Broadcast::Digest(digest).encode()
        }
    }

    /// Returns the current size limit for piggybacked records.
    fn piggyback_limit(&self) -> usize {
        if self.foca.custom_broadcast_backlog() > MAX_RECORD_BACKLOG {
            return 0;
        }
        MAX_PIGGYBACKED_LEN.min(swim::packet_size(&self.settings).saturating_sub(RESERVED_BYTES))
    }

    fn queue_broadcast(&mut self, broadcast: &[u8]) {
        if let Err(error) = self.foca.add_broadcast(broadcast) {
            tracing::debug!(target: TARGET, %error, "couldn't queue a broadcast");
        }
    }

    /// Handles a piggybacked broadcast, and gossips it on if it is new.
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
                if self.handle_record(digest, bytes) != Received::Taken {
                    return;
                }
                // Others may have larger packets than this node.
                if bytes.len() <= self.piggyback_limit() {
                    self.queue_broadcast(item);
                } else {
                    self.queue_broadcast(&Broadcast::Digest(digest).encode());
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
    pub(super) fn handle_synced_record(&mut self, body: Body, sender_key: u64) {
        let Body { digest, bytes } = body;
        let received = self.handle_record(digest, &bytes);
        if received == Received::Taken && digest.key == sender_key {
            let broadcast = self.encode_broadcast(digest, &bytes);
            self.queue_broadcast(&broadcast);
        }
    }

    /// Stores a received record if it is new, and reports an update or an invalid record.
    fn handle_record(&mut self, digest: Digest, bytes: &[u8]) -> Received {
        if !self.may_hold(&digest) {
            return Received::Old;
        }
        let previous = self.roster.get(digest.key).and_then(|peer| self.record_of(peer));
        let received = self.records.offer_record(digest, bytes, self.clock.now());
        match received {
            Received::Taken => {
                self.roster.changed = true;
                // A member's first record is not an update.
                if let Some(previous) = previous {
                    self.report_updated_record(digest.key, &previous);
                }
            }
            Received::Refused => self.report_invalid_record(digest.key),
            Received::Old | Received::Missing => {}
        }
        received
    }

    /// Queues an event if the member is active and its record now differs from `previous`.
    fn report_updated_record(&mut self, key: u64, previous: &Arc<Record>) {
        let Some(peer) = self.roster.get_active(key) else { return };
        let Some(current) = self.record_of(peer) else { return };
        if current != *previous {
            let at = self.wall_time();
            let event = Event { at, member: peer.id.name.clone(), kind: EventKind::Updated };
            self.roster.push_event(event);
        }
    }

    /// Counts an invalid record and logs a throttled warning.
    fn report_invalid_record(&mut self, key: u64) {
        self.counters.records_refused += 1;
        let Some(times) = self.throttle.allow("record", self.clock.now()) else { return };
        let name = self.roster.get(key).map(|peer| peer.id.name.clone());
        tracing::warn!(
            target: TARGET,
            member = name.as_deref().unwrap_or("unknown"),
            times,
            "a member sent an invalid record; compare the versions of both nodes"
        );
    }

    /// Returns whether the record is current and within the limits.
    fn may_hold(&self, digest: &Digest) -> bool {
        if digest.key == self.id.key || digest.len as usize > Record::MAX_LEN {
            return false;
        }
        match self.roster.get(digest.key) {
            Some(peer) => peer.id.generation <= digest.generation,
            None => self.records.has_room(self.settings.max_members),
        }
    }

    /// Returns the record that applies to the member's current generation.
    pub(super) fn record_of(&self, peer: &Peer) -> Option<Arc<Record>> {
        let held = self.records.get(peer.id.key)?;
        if held.digest.generation < peer.record_from {
            return None;
        }
        held.record.clone()
    }

    /// Returns the requested records, up to the size limit.
    pub(super) fn requested_records(&self, keys: &[u64]) -> Vec<Body> {
        let mut bytes_left = MAX_RESPONSE_BYTES;
        let mut records = Vec::new();
        for key in keys.iter().take(MAX_RECORDS_PER_PULL) {
            let Some(body) = self.records.body(*key) else { continue };
            if body.bytes.len() > bytes_left {
                break;
            }
            bytes_left -= body.bytes.len();
            records.push(body);
        }
        records
    }

    /// Returns the time of the next fetch.
    pub(super) fn next_pull(&self) -> Option<Duration> {
        // At the concurrency limit, wait for a response instead of a timer.
        if self.pending_pulls() >= MAX_PULLS {
            return None;
        }
        self.records.next_due()
    }

    /// Counts the fetches in progress. One that is old enough to be retried no longer counts.
    fn pending_pulls(&self) -> usize {
        let is_pull = |kind: &RequestKind| matches!(kind, RequestKind::Pull(_));
        self.exchanges.count_recent(self.clock.now(), FETCH_RETRY_INTERVAL, is_pull)
    }

    /// Fetches due records: a few from their owners, or a batch from a random peer.
    pub(super) fn pull(&mut self) {
        let now = self.clock.now();
        if self.records.next_due().is_none_or(|due| due > now) {
            return;
        }
        let free_slots = MAX_PULLS.saturating_sub(self.pending_pulls());
        if free_slots == 0 {
            return;
        }

        let retry_at = now + FETCH_RETRY_INTERVAL;
        let fetches = self.records.start_due_fetches(now, retry_at, MAX_RECORDS_PER_PULL);
        if fetches.len() > MAX_PULLS_FROM_OWNERS.min(free_slots) {
            let keys = fetches.into_iter().map(|fetch| fetch.key).collect();
            if let Some(peer) = self.random_active_peer() {
                self.pull_from(&peer, keys);
            }
            return;
        }

        for fetch in fetches {
            // The owner gets only the first attempt. A retry goes to a random peer.
            let source = match self.roster.get_active(fetch.key) {
                Some(owner) if fetch.is_first_attempt => Some(owner.id.clone()),
                _ => self.random_active_peer(),
            };
            if let Some(source) = source {
                self.pull_from(&source, vec![fetch.key]);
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
            self.handle_record(body.digest, &body.bytes);
        }
        // Retry the records that the peer did not have.
        let at = self.clock.now() + self.jitter(MAX_FETCH_JITTER);
        self.records.reschedule(&missing, at);
    }

    pub(super) fn pull_failed(&mut self, asked: &[u64]) {
        let at = self.clock.now() + self.jitter(MAX_FETCH_JITTER);
        self.records.reschedule(asked, at);
    }
}
