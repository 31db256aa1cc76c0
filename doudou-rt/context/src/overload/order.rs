//! Decides which waiter gets a permit, and which is shed. It has no clock and does no I/O.
//!
//! Each flow has a lane, and a free permit goes to the lane that holds the fewest. As in `CoDel`, a
//! queue is overloaded only if it stays long. It must also still grow, which neither a burst nor a
//! fixed number of patient callers makes it do. A lane that is overloaded keeps only its newest
//! waiters. The others are shed, or else served last.
//!
//! A request that has already used a connection and needs another goes before new requests of its
//! method. Queries without a tenant don't earn this priority for a tenant's queries. Otherwise the
//! query for authentication would give priority to every request of a busy tenant.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::abandoned::{Barrier, Barriers};
use super::backlog::Backlog;
use super::ticket::Flow;

/// The wait from which a lane of a growing queue is overloaded.
const OVERLOAD_THRESHOLD: Duration = Duration::from_secs(1);
/// The longest wait in an overloaded lane.
pub(super) const TARGET_WAIT: Duration = Duration::from_millis(250);
/// The longest wait of a request that can be shed.
pub(super) const MAX_SHEDDABLE_WAIT: Duration = Duration::from_secs(5);
/// The time for which a queue counts as growing, and from which holding a permit counts as slow.
pub(super) const OBSERVATION_INTERVAL: Duration = Duration::from_millis(500);
/// The time that the server may take to notice a disconnect.
const DISCONNECT_DETECTION_TIME: Duration = Duration::from_millis(250);
/// The number of waiters beyond the number of permits that chance can explain.
const RANDOM_VARIATION: usize = 8;
/// The most statements per request that an estimate assumes. One import says little about others.
const MAX_STATEMENTS: f64 = 8.0;
/// The number of lanes from which further tenants share the lane of their method.
const MAX_LANES: usize = 128;
/// Once the queue has stopped growing, the overtaken waiters get one in this many permits.
const LATE_SHARE: u64 = 4;
/// The number of times that the time limit of an overtaken waiter starts again.
const MAX_EXTENSIONS: u8 = 3;

// The lists of a lane: work that has begun, new requests, and those that were overtaken.
const STARTED: usize = 0;
const FRESH: usize = 1;
const LATE: usize = 2;

/// A request for a permit.
#[derive(Clone, Copy)]
pub(super) struct Claim {
    pub(super) flow: Flow,
    /// Whether the work has begun, so that it precedes the new requests of its flow.
    pub(super) is_started: bool,
    pub(super) may_shed: bool,
    /// Whether it counts toward the [`Backlog`] of its method.
    pub(super) is_counted: bool,
    /// Whether its request may have very many others, so that it takes turns with new requests.
    pub(super) is_bulk: bool,
    /// Whether its request has had no permit yet.
    pub(super) is_first: bool,
    pub(super) deadline: Option<Instant>,
}

/// The end of a wait.
pub(super) enum Decision {
    /// Holds the id of the permit.
    Granted(u64),
    Shed,
    TimedOut,
}

struct Waiter<T> {
    id: u64,
    claim: Claim,
    since: Instant,
    /// The lane's number of grants at which it would be next in the order of arrival.
    due: u64,
    extensions: u8,
    /// Whether it still has the short time limit of a request that can be shed.
    is_promoted: bool,
    reply: T,
}

struct Lane<T> {
    flow: Flow,
    /// The waiters, at [`STARTED`], [`FRESH`] and [`LATE`]. Each list is sorted by id.
    lists: [VecDeque<Waiter<T>>; 3],
    /// The number of waiters that were served.
    grants: u64,
    /// The number of claims that counted toward the backlog.
    counted_claims: u32,
    /// The number of counted claims that were the first of their request.
    first_claims: u32,
    /// The time for which it has held permits, on the scale of [`Order::clock`].
    used: Duration,
    /// The time for which its method has lately held permits, beyond that of the other methods.
    lead: Duration,
    /// The moving average of the time for which it holds a permit.
    hold: Duration,
    created_at: Instant,
    /// The last time that a new request got a permit.
    admitted_at: Instant,
    /// The last time that a wait was too long.
    cut_at: Option<Instant>,
}

/// A permit that is in use.
struct Hold {
    id: u64,
    flow: Flow,
    since: Instant,
}

