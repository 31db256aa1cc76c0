//! The local view of all peers.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, SystemTime};

use foca::{Member, State};

use super::swim::LEFT;
use crate::hash::mix;
use crate::protocol::wire::Id;
use crate::{Event, EventKind, MemberState};

/// Maximum number of queued events.
const EVENTS: usize = 4096;

/// The known state of a peer.
#[derive(Debug, Clone)]
pub(super) struct Peer {
    pub(super) id: Id,
    pub(super) incarnation: u16,
    pub(super) state: MemberState,
    /// Wall-clock time of the last state change. `since_now` is the monotonic time.
    pub(super) since: SystemTime,
    pub(super) since_now: Duration,
    /// Oldest generation whose record still applies.
    pub(super) record_from: u64,
}

/// Peers by key. Mirrors foca's list, which does not report suspicions or timestamps.
#[derive(Debug, Default)]
pub(super) struct Roster {
    members: BTreeMap<u64, Peer>,
    active: usize,
    /// Order-independent hash of the active peers.
    view: u64,
    /// Whether the published member list is outdated.
    pub(super) changed: bool,
    pub(super) events: VecDeque<Event>,
}

/// The effects of an update.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Change {
    /// This generation became active.
    pub(super) up: bool,
    /// A new identity replaced an active one.
    pub(super) moved: bool,
    pub(super) suspected: bool,
    pub(super) restored: bool,
    pub(super) died: bool,
    /// The member died or left.
    pub(super) down: bool,
}

impl Roster {
    pub(super) fn get(&self, key: u64) -> Option<&Peer> {
        self.members.get(&key)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Peer> {
        self.members.values()
    }

    pub(super) fn active(&self) -> impl Iterator<Item = &Peer> {
        self.iter().filter(|known| known.state.is_active())
    }

    /// Returns the peers that died or left.
    pub(super) fn down(&self) -> impl Iterator<Item = &Peer> {
        self.iter().filter(|known| !known.state.is_active()).take(self.down_len())
    }

    /// Returns the number of active peers.
    pub(super) fn active_len(&self) -> usize {
        self.active
    }

    pub(super) fn len(&self) -> usize {
        self.members.len()
    }

    pub(super) fn down_len(&self) -> usize {
        self.members.len() - self.active
    }

    pub(super) fn view(&self) -> u64 {
        self.view
    }

    /// Returns whether exactly this identity is active.
    pub(super) fn has(&self, id: &Id) -> bool {
        self.get(id.key).is_some_and(|known| known.id == *id && known.state.is_active())
    }

    pub(super) fn is_active_at(&self, addr: std::net::SocketAddr) -> bool {
        self.active().any(|known| known.id.addr == addr)
    }

    /// Records an update that foca has applied.
    pub(super) fn apply(&mut self, member: &Member<Id>, at: SystemTime, now: Duration) -> Change {
        let id = member.id();
        let incarnation = member.incarnation();
        let state = match member.state() {
            State::Alive => MemberState::Alive,
            State::Suspect => MemberState::Suspect,
            State::Down if incarnation == LEFT => MemberState::Left,
            State::Down => MemberState::Dead,
        };
        let old = self.members.get(&id.key);
        if old.is_some_and(|old| {
            old.id == *id && (old.state, old.incarnation) == (state, incarnation)
        }) {
            return Change::default();
        }
        let was_active = old.is_some_and(|old| old.state.is_active());
        let is_same = old.is_some_and(|old| old.id == *id);
        let is_active = state.is_active();
        let was_suspect = is_same && old.is_some_and(|old| old.state == MemberState::Suspect);
        let is_suspect = state == MemberState::Suspect;
        // A member that stayed active at the same address keeps its record until a new one arrives.
        let record_from = match old {
            Some(old) if is_same || (was_active && is_active && old.id.addr == id.addr) => {
                old.record_from
            }
            _ => id.generation,
        };
        let is_new_state = !is_same || old.is_none_or(|old| old.state != state);
        let (since, since_now) = match old {
            Some(old) if !is_new_state => (old.since, old.since_now),
            _ => (at, now),
        };
        if let Some(old) = old.filter(|_| was_active) {
            self.view = self.view.wrapping_sub(fingerprint(&old.id));
            self.active -= 1;
        }
        if is_active {
            self.view = self.view.wrapping_add(fingerprint(id));
            self.active += 1;
        }
        let key = id.key;
        let id = id.clone();
        let name = id.name.clone();
        let known = Peer { id, incarnation, state, since, since_now, record_from };
        self.members.insert(key, known);
        self.changed |= is_new_state;

        let change = Change {
            up: is_active && (!is_same || !was_active),
            moved: is_active && was_active && !is_same,
            suspected: is_suspect && !was_suspect,
            restored: was_suspect && state == MemberState::Alive,
            died: was_active && state == MemberState::Dead,
            down: was_active && !is_active,
        };
        let kinds = [
            (change.up && !change.moved, EventKind::Joined),
            (change.moved, EventKind::Updated),
            (change.suspected, EventKind::Suspected),
            (change.restored, EventKind::Restored),
            (change.died, EventKind::Died),
            (change.down && !change.died, EventKind::Left),
        ];
        let kinds = kinds.into_iter().filter(|(happened, _)| *happened).map(|(_, kind)| kind);
        for kind in kinds {
            self.push_event(Event { at, member: name.clone(), kind });
        }
        change
    }

    pub(super) fn push_event(&mut self, event: Event) {
        if self.events.len() == EVENTS {
            self.events.pop_front();
        }
        self.events.push_back(event);
    }

    /// Corrects a member's state from dead to left.
    pub(super) fn has_left(&mut self, id: &Id) {
        if let Some(known) = self.members.get_mut(&id.key)
            && known.id == *id
            && known.state == MemberState::Dead
        {
            known.state = MemberState::Left;
            known.incarnation = LEFT;
            self.changed = true;
        }
    }

    /// Removes a member unless it is active.
    pub(super) fn remove(&mut self, key: u64) {
        if self.members.get(&key).is_some_and(|known| !known.state.is_active()) {
            self.members.remove(&key);
            self.changed = true;
        }
    }
}

/// Returns an identity's contribution to the view hash.
pub(super) fn fingerprint(id: &Id) -> u64 {
    mix(id.key ^ mix(id.generation))
}
