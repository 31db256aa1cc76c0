//! Drives foca: mirrors its updates, and runs or overrides its actions.

use std::collections::VecDeque;
use std::mem;
use std::net::SocketAddr;
use std::time::Duration;

use foca::{Member, Message, State, Timer};
use rand::Rng;

use super::probe::TcpPing;
use super::swim::{self, Action, Outbox, Swim};
use super::{Clock, Core, FETCH_DELAY, Transport};
use crate::MemberState;
use crate::protocol::wire::{self, Id, Kind};

const TARGET: &str = "doudou_rt::registry::core::detect";

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Calls foca and processes the resulting updates and actions.
    pub(super) fn swim<O>(&mut self, act: impl FnOnce(&mut Swim, &mut Outbox) -> O) -> O {
        let mut outbox = Outbox { actions: VecDeque::new(), tapped: self.tapped.clone() };
        let done = act(&mut self.foca, &mut outbox);
        self.mirror_updates();
        for action in outbox.actions {
            self.act(action);
        }
        self.resize();
        if mem::take(&mut self.is_declared_dead) && self.leaving.is_none() {
            self.renew();
        }
        done
    }

    /// Copies the updates that foca applied into the roster.
    fn mirror_updates(&mut self) {
        let applied = mem::take(&mut self.tapped.lock().applied);
        let now = self.clock.now();
        let at = self.wall_time();
        let own = self.id.key;
        for member in applied.iter().filter(|member| member.id().key != own) {
            let before = self.roster.get(member.id().key).map(|known| known.id.clone());
            let change = self.roster.apply(member, at, now);
            if let Some(old) = before.filter(|old| change.moved && old.addr != member.id().addr) {
                self.notify_old_holder(&old, member.id());
            }
            self.counters.suspicions += u64::from(change.suspected);
            self.counters.suspicions_refuted += u64::from(change.restored);
            self.counters.deaths += u64::from(change.died);
            let key = member.id().key;
            if change.up {
                let due = now + FETCH_DELAY + self.jitter(FETCH_DELAY);
                self.records.want(key, member.id().generation, due);
            } else if change.down {
                self.records.cancel_fetch(key);
            }
        }
        while self.roster.len() > self.settings.max_members.saturating_add(1024)
            && self.forget_oldest()
        {}
    }

    fn act(&mut self, action: Action) {
        match action {
            Action::Send(to, packet, message) => {
                if let Some(Message::Ping(number)) = message {
                    self.notify_suspect(&to);
                    self.probes.begin(to.clone(), number, packet.clone(), &mut self.counters);
                    self.diagnose_probes();
                }
                match &mut self.tcp_ping {
                    Some(TcpPing { sender, ack: ack @ None })
                        if *sender == to && matches!(message, Some(Message::Ack(_))) =>
                    {
                        *ack = Some(packet);
                    }
                    _ => self.send(to.addr, &packet),
                }
            }
            // `tick` removes dead members instead.
            Action::Schedule(Timer::RemoveDown(_), _) => {}
            Action::Schedule(timer, after) => {
                let is_suspicion = matches!(timer, Timer::ChangeSuspectToDown { .. });
                let after = if is_suspicion { self.probes.stretched(after) } else { after };
                self.timers.push(self.clock.now() + after, timer);
            }
            Action::Alone => {
                self.timers.clear();
                self.probes.end();
                self.joining.next_attempt_at =
                    self.clock.now() + self.jitter(Duration::from_millis(500));
            }
            Action::Together => self.joining.record_join(),
            Action::Dead => {
                self.timers.clear();
                self.probes.end();
                self.is_declared_dead = true;
            }
        }
    }

    pub(super) fn run_timer(&mut self, timer: Timer<Id>) {
        match &timer {
            Timer::ChangeSuspectToDown { member_id, incarnation, .. } => {
                let known = self.roster.get(member_id.key).filter(|known| known.id == *member_id);
                let is_suspect = known.is_some_and(|known| {
                    (known.state, known.incarnation) == (MemberState::Suspect, *incarnation)
                });
                // foca would send `TurnUndead` even to a member that refuted in time.
                if !is_suspect {
                    let is_alive = known.is_some_and(|known| known.state.is_active());
                    self.counters.undead_prevented += u64::from(is_alive);
                    return;
                }
            }
            Timer::SendIndirectProbe { probed_id, .. } => self.ping_over_tcp(probed_id),
            _ => {}
        }
        let suspect = match &timer {
            Timer::ChangeSuspectToDown { member_id, .. } => Some(member_id.clone()),
            _ => None,
        };
        if let Err(error) = self.swim(|foca, outbox| foca.handle_timer(timer, outbox)) {
            tracing::debug!(target: TARGET, %error, "a failure detector timer failed");
        }
        if let Some(suspect) = suspect {
            self.announce_death(&suspect);
        }
    }

    /// Sends a locally detected death directly to peers, since gossip may miss one. At most one
    /// death per tick is sent this way.
    fn announce_death(&mut self, id: &Id) {
        let known = self.roster.get(id.key).filter(|known| known.id == *id);
        let now = self.clock.now();
        let Some(known) = known.filter(|known| known.state == MemberState::Dead) else { return };
        if now < self.next_death_announcement {
            return;
        }
        self.next_death_announcement = now + super::EXPIRY_INTERVAL;
        let dead = Member::new(id.clone(), known.incarnation, State::Down);
        let incarnation = self.incarnation();
        let active = self.roster.active().take(super::leave::MAX_NOTIFIED);
        for to in active.map(|known| known.id.clone()).collect::<Vec<_>>() {
            let packet = wire::gossip(&self.id, incarnation, &to, &dead);
            self.send(to.addr, &packet);
        }
    }

    /// Notifies a suspect directly, so that it can refute.
    fn notify_suspect(&mut self, id: &Id) {
        let known = self.roster.get(id.key).filter(|known| known.id == *id);
        let Some(known) = known.filter(|known| known.state == MemberState::Suspect) else { return };
        let suspected = Member::new(id.clone(), known.incarnation, State::Suspect);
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
