//! A group of interchangeable nodes and its selection algorithm.

use std::sync::atomic::{AtomicU64, Ordering};

use super::Balance;
use super::context::{Availability, Chosen, PickContext, unit};
use super::environment::Environment;
use super::p2c::{self, Sampler};
use super::ring::Ring;
use super::round_robin::RoundRobin;
use super::snapshot::Entry;

/// Slow start raises the share of the other nodes by at most this factor.
const MAX_OVERLOAD: f64 = 1.2;

pub(super) struct Pool<E: Environment> {
    entries: Box<[Entry<E>]>,
    strategy: Strategy,
    /// Total weight of the nodes that are not ejected, stored as `f64` bits.
    healthy: AtomicU64,
    /// Lowest slow-start factor that respects [`MAX_OVERLOAD`], stored as `f64` bits.
    min_share: AtomicU64,
}

enum Strategy {
    TwoChoices(Sampler),
    RoundRobin(RoundRobin),
    Ring(Ring),
}

impl<E: Environment> Pool<E> {
    pub(super) fn new(mut entries: Vec<Entry<E>>, balance: Balance) -> Self {
        let weights: Vec<f64> = entries.iter().map(|entry| entry.weight).collect();
        let mean = weights.iter().sum::<f64>() / weights.len().max(1) as f64;
        entries.iter_mut().for_each(|entry| entry.request_cost = mean / entry.weight);
        let strategy = match balance {
            Balance::LeastLatency => Strategy::TwoChoices(Sampler::new(&weights)),
            Balance::RoundRobin | Balance::WeightedRoundRobin => {
                Strategy::RoundRobin(RoundRobin::new(&weights))
            }
            Balance::ConsistentHash => {
                let names = entries.iter().map(|entry| &*entry.node.base_url);
                Strategy::Ring(Ring::new(names.zip(weights)))
            }
        };
        Self {
            entries: entries.into(),
            strategy,
            healthy: AtomicU64::new(0),
            min_share: AtomicU64::new(0),
        }
    }

    pub(super) fn entries(&self) -> &[Entry<E>] {
        &self.entries
    }

    /// Recomputes the slow-start bound and the healthy weight, and returns the weight.
    pub(super) fn weigh(&self, now: u64) -> f64 {
        let ready = self.entries.iter().filter(|entry| !entry.node.is_ejected());
        let healthy = ready.clone().map(|entry| entry.weight).sum::<f64>();
        self.healthy.store(healthy.to_bits(), Ordering::Relaxed);

        let starting = ready.filter(|entry| entry.node.slow_start_factor(|| now).is_some());
        let starting_weight = starting.map(|entry| entry.weight).sum::<f64>();
        // If the nodes in slow start give up this much weight, the other nodes' shares grow by
        // exactly `MAX_OVERLOAD`.
        let sheddable_weight = healthy - healthy / MAX_OVERLOAD;
        let min_share = if starting_weight > sheddable_weight {
            1.0 - sheddable_weight / starting_weight
        } else {
            0.0
        };
        self.min_share.store(min_share.to_bits(), Ordering::Relaxed);
        healthy
    }

    fn healthy_weight(&self) -> f64 {
        f64::from_bits(self.healthy.load(Ordering::Relaxed))
    }

    fn min_share(&self) -> f64 {
        f64::from_bits(self.min_share.load(Ordering::Relaxed))
    }

    /// Returns a node that is due for a trial if all nodes are ejected. Such a pool gets no regular
    /// traffic that could restore them.
    pub(super) fn revive(&self, context: &PickContext<'_, E>) -> Option<Chosen<'_, E>> {
        if self.healthy_weight() > 0.0 {
            return None;
        }
        self.entries.iter().find_map(|Entry { node, .. }| match context.availability(node) {
            Availability::Trial { ejected_until } if node.begin_trial(ejected_until) => {
                Some(Chosen { node, is_trial: true })
            }
            _ => None,
        })
    }

    /// Picks a node, or returns `None` if the sampled ones are unavailable. `portion` is the pool's
    /// share of the client's traffic.
    pub(super) fn choose(
        &self,
        context: &PickContext<'_, E>,
        portion: f64,
    ) -> Option<Chosen<'_, E>> {
        match &self.strategy {
            Strategy::TwoChoices(sampler) => {
                p2c::choose(&self.entries, sampler, self.min_share(), context)
            }
            Strategy::RoundRobin(schedule) => self.next_in(schedule, context),
            Strategy::Ring(ring) => {
                ring.choose(&self.entries, context, portion / self.healthy_weight())
            }
        }
    }

    /// Returns the next available node of a round-robin schedule.
    fn next_in(
        &self,
        schedule: &RoundRobin,
        context: &PickContext<'_, E>,
    ) -> Option<Chosen<'_, E>> {
        /// Maximum turns skipped before falling back to a full scan.
        const PASSES: usize = 32;
        // A node that slow start has skipped. It is used if no other is found.
        let mut spare = None;
        for _ in 0..PASSES.min(schedule.len() + 1) {
            let node = &self.entries.get(schedule.next()?)?.node;
            match context.availability(node) {
                Availability::Ready => return Some(Chosen { node, is_trial: false }),
                Availability::Trial { ejected_until } if node.begin_trial(ejected_until) => {
                    return Some(Chosen { node, is_trial: true });
                }
                Availability::SlowStart(share)
                    if unit(context.random()) < share.max(self.min_share()) =>
                {
                    return Some(Chosen { node, is_trial: false });
                }
                Availability::SlowStart(_) => spare = spare.or(Some(node)),
                Availability::Trial { .. } | Availability::Unavailable => {}
            }
        }
        spare.map(|node| Chosen { node, is_trial: false })
    }
}

impl<E: Environment> Default for Pool<E> {
    fn default() -> Self {
        Self::new(Vec::new(), Balance::RoundRobin)
    }
}
