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
use super::exchanges::{RequestKind, Rival};
use super::roster::Roster;
use super::swim::{self, Tapped};
use super::{Clock, Core, Transport};
use crate::protocol::wire::{Answer, Digest, Hello, Id, NAME_MAX, Request, Verdict, gossip};
use crate::{Event, EventKind, JoinFailure, OnConflict, TARGET};

/// Time for which the result of a liveness check of a name's holder stays valid.
const CHECK_LIFETIME: Duration = Duration::from_secs(10);

/// Maximum concurrent liveness checks of the holders of contested names.
const MAX_CHECKS: usize = 256;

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
    /// Liveness checks by the key of the contested name.
    checks: BTreeMap<u64, Check>,
    /// Earliest time for this node's next claim to its name.
    next_claim: Duration,
    /// Times of this node's generation changes in the last minute.
    renewals: VecDeque<Duration>,
    /// Number of consecutive delayed generation changes.
    delayed_renewals: u32,
    /// Time of the delayed generation change, if one is pending.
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
    /// `None` until a request succeeds or fails.
    result: Option<CheckResult>,
}

/// The result of contacting a name's holder: no response, or the identity that responded.
#[derive(Debug)]
enum CheckResult {
    Silent,
    Responded(Id),
}

impl Names {
    /// Removes the checks and generation changes that have expired.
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
        let Some(check) = check else {
            if self.names.checks.len() < MAX_CHECKS {
                self.ask_holder(holder, now, now);
            }
            return Verdict::Wait;
        };

