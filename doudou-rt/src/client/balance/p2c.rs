//! Power of two choices: samples two nodes by weight and picks the lower latency × load.

use std::sync::atomic::Ordering;

use super::context::{Availability, Chosen, PickContext, unit};
use super::environment::Environment;
use super::snapshot::Entry;

/// Maximum samples before falling back to a full scan.
const MAX_SAMPLES: usize = 16;
/// The second node wins only below this fraction of the first node's cost. Without the margin,
/// similar nodes would not get their weighted shares.
const MARGIN: f64 = 0.8;
/// Load of an in-flight request of another route. One long call must not divert all short ones.
const OTHER_ROUTE: f64 = 0.125;

/// Samples node indices by weight in constant time.
pub(super) struct Sampler {
    count: u64,
    /// Table for Vose's alias method. Empty if all weights are equal.
    aliases: Box<[Alias]>,
}

/// A column of the alias table. It belongs to the node with the same index.
#[derive(Clone, Copy)]
struct Alias {
    /// The highest random value that selects the column's own node.
    threshold: u32,
    /// Index of the node that higher values select.
    other: u32,
}

impl Sampler {
    pub(super) fn new(weights: &[f64]) -> Self {
        let count = weights.len() as u64;
        let are_equal = weights.windows(2).all(|pair| pair[0] == pair[1]);
        Self { count, aliases: if are_equal { Box::default() } else { aliases(weights) } }
    }

    fn index(&self, random: u64) -> usize {
        // The high bits select a column; the low bits choose between it and its alias.
        let index = (((random >> 32) * self.count) >> 32) as usize;
        match self.aliases.get(index) {
            Some(alias) if random as u32 > alias.threshold => alias.other as usize,
            _ => index,
        }
    }
}

/// Builds the alias table, in which each node has one column.
fn aliases(weights: &[f64]) -> Box<[Alias]> {
    // Scale the weights so that a share of 1 fills a column.
    let sum: f64 = weights.iter().sum();
    let mut shares: Vec<f64> =
        weights.iter().map(|weight| weight / sum * weights.len() as f64).collect();
    let (mut small, mut large): (Vec<usize>, Vec<usize>) =
        (0..weights.len()).partition(|index| shares[*index] < 1.0);
    let mut aliases: Box<[Alias]> = (0..weights.len())
        .map(|index| Alias { threshold: u32::MAX, other: index as u32 })
        .collect();

    // Fill up the column of each small share with a part of a large one.
    while let (Some(index), Some(&other)) = (small.pop(), large.last()) {
        let threshold = (shares[index] * f64::from(u32::MAX)) as u32;
        aliases[index] = Alias { threshold, other: other as u32 };
        shares[other] -= 1.0 - shares[index];
        if shares[other] < 1.0 {
            large.pop();
            small.push(other);
        }
    }
    aliases
}

/// Samples two different available nodes and returns the better one, or the only one that it finds.
///
/// `min_share` is the lowest fraction of its share that a node in slow start gets.
pub(super) fn choose<'a, E: Environment>(
    entries: &'a [Entry<E>],
    sampler: &Sampler,
    min_share: f64,
    context: &PickContext<'_, E>,
) -> Option<Chosen<'a, E>> {
    let mut first: Option<(usize, &Entry<E>)> = None;
    // A node that slow start has skipped. It is used if no other is found.
    let mut spare = None;
    for _ in 0..MAX_SAMPLES.min(entries.len() * 8) {
        let index = sampler.index(context.random());
        let entry = entries.get(index)?;
        if first.is_some_and(|(first_index, _)| first_index == index) {
            if entries.len() == 1 {
                break;
            }
            continue;
        }
        match context.availability(&entry.node) {
            Availability::Ready => {}
            // Only the first sample may begin a trial. Otherwise the node would get twice its share
            // of rare calls.
            Availability::Trial { ejected_until }
                if first.is_none() && entry.node.begin_trial(ejected_until) =>
            {
                return Some(Chosen { node: &entry.node, is_trial: true });
            }
            Availability::SlowStart(share) if unit(context.random()) < share.max(min_share) => {}
            Availability::SlowStart(_) => {
                spare = spare.or(Some(entry));
                continue;
            }
            Availability::Trial { .. } | Availability::Unavailable => continue,
        }
        if let Some((_, first_entry)) = first {
            let winner = better(first_entry, entry, context);
            return Some(Chosen { node: &winner.node, is_trial: false });
        }
        first = Some((index, entry));
    }

    let entry = match first {
        Some((_, entry)) => entry,
        None => spare?,
    };
    Some(Chosen { node: &entry.node, is_trial: false })
}

/// Returns the first node, unless the second is clearly better and the first needs no probe.
fn better<'a, E: Environment>(
    first: &'a Entry<E>,
    second: &'a Entry<E>,
    context: &PickContext<'_, E>,
) -> &'a Entry<E> {
    let route = context.route;
    let now = context.now();
    let first_estimate = &first.node.estimates[route];
    let second_estimate = &second.node.estimates[route];
    if second_estimate.tally.is_worse_than(&first_estimate.tally) {
        return first;
    }

    let first_penalty = first.node.penalty(now);
    let second_penalty = second.node.penalty(now);
    if first_penalty != second_penalty {
        return if first_penalty < second_penalty { first } else { second };
    }

    let first_load = load(first, route);
    let second_load = load(second, route);
    // A lighter node must be better by the ratio of the weights, or a canary that is a little
    // faster would take the calls of the other nodes.
    let margin = MARGIN * (second.weight / first.weight).min(1.0);
    let first_is_busier = second_load < first_load * margin;

    let first_latency = first_estimate.latency();
    let second_latency = second_estimate.latency();
    if first_latency == 0.0 || second_latency == 0.0 {
        // A latency is unknown, so the load alone decides.
        return if first_is_busier { second } else { first };
    }

    let first_is_slower = second_latency * second_load < first_latency * first_load * margin;
    // A busier node gets no probe, because its pending requests will update the estimate.
    let is_probe = first_is_slower && !first_is_busier && first_estimate.claim_probe(now);
    context.is_probe.set(is_probe);
    if first_is_slower && !is_probe { second } else { first }
}

/// Returns a node's load for a call of `route`, relative to its weight. An idle node has 1.
fn load<E: Environment>(entry: &Entry<E>, route: usize) -> f64 {
    let same_route = entry.node.estimates[route].in_flight.load(Ordering::Relaxed);
    let other_routes = entry.node.in_flight().saturating_sub(same_route);
    (f64::from(same_route) + f64::from(other_routes) * OTHER_ROUTE) * entry.request_cost + 1.0
}