/// The place of a waiter in an [`Order`].
#[derive(Clone, Copy)]
struct Location {
    /// The index in [`Order::lanes`].
    lane: usize,
    /// [`STARTED`], [`FRESH`] or [`LATE`].
    list: usize,
    /// The index in that list.
    position: usize,
}

/// The priority of a lane's next waiter. The lowest rank is served first. The fields are compared
/// in this order, and `false` is lower than `true`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Whether the waiter was overtaken, and the queue still grows.
    is_deferred: bool,
    /// The permits that the lane's method holds, plus those that its tenant holds.
    permits: usize,
    /// See [`Lane::lead`].
    lead: Duration,
    /// Whether the lane is for requests that aren't abandoned.
    has_caller: bool,
    /// See [`Lane::used`].
    used: Duration,
}

pub(super) struct Order<T> {
    size: usize,
    /// Whether the last permit is kept from flows that may hold it for long.
    has_reserve: bool,
    holds: Vec<Hold>,
    /// Cleared when a permit finds no waiter.
    lanes: Vec<Lane<T>>,
    barriers: Barriers,
    last_id: u64,
    /// The time for which a lane with an equal share would have held permits.
    clock: Duration,
    /// The number of waiters that may join before the queue counts as growing again. Only served
    /// waiters add to it, not those that are shed or leave.
    slack: u64,
    /// The greatest length of the queue, counted in the same way.
    peak: usize,
    /// The time at which the first waiter joined. It is cleared with the lanes.
    began_at: Option<Instant>,
    grew_at: Option<Instant>,
    /// The last time that a slow holder returned its permit.
    slow_at: Option<Instant>,
    /// The decisions that the waiters have yet to be told.
    pub(super) decided: Vec<(T, Decision)>,
    /// Whether a thread is telling them.
    pub(super) is_telling: bool,
}

/// Whether `event` happened less than `time` ago.
fn is_within(event: Option<Instant>, time: Duration, now: Instant) -> bool {
    event.is_some_and(|event| now - event < time)
}

impl<T> Lane<T> {
    fn len(&self) -> usize {
        self.lists.iter().map(VecDeque::len).sum()
    }

    /// Returns the list whose first waiter is next.
    fn next_list(&self, is_growing: bool, barriers: &Barriers, now: Instant) -> Option<usize> {
        let is_bulk = self.lists[STARTED].front().is_some_and(|waiter| waiter.claim.is_bulk);
        let bulk_yields_turn = is_bulk && self.grants % 2 == 1;
        let order = if !is_growing && self.grants.is_multiple_of(LATE_SHARE) {
            [LATE, STARTED, FRESH]
        } else if now - self.admitted_at >= OBSERVATION_INTERVAL || bulk_yields_turn {
            // Requests with very many statements must not keep all others out.
            [FRESH, STARTED, LATE]
        } else {
            [STARTED, FRESH, LATE]
        };
        let may_go = |waiter: &Waiter<T>| !barriers.block(waiter.claim.flow, waiter.id);
        order.into_iter().find(|list| self.lists[*list].front().is_some_and(may_go))
    }

    /// Removes the oldest new request if it has waited too long, or would miss its deadline.
    fn cut(&mut self, is_growing: bool, now: Instant) -> Option<Waiter<T>> {
        let Waiter { claim, since, .. } = self.lists[FRESH].front()?;
        let budget = claim.deadline.map_or(Duration::MAX, |deadline| deadline - *since);
        let is_overloaded = is_within(self.cut_at, OVERLOAD_THRESHOLD, now);
        let limit = if is_overloaded {
            TARGET_WAIT.min(budget / 4)
        } else {
            OVERLOAD_THRESHOLD.max(self.hold * 2).min(budget / 2)
        };

        let waited = now - *since;
        if is_growing && waited > limit {
            self.cut_at = Some(now);
            return self.lists[FRESH].pop_front();
        }

        let would_miss_deadline = waited + self.hold * 5 / 4 > budget;
        if would_miss_deadline && (claim.may_shed || is_growing) {
            return self.lists[FRESH].pop_front();
        }
        None
    }
}

impl<T> Order<T> {
    pub(super) fn new(size: usize, has_reserve: bool) -> Self {
        Self {
            size,
            has_reserve,
            holds: Vec::new(),
            lanes: Vec::new(),
            barriers: Barriers::default(),
            last_id: 0,
            clock: Duration::ZERO,
            slack: 0,
            peak: 0,
            began_at: None,
            grew_at: None,
            slow_at: None,
            decided: Vec::new(),
            is_telling: false,
        }
    }

