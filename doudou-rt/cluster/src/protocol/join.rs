//! Joining through seeds and reconnecting to lost members.
//!
//! An isolated node retries its seeds and dead members forever. A connected node also contacts them
//! occasionally, which heals partitions. The cluster-wide rate of those attempts does not grow with
//! the cluster size.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use doudou_text::backoff;
use rand::Rng;

use super::diagnose::join_problem;
use super::exchanges::RequestKind;
use super::{Clock, Core, ExchangeError, LookupId, Transport};
use crate::protocol::wire::Purpose;
use crate::{JoinFailure, MemberState, Seed, TARGET};

/// Interval between reconnection attempts (±25 %), and the maximum backoff of an isolated node.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(10);

/// Initial backoff of an isolated node.
const FIRST_BACKOFF: Duration = Duration::from_millis(500);

/// Number of failed attempts beyond which [`Core::retry_join`] backs off.
const MAX_IMMEDIATE_RETRIES: u32 = 8;

/// Expected number of nodes that contact a lost member per interval.
const RECONNECTING_NODES: usize = 6;

/// Maximum concurrent join requests.
const MAX_PARALLEL_JOINS: usize = 3;

/// Requests older than this no longer count towards [`MAX_PARALLEL_JOINS`].
const SLOW_JOIN_THRESHOLD: Duration = Duration::from_secs(4);

/// Maximum addresses tried per attempt while isolated. Otherwise `MAX_CONTACTS` applies.
const MAX_CONTACTS_ALONE: usize = 12;
const MAX_CONTACTS: usize = 3;

/// Maximum number of remembered address aliases.
const MAX_ALIASES: usize = 256;

/// Maximum addresses considered per seed.
const MAX_ADDRESSES_PER_SEED: usize = 256;

/// The state of join attempts.
#[derive(Debug)]
pub(super) struct Joining {
    pub(super) next_attempt_at: Duration,
    /// Consecutive attempts that found no peer.
    failures: u32,
    /// Addresses not yet contacted in this attempt.
    candidates: VecDeque<SocketAddr>,
    /// Number of candidates that this attempt may still contact.
    contacts_left: usize,
    /// The hosts that are looked up in this attempt.
    look_ups: BTreeMap<LookupId, String>,
    /// Whether a lookup of this attempt has failed.
    has_unresolved_seed: bool,
    /// The addresses of the seeds in this attempt, as opposed to those of lost members.
    seeds: BTreeSet<SocketAddr>,
    /// Those of `seeds` that the settings name, as opposed to the snapshot file.
    configured: Vec<SocketAddr>,
    /// Maps contacted addresses to the keys of the members that responded.
    aliases: BTreeMap<SocketAddr, u64>,
    /// Whether this node has been a member under its name.
    pub(super) was_member: bool,
    /// Addresses from the snapshot file. Cleared by the first join.
    snapshot_peers: Vec<SocketAddr>,
}

impl Joining {
    pub(super) fn new(first_attempt_at: Duration) -> Self {
        Self {
            next_attempt_at: first_attempt_at,
            failures: 0,
            candidates: VecDeque::new(),
            contacts_left: 0,
            look_ups: BTreeMap::new(),
            has_unresolved_seed: false,
            seeds: BTreeSet::new(),
            configured: Vec::new(),
            aliases: BTreeMap::new(),
            was_member: false,
            snapshot_peers: Vec::new(),
        }
    }

    /// Records a successful join.
    pub(super) fn record_join(&mut self) {
        self.failures = 0;
        self.was_member = true;
        self.snapshot_peers.clear();
    }

    /// Records that a member responds at `addr`, which may differ from its advertised address.
    /// Later attempts skip `addr` while that member is active.
    pub(super) fn record_alias(&mut self, addr: SocketAddr, key: u64) {
        if self.aliases.len() >= MAX_ALIASES {
            self.aliases.pop_first();
        }
        self.aliases.insert(addr, key);
    }
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Starts a join attempt with seeds and lost members, and schedules the next one.
    pub(super) fn start_join_attempt(&mut self) {
        let is_alone = self.roster.active_len() == 0;
        self.joining.candidates.clear();
        self.joining.look_ups.clear();
        self.joining.has_unresolved_seed = false;
        self.joining.seeds.clear();
        self.joining.configured.clear();

        if is_alone {
            self.prepare_isolated_attempt();
        } else {
            self.prepare_reconnection_attempt();
        }
        self.contact_candidates();
    }

    /// Queues the candidates of a node without peers: all seeds, the peers of its previous run, and
    /// a few dead members.
    fn prepare_isolated_attempt(&mut self) {
        self.joining.contacts_left = MAX_CONTACTS_ALONE;
        self.queue_configured_seeds();
        for addr in self.joining.snapshot_peers.clone() {
            self.queue_seed(addr);
        }
        self.queue_random(self.dead_addresses(), MAX_PARALLEL_JOINS);

        // The attempt counts as failed until a join resets the count.
        self.schedule_join_with_backoff();
        self.joining.failures = self.joining.failures.saturating_add(1);
    }

