//! Waiters whose work is done under the permit of another, like the reads of a batch.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::new_order;
use crate::overload::order::{Claim, Decision, Order};
use crate::overload::ticket::Flow;

const BATCH: usize = 10;
const ROUND_TRIP: Duration = Duration::from_millis(200);

/// Runs 100 batches on one permit, behind 100 waiters. `arrivals` more come during each batch.
/// Returns the number of waiters that were shed.
fn shed_with(arrivals: usize) -> usize {
    let flow = Flow { method: 3, ..Flow::OTHER };
    let claim = Claim {
        flow,
        is_started: false,
        may_shed: true,
        is_counted: true,
        is_bulk: false,
        is_first: true,
        deadline: None,
    };
    let mut order: Order<()> = new_order(1);
    let mut now = Instant::now();
    let mut permit = order.try_take(flow, now).unwrap();
    let mut waiting: VecDeque<u64> = (0..100).map(|_| order.join(claim, (), now).0).collect();
    let mut shed = 0;

    for _ in 0..100 {
        now += ROUND_TRIP;
        order.release(permit, None, || now);
        for ((), decision) in order.decided.drain(..) {
            match decision {
                Decision::Granted(id) => permit = id,
                Decision::Shed | Decision::TimedOut => shed += 1,
            }
        }
        let mut served = 1;
        while served < BATCH
            && let Some(id) = waiting.pop_front()
        {
            served += usize::from(order.serve_aside(id, now).is_some());
        }
        waiting.extend((0..arrivals).map(|_| order.join(claim, (), now).0));
    }
    shed
}

#[test]
fn a_queue_that_batches_keep_steady_sheds_nothing() {
    assert_eq!(shed_with(BATCH), 0);
}

#[test]
fn a_queue_that_outgrows_its_batches_sheds() {
    assert!(shed_with(2 * BATCH) > 500);
}
