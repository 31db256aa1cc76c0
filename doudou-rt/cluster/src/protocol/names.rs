//! Name conflicts. A restarted node reclaims its name; between two live nodes, the older keeps it.
//!
//! The name identifies a member. A restarted process replaces its predecessor by a higher
//! generation, and a duplicate is detected by probing the current holder of the name.

use std::collections::{BTreeMap, VecDeque};
use std::mem;
use std::net::SocketAddr;
use std::time::Duration;

use foca::{Identity, Member};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use super::diagnose::NAME_TAKEN;
use super::exchanges::RequestKind;
use super::roster::Roster;
use super::swim::{self, Tapped};
use super::{Clock, Core, Transport};
use crate::protocol::wire::{Answer, Digest, Hello, Id, NAME_MAX, Request, Verdict, gossip};
use crate::{Event, EventKind, JoinFailure, OnConflict};

const TARGET: &str = "doudou_rt::registry::core::names";

/// Time for which the result of a liveness check of a name's holder stays valid.
const CHECK_LIFETIME: Duration = Duration::from_secs(10);

/// Maximum concurrent liveness checks of the holders of contested names.
const CHECKS: usize = 256;

/// Minimum interval between this node's claims to its name.
const CLAIM_INTERVAL: Duration = Duration::from_secs(1);

/// Time for which a node stays passive after its name was rejected as a duplicate.
const PASSIVE_PERIOD: Duration = Duration::from_secs(30);

/// Expected number of nodes that notify a member that its name has moved.
const NOTIFYING_NODES: usize = 6;

/// Generation changes per minute beyond which the node backs off.
const MAX_RENEWALS: usize = 3;

/// Time for which a generation change counts towards [`MAX_RENEWALS`].
const RENEWAL_WINDOW: Duration = Duration::from_secs(60);

/// The state of name conflicts and generation changes.
#[derive(Debug, Default)]
pub(super) struct Names {
    checks: BTreeMap<u64, Check>,
    next_claim: Duration,
    /// Times of this node's generation changes in the last minute.
    renewals: VecDeque<Duration>,
    /// Number of consecutive delayed generation changes.
    waits: u32,
    pub(super) renew_at: Option<Duration>,
    /// End of the passive period after losing a name conflict.
    pub(super) passive_until: Duration,
    /// Number of times that this node has changed its name.
    renames: u32,
}

/// A liveness check of the holder of a contested name.
#[derive(Debug)]
struct Check {
    holder: Id,
    began: Duration,
    /// Time of the last request, which may need a retry.
    asked: Duration,
    found: Option<Found>,
}

/// The result of contacting a name's holder: no response, or the identity that responded.
#[derive(Debug)]
enum Found {
    Silent,
    Node(Id),
}

impl Names {
    pub(super) fn forget(&mut self, now: Duration) {
        self.checks.retain(|_, check| now < check.began + CHECK_LIFETIME);
        self.renewals.retain(|at| now.saturating_sub(*at) < RENEWAL_WINDOW);
    }
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Decides whether `claimant` may take the name of an active member at another address.
    pub(super) fn resolve_name_conflict(&mut self, claimant: &Id, holder: &Id) -> Verdict {
        let now = self.clock.now();
        // Leave two thirds of the timeout for the claimant's retry and for gossip.
        let timeout = self.settings.timing.reclaim_timeout / 3;
        if timeout.is_zero() {
            self.note_conflict(claimant, holder);
            return Verdict::Taken;
        }
        let check = self.names.checks.get(&holder.key).filter(|check| check.holder == *holder);
        match check {
            Some(Check { found: Some(Found::Node(by)), .. })
                // The claimant may be the holder itself with a new address.
                if by.key == holder.key && by.addr != claimant.addr =>
            {
                self.note_conflict(claimant, holder);
                Verdict::Taken
            }
            Some(Check { found: Some(_), .. }) => Verdict::Welcome,
            Some(check) if now >= check.began + timeout => Verdict::Welcome,
            Some(check) if now < check.asked + timeout / 3 => Verdict::Wait,
            check => {
                let began = check.map_or(now, |check| check.began);
                let is_room = check.is_some() || self.names.checks.len() < CHECKS;
                let kind = RequestKind::Holder(holder.clone());
                if is_room && self.start_exchange(holder.addr, &Request::Who, kind) {
                    let check = Check { holder: holder.clone(), began, asked: now, found: None };
                    self.names.checks.insert(holder.key, check);
                }
                Verdict::Wait
            }
        }
    }