    /// Queues the candidates of a node that has peers. Seeds and dead members may belong to another
    /// partition, but only a few nodes of the cluster need to contact them.
    fn prepare_reconnection_attempt(&mut self) {
        self.joining.contacts_left = MAX_CONTACTS;
        // All seeds together count as one lost member.
        if self.is_chosen_to_reconnect(1) {
            self.queue_configured_seeds();
        }

        let dead = self.dead_addresses();
        if self.is_chosen_to_reconnect(dead.len()) {
            self.queue_random(dead, 1);
        }

        self.schedule_regular_join();
    }

    /// Adds addresses from a previous run, which are tried with the seeds until the first join.
    pub(crate) fn set_snapshot_peers(&mut self, addresses: Vec<SocketAddr>) {
        self.joining.snapshot_peers = addresses;
    }

    /// Decides randomly whether this node contacts one of `lost` members in this round.
    ///
    /// The probability falls as the cluster grows, so that about [`RECONNECTING_NODES`] nodes
    /// contact each lost member.
    fn is_chosen_to_reconnect(&mut self, lost: usize) -> bool {
        let active = self.roster.active_len().max(1);
        self.random_below(active) < lost.saturating_mul(RECONNECTING_NODES)
    }

    /// Returns the addresses of the members that died, without those that left gracefully.
    fn dead_addresses(&self) -> Vec<SocketAddr> {
        self.roster
            .down()
            .filter(|peer| peer.state == MemberState::Dead)
            .map(|peer| peer.id.addr)
            .collect()
    }

    /// Queues up to `count` randomly chosen `addresses`.
    fn queue_random(&mut self, mut addresses: Vec<SocketAddr>, count: usize) {
        for _ in 0..count {
            if addresses.is_empty() {
                break;
            }
            let index = self.random_below(addresses.len());
            self.queue_candidate(addresses.swap_remove(index));
        }
    }

    /// Queues the seeds that are IP addresses, and starts a DNS lookup for each of the others.
    /// [`looked_up`](Self::looked_up) queues those later.
    fn queue_configured_seeds(&mut self) {
        for seed in self.settings.seeds.clone() {
            match seed.host.parse::<IpAddr>() {
                Ok(ip) => self.queue_configured_seed(SocketAddr::new(ip, seed.port)),
                Err(_) => {
                    let id = LookupId(self.exchanges.next_id());
                    self.joining.look_ups.insert(id, seed.host.clone());
                    self.transport.look_up(id, &seed.host, seed.port);
                }
            }
        }
    }

    /// Handles the result of a seed lookup. The lookups of earlier attempts are ignored.
    pub(crate) fn looked_up(&mut self, id: LookupId, addresses: Result<Vec<SocketAddr>, String>) {
        let Some(host) = self.joining.look_ups.remove(&id) else { return };
        if !self.is_listening() {
            return;
        }

        match addresses {
            Ok(addresses) => {
                for address in addresses.into_iter().take(MAX_ADDRESSES_PER_SEED) {
                    self.queue_configured_seed(address);
                }
                self.contact_candidates();
            }
            Err(error) => {
                self.joining.has_unresolved_seed = true;
                self.report_unresolved_seed(&host, &error);
            }
        }
        self.update_gauges();
    }

