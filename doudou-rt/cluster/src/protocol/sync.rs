//! Push/pull anti-entropy: two nodes exchange the state that the other lacks.
//!
//! A sync starts with a state hash, so it is cheap when the nodes already agree. If they
//! don't, the response lists the peer's state, and the first node pushes what the peer lacks. A
//! join is a sync whose request already lists the sender's state.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use foca::{Member, State};
use rand::Rng;

use super::diagnose::{CLUSTER_FULL, NAME_TAKEN};
use super::exchanges::{Exchange, RequestKind, SyncState};
use super::roster::{Peer, fingerprint};
use super::{Clock, Core, Transport};
use crate::hash::mix;
use crate::protocol::wire::{
    Answer, Body, Digest, Hello, Id, Purpose, Request, Update, UpdateState, Verdict,
};
use crate::{JoinFailure, MemberState, TARGET};

/// Maximum bytes of records per frame.
const MAX_RECORD_BYTES: usize = 1 << 20;

/// Clusters with more members than this sync less often.
const SMALL_CLUSTER_SIZE: usize = 32;

/// Delay before retrying a join while the holder of the name is being checked.
const NAME_CHECK_RETRY_DELAY: Duration = Duration::from_millis(250);

/// The decision on the sender of a push/pull request.
struct Admission {
    verdict: Verdict,
    /// The highest generation known under the sender's name, or 0 if the name is unknown.
    seen_generation: u64,
    /// The other node that holds the sender's name, if that is why the sender isn't accepted.
    holder: Option<Update>,
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Returns the time of the next sync, or `None` if syncing is disabled.
    pub(super) fn next_sync_time(&mut self) -> Option<Duration> {
        let interval = self.settings.timing.sync_interval;
        if interval.is_zero() {
            return None;
        }

        // Large clusters have more state and more nodes that sync it. So each doubling of the size
        // of a small cluster adds one interval.
        let members = self.roster.active_len() + 1;
        let doublings = members.div_ceil(SMALL_CLUSTER_SIZE).next_power_of_two().ilog2();
        let delay = self.with_jitter(interval * (doublings + 1));
        Some(self.clock.now() + delay)
    }

    /// Starts a sync with a random active peer, and schedules the next one.
    pub(super) fn start_sync(&mut self) {
        self.sync_at = self.next_sync_time();
        if let Some(peer) = self.random_active_peer() {
            let request = self.sync_request(Purpose::Compare);
            self.start_exchange(peer.addr, &request, RequestKind::Compare);
        }
    }

    /// Builds the request of a join or a comparison. A comparison carries only the state hash; a
    /// join also carries the member list, the digests and this node's own record.
    pub(super) fn sync_request(&self, purpose: Purpose) -> Request {
        let mut ours = SyncState::default();
        if purpose == Purpose::Join {
            ours.members = self.synced_members().map(update_of).collect();
            ours.digests = self.digests();
            if let Some(own_record) = self.records.body(self.id.key) {
                ours.records.push(own_record);
            }
        }

        let SyncState { members, digests, records } = ours;
        Request::Sync {
            from: self.hello(),
            purpose,
            known: self.state_hash(),
            members,
            digests,
            records,
        }
    }

    /// Hashes the active members and their record versions. Nodes in sync get the same hash.
    pub(super) fn state_hash(&self) -> u64 {
        // A sum doesn't depend on the order, so each node can start with itself.
        let mut sum = self.member_hash(&self.id, self.incarnation());
        for peer in self.roster.active() {
            sum = sum.wrapping_add(self.member_hash(&peer.id, peer.incarnation));
        }
        sum
    }

    /// Hashes one member's identity, incarnation and record version.
    fn member_hash(&self, id: &Id, incarnation: u16) -> u64 {
        let identity_hash = mix(fingerprint(id) ^ mix(u64::from(incarnation) + 1));
        let record_hash = match self.records.digest(id.key) {
            Some(digest) => mix(digest.generation ^ mix(digest.version)),
            None => 0,
        };
        identity_hash.wrapping_add(record_hash)
    }