    /// Records the identity that responded at the holder's address.
    pub(super) fn holder_answered(&mut self, holder: &Id, by: Id) {
        self.holder_found(holder, Found::Node(by));
    }

    /// Records that no member responded at the holder's address.
    pub(super) fn holder_silent(&mut self, holder: &Id) {
        self.holder_found(holder, Found::Silent);
    }

    fn holder_found(&mut self, holder: &Id, found: Found) {
        let check = self.names.checks.get_mut(&holder.key);
        if let Some(check) = check.filter(|check| check.holder == *holder) {
            // One response outweighs any failed requests.
            let responded = matches!(found, Found::Node(_));
            if check.found.is_none() || responded {
                check.found = Some(found);
            }
        }
    }

    /// Returns whether packets from this node are accepted. They are rejected while another live
    /// address holds its name.
    pub(super) fn accepts(&mut self, id: &Id) -> bool {
        let holder = self.roster.get(id.key).filter(|holder| {
            holder.state.is_active()
                && holder.id.addr != id.addr
                && id.win_addr_conflict(&holder.id)
        });
        let Some(holder) = holder.map(|holder| holder.id.clone()) else { return true };
        self.resolve_name_conflict(id, &holder) == Verdict::Welcome
    }

    /// Counts and logs a name conflict.
    pub(super) fn note_conflict(&mut self, claimant: &Id, holder: &Id) {
        self.counters.name_conflicts += 1;
        let Some(times) = self.throttle.allow("name", self.clock.now()) else { return };
        // The refused node usually renames itself. Otherwise it warns, and so does the overview.
        tracing::info!(
            target: TARGET,
            name = %holder.name, at = %holder.addr, refused = %claimant.addr, times,
            "duplicate node name; the refused node needs a suffix, or its own GDD_MEM_NAME"
        );
        let event = Event {
            at: self.wall_time(),
            member: holder.name.clone(),
            kind: EventKind::Conflicted,
        };
        self.roster.push_event(event);
    }

    /// Handles a report that another node holds this node's name.
    pub(super) fn on_name_taken(&mut self, by: Option<&Id>, holder: Option<Id>) {
        match holder.filter(|holder| holder.key == self.id.key && holder.addr != self.id.addr) {
            // Both nodes were members, in different partitions.
            Some(holder) if self.joining.was_member => {
                // If the holder itself reported it, no other peer may accept that holder.
                let is_accepted = by != Some(&holder);
                self.claim(holder, is_accepted);
            }
            holder => self.go_passive(holder.map(|holder| holder.addr)),
        }
    }

    /// Handles another identity that has this node's name.
    pub(super) fn on_duplicate_name(&mut self, rival: &Id) {
        self.seen_generation = self.seen_generation.max(rival.generation);
        let is_later = rival.win_addr_conflict(&self.id);
        if rival.addr == self.id.addr {
            // A previous run of this node, whose clock was ahead.
            if is_later {
                self.renew();
            }
        // The superseded node claims the name. Either may claim if they keep replacing each other.
        } else if is_later || !self.names.renewals.is_empty() {
            self.claim(rival.clone(), true);
        }
    }

    /// Notifies the old address that its name has moved. A node still running there would otherwise
    /// be ignored without knowing why.
    pub(super) fn notify_old_holder(&mut self, old: &Id, new: &Id) {
        let active = self.roster.active_len().max(1);
        if self.random_below(active) < NOTIFYING_NODES {
            let rival = Member::alive(new.clone());
            let packet = gossip(&self.id, self.incarnation(), old, &rival);
            self.send(old.addr, &packet);
        }
    }

    fn claim(&mut self, rival: Id, is_accepted: bool) {
        let now = self.clock.now();
        if now >= self.names.next_claim {
            self.names.next_claim = now + CLAIM_INTERVAL;
            let request = Request::Claim { from: self.hello() };
            self.start_exchange(rival.addr, &request, RequestKind::Claim { rival, is_accepted });
        }
    }

