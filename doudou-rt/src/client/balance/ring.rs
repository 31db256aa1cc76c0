//! Consistent hashing with bounded loads. A key belongs to the next node point on a ring.

use doudou_cluster::hash::{GOLDEN, fnv1a, mix};

use super::context::{Availability, Chosen, PickContext};
use super::environment::Environment;
use super::snapshot::Entry;

/// Number of ring points for the heaviest node.
const POINTS: f64 = 96.0;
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

impl Ring {
    pub(super) fn new<'a>(nodes: impl Iterator<Item = (&'a str, f64)> + Clone) -> Self {
        let (count, most) = nodes
            .clone()
            .fold((0, 0.0), |(count, most), (_, weight)| (count + 1, f64::max(most, weight)));
        let bits = SLOTS.max(SLOTS_PER_NODE * count).next_power_of_two().trailing_zeros();
        let mut points = Vec::new();
        for (index, (name, weight)) in nodes.enumerate() {
            let start = fnv1a(name.as_bytes());
            let count = (POINTS * weight / most).ceil() as u64;
            let at = |point: u64| mix(start.wrapping_add(point.wrapping_mul(GOLDEN)));
            points.extend((0..count).map(|point| (at(point), index as u32)));
        }
        points.sort_unstable();
        let shift = 64 - bits;
        let Some((_, first)) = points.first() else { return Self { slots: Box::default(), shift } };
        let mut next = 0;
        let owner = |slot: u64| {
            let middle = (slot << shift) | 1 << (shift - 1);
            while points.get(next).is_some_and(|(at, _)| *at < middle) {
                next += 1;
            }
            points.get(next).map_or(*first, |(_, index)| *index)
        };
        Self { slots: (0..1 << bits).map(owner).collect(), shift }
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
        let bound = BOUND * (context.total() as f64) * portion;
        let mut first = None;
        for again in 0..TRIES {
            let at =
                if again == 0 { key } else { mix(key.wrapping_add(again.wrapping_mul(GOLDEN))) };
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
            if is_trial || f64::from(entry.node.in_flight()) < (bound * entry.weight).max(MIN_BOUND)
            {
                return Some(chosen);
            }
            first = first.or(Some(chosen));
        }
        first
    }
}
