//! The seeded choices of a year.

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

pub(super) struct Dice {
    random: StdRng,
    serial: i64,
}

impl Dice {
    pub(super) fn new(seed: u64) -> Self {
        Self { random: StdRng::seed_from_u64(seed), serial: 0 }
    }

    pub(super) fn below(&mut self, limit: usize) -> usize {
        self.random.random_range(0..limit)
    }

    pub(super) fn one_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    pub(super) fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    /// Returns a positive number that it hasn't returned before.
    pub(super) fn serial(&mut self) -> i64 {
        self.serial += 1;
        self.serial
    }
}
