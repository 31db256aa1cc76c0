//! Graceful leave: the node announces its departure repeatedly and ignores all input.
//!
//! If it still handled gossip, it would join again. Before it leaves, it advertises that it is
//! draining.

use std::time::Duration;

use foca::{Member, State};
use rand::Rng;

use super::exchanges::RequestKind;
use super::swim::LEFT;
use super::{Clock, Core, Transport};
use crate::protocol::wire::Request;

/// Times of the announcements, relative to the start of the leave.
const ANNOUNCE_AT: [Duration; 4] = [
    Duration::ZERO,
    Duration::from_millis(100),
    Duration::from_millis(300),
    Duration::from_millis(700),
];

/// The progress of a leave.
#[derive(Debug)]
pub(super) struct Leaving {
    began: Duration,
    /// Number of announcements sent.
    sent: usize,
}

impl Leaving {
    /// Returns the time of the next announcement.
    pub(super) fn next(&self) -> Option<Duration> {
        ANNOUNCE_AT.get(self.sent).map(|after| self.began + *after)
    }
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Announces the departure now, and three more times within 700 ms through
    /// [`wake`](Self::wake). All further input is ignored.
    pub(crate) fn leave(&mut self) {
        if self.leaving.is_some() {
            return;
        }

        // A node without peers has nothing to announce, so its leave is complete at once.
        let is_alone = !self.is_started || self.roster.active_len() == 0;
        let sent = if is_alone { ANNOUNCE_AT.len() } else { 0 };
        self.leaving = Some(Leaving { began: self.clock.now(), sent });
        self.roster.changed = true;
        self.since = self.wall_time();
        self.timers.clear();
        if is_alone {
            return;
        }

        if let Some(peer) = self.random_active_peer() {
            // Also notify one peer over TCP, in case UDP is blocked.
            self.start_exchange(
                peer.addr,
                &Request::Leave { id: self.id.clone() },
                RequestKind::Leave,
            );
        }
        self.continue_leave();
    }

    /// Returns whether all announcements are sent and the sockets may be closed.
    pub(crate) fn has_left(&self) -> bool {
        self.leaving.as_ref().is_some_and(|leaving| leaving.next().is_none())
    }

    /// Sends the next announcement if it is due. If several are due, only one is sent.
    pub(super) fn continue_leave(&mut self) {
        let now = self.clock.now();
        let Some(leaving) = &mut self.leaving else { return };
        let mut is_due = false;
        while leaving.next().is_some_and(|at| at <= now) {
            leaving.sent += 1;
            is_due = true;
        }
        if is_due {
            let left = Member::new(self.id.clone(), LEFT, State::Down);
            self.notify_active_peers(&left);
        }
    }
}