    /// Returns the peers that a sync lists: the active ones, and those that died or left so
    /// recently that the other node may not know it yet.
    fn synced_members(&self) -> impl Iterator<Item = &Peer> {
        let now = self.clock.now();
        let dead_timeout = self.settings.timing.dead_timeout;
        self.roster.iter().filter(move |peer| {
            peer.state.is_active() || now.saturating_sub(peer.since_now) < dead_timeout
        })
    }

    /// Returns the digests of all valid records.
    fn digests(&self) -> Vec<Digest> {
        self.records.iter().filter(|held| held.record.is_some()).map(|held| held.digest).collect()
    }

    /// Returns the digests of the records that a peer lacks, or has in an older version. `theirs`
    /// has the peer's digests by member key.
    fn newer_digests(&self, theirs: &BTreeMap<u64, Digest>) -> impl Iterator<Item = Digest> {
        self.digests()
            .into_iter()
            .filter(|ours| theirs.get(&ours.key).is_none_or(|theirs| ours.is_newer_than(theirs)))
    }

    /// Returns the records of [`newer_digests`](Self::newer_digests), up to the size limit. The
    /// peer fetches the rest by their digests.
    fn newer_records(&self, theirs: &BTreeMap<u64, Digest>) -> Vec<Body> {
        let mut bytes_left = MAX_RECORD_BYTES;
        let mut records = Vec::new();
        for digest in self.newer_digests(theirs) {
            let len = digest.len as usize;
            if len > bytes_left {
                break;
            }
            bytes_left -= len;
            if let Some(record) = self.records.body(digest.key) {
                records.push(record);
            }
        }
        records
    }

    /// Responds to a push/pull request, and merges its state if the sender is accepted.
    pub(super) fn answer_sync(
        &mut self,
        from: &Hello,
        purpose: Purpose,
        their_hash: u64,
        theirs: SyncState,
    ) -> Answer {
        let Admission { mut verdict, seen_generation, holder } =
            self.check_sender(&from.id, purpose);
        self.note_verdict(&from.id, verdict);

        // A sender whose name is in use learns from the response which node holds it.
        let mut ours = SyncState { members: holder.into_iter().collect(), ..SyncState::default() };

        // This node has not joined yet, and the peer knows another node with its name.
        if !self.joining.was_member
            && let Some(rival) = self.find_rival(&theirs.members)
        {
            verdict = Verdict::Wait;
            self.on_name_taken(None, Some(rival));
        }

        if verdict == Verdict::Welcome {
            if purpose == Purpose::Compare && their_hash == self.state_hash() {
                verdict = Verdict::Same;
            } else if purpose != Purpose::Push {
                ours = self.state_for_response(&theirs, purpose);
            }
            self.merge(from, theirs.members, &theirs.digests, theirs.records);
            self.note_sync();
        }

        let SyncState { members, digests, records } = ours;
        Answer::Sync {
            from: self.hello(),
            verdict,
            seen: seen_generation,
            members,
            digests,
            records,
        }
    }

    /// Decides whether the sender of a push/pull request may be a member under its name.
    fn check_sender(&mut self, sender: &Id, purpose: Purpose) -> Admission {
        if sender.key == self.id.key {
            return self.check_sender_with_own_name(sender);
        }
        let Some(peer) = self.roster.get(sender.key) else {
            let verdict = if self.is_full() { Verdict::Full } else { Verdict::Welcome };
            return Admission { verdict, seen_generation: 0, holder: None };
        };

        let known_id = peer.id.clone();
        let seen_generation = peer.id.generation;
        let is_active = peer.state.is_active();
        if known_id == *sender {
            // A member that died or left is accepted again only with a new generation.
            let verdict = if is_active { Verdict::Welcome } else { Verdict::Outdated };
            return Admission { verdict, seen_generation, holder: None };
        }

        // The sender is either a member that restarted at another address, or a second node with
        // the same name. Only a check of the old address can tell.
        let supersedes = foca::Identity::win_addr_conflict(sender, &known_id);
        let is_held_elsewhere = is_active && known_id.addr != sender.addr;
        if is_held_elsewhere && (supersedes || purpose == Purpose::Join) {
            let verdict = self.resolve_name_conflict(sender, &known_id);
            if verdict != Verdict::Welcome {
                let holder = self.roster.get(sender.key).map(update_of);
                return Admission { verdict, seen_generation, holder };
            }
        }

        let verdict = if supersedes { Verdict::Welcome } else { Verdict::Outdated };
        Admission { verdict, seen_generation, holder: None }
    }

