//! Push/pull anti-entropy: two nodes exchange the state that the other lacks.
//!
//! A sync starts with a state hash, so it is cheap when the nodes already agree.

use std::collections::BTreeMap;
use std::time::Duration;

use foca::{Member, State};
use rand::Rng;

use super::diagnose::{CLUSTER_FULL, NAME_TAKEN};
use super::exchanges::{Exchange, RequestKind};
use super::roster::{Peer, fingerprint};
use super::{Clock, Core, Transport};
use crate::hash::mix;
use crate::protocol::wire::{
    Answer, Body, Digest, Hello, Id, Purpose, Request, Update, UpdateState, Verdict,
};
use crate::{JoinFailure, MemberState};

const TARGET: &str = "doudou_rt::registry::core::sync";

/// Maximum bytes of records per frame.
const RECORDS: usize = 1 << 20;

/// Clusters larger than this sync less often.
const SMALL: usize = 32;

/// Delay before retrying a join while the holder of the name is being checked.
const WAIT: Duration = Duration::from_millis(250);

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Returns the time of the next sync, or `None` if syncing is disabled.
    pub(super) fn next_sync(&mut self) -> Option<Duration> {
        let every = self.settings.timing.sync_interval;
        if every.is_zero() {
            return None;
        }
        let members = self.roster.active_len() + 1;
        // Large clusters have more state and more nodes that sync it.
        let stretch = match members.div_ceil(SMALL) {
            0 | 1 => 1,
            times => times.next_power_of_two().ilog2() + 1,
        };
        let pause = self.around(every * stretch);
        Some(self.clock.now() + pause)
    }

    /// Starts a sync with a random active peer.
    pub(super) fn sync(&mut self) {
        self.sync_at = self.next_sync();
        if let Some(other) = self.any_active() {
            let request = self.sync_request(Purpose::Compare);
            self.start_exchange(other.addr, &request, RequestKind::Compare);
        }
    }

    /// Hashes the active members and their record versions. Nodes in sync get the same hash.
    pub(super) fn known_hash(&self) -> u64 {
        let others = self.roster.active().map(|known| (&known.id, known.incarnation));
        let all = others.chain([(&self.id, self.incarnation())]);
        all.fold(0, |sum: u64, (id, incarnation)| {
            let record = self.records.digest(id.key);
            let record = record.map_or(0, |digest| mix(digest.generation ^ mix(digest.version)));
            let life = fingerprint(id) ^ mix(u64::from(incarnation) + 1);
            sum.wrapping_add(mix(life).wrapping_add(record))
        })
    }

    /// Returns updates for active members and for those that recently died or left.
    pub(super) fn updates(&self) -> Vec<Update> {
        self.synced_members().map(update_of).collect()
    }

    fn synced_members(&self) -> impl Iterator<Item = &Peer> {
        let now = self.clock.now();
        let recent = self.settings.timing.dead_timeout;
        self.roster.iter().filter(move |known| {
            known.state.is_active() || now.saturating_sub(known.since_now) < recent
        })
    }

    /// Returns the digests of all valid records.
    pub(super) fn digests(&self) -> Vec<Digest> {
        let whole = self.records.iter().filter(|held| held.record.is_some());
        whole.map(|held| held.digest).collect()
    }

    /// Returns the records newer than `theirs`, up to the size limit.
    fn newer_records(&self, theirs: &BTreeMap<u64, Digest>) -> Vec<Body> {
        let mut room = RECORDS;
        let mut newer = Vec::new();
        for held in self.newer(theirs) {
            if held.len as usize > room {
                break;
            }
            room -= held.len as usize;
            newer.extend(self.records.body(held.key));
        }
        newer
    }

    fn newer(&self, theirs: &BTreeMap<u64, Digest>) -> impl Iterator<Item = Digest> {
        self.digests()
            .into_iter()
            .filter(|held| theirs.get(&held.key).is_none_or(|theirs| held.is_newer_than(theirs)))
    }

    /// Answers a push/pull.
    pub(super) fn answer_sync(
        &mut self,
        from: &Hello,
        purpose: Purpose,
        known: u64,
        members: Vec<Update>,
        digests: &[Digest],
        records: Vec<Body>,
    ) -> Answer {
        let (verdict, seen, holder) = self.verdict(from, purpose);
        let sender = from.id.addr;
        if verdict == Verdict::Taken {
            let cause = format!("{}: {}", NAME_TAKEN.cause, from.id.name);
            self.note_rejected_join(sender, cause, NAME_TAKEN.advice);
        } else if verdict == Verdict::Full {
            self.note_rejected_join(sender, CLUSTER_FULL.cause.to_owned(), CLUSTER_FULL.advice);
        }
        let mut answer = (Vec::new(), Vec::new(), Vec::new());
        let mut verdict = verdict;
        answer.0.extend(holder);
        // This node has not joined yet, and the peer knows another node with its name.
        let own = members.iter().find(|update| {
            update.id.key == self.id.key
                && update.id.addr != self.id.addr
                && update.state != UpdateState::Down
        });
        if let Some(holder) = own.filter(|_| !self.joining.was_member) {
            verdict = Verdict::Wait;
            self.on_name_taken(None, Some(holder.id.clone()));
        }
        if verdict == Verdict::Welcome {
            if purpose == Purpose::Compare && known == self.known_hash() {
                verdict = Verdict::Same;
            } else if purpose != Purpose::Push {
                let theirs: BTreeMap<_, _> =
                    members.iter().map(|update| (update.id.key, update)).collect();
                let ours = self.synced_members().map(update_of);
                answer.0 = ours.filter(|ours| theirs.get(&ours.id.key) != Some(&ours)).collect();
                let theirs = digests.iter().map(|digest| (digest.key, *digest)).collect();
                answer.1 = self.newer(&theirs).collect();
                // A comparison carries no digests, so the missing records are not known yet.
                if purpose == Purpose::Join {
                    answer.2 = self.newer_records(&theirs);
                }
            }
            self.absorb(from, members, digests, records);
            self.note_sync();
        }
        let (members, digests, records) = answer;
        Answer::Sync { from: self.hello(), verdict, seen, members, digests, records }
    }

    /// Returns the verdict on a sender, the highest generation of its name, and any conflicting
    /// holder.
    fn verdict(&mut self, from: &Hello, purpose: Purpose) -> (Verdict, u64, Option<Update>) {
        let id = &from.id;
        if id.key == self.id.key {
            let own = Update::new(self.id.clone(), self.incarnation(), State::Alive);
            if id.addr == self.id.addr {
                return (Verdict::Yourself, self.id.generation, None);
            }
            self.seen = self.seen.max(id.generation);
            self.note_conflict(id, &self.id.clone());
            return (Verdict::Taken, self.id.generation, Some(own));
        }
        let Some(known) = self.roster.get(id.key) else {
            let verdict = if self.is_full() { Verdict::Full } else { Verdict::Welcome };
            return (verdict, 0, None);
        };
        let holder = known.id.clone();
        let seen = known.id.generation;
        let is_active = known.state.is_active();
        if holder == *id {
            let verdict = if is_active { Verdict::Welcome } else { Verdict::Outdated };
            return (verdict, seen, None);
        }
        let is_later = foca::Identity::win_addr_conflict(id, &holder);
        if is_active && holder.addr != id.addr && (is_later || purpose == Purpose::Join) {
            let verdict = self.resolve_name_conflict(id, &holder);
            if verdict != Verdict::Welcome {
                let held = self.roster.get(id.key).map(update_of);
                return (verdict, seen, held);
            }
        }
        (if is_later { Verdict::Welcome } else { Verdict::Outdated }, seen, None)
    }

    /// Handles a push/pull response.
    #[expect(clippy::too_many_arguments, reason = "they are the fields of one message")]
    pub(super) fn synced(
        &mut self,
        exchange: &Exchange,
        from: &Hello,
        verdict: Verdict,
        seen: u64,
        members: Vec<Update>,
        digests: &[Digest],
        records: Vec<Body>,
    ) {
        let is_join = exchange.asked == RequestKind::Join;
        self.seen = self.seen.max(seen);
        match verdict {
            // The responder uses the name of another active member.
            Verdict::Welcome if !self.accepts(&from.id) => {}
            Verdict::Welcome => {
                self.note_sync();
                self.names.passive_until = Duration::ZERO;
                self.joining.has_alias(exchange.to, from.id.key);
                let was_alone = self.roster.active_len() == 0;
                let theirs = (exchange.asked == RequestKind::Compare).then(|| members.clone());
                self.absorb(from, members, digests, records);
                if let Some(theirs) = theirs {
                    self.push(&from.id, &theirs, digests);
                }
                if was_alone && self.roster.active_len() > 0 {
                    self.on_joined();
                    self.announce();
                    self.spread();
                }
            }
            Verdict::Same => self.note_sync(),
            Verdict::Yourself => {
                self.joining.has_alias(exchange.to, self.id.key);
                self.contact();
            }
            Verdict::Outdated => {
                self.renew();
                if is_join {
                    self.attempt_again();
                }
            }
            Verdict::Wait if is_join => self.attempt_in(WAIT),
            Verdict::Taken => {
                let holder = members.into_iter().next().map(|update| update.id);
                self.on_name_taken(Some(&from.id), holder);
            }
            Verdict::Full if is_join => {
                self.note_join_failure(JoinFailure {
                    cause: format!("seed {}: {}", exchange.to, CLUSTER_FULL.cause),
                    advice: CLUSTER_FULL.advice,
                    is_rejection: true,
                });
                if let Some(times) = self.throttle.allow("full", self.clock.now()) {
                    tracing::warn!(
                        target: TARGET,
                        addr = %exchange.to, times,
                        "couldn't join: the cluster has reached GDD_MEM_MAX_MEMBERS"
                    );
                }
                self.contact();
            }
            Verdict::Wait | Verdict::Full => {}
        }
    }

    fn note_sync(&mut self) {
        self.counters.syncs += 1;
        self.counters.last_sync = self.clock.unix_millis();
    }

    /// Merges a peer's state.
    fn absorb(
        &mut self,
        from: &Hello,
        members: Vec<Update>,
        digests: &[Digest],
        records: Vec<Body>,
    ) {
        let own = Update::new(from.id.clone(), from.incarnation, State::Alive);
        let updates = [own].into_iter().chain(members).map(Update::into_member).collect();
        let taken: Vec<Member<Id>> = self.admitted(updates);
        if !taken.is_empty() {
            self.apply(taken);
        }
        for body in records {
            self.take_record(body, from.id.key);
        }
        for digest in digests {
            self.handle_digest(*digest);
        }
    }

    /// Sends the state that a peer's response showed to be missing.
    fn push(&mut self, to: &Id, theirs: &[Update], digests: &[Digest]) {
        let known: BTreeMap<_, _> = theirs.iter().map(|update| (update.id.key, update)).collect();
        let members: Vec<_> = self
            .synced_members()
            .filter(|ours| ours.id.key != to.key)
            .map(update_of)
            .filter(|ours| known.get(&ours.id.key).is_none_or(|theirs| is_newer(ours, theirs)))
            .collect();
        let digests = digests.iter().map(|digest| (digest.key, *digest)).collect();
        let records = self.newer_records(&digests);
        if members.is_empty() && records.is_empty() {
            return;
        }
        let request = Request::Sync {
            from: self.hello(),
            purpose: Purpose::Push,
            known: 0,
            members,
            digests: self.newer(&digests).collect(),
            records,
        };
        self.start_exchange(to.addr, &request, RequestKind::Push);
    }
}

fn update_of(known: &Peer) -> Update {
    let state = match known.state {
        MemberState::Alive => State::Alive,
        MemberState::Suspect => State::Suspect,
        MemberState::Left | MemberState::Dead => State::Down,
    };
    Update::new(known.id.clone(), known.incarnation, state)
}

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