        let began = check.began;
        match &check.result {
            // The claimant may be the holder itself with a new address.
            Some(CheckResult::Responded(responder))
                if responder.key == holder.key && responder.addr != claimant.addr =>
            {
                self.note_conflict(claimant, holder);
                Verdict::Taken
            }
            Some(_) => Verdict::Welcome,
            None if now >= began + timeout => Verdict::Welcome,
            None => {
                let is_retry_due = now >= check.asked + timeout / 3;
                if is_retry_due {
                    self.ask_holder(holder, began, now);
                }
                Verdict::Wait
            }
        }
    }

    /// Asks the node at the holder's address for its identity. `began` is the time of the check's
    /// first request.
    fn ask_holder(&mut self, holder: &Id, began: Duration, now: Duration) {
        if self.start_exchange(holder.addr, &Request::Who, RequestKind::Holder(holder.clone())) {
            let check = Check { holder: holder.clone(), began, asked: now, result: None };
            self.names.checks.insert(holder.key, check);
        }
    }

    /// Records the identity that responded at the holder's address.
    pub(super) fn holder_answered(&mut self, holder: &Id, responder: Id) {
        self.record_check_result(holder, CheckResult::Responded(responder));
    }

    /// Records that no member responded at the holder's address.
    pub(super) fn holder_silent(&mut self, holder: &Id) {
        self.record_check_result(holder, CheckResult::Silent);
    }

    fn record_check_result(&mut self, holder: &Id, result: CheckResult) {
        let Some(check) = self.names.checks.get_mut(&holder.key) else { return };
        if check.holder != *holder {
            return;
        }
        // One response outweighs any failed requests.
        if check.result.is_none() || matches!(result, CheckResult::Responded(_)) {
            check.result = Some(result);
        }
    }

    /// Returns whether packets from this node are accepted. They are rejected while another live
    /// address holds its name.
    pub(super) fn accepts(&mut self, id: &Id) -> bool {
        let Some(holder) = self.roster.get_active(id.key) else { return true };
        let would_displace_holder = holder.id.addr != id.addr && id.win_addr_conflict(&holder.id);
        if !would_displace_holder {
            return true;
        }
        let holder = holder.id.clone();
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
    pub(super) fn on_name_taken(&mut self, reporter: Option<&Id>, holder: Option<Id>) {
        let holder =
            holder.filter(|holder| holder.key == self.id.key && holder.addr != self.id.addr);
        let Some(holder) = holder else {
            self.go_passive(None);
            return;
        };

        if self.joining.was_member {
            // Both nodes were members, in different partitions. If the holder itself reported the
            // conflict, it is possible that no other peer accepts that holder.
            let is_accepted = reporter != Some(&holder);
            self.claim(Rival { id: holder, is_accepted });
        } else {
            self.go_passive(Some(holder.addr));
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
            return;
        }

        // The superseded node claims the name. Either may claim if they keep replacing each other.
        let has_renewed_recently = !self.names.renewals.is_empty();
        if is_later || has_renewed_recently {
            self.claim(Rival { id: rival.clone(), is_accepted: true });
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

    /// Asks a rival to give up this node's name, at most once per [`CLAIM_INTERVAL`].
    fn claim(&mut self, rival: Rival) {
        let now = self.clock.now();
        if now >= self.names.next_claim {
            self.names.next_claim = now + CLAIM_INTERVAL;
            let request = Request::Claim { from: self.hello() };
            self.start_exchange(rival.id.addr, &request, RequestKind::Claim(rival));
        }
    }

    /// Responds to a claim on this node's name.
    pub(super) fn answer_claim(&mut self, claimant: &Hello) -> Answer {
        let this_node = self.hello();
        let is_conflict =
            claimant.id.key == this_node.id.key && claimant.id.addr != this_node.id.addr;
        if !is_conflict {
            return Answer::Who { from: this_node };
        }

        self.seen_generation = self.seen_generation.max(claimant.id.generation);
        // The older process keeps the name. The lower address breaks a tie.
        let yields = (this_node.origin, this_node.id.addr) > (claimant.origin, claimant.id.addr);
        if yields {
            self.go_passive(Some(claimant.id.addr));
        } else {
            self.note_conflict(&claimant.id, &this_node.id);
        }
        Answer::Claimed { from: this_node, yields }
    }

    /// Handles the response to this node's claim to its name.
    pub(super) fn claim_answered(&mut self, rival: &Rival, answer: &Answer) {
        match answer {
            Answer::Claimed { from, yields: true } if from.id.key == self.id.key => {
                self.note_conflict(&rival.id, &self.id.clone());
                if rival.is_accepted {
                    self.seen_generation = self.seen_generation.max(from.id.generation);
                    self.supersede(&rival.id);
                }
            }
            Answer::Claimed { from, yields: false } if from.id.key == self.id.key => {
                self.go_passive(Some(rival.id.addr));
            }
            _ => self.claim_failed(rival),
        }
    }

    /// Handles a claim that reached no node with this name.
    pub(super) fn claim_failed(&mut self, rival: &Rival) {
        if rival.is_accepted {
            self.supersede(&rival.id);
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
        let mut id = if may_rename { self.renamed() } else { self.id.clone() };
        // A new generation ignores packets addressed to the old one.
        id.generation = id.generation.max(self.id.generation.saturating_add(1));
        self.log_lost_name(holder, &id);

        let was_member = self.joining.was_member;
        self.reset(id);
        self.roster.push_event(event);
        if may_rename {
            self.retry_join();
            return;
        }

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

    /// Logs, at a limited rate, that this node has lost its current name to `holder`.
    fn log_lost_name(&mut self, holder: Option<SocketAddr>, new_id: &Id) {
        let Some(times) = self.throttle.allow("own-name", self.clock.now()) else { return };
        let name = &self.id.name;
        let holder = holder.map_or_default(|holder| holder.to_string());
        match self.settings.on_conflict {
            OnConflict::Suffix if self.settings.has_default_name => {
                tracing::info!(
                    target: TARGET, %name, %holder, new = %new_id.name,
                    "another node has the host's name; adding a suffix"
                );
            }
            OnConflict::Suffix => {
                tracing::warn!(
                    target: TARGET, %name, %holder, new = %new_id.name,
                    "the node name is taken; adding a suffix"
                );
            }
            OnConflict::Fail => {
                tracing::warn!(
                    target: TARGET,
                    %name, %holder, times,
                    "the node name is taken, so this node cannot join; change GDD_MEM_NAME"
                );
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

        // Shorten the name so that the suffix fits.
        let name = &self.settings.name;
        let mut end = name.len().min(NAME_MAX - suffix.len());
        while !name.is_char_boundary(end) {
            end -= 1;
        }
        let name = format!("{}{suffix}", name.get(..end).unwrap_or_default());

        // The generations of the old name do not apply to the new one.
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
        let old_key = self.id.key;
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

        // The driver has yet to take the queued events.
        let events = mem::take(&mut self.roster.events);
        self.roster = Roster::default();
        self.roster.changed = true;
        self.roster.events = events;

        let old_records = mem::take(&mut self.records);
        if let Some(held) = old_records.get(old_key)
            && let Some(record) = &held.record
        {
            let digest = Digest { key: self.id.key, generation: self.id.generation, ..held.digest };
            self.records.put(digest, held.bytes.clone(), record.clone());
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
        if self.is_renewing_often() {
            self.renew_later(now);
            return;
        }

        if self.names.renewals.is_empty() {
            self.names.delayed_renewals = 0;
        }
        self.renew_now(self.id.addr);
    }

    /// Schedules a generation change, unless one is pending. The pause doubles with each delayed
    /// change, from 2 s to 64 s.
    fn renew_later(&mut self, now: Duration) {
        if self.names.renew_at.is_some() {
            return;
        }
        self.names.delayed_renewals = (self.names.delayed_renewals + 1).min(6);
        let pause = Duration::from_secs(1 << self.names.delayed_renewals);
        self.names.renew_at = Some(now + pause);

        let Some(times) = self.throttle.allow("lives", now) else { return };
        let advice = if self.counters.name_conflicts == 0 {
            "check that all peers reach it at GDD_MEM_HOST and GDD_MEM_PORT, \
             or at its port in GDD_PUBLISHED_PORTS"
        } else {
            "check for a duplicate GDD_MEM_NAME"
        };
        tracing::warn!(
            target: TARGET,
            name = %self.id.name, advertised = %self.id.addr, times, ?pause,
            "this node is repeatedly declared dead; {advice}"
        );
    }

    /// Starts a new generation at `addr`, above every generation seen for this node's name.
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
