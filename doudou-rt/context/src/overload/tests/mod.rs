//! Tests the order of service in virtual time, with seeded random input.

mod abandoned_writes;
mod shared_permits;
mod simulation;
mod surges;

use super::order::Order;

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) % end
    }

    fn index(&mut self, len: usize) -> usize {
        self.below(len as u64) as usize
    }

    fn flip_coin(&mut self) -> bool {
        self.below(2) == 0
    }
}

/// Returns an order with `size` permits. From four on, the last one is a reserve.
fn new_order<T>(size: usize) -> Order<T> {
    let has_reserve = size >= 4;
    Order::new(size, has_reserve)
}
