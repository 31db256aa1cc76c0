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

#[derive(Clone, Copy)]
struct Alias {
    mark: u32,
    other: u32,
}

impl Sampler {
    pub(super) fn new(weights: &[f64]) -> Self {
        let count = weights.len() as u64;
        let alike = weights.windows(2).all(|pair| pair[0] == pair[1]);
        Self { count, aliases: if alike { Box::default() } else { aliases(weights) } }
    }

    fn index(&self, random: u64) -> usize {
        // The high bits select a column; the low bits choose between it and its alias.
        let index = (((random >> 32) * self.count) >> 32) as usize;
        match self.aliases.get(index) {
            Some(alias) if random as u32 > alias.mark => alias.other as usize,
            _ => index,
        }
    }
}

fn aliases(weights: &[f64]) -> Box<[Alias]> {
    let sum: f64 = weights.iter().sum();
    let mut shares: Vec<f64> =
        weights.iter().map(|weight| weight / sum * weights.len() as f64).collect();
    let (mut small, mut large): (Vec<usize>, Vec<usize>) =
        (0..weights.len()).partition(|index| shares[*index] < 1.0);
    let mut aliases: Box<[Alias]> =
        (0..weights.len()).map(|index| Alias { mark: u32::MAX, other: index as u32 }).collect();
    while let (Some(index), Some(&other)) = (small.pop(), large.last()) {
        let mark = (shares[index] * f64::from(u32::MAX)) as u32;
        aliases[index] = Alias { mark, other: other as u32 };
        shares[other] -= 1.0 - shares[index];
        if shares[other] < 1.0 {
            large.pop();
            small.push(other);
        }
    }
    aliases
}

pub(super) fn choose<'a, E: Environment>(
    entries: &'a [Entry<E>],
    sampler: &Sampler,
    min_share: f64,
    context: &PickContext<'_, E>,
) -> Option<Chosen<'a, E>> {
    let chosen = |entry: &'a Entry<E>| Some(Chosen { node: &entry.node, is_trial: false });
    let mut first: Option<(usize, &Entry<E>)> = None;
    let mut spare = None;
    for _ in 0..MAX_SAMPLES.min(entries.len() * 8) {
        let index = sampler.index(context.random());
        let entry = entries.get(index)?;
        if first.is_some_and(|(first, _)| first == index) {
            if entries.len() == 1 {
                break;
            }
            continue;
        }
        match context.availability(&entry.node) {
            Availability::Ready => {}
            // As the second sample too, it would get twice its share of rare calls.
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
        match first {
            None => first = Some((index, entry)),
            Some((_, first)) => return chosen(better(first, entry, context)),
        }
    }
    first.map(|(_, entry)| entry).or(spare).and_then(chosen)
}

/// Returns the first node, unless the second is clearly better and the first needs no probe.
fn better<'a, E: Environment>(
    first: &'a Entry<E>,
    second: &'a Entry<E>,
    context: &PickContext<'_, E>,
) -> &'a Entry<E> {
    let route = context.route;
    let now = context.now();
    let estimates = (&first.node.estimates[route], &second.node.estimates[route]);
    if estimates.1.tally.is_worse_than(&estimates.0.tally) {
        return first;
    }
    let penalties = (first.node.penalty(now), second.node.penalty(now));
    if penalties.0 != penalties.1 {
        return if penalties.0 < penalties.1 { first } else { second };
    }
    // Load is relative to the node's weight.
    let load = |entry: &Entry<E>| {
        let same = entry.node.estimates[route].in_flight.load(Ordering::Relaxed);
        let other = entry.node.in_flight().saturating_sub(same);
        (f64::from(same) + f64::from(other) * OTHER_ROUTE) * entry.request_cost + 1.0
    };
    let loads = (load(first), load(second));
    // A lighter node must be better by the ratio of the weights, or a canary that is a little
    // faster would take the calls of the other nodes.
    let margin = MARGIN * (second.weight / first.weight).min(1.0);
    let is_busier = loads.1 < loads.0 * margin;
    let latencies = (estimates.0.latency(), estimates.1.latency());
    let loses = if latencies.0 == 0.0 || latencies.1 == 0.0 {
        is_busier
    } else {
        // A busier node gets no probe, because its pending requests will update the estimate.
        let is_slower = latencies.1 * loads.1 < latencies.0 * loads.0 * margin;
        context.is_probe.set(is_slower && !is_busier && estimates.0.claim_probe(now));
        is_slower && !context.is_probe.get()
    };
    if loses { second } else { first }
}
