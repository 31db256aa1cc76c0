//! The membership protocol as a state machine without I/O. A driver passes in messages and calls
//! `wake` at the requested time. The same inputs and seed produce the same output.
//!
//! foca provides SWIM failure detection and gossip. This module adds joining (`join`), push/pull
//! (`sync`), node metadata (`records`, `disseminate`), name conflicts (`names`), verification of
//! deaths (`verify`) and leaving (`leave`).
//!
//! foca is not forked. All of this uses its public interface, as do the encryption and the
//! workaround for its late `TurnUndead`.

mod counters;
mod detect;
mod diagnose;
mod disseminate;
mod exchanges;
mod io;
mod join;
pub(crate) mod join_status;
mod leave;
pub(crate) mod member;
mod names;
mod probe;
mod receive;
pub(crate) mod record;
mod records;
mod roster;
pub(crate) mod settings;
mod swim;
mod sync;
#[cfg(test)]
mod tests;
mod throttle;
mod timers;
mod verify;
pub(crate) mod wire;

use std::collections::VecDeque;
use std::mem;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use foca::Timer;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use self::diagnose::{Diagnosis, Inbound};
use self::exchanges::Exchanges;
use self::join::Joining;
use self::join_status::JoinLog;
use self::leave::Leaving;
use self::names::Names;
use self::probe::{Probes, TcpPing};
use self::record::RecordError;
use self::records::Records;
use self::roster::Roster;
use self::settings::Settings;
use self::swim::{Outbox, Swim, Tapped};
use self::throttle::LogThrottle;
use self::timers::Timers;
use self::verify::Reports;
use self::wire::{Envelope, Id, Rejected};
use crate::{Event, MemberState, Members, Record, TARGET};

pub(crate) use counters::Counters;
pub(crate) use io::{Clock, ExchangeError, ExchangeId, LookupId, Transport};

/// Interval between expiry passes.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(1);

/// Time to wait for a new member's record before fetching it.
const FETCH_DELAY: Duration = Duration::from_millis(200);

/// An invalid node name, address or record.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum CoreError {
    #[error(
        "`{0}` can't be the name of a node: it must have 1 to 63 bytes without control characters"
    )]
    Name(String),
    #[error("{0} can't be advertised; set GDD_MEM_HOST to an address that peers can reach")]
    Address(SocketAddr),
    #[error(transparent)]
    Record(#[from] RecordError),
}

/// The protocol state of one node.
pub(crate) struct Core<T, C, R> {
    settings: Settings,
    transport: T,
    clock: C,
    rng: R,
    envelope: Envelope,

    id: Id,
    /// The node's first generation.
    origin: u64,
    /// The highest generation seen for this node's name.
    seen_generation: u64,
    /// Time of the node's last state change.
    since: SystemTime,
    /// The version of this node's record.
    version: u64,

    foca: Swim,
    tapped: Tapped,
    timers: Timers,
    /// The number of members that foca is configured for.
    sized_for: usize,
    /// Whether foca says that this node was declared dead.
    is_declared_dead: bool,
    /// Captures the ack for a peer that pinged over TCP.
    tcp_ping: Option<TcpPing>,

    roster: Roster,
    records: Records,
    probes: Probes,
    reports: Reports,
    inbound: Inbound,
    joining: Joining,
    join_log: JoinLog,
    names: Names,
    exchanges: Exchanges,
    leaving: Option<Leaving>,

    is_started: bool,
    sync_at: Option<Duration>,
    tick_at: Duration,
    /// Earliest time for the next direct death announcement.
    next_death_announcement: Duration,

