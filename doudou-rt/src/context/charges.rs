//! The tokens that a request has taken from quotas. They are refunded if another quota rejects it.
//!
//! The refund happens only with a 429. If a method continues after a rejection, the request has
//! been served.

use std::cell::RefCell;

tokio::task_local! {
    /// The charges of a call in memory, which has no [`Input`](super::input::Input).
    pub(crate) static IN_MEMORY: RefCell<Charges>;
}

type Refund = Box<dyn FnOnce() + Send + Sync>;

#[derive(Default)]
pub(crate) struct Charges {
    /// The latest charge of each quota, by its address. Earlier ones have paid for finished work.
    refunds: Vec<(usize, Refund)>,
    is_rejected: bool,
}

/// Runs `work` on the charges of the current request, if there is one.
fn with(work: impl FnOnce(&mut Charges)) {
    // `try_with` would consume `work` even if it failed.
    let is_in_memory = IN_MEMORY.try_with(|_| ()).is_ok();
    if is_in_memory {
        IN_MEMORY.with(|charges| work(&mut charges.borrow_mut()));
    } else {
        super::input::with_charges(work);
    }
}

/// Records the verdict of a quota: the way to undo its charge, or `None` for a rejection.
pub(crate) fn note(quota: usize, refund: Option<Refund>) {
    with(|charges| {
        charges.refunds.retain(|(other, _)| *other != quota);
        match refund {
            Some(refund) => charges.refunds.push((quota, refund)),
            None => charges.is_rejected = true,
        }
    });
}

/// Undoes the charges of the current request, if a quota has rejected it.
pub(crate) fn refund() {
    let mut taken = Charges::default();
    with(|charges| taken = std::mem::take(charges));
    if taken.is_rejected {
        for (_, refund) in taken.refunds {
            refund();
        }
    }
}
