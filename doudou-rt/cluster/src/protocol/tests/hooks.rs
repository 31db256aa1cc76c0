//! Access to a node's internal state, for tests and the simulator.

use foca::Member;
use rand::Rng;

use crate::protocol::{Clock, Core, Transport};

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Adds a peer and its record without gossip, as if it had joined long ago.
    pub(crate) fn preload(&mut self, peer: &Self) {
        let member = Member::alive(peer.id.clone());
        let held = peer.records.get(peer.id.key).unwrap();
        self.records.put(held.digest, held.bytes.clone(), held.record.clone().unwrap());
        self.roster.apply(&member, self.wall_time(), self.clock.now());
        self.roster.events.clear();
        self.swim(|foca, outbox| foca.apply_many([member].into_iter(), false, outbox)).unwrap();
    }

    /// Returns the total number of retained entries.
    pub(crate) fn kept(&self) -> usize {
        let foca = self.foca.iter_membership_state().count()
            + self.foca.updates_backlog()
            + self.foca.custom_broadcast_backlog();
        foca + self.roster.len() + self.records.iter().count() + self.records.pending()
    }

    /// Summarizes the state for test failures.
    pub(crate) fn brief(&self) -> String {
        let known = self.roster.iter();
        let known: Vec<_> = known
            .map(|member| format!("{:?}/{} {}", member.id, member.incarnation, member.state))
            .collect();
        format!(
            "{:?}: {} rejoins, {} conflicts: {known:?}",
            self.id, self.counters.rejoins, self.counters.name_conflicts
        )
    }

    /// Returns the number of peers in the roster.
    pub(crate) fn known_names(&self) -> usize {
        self.roster.len()
    }
}