    pub(super) fn held(&self) -> usize {
        self.holds.len()
    }

    #[inline]
    pub(super) fn has_waiters(&self) -> bool {
        self.lanes.iter().any(|lane| lane.len() > 0)
    }

    fn is_growing(&self, now: Instant) -> bool {
        self.peak > self.size + RANDOM_VARIATION
            && is_within(self.grew_at, OBSERVATION_INTERVAL, now)
            && !is_within(self.began_at, OVERLOAD_THRESHOLD, now)
    }

    /// Whether a flow may have a permit now. `waiting_since` is the start of its lane.
    #[inline]
    fn may_take(&self, flow: Flow, waiting_since: Instant, now: Instant) -> bool {
        match self.size - self.holds.len() {
            0 => false,
            1 if self.has_reserve => self.may_take_last(flow, waiting_since, now),
            _ => true,
        }
    }

    /// A permit can't be taken back, so the last is for a flow that has none, or has proved quick.
    fn may_take_last(&self, flow: Flow, waiting_since: Instant, now: Instant) -> bool {
        if flow.method == Flow::OTHER.method || flow.is_nested {
            return true;
        }

        let has_same_method = |other: Flow| other.method == flow.method;
        let has_same_tenant = |other: Flow| other.tenant == flow.tenant && flow.tenant != 0;
        let is_method_hog = self.is_hog(&has_same_method);
        let is_tenant_hog = self.is_hog(&has_same_tenant);
        let mut related_holds = self.holds.iter().filter(|hold| {
            let is_same_flow = Flow { is_abandoned: flow.is_abandoned, ..hold.flow } == flow;
            is_same_flow
                || (is_method_hog && has_same_method(hold.flow))
                || (is_tenant_hog && has_same_tenant(hold.flow))
        });

        let is_proven_quick = now - waiting_since >= OBSERVATION_INTERVAL
            && !is_within(self.slow_at, OVERLOAD_THRESHOLD, now);
        // Without related holds, this is true even for a flow that hasn't proved quick.
        related_holds.all(|hold| is_proven_quick && now - hold.since < OBSERVATION_INTERVAL)
    }

    /// Whether a method or a tenant holds at least half of the permits, in several flows. `belongs`
    /// selects its flows.
    fn is_hog(&self, belongs: &dyn Fn(Flow) -> bool) -> bool {
        let mut flows = self.holds.iter().map(|hold| hold.flow).filter(|flow| belongs(*flow));
        if flows.clone().count() < self.size / 2 {
            return false;
        }
        let Some(first) = flows.next() else { return false };
        flows.any(|other| other != first)
    }

    /// Returns the id of a permit, if the flow need not wait.
    #[inline]
    pub(super) fn try_take(&mut self, flow: Flow, now: Instant) -> Option<u64> {
        // With the id `u64::MAX`, the flow stands behind all barriers.
        if !self.may_take(flow, now, now) || self.barriers.block(flow, u64::MAX) {
            return None;
        }
        self.last_id += 1;
        self.holds.push(Hold { id: self.last_id, flow, since: now });
        Some(self.last_id)
    }

    /// Returns the position of a flow's lane, which it creates if necessary.
    fn lane(&mut self, flow: Flow, now: Instant) -> usize {
        if let Some(at) = self.lanes.iter().position(|lane| lane.flow == flow) {
            return at;
        }
        if self.lanes.len() >= MAX_LANES {
            self.lanes.retain(|lane| lane.len() > 0);
        }
        if self.lanes.len() >= MAX_LANES && flow.tenant != 0 {
            return self.lane(Flow { tenant: 0, ..flow }, now);
        }
        let sibling = self.lanes.iter().find(|lane| lane.flow.method == flow.method);
        let lead = sibling.map_or(Duration::ZERO, |lane| lane.lead);
        self.lanes.push(Lane {
            flow,
            lists: Default::default(),
            grants: 0,
            counted_claims: 0,
            first_claims: 0,
            used: self.clock,
            lead,
            hold: Duration::ZERO,
            created_at: now,
            admitted_at: now,
            cut_at: None,
        });
        self.lanes.len() - 1
    }

