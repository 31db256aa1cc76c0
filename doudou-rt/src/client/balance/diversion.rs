//! Diverts the calls of a method from a node on which they fail.
//!
//! Ejection concerns whole nodes, needs an error, and ends after a time. This rule counts calls per
//! method instead, so it also holds for rare calls, short timeouts and callers that give up. It is
//! relative: a failure that all nodes share moves no call.

use std::sync::atomic::AtomicU8;
use std::sync::atomic::Ordering::Relaxed;

use doudou_cluster::hash::mix;

use super::context::{Availability, Chosen, PickContext, unit};
use super::environment::Environment;
use super::snapshot::{Entry, Snapshot};

/// A node is failing if it has this many misses more than another.
const GAP: u8 = 5;
/// The most misses that are counted, so that one success restores the node.
const MAX_MISSES: u8 = 8;
/// The first turn that a failing node keeps. It then keeps each turn that is a power of two.
const FIRST_KEPT_TURN: u8 = 4;
/// A failing node keeps at least one turn in this many.
const MAX_TURN_INTERVAL: u8 = 32;

/// The recent results of one route on one node. Concurrent updates may overwrite each other.
#[derive(Default)]
pub(super) struct Tally {
    /// Each call that fails or gets no response adds one, and each other call halves them.
    misses: AtomicU8,
    /// The number of consecutive 4xx responses.
    rejections: AtomicU8,
    /// The turns that the node has had while failing, since its last success.
    turns: AtomicU8,
}

impl Tally {
    fn misses(&self) -> u8 {
        self.misses.load(Relaxed)
    }

    pub(super) fn note_miss(&self) {
        self.misses.store(MAX_MISSES.min(self.misses() + 1), Relaxed);
    }

    pub(super) fn note_response(&self, is_rejection: bool) {
        let rejections = self.rejections.load(Relaxed);
        // A success changes nothing for a healthy node.
        if !is_rejection && rejections == 0 && self.misses() == 0 {
            return;
        }
        let rejections = if is_rejection { GAP.min(rejections + 1) } else { 0 };
        self.rejections.store(rejections, Relaxed);
        self.misses.store(self.misses() / 2, Relaxed);
        self.turns.store(0, Relaxed);
    }

    /// Whether this node may look faster than another only because it doesn't do the work.
    pub(super) fn is_worse_than(&self, other: &Self) -> bool {
        self.misses() > other.misses()
            || self.rejections.load(Relaxed) >= other.rejections.load(Relaxed) + GAP
    }

    /// Counts a turn of a failing node, and returns whether the node gets the call anyway. It gets
    /// turns 4, 8, 16 and 32, and then every 32nd.
    fn keeps_turn(&self) -> bool {
        let turn = self.turns.load(Relaxed) + 1;
        // Going back from 64 to 32 stops the interval from doubling further.
        let stored = if turn == MAX_TURN_INTERVAL * 2 { MAX_TURN_INTERVAL } else { turn };
        self.turns.store(stored, Relaxed);
        turn >= FIRST_KEPT_TURN && turn.is_power_of_two()
    }
}

/// Returns the chosen node, or a substitute for a failing one.
#[inline]
pub(super) fn divert<'a, E: Environment>(
    chosen: Chosen<'a, E>,
    snapshot: &'a Snapshot<E>,
    context: &PickContext<'_, E>,
) -> Chosen<'a, E> {
    let tally = &chosen.node.estimates[context.route].tally;
    if tally.misses() < GAP || context.is_probe.get() {
        return chosen;
    }

    // Only one substitute is drawn, so the last healthy node doesn't get the load of all others.
    let Some(substitute) = draw_substitute(&chosen, snapshot, context) else { return chosen };
    let substitute_tally = &substitute.node.estimates[context.route].tally;
    let is_failing = tally.misses() >= substitute_tally.misses() + GAP;
    if !is_failing || tally.keeps_turn() {
        return chosen;
    }

    if chosen.is_trial {
        chosen.node.end_trial();
    }
    Chosen { node: &substitute.node, is_trial: false }
}

/// Draws an available node other than `chosen`, in proportion to the weights.
#[inline]
fn draw_substitute<'a, E: Environment>(
    chosen: &Chosen<'_, E>,
    snapshot: &'a Snapshot<E>,
    context: &PickContext<'_, E>,
) -> Option<&'a Entry<E>> {
    let others = snapshot.entries().filter(|entry| {
        entry.node.id != chosen.node.id
            && matches!(
                context.availability(&entry.node),
                Availability::Ready | Availability::SlowStart(_)
            )
    });
    let fraction = unit(mix(context.draw()));
    let total_weight: f64 = others.clone().map(|entry| entry.weight).sum();
    let mut remaining = fraction * total_weight;
    for entry in others {
        remaining -= entry.weight;
        if remaining < 0.0 {
            return Some(entry);
        }
    }
    None
}
