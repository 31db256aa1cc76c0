//! Joining through seeds and reconnecting to lost members.
//!
//! An isolated node retries its seeds and dead members forever. A connected node also contacts them
//! occasionally, which heals partitions. The cluster-wide rate of those attempts does not grow with
//! the cluster size.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use rand::Rng;

use super::diagnose::join_problem;
use super::exchanges::RequestKind;
use super::{Clock, Core, ExchangeError, LookupId, Transport};
use crate::protocol::wire::{Purpose, Request};
use crate::{JoinFailure, MemberState, Seed};

const TARGET: &str = "doudou_rt::registry::core::join";

/// Interval between reconnection attempts (±25 %), and the maximum backoff of an isolated node.
const REJOIN: Duration = Duration::from_secs(10);

/// Initial backoff of an isolated node.
const FIRST_BACKOFF: Duration = Duration::from_millis(500);

/// Expected number of nodes that contact a lost member per interval.
const RECONNECTING_NODES: usize = 6;

/// Maximum concurrent join requests.
const PARALLEL: usize = 3;

/// Requests older than this no longer count towards [`PARALLEL`].
const SLOW: Duration = Duration::from_secs(4);

/// Maximum addresses tried per attempt while isolated. Otherwise `MAX_CONTACTS` applies.
const MAX_CONTACTS_ALONE: usize = 12;
const MAX_CONTACTS: usize = 3;

/// Maximum number of remembered address aliases.
const ALIASES: usize = 256;

/// Maximum addresses considered per seed.
const ADDRESSES: usize = 256;

/// The state of join attempts.
#[derive(Debug)]
pub(super) struct Joining {
    /// Time of the next attempt.
    pub(super) at: Duration,
    /// Consecutive attempts that found no peer.
    failures: u32,
    /// Addresses not yet contacted in this attempt. At most `left` more are contacted.
    waiting: VecDeque<SocketAddr>,
    left: usize,
    /// The hosts that are looked up in this attempt.
    look_ups: BTreeMap<LookupId, String>,
    /// The addresses of the seeds in this attempt, as opposed to those of lost members.
    seeds: BTreeSet<SocketAddr>,
    /// Maps contacted addresses to the keys of the members that responded.
    aliases: BTreeMap<SocketAddr, u64>,
    /// Whether this node has been a member under its name.
    pub(super) was_member: bool,
    /// Addresses from the snapshot file. Cleared by the first join.
    remembered: Vec<SocketAddr>,
}

impl Joining {
    pub(super) fn new(at: Duration) -> Self {
        Self {
            at,
            failures: 0,
            waiting: VecDeque::new(),
            left: 0,
            look_ups: BTreeMap::new(),
            seeds: BTreeSet::new(),
            aliases: BTreeMap::new(),
            was_member: false,
            remembered: Vec::new(),
        }
    }

    /// Records a successful join.
    pub(super) fn has_joined(&mut self) {
        self.failures = 0;
        self.was_member = true;
        self.remembered.clear();
    }