    /// Adds a waiter. Returns its id, and whether its lane is overloaded.
    pub(super) fn join(&mut self, claim: Claim, reply: T, now: Instant) -> (u64, bool) {
        self.count_arrival(now);

        self.last_id += 1;
        let id = self.last_id;
        let at = self.lane(claim.flow, now);
        let lane = &mut self.lanes[at];
        if lane.len() == 0 {
            lane.used = lane.used.max(self.clock);
        }
        let due = lane.grants + lane.len() as u64;
        let waiter =
            Waiter { id, claim, since: now, due, extensions: 0, is_promoted: false, reply };
        let list = if claim.is_started { STARTED } else { FRESH };
        lane.lists[list].push_back(waiter);
        if claim.is_counted && lane.counted_claims < u32::MAX {
            lane.counted_claims += 1;
            lane.first_claims += u32::from(claim.is_first);
        }

        let is_overloaded = is_within(lane.cut_at, OVERLOAD_THRESHOLD, now);
        self.dispatch(now);
        (id, is_overloaded)
    }

    /// Updates the measures of the queue's growth for a new waiter.
    fn count_arrival(&mut self, now: Instant) {
        self.began_at.get_or_insert(now);
        if self.slack > 0 {
            self.slack -= 1;
        } else {
            self.peak += 1;
            self.grew_at = Some(now);
        }
    }

    /// Estimates the started work of a flow's method.
    pub(super) fn backlog(&self, Flow { method, .. }: Flow, now: Instant) -> Backlog {
        let holds = self.holds.iter().filter(|hold| hold.flow.method == method);
        let held = holds.clone().count().max(1) as u32;
        let average_age = holds.map(|hold| now - hold.since).sum::<Duration>() / held;

        let mut work = Duration::ZERO;
        let mut requests = 0;
        for lane in self.lanes.iter().filter(|lane| lane.flow.method == method) {
            let counted = lane.lists[STARTED].iter().filter(|waiter| waiter.claim.is_counted);
            let count = counted.count() as u32;
            // A new lane has no average yet, so the permits in use stand in for it.
            let hold = if lane.hold.is_zero() { average_age } else { lane.hold };
            let statements_per_request =
                f64::from(lane.counted_claims) / f64::from(lane.first_claims.max(1));
            work += (hold * count).mul_f64(statements_per_request.min(MAX_STATEMENTS));
            requests += count;
        }

        let wait = work / held;
        let limit = if is_within(self.began_at, OVERLOAD_THRESHOLD, now) {
            MAX_SHEDDABLE_WAIT
        } else {
            OVERLOAD_THRESHOLD
        };
        let is_long = wait > limit && requests as usize > self.size + RANDOM_VARIATION;
        Backlog { wait, step: wait / requests.max(1), is_long }
    }

    /// Returns a permit. `cost` replaces the time for which it was held. Only a queue with waiters
    /// reads the clock.
    #[inline]
    pub(super) fn release(&mut self, id: u64, cost: Option<Duration>, now: impl Fn() -> Instant) {
        let Some(at) = self.holds.iter().position(|hold| hold.id == id) else { return };
        let hold = self.holds.swap_remove(at);
        if self.has_waiters() {
            let now = now();
            self.charge(hold.flow, cost.unwrap_or(now - hold.since), now);
            self.dispatch(now);
        } else if self.began_at.take().is_some() {
            self.lanes.clear();
            self.slack = 0;
            self.peak = 0;
        }
    }

    /// Accounts for the `time` for which a flow has held a permit.
    fn charge(&mut self, flow: Flow, time: Duration, now: Instant) {
        let waiting_lanes = self.lanes.iter().filter(|lane| lane.len() > 0).count();
        self.clock += time / waiting_lanes.max(1) as u32;
        if time >= OBSERVATION_INTERVAL {
            self.slow_at = Some(now);
        }
        for lane in &mut self.lanes {
            lane.lead = if lane.flow.method == flow.method {
                OVERLOAD_THRESHOLD.min(lane.lead + time)
            } else {
                lane.lead.saturating_sub(time)
            };
        }
        if let Some(lane) = self.lanes.iter_mut().find(|lane| lane.flow == flow) {
            lane.used = (lane.used + time).min(self.clock + OVERLOAD_THRESHOLD);
            // One long transaction says little about the next ones.
            let capped_time = time.min(lane.hold * 4 + TARGET_WAIT);
            lane.hold = (lane.hold * 3 + capped_time) / 4;
        }
    }