    members: Option<Arc<Members>>,
    counters: Counters,
    throttle: LogThrottle,
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Creates a node that advertises `address`. It sends nothing before [`start`](Self::start).
    ///
    /// `rng` supplies the nonces, so outside tests it must be a securely seeded cryptographic
    /// generator.
    pub(crate) fn new(
        mut settings: Settings,
        record: Record,
        address: SocketAddr,
        transport: T,
        clock: C,
        mut rng: R,
    ) -> Result<Self, CoreError> {
        clamp_settings(&mut settings);
        let origin = clock.unix_millis();
        let now = clock.now();
        let Some(id) = Id::new(&settings.name, address, origin) else {
            // `Id::new` doesn't say which part is invalid, so try the address with a valid name.
            return Err(match Id::new("a", address, origin) {
                Some(_) => CoreError::Name(settings.name.as_ref().to_owned()),
                None => CoreError::Address(address),
            });
        };

        let tapped = Tapped::default();
        let foca = swim::swim(id.clone(), &settings, StdRng::from_rng(&mut rng), &tapped);
        let mut core = Self {
            envelope: Envelope::of(&settings),
            origin,
            seen_generation: origin,
            since: SystemTime::UNIX_EPOCH + Duration::from_millis(origin),
            version: 0,
            foca,
            tapped,
            timers: Timers::default(),
            sized_for: 1,
            is_declared_dead: false,
            tcp_ping: None,
            roster: Roster::default(),
            records: Records::default(),
            probes: Probes::default(),
            reports: Reports::default(),
            inbound: Inbound::default(),
            joining: Joining::new(now),
            join_log: JoinLog::default(),
            names: Names::default(),
            exchanges: Exchanges::default(),
            leaving: None,
            is_started: false,
            sync_at: None,
            tick_at: now + EXPIRY_INTERVAL,
            next_death_announcement: now,
            members: None,
            counters: Counters::default(),
            throttle: LogThrottle::default(),
            id,
            settings,
            transport,
            clock,
            rng,
        };
        core.set_record(record)?;
        Ok(core)
    }

    /// Starts the timers and contacts the seeds.
    pub(crate) fn start(&mut self) {
        if self.is_started || self.leaving.is_some() {
            return;
        }
        self.is_started = true;
        let now = self.clock.now();
        self.tick_at = now + EXPIRY_INTERVAL;
        self.joining.next_attempt_at = now;
        self.sync_at = self.next_sync_time();
        self.update_gauges();
        self.wake();
    }