    /// Responds to a claim on this node's name.
    pub(super) fn answer_claim(&mut self, from: &Hello) -> Answer {
        let own = self.hello();
        if from.id.key != own.id.key || from.id.addr == own.id.addr {
            return Answer::Who { from: own };
        }
        self.seen_generation = self.seen_generation.max(from.id.generation);
        let yields = (own.origin, own.id.addr) > (from.origin, from.id.addr);
        if yields {
            self.go_passive(Some(from.id.addr));
        } else {
            self.note_conflict(&from.id, &own.id);
        }
        Answer::Claimed { from: own, yields }
    }

    pub(super) fn claim_answered(&mut self, rival: &Id, is_accepted: bool, answer: &Answer) {
        match answer {
            Answer::Claimed { from, yields } if from.id.key == self.id.key => {
                if *yields {
                    self.note_conflict(rival, &self.id.clone());
                    if is_accepted {
                        self.seen_generation = self.seen_generation.max(from.id.generation);
                        self.supersede(rival);
                    }
                } else {
                    self.go_passive(Some(rival.addr));
                }
            }
            _ => self.claim_failed(rival, is_accepted),
        }
    }

    /// Handles a claim that reached no node with this name.
    pub(super) fn claim_failed(&mut self, rival: &Id, is_accepted: bool) {
        if is_accepted {
            self.supersede(rival);
        }
    }

    /// Moves to a generation above that of a rival that peers accept.
    fn supersede(&mut self, rival: &Id) {
        if rival.win_addr_conflict(&self.id) || self.seen_generation > self.id.generation {
            self.renew();
        }
    }

    /// Gives up membership after losing a name conflict, and retries, with a suffix if allowed.
    fn go_passive(&mut self, holder: Option<SocketAddr>) {
        self.counters.name_conflicts += 1;
        let at = self.wall_time();
        let name = self.id.name.clone();
        let event = Event { at, member: name.clone(), kind: EventKind::Conflicted };
        let may_rename = self.settings.on_conflict == OnConflict::Suffix;
        let id = if may_rename { self.renamed() } else { self.id.clone() };
        // A new generation ignores packets addressed to the old one.
        let id = id.with_generation(self.id.generation.saturating_add(1).max(id.generation));
        if let Some(times) = self.throttle.allow("own-name", self.clock.now()) {
            let holder = holder.map(|holder| holder.to_string()).unwrap_or_default();
            if may_rename && self.settings.has_default_name {
                tracing::info!(
                    target: TARGET, %name, %holder, new = %id.name,
                    "another node has the host's name; adding a suffix"
                );
            } else if may_rename {
                tracing::warn!(
                    target: TARGET, %name, %holder, new = %id.name,
                    "the node name is taken; adding a suffix"
                );
            } else {
                tracing::warn!(
                    target: TARGET,
                    %name, %holder, times,
                    "the node name is taken, so this node cannot join; change GDD_MEM_NAME"
                );
            }
        }
        let was_member = self.joining.was_member;
        self.reset(id);
        self.roster.push_event(event);
        if may_rename {
            self.retry_join();
        } else {
            self.note_join_failure(JoinFailure {
                cause: format!("{}: {name}", NAME_TAKEN.cause),
                advice: NAME_TAKEN.advice,
                is_rejection: true,
            });
            self.names.passive_until = self.clock.now() + PASSIVE_PERIOD;
            if was_member {
                // Wait until all peers have accepted the other node.
                self.schedule_regular_join();
            } else {
                self.schedule_join_with_backoff();
            }
        }
    }

    /// Returns an identity with the next name suffix.
    fn renamed(&mut self) -> Id {
        self.names.renames += 1;
        let suffix = match self.names.renames {
            renames if !self.settings.has_default_name => format!("-{}", renames + 1),
            // Unlike a counter, the port gives a service the same name after a restart.
            1 => format!("-{}", self.own_port()),
            renames => format!("-{}-{renames}", self.own_port()),
        };
        let name = &self.settings.name;
        let mut end = name.len().min(NAME_MAX - suffix.len());
        while !name.is_char_boundary(end) {
            end -= 1;
        }
        let name = format!("{}{suffix}", name.get(..end).unwrap_or_default());
        self.seen_generation = 0;
        let generation = self.clock.unix_millis();
        Id::new(&name, self.id.addr, generation).unwrap_or_else(|| self.id.clone())
    }