    /// Passes a permit on to the next waiter that `fits`, without ending it.
    pub(super) fn pass_on(
        &mut self,
        id: u64,
        fits: impl Fn(&T) -> bool,
        now: Instant,
    ) -> Option<T> {
        let at = self.holds.iter().position(|hold| hold.id == id)?;
        self.dispatch(now);
        let next = self.choose(|_, waiter| fits(&waiter.reply), now)?;
        let Hold { flow, since, .. } = self.holds[at];
        self.charge(flow, now - since, now);
        self.holds[at] = Hold { id, flow: self.lanes[next.lane].flow, since: now };
        Some(self.serve(next, now)?.reply)
    }

    /// Cuts the overloaded lanes, and hands out the free permits.
    fn dispatch(&mut self, now: Instant) {
        self.cut_lanes(now);
        while self.holds.len() < self.size
            && let Some(next) =
                self.choose(|lane, _| self.may_take(lane.flow, lane.created_at, now), now)
            && let Some(waiter) = self.serve(next, now)
        {
            self.grant(self.lanes[next.lane].flow, waiter, now);
        }
    }

    /// Sheds the new requests that have waited too long, or else moves them to the late ones.
    /// Times out the late ones whose deadline has passed.
    fn cut_lanes(&mut self, now: Instant) {
        let is_growing = self.is_growing(now);
        for lane in &mut self.lanes {
            while let Some(waiter) = lane.cut(is_growing, now) {
                if waiter.claim.may_shed {
                    self.decided.push((waiter.reply, Decision::Shed));
                } else {
                    lane.lists[LATE].push_back(waiter);
                }
            }
            // These are reads whose callers have left.
            let is_over = |late: &mut Waiter<T>| late.claim.deadline.is_some_and(|end| end <= now);
            while let Some(waiter) = lane.lists[LATE].pop_front_if(is_over) {
                self.decided.push((waiter.reply, Decision::TimedOut));
            }
        }
    }

    fn grant(&mut self, flow: Flow, Waiter { id, reply, .. }: Waiter<T>, now: Instant) {
        self.holds.push(Hold { id, flow, since: now });
        self.decided.push((reply, Decision::Granted(id)));
    }

    /// Returns the location of the waiter that is served next.
    fn choose(
        &self,
        is_eligible: impl Fn(&Lane<T>, &Waiter<T>) -> bool,
        now: Instant,
    ) -> Option<Location> {
        let is_growing = self.is_growing(now);
        let heads = self.lanes.iter().enumerate().filter_map(|(index, lane)| {
            let list = lane.next_list(is_growing, &self.barriers, now)?;
            if !is_eligible(lane, &lane.lists[list][0]) {
                return None;
            }
            Some(Location { lane: index, list, position: 0 })
        });
        heads.min_by_key(|head| self.rank(*head, is_growing))
    }

    fn rank(&self, head: Location, is_growing: bool) -> Rank {
        let Lane { flow, lead, used, .. } = self.lanes[head.lane];
        let mut permits = 0;
        for hold in &self.holds {
            permits += usize::from(hold.flow.method == flow.method);
            permits += usize::from(flow.tenant != 0 && hold.flow.tenant == flow.tenant);
        }
        Rank {
            is_deferred: is_growing && head.list == LATE,
            permits,
            lead,
            has_caller: !flow.is_abandoned,
            used,
        }
    }

    /// Removes a waiter, and counts it as served.
    fn serve(&mut self, location: Location, now: Instant) -> Option<Waiter<T>> {
        let Location { list, position, .. } = location;
        let lane = &mut self.lanes[location.lane];
        lane.grants += 1;
        if list == FRESH {
            lane.admitted_at = now;
        }
        // The backlog of one surge must not hide the growth of the next.
        self.slack = if list == LATE && lane.lists[FRESH].is_empty() { 0 } else { self.slack + 1 };
        lane.lists[list].remove(position)
    }

    /// Removes a waiter whose work was done under the permit of another.
    pub(super) fn serve_aside(&mut self, id: u64, now: Instant) -> Option<T> {
        let location = self.find(id)?;
        let waiter = self.serve(location, now)?;
        self.unblock(now);
        Some(waiter.reply)
    }

    /// Returns the location of the waiter with this id, if it still waits.
    fn find(&self, id: u64) -> Option<Location> {
        for (index, lane) in self.lanes.iter().enumerate() {
            for (list, waiters) in lane.lists.iter().enumerate() {
                if let Ok(position) = waiters.binary_search_by_key(&id, |waiter| waiter.id) {
                    return Some(Location { lane: index, list, position });
                }
            }
        }
        None
    }