    /// Records that a member responds at `addr`, which may differ from its advertised address.
    pub(super) fn has_alias(&mut self, addr: SocketAddr, key: u64) {
        if self.aliases.len() >= ALIASES {
            self.aliases.pop_first();
        }
        self.aliases.insert(addr, key);
    }
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Starts a join attempt with seeds and lost members.
    pub(super) fn attempt(&mut self) {
        let active = self.roster.active_len();
        let is_alone = active == 0;
        self.joining.waiting.clear();
        self.joining.look_ups.clear();
        self.joining.seeds.clear();
        self.joining.left = if is_alone { MAX_CONTACTS_ALONE } else { MAX_CONTACTS };
        if is_alone || self.is_chosen(1) {
            for seed in self.settings.seeds.clone() {
                match seed.host.parse::<IpAddr>() {
                    Ok(ip) => self.consider_seed(SocketAddr::new(ip, seed.port)),
                    Err(_) => {
                        let id = LookupId(self.exchanges.next());
                        self.joining.look_ups.insert(id, seed.host.clone());
                        self.transport.look_up(id, &seed.host, seed.port);
                    }
                }
            }
        }
        if is_alone {
            for addr in self.joining.remembered.clone() {
                self.consider_seed(addr);
            }
        }
        let dead = self.roster.down().filter(|known| known.state == MemberState::Dead);
        let mut dead: Vec<_> = dead.map(|known| known.id.addr).collect();
        if is_alone || self.is_chosen(dead.len()) {
            for _ in 0..if is_alone { PARALLEL } else { 1 } {
                if !dead.is_empty() {
                    let chosen = self.below(dead.len());
                    self.consider(dead.swap_remove(chosen));
                }
            }
        }
        let pause = if is_alone { self.backoff() } else { self.around(REJOIN) };
        self.joining.at = self.clock.now() + pause;
        if is_alone {
            self.joining.failures = self.joining.failures.saturating_add(1);
        }
        self.contact();
    }

    /// Adds addresses from a previous run, which are tried with the seeds until the first join.
    pub(crate) fn remember(&mut self, addresses: Vec<SocketAddr>) {
        self.joining.remembered = addresses;
    }

    /// Decides randomly whether this node contacts one of `lost` members in this round.
    fn is_chosen(&mut self, lost: usize) -> bool {
        let active = self.roster.active_len().max(1);
        self.below(active) < lost.saturating_mul(RECONNECTING_NODES)
    }

    /// Returns an exponential backoff with jitter.
    fn backoff(&mut self) -> Duration {
        let most = (FIRST_BACKOFF * (1 << self.joining.failures.min(5))).min(REJOIN);
        most / 4 + self.jitter(most * 3 / 4)
    }

    /// Applies ±25 % of jitter.
    pub(super) fn around(&mut self, time: Duration) -> Duration {
        time * 3 / 4 + self.jitter(time / 2)
    }

    /// Handles the result of a seed lookup.
    pub(crate) fn looked_up(&mut self, id: LookupId, addresses: Result<Vec<SocketAddr>, String>) {
        let Some(host) = self.joining.look_ups.remove(&id) else { return };
        if !self.is_listening() {
            return;
        }
        match addresses {
            Ok(addresses) => {
                for address in addresses.into_iter().take(ADDRESSES) {
                    self.consider_seed(address);
                }
                self.contact();
            }
            Err(error) => {
                self.note_join_failure(JoinFailure {
                    cause: format!("seed {host} does not resolve: {error}"),
                    advice: "start that node, or check GDD_MEM_SEED",
                    is_rejection: false,
                });
                if let Some(times) = self.throttle.allow("look-up", self.clock.now()) {
                    tracing::warn!(
                        target: TARGET,
                        %host, %error, times,
                        "a seed does not resolve, retrying; check GDD_MEM_SEED"
                    );
                }
            }
        }
        self.refresh();
    }

    fn consider_seed(&mut self, addr: SocketAddr) {
        let addr = SocketAddr::new(addr.ip().to_canonical(), addr.port());
        self.joining.seeds.insert(addr);
        self.consider(addr);
    }

