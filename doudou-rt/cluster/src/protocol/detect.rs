//! Drives foca: mirrors its updates, and runs or overrides its actions.

use std::collections::VecDeque;
use std::mem;
use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use foca::{Member, Message, State, Timer};
use rand::Rng;

use super::swim::{self, Action, Outbox, Swim};
use super::{Clock, Core, FETCH_DELAY, Transport};
use crate::protocol::wire::{self, Id, Kind};
use crate::{MemberState, TARGET};

/// Maximum peers that are notified of a death or a leave directly. Gossip reaches the rest.
const MAX_NOTIFIED: usize = 256;

/// Number of roster entries beyond the member limit before members that are down are evicted.
const ROSTER_HEADROOM: usize = 1024;

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Calls foca and processes the resulting updates and actions.
    pub(super) fn swim<O>(&mut self, call: impl FnOnce(&mut Swim, &mut Outbox) -> O) -> O {
        let mut outbox = Outbox { actions: VecDeque::new(), tapped: self.tapped.clone() };
        let result = call(&mut self.foca, &mut outbox);
        self.mirror_updates();
        for action in outbox.actions {
            self.run_action(action);
        }
        self.resize();
        if mem::take(&mut self.is_declared_dead) && self.leaving.is_none() {
            self.renew();
        }
        result
    }

    /// Copies the updates that foca applied into the roster.
    fn mirror_updates(&mut self) {
        let applied = mem::take(&mut self.tapped.lock().applied);
        let now = self.clock.now();
        let at = self.wall_time();
        for member in &applied {
            // The roster holds only peers.
            if member.id().key != self.id.key {
                self.mirror_update(member, at, now);
            }
        }

        let max_entries = self.settings.max_members.saturating_add(ROSTER_HEADROOM);
        while self.roster.len() > max_entries {
            if !self.forget_oldest() {
                break;
            }
        }
    }

    /// Copies one update into the roster, and reacts to its effects.
    fn mirror_update(&mut self, member: &Member<Id>, at: SystemTime, now: Duration) {
        let id = member.id();
        let old_id = self.roster.get(id.key).map(|peer| peer.id.clone());
        let change = self.roster.apply(member, at, now);
        if change.moved
            && let Some(old_id) = old_id
            && old_id.addr != id.addr
        {
            self.notify_old_holder(&old_id, id);
        }

        self.counters.suspicions += u64::from(change.suspected);
        self.counters.suspicions_refuted += u64::from(change.restored);
        self.counters.deaths += u64::from(change.died);

        if change.up {
            let due = now + FETCH_DELAY + self.jitter(FETCH_DELAY);
            self.records.want(id.key, id.generation, due);
        } else if change.down {
            self.records.cancel_fetch(id.key);
        }
    }

    fn run_action(&mut self, action: Action) {
        match action {
            Action::Send { to, packet, message } => {
                self.send_foca_packet(&to, packet, message.as_ref());
            }
            // `tick` removes dead members instead.
            Action::Schedule(Timer::RemoveDown(_), _) => {}
            Action::Schedule(timer, mut after) => {
                if matches!(timer, Timer::ChangeSuspectToDown { .. }) {
                    after = self.probes.scale_suspicion_timeout(after);
                }
                self.timers.push(self.clock.now() + after, timer);
            }
            Action::Isolated => {
                self.timers.clear();
                self.probes.end();
                self.joining.next_attempt_at =
                    self.clock.now() + self.jitter(Duration::from_millis(500));
            }
            Action::Connected => self.joining.record_join(),
            Action::DeclaredDead => {
                self.timers.clear();
                self.probes.end();
                self.is_declared_dead = true;
            }
        }
    }

    /// Sends a packet that foca has encoded. If it is a ping, it starts a new probe.
    fn send_foca_packet(&mut self, to: &Id, packet: Vec<u8>, message: Option<&Message<Id>>) {
        if let Some(Message::Ping(number)) = message {
            self.notify_suspect(to);
            self.probes.begin(to.clone(), *number, packet.clone(), &mut self.counters);
            self.diagnose_probes();
        }

        // The ack of a ping that arrived over TCP goes into the response on that connection.
        if matches!(message, Some(Message::Ack(_)))
            && let Some(ping) = &mut self.tcp_ping
            && ping.sender == *to
            && ping.ack.is_none()
        {
            ping.ack = Some(packet);
            return;
        }
        self.send(to.addr, &packet);
    }

    /// Runs one of foca's timers that is due.
    pub(super) fn run_timer(&mut self, timer: Timer<Id>) {
        match &timer {
            Timer::ChangeSuspectToDown { member_id, incarnation, .. } => {
                let Some(peer) = self.roster.get_exact(member_id) else { return };
                let is_still_suspect =
                    peer.state == MemberState::Suspect && peer.incarnation == *incarnation;
                // foca would send `TurnUndead` even to a member that refuted in time.
                if !is_still_suspect {
                    self.counters.undead_prevented += u64::from(peer.state.is_active());
                    return;
                }

                let suspect = member_id.clone();
                self.pass_timer_to_foca(timer);
                self.announce_death(&suspect);
            }
            Timer::SendIndirectProbe { probed_id, .. } => {
                self.ping_over_tcp(probed_id);
                self.pass_timer_to_foca(timer);
            }
            _ => self.pass_timer_to_foca(timer),
        }
    }

    fn pass_timer_to_foca(&mut self, timer: Timer<Id>) {
        if let Err(error) = self.swim(|foca, outbox| foca.handle_timer(timer, outbox)) {
            tracing::debug!(target: TARGET, %error, "a failure detector timer failed");
        }
    }

    /// Sends a locally detected death directly to peers, since gossip may miss one. At most one
    /// death per tick is sent this way.
    fn announce_death(&mut self, id: &Id) {
        let now = self.clock.now();
        let Some(peer) = self.roster.get_exact(id) else { return };
        if peer.state != MemberState::Dead || now < self.next_death_announcement {
            return;
        }
        self.next_death_announcement = now + super::EXPIRY_INTERVAL;
        let dead = Member::new(id.clone(), peer.incarnation, State::Down);
        self.notify_active_peers(&dead);
    }

    /// Sends an update directly to the active peers, or to the first [`MAX_NOTIFIED`] of them.
    pub(super) fn notify_active_peers(&mut self, update: &Member<Id>) {
        let incarnation = self.incarnation();
        let recipients: Vec<Id> =
            self.roster.active().take(MAX_NOTIFIED).map(|peer| peer.id.clone()).collect();
        for to in recipients {
            let packet = wire::gossip(&self.id, incarnation, &to, update);
            self.send(to.addr, &packet);
        }
    }

    /// Notifies a member directly if it is a suspect, so that it can refute.
    fn notify_suspect(&mut self, id: &Id) {
        let Some(peer) = self.roster.get_exact(id) else { return };
        if peer.state != MemberState::Suspect {
            return;
        }
        let suspected = Member::new(id.clone(), peer.incarnation, State::Suspect);
        let packet = wire::gossip(&self.id, self.incarnation(), id, &suspected);
        self.send(id.addr, &packet);
    }

    /// Notifies a member that it was declared dead, so that it rejoins.
    pub(super) fn notify_dead(&mut self, id: Id) {
        self.send_message(id, Message::TurnUndead);
    }

    pub(super) fn send_message(&mut self, to: Id, message: Message<Id>) {
        let addr = to.addr;
        self.send(addr, &wire::message(self.id.clone(), self.incarnation(), to, message));
    }

    pub(super) fn incarnation(&self) -> u16 {
        self.tapped.lock().incarnation
    }

    pub(super) fn send(&mut self, to: SocketAddr, packet: &[u8]) {
        let datagram = self.envelope.seal(Kind::Datagram, &[], packet, &mut self.rng);
        self.counters.datagrams_sent += 1;
        self.counters.datagram_bytes_sent += datagram.len() as u64;
        self.transport.send(to, &datagram);
    }

    /// Reconfigures foca when the cluster size has changed by a quarter.
    fn resize(&mut self) {
        let members = self.foca.num_members() + 1;
        if members * 4 > self.sized_for * 5 || members * 4 < self.sized_for * 3 {
            self.sized_for = members;
            if let Err(error) = self.foca.set_config(swim::config(&self.settings, members)) {
                tracing::debug!(target: TARGET, %error, "couldn't resize the failure detector");
            }
        }
    }
}