    /// Moves a new request to the started ones, so that its own later writes don't overtake it.
    /// `low_bits` are the low 32 bits of the waiter's id, which is all that a ticket keeps.
    pub(super) fn promote(&mut self, low_bits: u32) {
        // Find the latest id that has these low bits.
        let distance = (self.last_id as u32).wrapping_sub(low_bits);
        let Some(id) = self.last_id.checked_sub(distance.into()) else { return };
        let Some(Location { lane, list, position }) = self.find(id) else { return };

        let lists = &mut self.lanes[lane].lists;
        let Some(mut waiter) = lists[list].remove(position) else { return };
        if waiter.claim.may_shed {
            waiter.claim.may_shed = false;
            waiter.is_promoted = true;
        }
        let position = lists[STARTED].partition_point(|other| other.id < waiter.id);
        lists[STARTED].insert(position, waiter);
    }

    /// Raises a barrier for a write whose caller has left. If it `may_shed`, it is shed when it
    /// expires, even if it has started.
    pub(super) fn abandon(&mut self, id: u64, may_shed: bool, now: Instant) -> Option<Barrier> {
        let Location { lane, list, position } = self.find(id)?;
        let claim = &mut self.lanes[lane].lists[list][position].claim;
        claim.may_shed |= may_shed;
        claim.flow.is_abandoned = true;
        let tenant = claim.flow.tenant;

        // The writes that arrived while its caller was waiting are concurrent, so any order is right.
        let after = id.max(self.last_id_before_disconnect(now));
        let barrier = Barrier { tenant, after, owner: id };
        self.barriers.0.insert(barrier);
        if !may_shed {
            self.promote(id as u32);
        }
        self.dispatch(now);
        Some(barrier)
    }

    /// Returns the id of the newest waiter that joined before a disconnect which is noticed `now`,
    /// or 0 if there is none.
    fn last_id_before_disconnect(&self, now: Instant) -> u64 {
        let mut last_id = 0;
        for waiters in self.lanes.iter().flat_map(|lane| &lane.lists) {
            let earlier =
                waiters.partition_point(|waiter| now - waiter.since > DISCONNECT_DETECTION_TIME);
            if earlier > 0 {
                last_id = last_id.max(waiters[earlier - 1].id);
            }
        }
        last_id
    }

    pub(super) fn lift(&mut self, barrier: Barrier, now: Instant) {
        self.barriers.0.remove(&barrier);
        self.dispatch(now);
    }

    /// Serves the waiters that stood behind a removed one, which a barrier may have held back.
    fn unblock(&mut self, now: Instant) {
        if !self.barriers.0.is_empty() {
            self.dispatch(now);
        }
    }

    /// Removes a waiter whose future is dropped.
    pub(super) fn leave(&mut self, id: u64, now: Instant) -> Option<T> {
        let Location { lane, list, position } = self.find(id)?;
        let waiter = self.lanes[lane].lists[list].remove(position)?;
        if now - waiter.since > TARGET_WAIT && self.is_growing(now) {
            self.lanes[lane].cut_at = Some(now);
        }
        self.unblock(now);
        Some(waiter.reply)
    }

    /// Decides about a waiter whose time is up. Returns whether its time starts again, which keeps
    /// the order from failing a request that would have been served in the order of arrival.
    pub(super) fn expire(&mut self, id: u64, now: Instant) -> bool {
        let Some(Location { lane, list, position }) = self.find(id) else { return false };
        let lane = &mut self.lanes[lane];
        let waiter = &mut lane.lists[list][position];
        if waiter.is_promoted {
            // Only the short time limit from before its promotion has passed.
            waiter.is_promoted = false;
            return true;
        }
        let was_overtaken = lane.grants > waiter.due;
        if !waiter.claim.may_shed && was_overtaken && waiter.extensions < MAX_EXTENSIONS {
            waiter.due = lane.grants;
            waiter.extensions += 1;
            return true;
        }

        let Some(waiter) = lane.lists[list].remove(position) else { return false };
        if waiter.claim.may_shed {
            if now - waiter.since >= MAX_SHEDDABLE_WAIT {
                lane.cut_at = Some(now);
                self.grew_at = Some(now);
            }
            self.decided.push((waiter.reply, Decision::Shed));
        } else if self.holds.len() < self.size && !self.barriers.block(waiter.claim.flow, id) {
            // Instead of timing out, it gets a free permit, even the reserved one.
            self.grant(waiter.claim.flow, waiter, now);
        } else {
            self.decided.push((waiter.reply, Decision::TimedOut));
        }
        self.unblock(now);
        false
    }
}