    /// Returns the port of this node's services, or its gossip port if it has none.
    fn own_port(&self) -> u16 {
        match self.records.get(self.id.key).and_then(|held| held.record.as_ref()) {
            Some(record) if record.port != 0 => record.port,
            _ => self.id.addr.port(),
        }
    }

    /// Resets all state except the local record. Reusing foca would gossip that the old identity is
    /// down, which would evict the holder of the name.
    fn reset(&mut self, id: Id) {
        let own = self.id.key;
        self.tapped = Tapped::default();
        let rng = StdRng::from_rng(&mut self.rng);
        self.foca = swim::swim(id.clone(), &self.settings, rng, &self.tapped);
        self.id = id;
        self.since = self.wall_time();
        self.sized_for = 1;
        self.timers.clear();
        self.probes.end();
        self.exchanges.clear();
        self.joining.was_member = false;
        self.names.renew_at = None;
        let events = mem::take(&mut self.roster.events);
        self.roster = Roster::default();
        self.roster.changed = true;
        self.roster.events = events;
        let records = mem::take(&mut self.records);
        if let Some((held, record)) =
            records.get(own).and_then(|held| Some((held, held.record.clone()?)))
        {
            let key = self.id.key;
            let generation = self.id.generation;
            let digest = Digest { key, generation, ..held.digest };
            self.records.put(digest, held.bytes.clone(), record);
        }
    }

    /// Returns whether [`renew`](Self::renew) would back off.
    fn is_renewing_often(&self) -> bool {
        self.roster.active_len() > 0 && self.names.renewals.len() >= MAX_RENEWALS
    }

    /// Delays the reaction to a report of this node's death while generation changes back off, and
    /// returns whether it was delayed. Otherwise foca would stop responding until the next
    /// generation, and all other peers would confirm the death.
    pub(super) fn defers_own_death(&mut self) -> bool {
        let defers = self.is_renewing_often();
        if defers {
            self.renew();
        }
        defers
    }

    /// Starts a new generation after being declared dead or superseded. Backs off if this repeats.
    pub(super) fn renew(&mut self) {
        let now = self.clock.now();
        self.names.renewals.retain(|at| now.saturating_sub(*at) < RENEWAL_WINDOW);
        if !self.is_renewing_often() {
            if self.names.renewals.is_empty() {
                self.names.waits = 0;
            }
            self.renew_now(self.id.addr);
        } else if self.names.renew_at.is_none() {
            self.names.waits = (self.names.waits + 1).min(6);
            let pause = Duration::from_secs(1 << self.names.waits);
            self.names.renew_at = Some(now + pause);
            if let Some(times) = self.throttle.allow("lives", now) {
                let advice = match self.counters.name_conflicts {
                    0 => {
                        "check that all peers reach it at GDD_MEM_HOST and GDD_MEM_PORT, \
                          or at its port in GDD_PUBLISHED_PORTS"
                    }
                    _ => "check for a duplicate GDD_MEM_NAME",
                };
                tracing::warn!(
                    target: TARGET,
                    name = %self.id.name, advertised = %self.id.addr, times, ?pause,
                    "this node is repeatedly declared dead; {advice}"
                );
            }
        }
    }

    pub(super) fn renew_now(&mut self, addr: SocketAddr) {
        let next = self.id.generation.max(self.seen_generation).saturating_add(1);
        let generation = next.max(self.clock.unix_millis());
        let id = Id { addr, ..self.id.with_generation(generation) };
        self.names.renewals.push_back(self.clock.now());
        self.names.renew_at = None;
        self.counters.rejoins += 1;
        self.seen_generation = generation;
        self.id = id.clone();
        self.timers.clear();
        self.probes.end();
        self.tapped.lock().incarnation = 0;
        self.roster.changed = true;
        self.announce_again();
        let renewed = self.swim(|foca, outbox| {
            foca.change_identity(id, &mut *outbox)?;
            // An empty update reactivates foca with the known members.
            foca.apply_many(std::iter::empty(), true, outbox)
        });
        if let Err(error) = renewed {
            tracing::debug!(target: TARGET, %error, "couldn't start a new generation");
        }
    }
}