    /// Decides on a sender that has this node's name. It is either this node, which may be one of
    /// its own seeds, or a duplicate.
    fn check_sender_with_own_name(&mut self, sender: &Id) -> Admission {
        let seen_generation = self.id.generation;
        if sender.addr == self.id.addr {
            return Admission { verdict: Verdict::Yourself, seen_generation, holder: None };
        }

        let holder = Update::new(self.id.clone(), self.incarnation(), State::Alive);
        self.seen_generation = self.seen_generation.max(sender.generation);
        self.note_conflict(sender, &holder.id);
        Admission { verdict: Verdict::Taken, seen_generation, holder: Some(holder) }
    }

    /// Adds the sender to the rejected nodes in the join status, if the verdict is a rejection that
    /// an operator may have to resolve.
    fn note_verdict(&mut self, sender: &Id, verdict: Verdict) {
        if verdict == Verdict::Taken {
            let cause = format!("{}: {}", NAME_TAKEN.cause, sender.name);
            self.note_rejected_join(sender.addr, cause, NAME_TAKEN.advice);
        } else if verdict == Verdict::Full {
            let cause = CLUSTER_FULL.cause.to_owned();
            self.note_rejected_join(sender.addr, cause, CLUSTER_FULL.advice);
        }
    }

    /// Returns the active member of a peer's list that has this node's name at another address.
    fn find_rival(&self, members: &[Update]) -> Option<Id> {
        let rival = members.iter().find(|member| {
            member.id.key == self.id.key
                && member.id.addr != self.id.addr
                && member.state != UpdateState::Down
        })?;
        Some(rival.id.clone())
    }

    /// Returns this node's state, without the parts that the request shows the peer to have.
    fn state_for_response(&self, theirs: &SyncState, purpose: Purpose) -> SyncState {
        let their_members = members_by_key(&theirs.members);
        let members = self
            .synced_members()
            .map(update_of)
            .filter(|ours| their_members.get(&ours.id.key) != Some(&ours))
            .collect();

        let their_digests = digests_by_key(&theirs.digests);
        let digests = self.newer_digests(&their_digests).collect();

        // A comparison carries no digests, so the missing records are not known yet.
        let records =
            if purpose == Purpose::Join { self.newer_records(&their_digests) } else { Vec::new() };

        SyncState { members, digests, records }
    }

    /// Handles a push/pull response. `seen_generation` is the highest generation that the responder
    /// knows under this node's name.
    pub(super) fn on_sync_response(
        &mut self,
        exchange: &Exchange,
        from: &Hello,
        verdict: Verdict,
        seen_generation: u64,
        theirs: SyncState,
    ) {
        let is_join = exchange.kind == RequestKind::Join;
        self.seen_generation = self.seen_generation.max(seen_generation);

        match verdict {
            // The responder uses the name of another active member.
            Verdict::Welcome if !self.accepts(&from.id) => {}
            Verdict::Welcome => self.on_welcome(exchange, from, theirs),
            Verdict::Same => self.note_sync(),
            Verdict::Yourself => {
                self.joining.record_alias(exchange.to, self.id.key);
                self.contact_candidates();
            }
            Verdict::Outdated => {
                self.renew();
                if is_join {
                    self.retry_join();
                }
            }
            Verdict::Wait if is_join => self.schedule_join(NAME_CHECK_RETRY_DELAY),
            Verdict::Taken => {
                // This response lists only the holder of the name.
                let holder = theirs.members.into_iter().next().map(|update| update.id);
                self.on_name_taken(Some(&from.id), holder);
            }
            Verdict::Full if is_join => {
                self.report_full_cluster(exchange.to);
                self.contact_candidates();
            }
            Verdict::Wait | Verdict::Full => {}
        }
    }

    /// Merges the state of a peer that has accepted this node. If it is the first peer, this
    /// completes the join.
    fn on_welcome(&mut self, exchange: &Exchange, from: &Hello, theirs: SyncState) {
        self.note_sync();
        self.names.passive_until = Duration::ZERO;
        self.joining.record_alias(exchange.to, from.id.key);
        let was_alone = self.roster.active_len() == 0;

        let SyncState { members, digests, records } = theirs;
        if exchange.kind == RequestKind::Compare {
            // The request carried only a hash, so the peer may still lack some state.
            self.merge(from, members.clone(), &digests, records);
            self.push_missing_state(&from.id, &members, &digests);
        } else {
            self.merge(from, members, &digests, records);
        }

        if was_alone && self.roster.active_len() > 0 {
            self.on_joined();
            self.announce();
            self.gossip_join();
        }
    }