    /// Queues a candidate at a random position, unless it is already an active member.
    fn consider(&mut self, addr: SocketAddr) {
        // A member may have released the default seed port to another node.
        let is_there =
            |member: SocketAddr| addr.port() != Seed::PORT || member.port() == Seed::PORT;
        let is_own = addr == self.id.addr
            || (self.joining.aliases.get(&addr) == Some(&self.id.key) && is_there(self.id.addr));
        // An unresponsive address must not occupy all parallel slots.
        let is_asked = self.exchanges.is_joining(self.clock.now(), SLOW, addr);
        if is_own || is_asked || addr.port() == 0 || self.joining.waiting.contains(&addr) {
            return;
        }
        if !self.allows(addr.ip()) {
            self.note_join_failure(JoinFailure {
                cause: format!("seed {addr} is outside GDD_MEM_CIDRS_ALLOWED"),
                advice: "add its network, or check GDD_MEM_SEED",
                is_rejection: false,
            });
            if let Some(times) = self.throttle.allow("seed", self.clock.now()) {
                tracing::warn!(
                    target: TARGET, %addr, times,
                    "skipping a seed outside GDD_MEM_CIDRS_ALLOWED"
                );
            }
            return;
        }
        let alias = self.joining.aliases.get(&addr).and_then(|key| self.roster.get(*key));
        let alias = alias.filter(|known| is_there(known.id.addr));
        if alias.is_some_and(|known| known.state.is_active()) || self.roster.is_active_at(addr) {
            return;
        }
        let index = self.below(self.joining.waiting.len() + 1);
        self.joining.waiting.insert(index, addr);
    }

    /// Sends join requests to the next candidates.
    pub(super) fn contact(&mut self) {
        let now = self.clock.now();
        while self.joining.left > 0
            && self.exchanges.count(now, SLOW, |asked| *asked == RequestKind::Join) < PARALLEL
        {
            let Some(addr) = self.joining.waiting.pop_front() else { break };
            self.joining.left -= 1;
            let request = self.sync_request(Purpose::Join);
            if !self.start_exchange(addr, &request, RequestKind::Join) {
                break;
            }
        }
    }

    /// Ends the attempt after a successful join.
    pub(super) fn on_joined(&mut self) {
        self.joining.waiting.clear();
        self.joining.has_joined();
        self.attempt_after_a_while();
    }

    /// Schedules the next attempt after `pause`.
    pub(super) fn attempt_in(&mut self, pause: Duration) {
        self.joining.at = self.clock.now() + pause;
    }

    /// Schedules the next join attempt immediately, or with backoff after repeated failures.
    pub(super) fn attempt_again(&mut self) {
        let pause = if self.joining.failures > 8 { self.backoff() } else { Duration::ZERO };
        self.attempt_in(pause);
    }

    /// Schedules the next attempt at the regular interval.
    pub(super) fn attempt_after_a_while(&mut self) {
        let pause = self.around(REJOIN);
        self.attempt_in(pause);
    }

    /// Schedules the next attempt with backoff.
    pub(super) fn attempt_later(&mut self) {
        let pause = self.backoff();
        self.attempt_in(pause);
    }

    pub(super) fn join_failed(&mut self, addr: SocketAddr, error: ExchangeError) {
        self.counters.syncs_failed += 1;
        let (cause, advice) = join_problem(error, addr.port());
        if self.joining.seeds.contains(&addr) {
            self.note_join_failure(JoinFailure {
                cause: format!("seed {addr}: {cause}"),
                advice,
                is_rejection: error == ExchangeError::Broken,
            });
        }
        // Throttle each cause separately, so that one seed does not hide the problem of another.
        if self.roster.active_len() == 0
            && let Some(times) = self.throttle.allow(advice, self.clock.now())
        {
            tracing::warn!(target: TARGET, %addr, times, "couldn't join: {cause}; {advice}; retrying");
        }
        self.contact();
    }

    /// Runs extra gossip rounds so that a join spreads quickly.
    pub(super) fn spread(&mut self) {
        let rounds = (self.roster.active_len() + 1).ilog2() + 1;
        for _ in 0..rounds {
            let _ = self.swim(|foca, outbox| foca.gossip(outbox));
        }
    }

    /// Builds a push/pull request.
    pub(super) fn sync_request(&self, purpose: Purpose) -> Request {
        let mut members = Vec::new();
        let mut digests = Vec::new();
        let mut records = Vec::new();
        if purpose == Purpose::Join {
            members = self.updates();
            digests = self.digests();
            records.extend(self.records.body(self.id.key));
        }
        Request::Sync {
            from: self.hello(),
            purpose,
            known: self.known_hash(),
            members,
            digests,
            records,
        }
    }
}
