//! The backlog of a method, which a queue estimates and the method's throttle reacts to.

use std::cell::Cell;
use std::time::Duration;

use super::ticket::{Resource, Ticket};

/// A queue's estimate of the started work of one method.
#[derive(Debug, Clone, Copy)]
pub struct Backlog {
    /// The time until all of it has its permits.
    pub(super) wait: Duration,
    /// The time that each request adds.
    pub(super) step: Duration,
    /// Whether it calls for a limit.
    pub(super) is_long: bool,
}

thread_local! {
    /// The latest report. It isn't in the ticket, which every request copies.
    static REPORT: Cell<Option<(Resource, Backlog)>> = const { Cell::new(None) };
}

impl Backlog {
    pub(super) fn report(self, resource: Resource) {
        REPORT.set(Some((resource, self)));
        Ticket::update(|ticket| ticket.has_backlog = true);
    }

    /// Returns the report from the poll of a request that has just ended on this thread.
    #[inline]
    pub fn take(ticket: &mut Ticket) -> Option<(Resource, Self)> {
        if !ticket.has_backlog {
            return None;
        }
        ticket.has_backlog = false;
        REPORT.take()
    }
}
