//! The local view of all peers.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use foca::{Member, State};

use super::swim::LEFT;
use crate::hash::mix;
use crate::protocol::wire::Id;
use crate::{Event, EventKind, MemberState};

/// Maximum number of queued events.
const MAX_EVENTS: usize = 4096;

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

impl Peer {
    /// Returns whether the record of `old`, the entry that this one replaces, still applies.
    fn inherits_record(&self, old: &Self) -> bool {
        // A member that stayed active at the same address keeps its record until a new one arrives.
        let stayed_active = old.state.is_active() && self.state.is_active();
        old.id == self.id || (stayed_active && old.id.addr == self.id.addr)
    }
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

impl Change {
    /// Compares a peer's new entry with the previous one of the same name.
    fn between(old: Option<&Peer>, new: &Peer) -> Self {
        let is_same_identity = old.is_some_and(|old| old.id == new.id);
        let was_active = old.is_some_and(|old| old.state.is_active());
        let was_suspect =
            is_same_identity && old.is_some_and(|old| old.state == MemberState::Suspect);
        let is_active = new.state.is_active();
        Self {
            up: is_active && (!is_same_identity || !was_active),
            moved: is_active && was_active && !is_same_identity,
            suspected: !was_suspect && new.state == MemberState::Suspect,
            restored: was_suspect && new.state == MemberState::Alive,
            died: was_active && new.state == MemberState::Dead,
            down: was_active && !is_active,
        }
    }
}

impl Roster {
    pub(super) fn get(&self, key: u64) -> Option<&Peer> {
        self.members.get(&key)
    }

    /// Returns the peer with this key if it is alive or suspect.
    pub(super) fn get_active(&self, key: u64) -> Option<&Peer> {
        self.get(key).filter(|peer| peer.state.is_active())
    }

    /// Returns the peer with exactly this identity, including its address and generation.
    pub(super) fn get_exact(&self, id: &Id) -> Option<&Peer> {
        self.get(id.key).filter(|peer| peer.id == *id)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Peer> {
        self.members.values()
    }

    pub(super) fn active(&self) -> impl Iterator<Item = &Peer> {
        self.iter().filter(|peer| peer.state.is_active())
    }

    /// Returns the peers that died or left.
    pub(super) fn down(&self) -> impl Iterator<Item = &Peer> {
        // `take` ends the scan after the last match, and skips it if no peer is down.
        self.iter().filter(|peer| !peer.state.is_active()).take(self.down_len())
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
        self.get_exact(id).is_some_and(|peer| peer.state.is_active())
    }

    pub(super) fn is_active_at(&self, addr: std::net::SocketAddr) -> bool {
        self.active().any(|peer| peer.id.addr == addr)
    }

    /// Records an update that foca has applied. `at` is the wall-clock time, and `now` the
    /// monotonic time.
    pub(super) fn apply(&mut self, member: &Member<Id>, at: SystemTime, now: Duration) -> Change {
        let id = member.id();
        let incarnation = member.incarnation();
        let state = state_of(member);
        let old = self.members.get(&id.key);
        let old_in_same_state = old.filter(|old| old.id == *id && old.state == state);
        if old_in_same_state.is_some_and(|old| old.incarnation == incarnation) {
            return Change::default();
        }

        let mut peer = Peer {
            id: id.clone(),
            incarnation,
            state,
            since: at,
            since_now: now,
            record_from: id.generation,
        };
        if let Some(old) = old_in_same_state {
            // Only the incarnation is new, and the published list doesn't show it.
            peer.since = old.since;
            peer.since_now = old.since_now;
        } else {
            self.changed = true;
        }
        if let Some(old) = old
            && peer.inherits_record(old)
        {
            peer.record_from = old.record_from;
        }

        let change = Change::between(old, &peer);
        self.insert(peer);
        self.push_events(change, &id.name, at);
        change
    }

    /// Adds or replaces a peer, and updates the count and the hash of the active peers.
    fn insert(&mut self, peer: Peer) {
        if let Some(old) = self.members.get(&peer.id.key)
            && old.state.is_active()
        {
            self.view = self.view.wrapping_sub(fingerprint(&old.id));
            self.active -= 1;
        }
        if peer.state.is_active() {
            self.view = self.view.wrapping_add(fingerprint(&peer.id));
            self.active += 1;
        }
        self.members.insert(peer.id.key, peer);
    }

    /// Queues the events that describe a change of the named member.
    fn push_events(&mut self, change: Change, name: &Arc<str>, at: SystemTime) {
        let mut push = |kind| self.push_event(Event { at, member: name.clone(), kind });
        if change.moved {
            push(EventKind::Updated);
        } else if change.up {
            push(EventKind::Joined);
        }
        if change.suspected {
            push(EventKind::Suspected);
        }
        if change.restored {
            push(EventKind::Restored);
        }
        if change.died {
            push(EventKind::Died);
        } else if change.down {
            push(EventKind::Left);
        }
    }

    pub(super) fn push_event(&mut self, event: Event) {
        if self.events.len() == MAX_EVENTS {
            self.events.pop_front();
        }
        self.events.push_back(event);
    }

    /// Corrects a member's state from dead to left.
    pub(super) fn mark_left(&mut self, id: &Id) {
        if let Some(peer) = self.members.get_mut(&id.key)
            && peer.id == *id
            && peer.state == MemberState::Dead
        {
            peer.state = MemberState::Left;
            peer.incarnation = LEFT;
            self.changed = true;
        }
    }

    /// Removes a member unless it is active.
    pub(super) fn remove(&mut self, key: u64) {
        if self.members.get(&key).is_some_and(|peer| !peer.state.is_active()) {
            self.members.remove(&key);
            self.changed = true;
        }
    }
}

/// Converts foca's state of a member, which has `Down` for both a death and a graceful leave.
fn state_of(member: &Member<Id>) -> MemberState {
    match member.state() {
        State::Alive => MemberState::Alive,
        State::Suspect => MemberState::Suspect,
        State::Down if member.incarnation() == LEFT => MemberState::Left,
        State::Down => MemberState::Dead,
    }
}

/// Returns an identity's contribution to the view hash.
pub(super) fn fingerprint(id: &Id) -> u64 {
    mix(id.key ^ mix(id.generation))
}
