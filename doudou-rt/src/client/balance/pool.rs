//! A group of interchangeable nodes and its selection algorithm.

use std::sync::atomic::{AtomicU64, Ordering};

use super::Balance;
use super::context::{Availability, Chosen, PickContext, unit};
use super::environment::Environment;
use super::p2c::{self, Sampler};
use super::ring::Ring;
use super::round_robin::RoundRobin;
use super::snapshot::Entry;

pub(super) struct Pool<E: Environment> {
    entries: Box<[Entry<E>]>,
    strategy: Strategy,
    /// Total weight of the nodes that are not ejected, stored as `f64` bits.
    healthy: AtomicU64,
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
        Self { entries: entries.into(), strategy, healthy: AtomicU64::new(0) }
    }

    pub(super) fn entries(&self) -> &[Entry<E>] {
        &self.entries
    }

    /// Recomputes and returns the healthy weight.
    pub(super) fn weigh(&self) -> f64 {
        let ready = self.entries.iter().filter(|entry| !entry.node.is_ejected());
        let healthy = ready.map(|entry| entry.weight).sum::<f64>();
        self.healthy.store(healthy.to_bits(), Ordering::Relaxed);
        healthy
    }

    /// Picks a node, or returns `None` if the sampled ones are unavailable. `portion` is the pool's
    /// share of the client's traffic.
    pub(super) fn choose(
        &self,
        context: &PickContext<'_, E>,
        portion: f64,
    ) -> Option<Chosen<'_, E>> {
        match &self.strategy {
            Strategy::TwoChoices(sampler) => p2c::choose(&self.entries, sampler, context),
            Strategy::RoundRobin(schedule) => self.next_in(schedule, context),
            Strategy::Ring(ring) => {
                let healthy = f64::from_bits(self.healthy.load(Ordering::Relaxed));
                ring.choose(&self.entries, context, portion / healthy)
            }
        }
    }

    fn next_in(
        &self,
        schedule: &RoundRobin,
        context: &PickContext<'_, E>,
    ) -> Option<Chosen<'_, E>> {
        /// Maximum turns skipped before falling back to a full scan.
        const PASSES: usize = 32;
        let mut spare = None;
        for _ in 0..PASSES.min(schedule.len() + 1) {
            let node = &self.entries.get(schedule.next()?)?.node;
            match context.availability(node) {
                Availability::Ready => return Some(Chosen { node, is_trial: false }),
                Availability::Trial { ejected_until } if node.begin_trial(ejected_until) => {
                    return Some(Chosen { node, is_trial: true });
                }
                Availability::SlowStart(share) if unit(context.random()) < share => {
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
