//! Smooth weighted round robin.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Maximum schedule length, or [`PER_NODE`] turns per node if that is more.
const TURNS: u64 = 1024;
const PER_NODE: u64 = 16;
/// Work limit for the quadratic algorithm, in turns × nodes.
const STEPS: u64 = 1 << 18;
/// Weights are truncated to three decimal places.
const PRECISION: f64 = 1000.0;

/// A precomputed schedule with an atomic cursor.
pub(super) struct RoundRobin {
    round: Box<[u32]>,
    turn: AtomicUsize,
}

impl RoundRobin {
    pub(super) fn new(weights: &[f64]) -> Self {
        Self { round: round(weights), turn: AtomicUsize::new(0) }
    }

    pub(super) fn len(&self) -> usize {
        self.round.len()
    }

    /// Returns the next node index, or `None` if the schedule is empty.
    pub(super) fn next(&self) -> Option<usize> {
        let turn = self.turn.fetch_add(1, Ordering::Relaxed);
        let index = turn.checked_rem(self.round.len())?;
        self.round.get(index).map(|index| *index as usize)
    }
}

/// Builds the schedule of node indices.
fn round(weights: &[f64]) -> Box<[u32]> {
    let count = weights.len() as u64;
    let mut turns_per_node: Vec<u64> =
        weights.iter().map(|weight| ((weight * PRECISION) as u64).max(1)).collect();
    reduce(&mut turns_per_node);

    let total = turns_per_node.iter().sum::<u64>();
    let max_turns = TURNS.max(PER_NODE * count);
    if total > max_turns {
        // Scale down, keeping at least one turn per node.
        for turns in &mut turns_per_node {
            let scaled = u128::from(*turns) * u128::from(max_turns) / u128::from(total);
            *turns = (scaled as u64).max(1);
        }
        reduce(&mut turns_per_node);
    }

    let turns = turns_per_node.iter().sum::<u64>();
    if turns == count {
        (0..weights.len() as u32).collect()
    } else if turns * count <= STEPS {
        smooth(&turns_per_node, turns)
    } else {
        by_deadline(&turns_per_node, turns)
    }
}

/// Divides the weights by their greatest common divisor.
fn reduce(weights: &mut [u64]) {
    let divisor = weights.iter().fold(0, |divisor, weight| gcd(divisor, *weight)).max(1);
    weights.iter_mut().for_each(|weight| *weight /= divisor);
}

fn gcd(mut a: u64, mut b: u64) -> u64 {
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a
}

/// Builds a smooth schedule. Each turn credits every node with its weight, picks the node with the
/// highest credit, and subtracts the total weight from that credit.
fn smooth(weights: &[u64], turns: u64) -> Box<[u32]> {
    let mut credits: Vec<i64> = vec![0; weights.len()];
    (0..turns)
        .map(|_| {
            let mut next = 0;
            for (index, weight) in weights.iter().enumerate() {
                credits[index] += *weight as i64;
                if credits[index] > credits[next] {
                    next = index;
                }
            }
            credits[next] -= turns as i64;
            next as u32
        })
        .collect()
}

/// Earliest deadline first: turn k of a node with weight n is due at (k + ½) / n. Cheaper than
/// [`smooth`] for many nodes.
fn by_deadline(weights: &[u64], turns: u64) -> Box<[u32]> {
    let mut heap: BinaryHeap<_> = weights
        .iter()
        .enumerate()
        .map(|(node, weight)| Reverse(Turn::new(node, 0, *weight)))
        .collect();
    let mut round = Vec::with_capacity(turns as usize);
    while let Some(Reverse(Turn { node, number, .. })) = heap.pop() {
        round.push(node as u32);
        if number + 1 < weights[node] {
            heap.push(Reverse(Turn::new(node, number + 1, weights[node])));
        }
    }
    round.into()
}

/// One turn of a node, ordered by its deadline and then by the node's index.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    /// The position in the round, where 2⁶⁴ is its end.
    deadline: u128,
    node: usize,
    /// Number of earlier turns of the same node.
    number: u64,
}

impl Turn {
    fn new(node: usize, number: u64, weight: u64) -> Self {
        let deadline = (u128::from(2 * number + 1) << 64) / u128::from(2 * weight);
        Self { deadline, node, number }
    }
}