    /// Reports that `addr` has rejected a join because of the member limit: in the join status and,
    /// at a limited rate, in the log.
    fn report_full_cluster(&mut self, addr: SocketAddr) {
        self.note_join_failure(JoinFailure {
            cause: format!("seed {addr}: {}", CLUSTER_FULL.cause),
            advice: CLUSTER_FULL.advice,
            is_rejection: true,
        });
        if let Some(times) = self.throttle.allow("full", self.clock.now()) {
            tracing::warn!(
                target: TARGET,
                %addr, times,
                "couldn't join: the cluster has reached GDD_MEM_MAX_MEMBERS"
            );
        }
    }

    /// Counts a successful sync in the metrics.
    fn note_sync(&mut self) {
        self.counters.syncs += 1;
        self.counters.last_sync = self.clock.unix_millis();
    }

    /// Merges a peer's state, and schedules fetches for the records that came only as digests.
    fn merge(
        &mut self,
        from: &Hello,
        members: Vec<Update>,
        digests: &[Digest],
        records: Vec<Body>,
    ) {
        // A node's member list doesn't include the node itself.
        let sender = Update::new(from.id.clone(), from.incarnation, State::Alive);
        let updates = [sender].into_iter().chain(members).map(Update::into_member).collect();
        let admitted: Vec<Member<Id>> = self.admitted_updates(updates);
        if !admitted.is_empty() {
            self.apply(admitted);
        }

        for body in records {
            self.handle_synced_record(body, from.id.key);
        }
        for digest in digests {
            self.handle_digest(*digest);
        }
    }

    /// Sends the state that a peer's response showed to be missing or outdated.
    fn push_missing_state(&mut self, to: &Id, their_members: &[Update], their_digests: &[Digest]) {
        let their_members = members_by_key(their_members);
        let is_missing = |ours: &Update| match their_members.get(&ours.id.key) {
            Some(theirs) => is_newer(ours, theirs),
            None => true,
        };
        let members: Vec<_> = self
            .synced_members()
            .filter(|peer| peer.id.key != to.key)
            .map(update_of)
            .filter(is_missing)
            .collect();

        let their_digests = digests_by_key(their_digests);
        let records = self.newer_records(&their_digests);
        if members.is_empty() && records.is_empty() {
            return;
        }

        let request = Request::Sync {
            from: self.hello(),
            purpose: Purpose::Push,
            // The receiver reads the hash only in a comparison.
            known: 0,
            members,
            digests: self.newer_digests(&their_digests).collect(),
            records,
        };
        self.start_exchange(to.addr, &request, RequestKind::Push);
    }
}

fn members_by_key(members: &[Update]) -> BTreeMap<u64, &Update> {
    members.iter().map(|update| (update.id.key, update)).collect()
}

fn digests_by_key(digests: &[Digest]) -> BTreeMap<u64, Digest> {
    digests.iter().map(|digest| (digest.key, *digest)).collect()
}

/// Returns the membership update that describes a peer's current state.
fn update_of(peer: &Peer) -> Update {
    let state = match peer.state {
        MemberState::Alive => State::Alive,
        MemberState::Suspect => State::Suspect,
        MemberState::Left | MemberState::Dead => State::Down,
    };
    Update::new(peer.id.clone(), peer.incarnation, state)
}

/// Returns whether `ours` supersedes `theirs`, an update about the same name. The later identity
/// wins. For the same identity, `Down` is final, and otherwise the higher incarnation wins.
fn is_newer(ours: &Update, theirs: &Update) -> bool {
    if ours.id != theirs.id {
        return foca::Identity::win_addr_conflict(&ours.id, &theirs.id);
    }
    match (ours.state, theirs.state) {
        (_, UpdateState::Down) => false,
        (UpdateState::Down, _) => true,
        _ => ours.incarnation > theirs.incarnation,
    }
}
