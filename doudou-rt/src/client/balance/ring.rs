//! Consistent hashing with bounded loads.
//!
//! Every node has the same number of points on a ring. A key belongs to the following point with
//! the lowest distance divided by weight. That score does not depend on the other nodes, so a
//! change of one node moves no keys between the others.

use doudou_cluster::hash::{GOLDEN, fnv1a, mix};

use super::context::{Availability, Chosen, PickContext};
use super::environment::Environment;
use super::snapshot::Entry;

/// Number of ring points per node.
const POINTS: u64 = 96;
/// Number of slots in the lookup table. It is fixed so that keys do not move with the node count,
/// and grows only when nodes would get too few slots.
const SLOTS: usize = 1 << 16;
const SLOTS_PER_NODE: usize = 16;
/// Keys overflow to other nodes when a node has this multiple of its share in flight.
const BOUND: f64 = 1.25;
/// A node always accepts this many in-flight requests.
const MIN_BOUND: f64 = 8.0;
/// Maximum slots probed per key before falling back to a full scan.
const TRIES: u64 = 32;

pub(super) struct Ring {
    /// Index of the node that owns each slot.
    slots: Box<[u32]>,
    /// Right shift that maps a 64-bit hash to a slot.
    shift: u32,
}

#[derive(Clone, Copy)]
struct Point {
    at: u64,
    node: u32,
    weight: f64,
}

/// The points that can own a position, farthest first. Each is heavier than all nearer ones.
#[derive(Default)]
struct Candidates(Vec<Point>);

impl Candidates {
    fn push(&mut self, nearest: Point) {
        while self.0.pop_if(|point| point.weight <= nearest.weight).is_some() {}
        self.0.push(nearest);
    }

    /// Returns the node whose point has the lowest distance from `position` divided by weight.
    fn owner(&self, position: u64) -> u32 {
        if let [only] = self.0.as_slice() {
            return only.node;
        }
        let score = |point: &Point| point.at.wrapping_sub(position) as f64 / point.weight;
        self.0.iter().min_by(|a, b| score(a).total_cmp(&score(b))).map_or(0, |point| point.node)
    }
}

impl Ring {
    /// Builds the ring from the name and the weight of each node.
    pub(super) fn new<'a>(nodes: impl ExactSizeIterator<Item = (&'a str, f64)>) -> Self {
        let bits = SLOTS.max(SLOTS_PER_NODE * nodes.len()).next_power_of_two().trailing_zeros();
        let shift = 64 - bits;

        let mut points = Vec::new();
        for (node, (name, weight)) in (0..).zip(nodes) {
            let start = fnv1a(name.as_bytes());
            let at = |point: u64| mix(start.wrapping_add(point.wrapping_mul(GOLDEN)));
            points.extend((0..POINTS).map(|point| Point { at: at(point), node, weight }));
        }
        points.sort_unstable_by_key(|point| (point.at, point.node));

        // Sweep backwards twice. The ring wraps around, so the first sweep only finds the
        // candidates beyond its end. The second gives each slot to the owner of its middle.
        let mut candidates = Candidates::default();
        points.iter().rev().for_each(|point| candidates.push(*point));
        let mut slots = vec![0; if points.is_empty() { 0 } else { 1 << bits }];
        for (slot, owner) in slots.iter_mut().enumerate().rev() {
            let middle = ((slot as u64) << shift) | 1 << (shift - 1);
            while let Some(point) = points.pop_if(|point| point.at >= middle) {
                candidates.push(point);
            }
            *owner = candidates.owner(middle);
        }
        Self { slots: slots.into(), shift }
    }

    /// Picks the key's node, or a deterministic substitute. `portion` is the share of the client's
    /// traffic per unit of weight.
    pub(super) fn choose<'a, E: Environment>(
        &self,
        entries: &'a [Entry<E>],
        context: &PickContext<'_, E>,
        portion: f64,
    ) -> Option<Chosen<'a, E>> {
        let key = context.key();
        let bound_per_weight = BOUND * (context.total() as f64) * portion;
        // The first available node, which gets the call if all that are tried are overloaded.
        let mut first = None;
        for attempt in 0..TRIES {
            let at = if attempt == 0 {
                key
            } else {
                mix(key.wrapping_add(attempt.wrapping_mul(GOLDEN)))
            };
            let index = self.slots.get((at >> self.shift) as usize)?;
            let entry = entries.get(*index as usize)?;
            let is_trial = match context.availability(&entry.node) {
                // Slow start is ignored because it would split a key between nodes.
                Availability::Ready | Availability::SlowStart(_) => false,
                Availability::Trial { ejected_until } if entry.node.begin_trial(ejected_until) => {
                    true
                }
                Availability::Trial { .. } | Availability::Unavailable => continue,
            };
            let chosen = Chosen { node: &entry.node, is_trial };
            let bound = (bound_per_weight * entry.weight).max(MIN_BOUND);
            if is_trial || f64::from(entry.node.in_flight()) < bound {
                return Some(chosen);
            }
            first = first.or(Some(chosen));
        }
        first
    }
}
