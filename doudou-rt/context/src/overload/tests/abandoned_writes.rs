//! Random operations on an order, in which callers abandon their writes.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::{Random, new_order};
use crate::overload::abandoned::Barrier;
use crate::overload::order::{Claim, Decision, Order};
use crate::overload::ticket::Flow;

/// A request that has not been told a decision yet.
#[derive(Clone, Copy)]
struct Waiter {
    id: u64,
    flow: Flow,
    is_abandoned: bool,
}

/// An unfinished write whose caller has left. Its times are steps of the [`RandomRun`].
struct AbandonedWrite {
    arrived_at: u32,
    abandoned_at: u32,
    barrier: Barrier,
}

/// Random operations on an order, one per step. A request is identified by the step of its arrival.
struct RandomRun {
    random: Random,
    order: Order<u32>,
    now: Instant,
    waiting: BTreeMap<u32, Waiter>,
    /// The ids of the permits that are held.
    held: Vec<u64>,
    abandoned: Vec<AbandonedWrite>,
}

impl RandomRun {
    fn new(seed: u64) -> Self {
        let mut random = Random(seed);
        let size = [1, 4][random.index(2)];
        Self {
            random,
            order: new_order(size),
            now: Instant::now(),
            waiting: BTreeMap::new(),
            held: Vec::new(),
            abandoned: Vec::new(),
        }
    }

    /// Advances the time, and performs a random operation. After the first 200 steps it only
    /// finishes work, so that the queue drains.
    fn step(&mut self, step: u32) {
        self.now += Duration::from_millis(self.random.below(60));
        // The position may be past the last waiter, so that none is drawn.
        let position = self.random.index(self.waiting.len() + 1);
        let drawn = self.waiting.keys().nth(position).copied();
        if step >= 200 {
            self.finish_work();
            return;
        }

        match (self.random.below(9), drawn) {
            (0..4, _) => self.arrive(step),
            (4 | 5, Some(request)) if self.can_abandon(request) => self.abandon(request, step),
            (6, Some(request)) => self.expire_or_leave(request),
            _ => self.finish_work(),
        }
    }

    /// Adds a read or a write of one of two tenants.
    fn arrive(&mut self, step: u32) {
        let method = [3, 4 | Flow::WRITES, 5 | Flow::WRITES][self.random.index(3)];
        let flow = Flow { method, tenant: self.random.below(2) as u32, ..Flow::OTHER };
        let is_started = self.random.flip_coin();

        let id = if let Some(id) = self.order.try_take(flow, self.now) {
            // An immediate permit is checked like any other grant.
            self.order.decided.push((step, Decision::Granted(id)));
            id
        } else {
            let claim = Claim {
                flow,
                is_started,
                may_shed: !is_started,
                is_counted: true,
                is_bulk: false,
                is_first: true,
                deadline: None,
            };
            let (id, _) = self.order.join(claim, step, self.now);
            id
        };
        self.waiting.insert(step, Waiter { id, flow, is_abandoned: false });
    }

    fn can_abandon(&self, request: u32) -> bool {
        let waiter = self.waiting[&request];
        waiter.flow.writes() && !waiter.is_abandoned
    }

    /// Lets the caller of a waiting write leave, which raises a barrier.
    fn abandon(&mut self, request: u32, step: u32) {
        let waiter = self.waiting.get_mut(&request).unwrap();
        let may_shed = self.random.flip_coin();
        let barrier = self.order.abandon(waiter.id, may_shed, self.now).unwrap();
        waiter.is_abandoned = true;
        self.abandoned.push(AbandonedWrite { arrived_at: request, abandoned_at: step, barrier });
    }

    /// Either lets the time of a waiter run out, or drops the waiter.
    fn expire_or_leave(&mut self, request: u32) {
        if self.random.flip_coin() {
            self.order.expire(self.waiting[&request].id, self.now);
        } else {
            let waiter = self.waiting.remove(&request).unwrap();
            self.order.leave(waiter.id, self.now);
        }
    }

    /// Lifts the barrier of an abandoned write that no longer waits. If there is none, releases a
    /// random permit.
    fn finish_work(&mut self) {
        let now = self.now;
        if let Some(position) = self.find_running_write() {
            let write = self.abandoned.remove(position);
            self.order.lift(write.barrier, now);
        } else if !self.held.is_empty() {
            let position = self.random.index(self.held.len());
            let id = self.held.swap_remove(position);
            self.order.release(id, None, || now);
        }
    }

    /// Returns the position of an abandoned write that no longer waits, but still has its barrier.
    fn find_running_write(&self) -> Option<usize> {
        self.abandoned.iter().position(|write| !self.waiting.contains_key(&write.arrived_at))
    }

    /// Takes the order's decisions. Asserts that no write gets a permit while its tenant has an
    /// unfinished write that was abandoned before it arrived, unless it is abandoned too.
    fn check_decisions(&mut self) {
        for (arrived_at, decision) in self.order.decided.drain(..) {
            let Waiter { id, flow, is_abandoned } = self.waiting.remove(&arrived_at).unwrap();
            if matches!(decision, Decision::Granted(_)) {
                let overtakes = self.abandoned.iter().any(|write| {
                    write.abandoned_at < arrived_at && write.barrier.tenant == flow.tenant
                });
                assert!(!flow.writes() || is_abandoned || !overtakes);
                self.held.push(id);
            }
        }
    }
}

#[test]
fn no_write_overtakes_an_abandoned_one_and_none_is_stranded() {
    for seed in 0..200 {
        let mut run = RandomRun::new(seed);
        for step in 0..500 {
            run.step(step);
            run.check_decisions();

            // A waiter needs running work whose end can wake it.
            let has_running_work = !run.held.is_empty() || run.find_running_write().is_some();
            assert!(run.waiting.is_empty() || has_running_work);
        }
        assert!(run.waiting.is_empty());
    }
}