    /// Reports a failed lookup in the join status and, at a limited rate, in the log.
    fn report_unresolved_seed(&mut self, host: &str, error: &str) {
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

    fn queue_configured_seed(&mut self, addr: SocketAddr) {
        self.joining.configured.push(canonical(addr));
        self.queue_seed(addr);
    }

    /// Queues a candidate and marks it as a seed, so that a failure to reach it appears in the join
    /// status.
    fn queue_seed(&mut self, addr: SocketAddr) {
        let addr = canonical(addr);
        self.joining.seeds.insert(addr);
        self.queue_candidate(addr);
    }

    /// Queues a candidate at a random position, unless it is unusable, already being tried, or the
    /// address of this node or of an active member.
    fn queue_candidate(&mut self, addr: SocketAddr) {
        if self.is_own_address(addr) || addr.port() == 0 {
            return;
        }

        // An unresponsive address must not occupy all parallel slots.
        let is_pending =
            self.exchanges.has_recent_join(self.clock.now(), SLOW_JOIN_THRESHOLD, addr);
        if is_pending || self.joining.candidates.contains(&addr) {
            return;
        }

        if !self.allows(addr.ip()) {
            self.report_disallowed_seed(addr);
            return;
        }
        if self.is_alias_of_active_peer(addr) || self.roster.is_active_at(addr) {
            return;
        }

        let index = self.random_below(self.joining.candidates.len() + 1);
        self.joining.candidates.insert(index, addr);
    }

    /// Returns whether this attempt has shown that every seed is this node.
    pub(super) fn is_own_only_seed(&self) -> bool {
        let Joining { look_ups, has_unresolved_seed, configured, .. } = &self.joining;
        let knows_all_seeds = look_ups.is_empty() && !has_unresolved_seed && !configured.is_empty();
        knows_all_seeds && configured.iter().all(|seed| self.is_own_address(*seed))
    }

    /// Returns whether `addr` is this node's advertised address, or an alias of it.
    fn is_own_address(&self, addr: SocketAddr) -> bool {
        if addr == self.id.addr {
            return true;
        }
        self.joining.aliases.get(&addr) == Some(&self.id.key)
            && is_alias_current(addr, self.id.addr)
    }

    /// Returns whether an active peer has responded at `addr` before, and should still be there.
    fn is_alias_of_active_peer(&self, addr: SocketAddr) -> bool {
        let Some(key) = self.joining.aliases.get(&addr) else { return false };
        let Some(peer) = self.roster.get(*key) else { return false };
        is_alias_current(addr, peer.id.addr) && peer.state.is_active()
    }

    /// Reports an address outside the allowed networks in the join status and, at a limited rate,
    /// in the log.
    fn report_disallowed_seed(&mut self, addr: SocketAddr) {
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
    }

    /// Sends join requests to the next candidates, within the limits of this attempt and of
    /// concurrent requests.
    pub(super) fn contact_candidates(&mut self) {
        let now = self.clock.now();
        let is_join = |kind: &RequestKind| *kind == RequestKind::Join;
        while self.joining.contacts_left > 0
            && self.exchanges.count_recent(now, SLOW_JOIN_THRESHOLD, is_join) < MAX_PARALLEL_JOINS
        {
            let Some(addr) = self.joining.candidates.pop_front() else { break };
            self.joining.contacts_left -= 1;

            let request = self.sync_request(Purpose::Join);
            if !self.start_exchange(addr, &request, RequestKind::Join) {
                break;
            }
        }
    }

    /// Ends the attempt after a successful join.
    pub(super) fn on_joined(&mut self) {
        self.joining.candidates.clear();
        self.joining.record_join();
        self.schedule_regular_join();
    }

    /// Reports a join request that got no valid response, and contacts the next candidates.
    pub(super) fn on_join_failed(&mut self, addr: SocketAddr, error: ExchangeError) {
        self.counters.syncs_failed += 1;
        let (cause, advice) = join_problem(error, addr.port());
        if self.joining.seeds.contains(&addr) {
            self.note_join_failure(JoinFailure {
                cause: format!("seed {addr}: {cause}"),
                advice,
                // A peer with another key or cluster label closes the connection.
                is_rejection: error == ExchangeError::Broken,
            });
        }

        // Throttle each cause separately, so that one seed does not hide the problem of another.
        if self.roster.active_len() == 0
            && let Some(times) = self.throttle.allow(advice, self.clock.now())
        {
            tracing::warn!(target: TARGET, %addr, times, "couldn't join: {cause}; {advice}; retrying");
        }

        self.contact_candidates();
    }

    /// Schedules the next attempt after `delay`.
    pub(super) fn schedule_join(&mut self, delay: Duration) {
        self.joining.next_attempt_at = self.clock.now() + delay;
    }

    /// Schedules the next attempt immediately, or with backoff after repeated failures.
    pub(super) fn retry_join(&mut self) {
        if self.joining.failures > MAX_IMMEDIATE_RETRIES {
            self.schedule_join_with_backoff();
        } else {
            self.schedule_join(Duration::ZERO);
        }
    }

    /// Schedules the next attempt at the regular interval.
    pub(super) fn schedule_regular_join(&mut self) {
        let delay = self.with_jitter(RECONNECT_INTERVAL);
        self.schedule_join(delay);
    }

    /// Schedules the next attempt with exponential backoff. The delay is a random 25 % to 100 % of
    /// a limit that doubles with each failed attempt.
    pub(super) fn schedule_join_with_backoff(&mut self) {
        let limit = backoff::exponential(FIRST_BACKOFF, self.joining.failures, RECONNECT_INTERVAL);
        // The jitter comes from the node's own generator, which a simulation seeds.
        let delay = limit / 4 + self.jitter(limit * 3 / 4);
        self.schedule_join(delay);
    }

    /// Runs extra gossip rounds so that a join spreads quickly. Their number grows with the
    /// logarithm of the cluster size.
    pub(super) fn gossip_join(&mut self) {
        let members = self.roster.active_len() + 1;
        let rounds = members.ilog2() + 1;
        for _ in 0..rounds {
            let _ = self.swim(|foca, outbox| foca.gossip(outbox));
        }
    }
}

/// Returns whether a member that responded at `alias`, and now advertises `advertised`, should
/// still be there. It may have released the default seed port to another node.
fn is_alias_current(alias: SocketAddr, advertised: SocketAddr) -> bool {
    alias.port() != Seed::PORT || advertised.port() == Seed::PORT
}

/// Returns an address as members advertise it: one of IPv4 isn't mapped to IPv6.
fn canonical(addr: SocketAddr) -> SocketAddr {
    SocketAddr::new(addr.ip().to_canonical(), addr.port())
}