    /// Returns the [`Clock::now`] time at which to call [`wake`](Self::wake).
    pub(crate) fn next_wake(&self) -> Option<Duration> {
        if !self.is_started {
            return None;
        }
        if let Some(leaving) = &self.leaving {
            return leaving.next();
        }

        let deadlines = [
            Some(self.tick_at),
            Some(self.joining.next_attempt_at),
            self.sync_at,
            self.names.renew_at,
            self.next_pull(),
            self.timers.next(),
            self.reports.check_at,
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Runs due timers. Deliver pending datagrams first.
    pub(crate) fn wake(&mut self) {
        if !self.is_started {
            return;
        }
        if self.leaving.is_some() {
            self.continue_leave();
            return;
        }

        let now = self.clock.now();
        self.postpone_timers_after_pause(now);
        while let Some(timer) = self.timers.pop(now) {
            self.run_timer(timer);
        }

        if self.reports.check_at.is_some_and(|at| at <= now) {
            self.check_reports();
        }
        if self.names.renew_at.is_some_and(|at| at <= now) {
            self.names.renew_at = None;
            self.renew_now(self.id.addr);
        }
        if self.joining.next_attempt_at <= now {
            self.start_join_attempt();
        }
        if self.sync_at.is_some_and(|at| at <= now) {
            self.start_sync();
        }
        self.pull();
        if self.tick_at <= now {
            self.tick_at = now + EXPIRY_INTERVAL;
            self.tick();
        }
        self.update_gauges();
    }

    /// Postpones foca's timers if they are so late that the process must have been paused, so that
    /// unread acks cause no false suspicions.
    fn postpone_timers_after_pause(&mut self, now: Duration) {
        let Some(due) = self.timers.next() else { return };
        let lateness = now.saturating_sub(due);
        if lateness > self.settings.timing.probe_interval / 2 {
            self.timers.shift(lateness);
        }
    }

    /// Changes the advertised address, starts a new generation and schedules a join. Does nothing
    /// if the address is unchanged or can't be advertised, or if the node is leaving.
    pub(crate) fn set_address(&mut self, address: SocketAddr) {
        // `Id::new` validates the address and brings it into its canonical form.
        let Some(Id { addr, .. }) = Id::new(&self.id.name, address, 0) else { return };
        if addr == self.id.addr || self.leaving.is_some() {
            return;
        }

        tracing::info!(
            target: TARGET, from = %self.id.addr, to = %addr,
            "the address of this node has changed"
        );
        self.renew_now(addr);
        self.schedule_join(Duration::ZERO);
        self.update_gauges();
    }

    /// Returns the member list. The same `Arc` is returned until the list changes.
    pub(crate) fn members(&mut self) -> Arc<Members> {
        if mem::take(&mut self.roster.changed) {
            self.members = None;
        }
        if let Some(members) = &self.members {
            return members.clone();
        }
        let members = Arc::new(Members { all: self.list_members(), this: self.id.name.clone() });
        self.members = Some(members.clone());
        members
    }

    /// Returns this node, its active peers and those that recently died or left, sorted by name.
    fn list_members(&self) -> Vec<crate::Member> {
        let now = self.clock.now();
        let dead_timeout = self.settings.timing.dead_timeout;
        let listed_peers = self.roster.iter().filter(|peer| {
            peer.state.is_active() || now.saturating_sub(peer.since_now) < dead_timeout
        });
        let others = listed_peers.map(|peer| crate::Member {
            name: peer.id.name.clone(),
            address: peer.id.addr,
            generation: peer.id.generation,
            state: peer.state,
            since: peer.since,
            record: self.record_of(peer),
        });
        let this_node = crate::Member {
            name: self.id.name.clone(),
            address: self.id.addr,
            generation: self.id.generation,
            state: if self.leaving.is_some() { MemberState::Left } else { MemberState::Alive },
            since: self.since,
            record: self.records.get(self.id.key).and_then(|held| held.record.clone()),
        };

        let mut all: Vec<_> = others.chain([this_node]).collect();
        all.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        all
    }

    /// Takes the events since the previous call.
    pub(crate) fn take_events(&mut self) -> Vec<Event> {
        mem::take(&mut self.roster.events).into()
    }

    pub(crate) fn counters(&self) -> &Counters {
        &self.counters
    }

    pub(crate) fn transport(&mut self) -> &mut T {
        &mut self.transport
    }

    /// Removes expired state.
    fn tick(&mut self) {
        let now = self.clock.now();
        self.expire_exchanges();
        self.names.forget(now);
        self.expire_members(now);

        let roster = &self.roster;
        let own_key = self.id.key;
        self.records.forget(now, |key| key == own_key || roster.get(key).is_some());
    }

    /// Removes members that died or left: first from the published list, and later from the roster.
    fn expire_members(&mut self, now: Duration) {
        let timing = &self.settings.timing;
        let listed_for = timing.dead_timeout;
        let dead_kept_for = swim::dead_retention(timing);
        // Keep a departed member while peers may still mention it.
        let left_kept_for = listed_for.max(timing.sync_interval * 3);
        let is_crowded = self.roster.down_len() > 1024.max(2 * self.roster.active_len());

        let mut expired = Vec::new();
        for peer in self.roster.down() {
            let age = now.saturating_sub(peer.since_now);
            if age >= listed_for && age < listed_for + EXPIRY_INTERVAL * 2 {
                // Invalidate the cached list, which still shows this member.
                self.members = None;
            }

            let has_expired = match peer.state {
                MemberState::Left => age >= left_kept_for,
                _ => age >= dead_kept_for || (is_crowded && age >= listed_for),
            };
            if has_expired {
                expired.push(peer.id.clone());
            }
        }

        for id in expired {
            self.forget(id);
        }
    }

    /// Removes a member that is down from foca and from the roster, with its record.
    fn forget(&mut self, id: Id) {
        let key = id.key;
        // foca only removes members that are down.
        let _ = self.swim(|foca, outbox| foca.handle_timer(Timer::RemoveDown(id), outbox));
        self.roster.remove(key);
        if self.roster.get(key).is_none() {
            self.records.remove(key);
        }
    }

    /// Evicts the member that has been down longest. Returns whether one was evicted.
    fn forget_oldest(&mut self) -> bool {
        let Some(oldest) = self.roster.down().min_by_key(|peer| peer.since_now) else {
            return false;
        };
        let id = oldest.id.clone();
        let key = id.key;
        let outbox = Outbox { actions: VecDeque::new(), tapped: self.tapped.clone() };
        // This timer produces no actions.
        let _ = self.foca.handle_timer(Timer::RemoveDown(id), outbox);
        self.roster.remove(key);
        self.records.remove(key);
        self.roster.get(key).is_none()
    }

    /// Updates the metrics that show the current state, as opposed to counting events.
    fn update_gauges(&mut self) {
        self.counters.backlog_updates = self.foca.updates_backlog() as u64;
        self.counters.backlog_news = self.foca.custom_broadcast_backlog() as u64;
        self.counters.records_pending = self.records.pending() as u64;
        self.counters.health_score = self.probes.score().into();
        self.counters.view_hash = self.roster.view().wrapping_add(roster::fingerprint(&self.id));
    }

    /// Returns whether input is handled. A leaving node ignores it, or it would refute its own
    /// leave.
    fn is_listening(&self) -> bool {
        self.is_started && self.leaving.is_none()
    }

    /// Returns whether `ip` is in the networks of `GDD_MEM_CIDRS_ALLOWED`.
    fn allows(&self, ip: IpAddr) -> bool {
        self.settings.allowed.allows(ip)
    }

    /// Returns whether the active members, including this node, have reached the member limit.
    fn is_full(&self) -> bool {
        self.roster.active_len() + 1 >= self.settings.max_members
    }

    /// Counts a rejected message and logs a throttled warning.
    fn reject(&mut self, why: Rejected, from: SocketAddr) {
        self.counters.reject(why);
        let Some(times) = self.throttle.allow(why.as_str(), self.clock.now()) else { return };
        let Diagnosis { cause, advice } = self.diagnose_rejection(why);
        tracing::warn!(
            target: TARGET, %from, reason = why.as_str(), times,
            "rejected a message: {cause}; {advice}"
        );
    }

    fn wall_time(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_millis(self.clock.unix_millis())
    }

    /// Returns a random number below `end`.
    fn random_below(&mut self, end: usize) -> usize {
        (self.rng.next_u64() % (end as u64).max(1)) as usize
    }

    /// Returns a random duration below `limit`.
    fn jitter(&mut self, limit: Duration) -> Duration {
        // 24 random bits, as a fraction from 0 to just below 1.
        let fraction = (self.rng.next_u32() >> 8) as f64 / f64::from(1 << 24);
        limit.mul_f64(fraction)
    }

    /// Applies ±25 % of jitter.
    fn with_jitter(&mut self, time: Duration) -> Duration {
        time * 3 / 4 + self.jitter(time / 2)
    }

    fn random_active_peer(&mut self) -> Option<Id> {
        let count = self.roster.active_len();
        let index = self.random_below(count);
        self.roster.active().nth(index).map(|peer| peer.id.clone())
    }
}

/// Clamps the settings to usable ranges.
fn clamp_settings(settings: &mut Settings) {
    let timing = &mut settings.timing;
    timing.probe_interval = timing.probe_interval.max(Duration::from_millis(10));
    if timing.probe_timeout.is_zero() || timing.probe_timeout >= timing.probe_interval {
        timing.probe_timeout = timing.probe_interval / 2;
    }
    settings.max_members = settings.max_members.max(2);
}
