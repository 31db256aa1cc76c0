//! Verifies deaths that peers report.
//!
//! A node that receives no responses declares healthy members dead. So a reported death is neither
//! applied nor gossiped until the member has also failed to respond to this node.
//! Otherwise the halves of a healed partition would also remove each other's healthy members.

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use foca::{Identity, Member, Message, State};
use rand::Rng;

use super::exchanges::RequestKind;
use super::io::Channel;
use super::swim::{self, LEFT};
use super::wire::{Hello, Id, Request};
use super::{Clock, Core, Transport};
use crate::MemberState;

/// Pings per probe timeout, and the minimum number of unanswered pings that confirm a death.
const MIN_PINGS: u32 = 3;

/// Maximum pings per report.
const MAX_PINGS: u32 = 8;

/// Maximum concurrent checks over TCP.
const MAX_TCP_CHECKS: usize = 8;

/// Unverified deaths by member key.
#[derive(Debug, Default)]
pub(super) struct Reports {
    pending: BTreeMap<u64, Report>,
    /// Time of the next round of pings.
    pub(super) check_at: Option<Duration>,
}

#[derive(Debug)]
struct Report {
    death: Member<Id>,
    /// Earliest time at which the death is applied.
    deadline: Duration,
    pings: u32,
    has_tried_tcp: bool,
}

impl Reports {
    /// Drops the report about a member that has responded.
    pub(super) fn refute(&mut self, id: &Id) {
        self.pending.remove(&id.key);
    }
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Returns whether the update would declare an active member dead, and verifies it if so.
    pub(super) fn defers_death(&mut self, update: &Member<Id>) -> bool {
        let id = update.id();
        if update.state() != State::Down || update.incarnation() == LEFT || !self.would_evict(id) {
            return false;
        }

        // A pending report is replaced only by one about a later identity.
        if let Some(report) = self.reports.pending.get(&id.key)
            && !id.win_addr_conflict(report.death.id())
        {
            return true;
        }

        let now = self.clock.now();
        let timing = &self.settings.timing;
        // The member gets a whole suspicion timeout, which has usually passed by now.
        let suspected_at = match self.roster.get(id.key) {
            Some(peer) if peer.state == MemberState::Suspect => peer.since_now,
            _ => now,
        };
        let deadline = suspected_at + swim::suspicion_timeout(timing, self.sized_for);

        self.reports.check_at.get_or_insert(now + timing.probe_timeout / MIN_PINGS);
        let report = Report { death: update.clone(), deadline, pings: 1, has_tried_tcp: false };
        self.reports.pending.insert(id.key, report);
        self.send_message(id.clone(), Message::Ping(0));
        true
    }

    /// Returns whether the death of this identity would remove an active peer. It doesn't affect a
    /// later identity with the same name.
    fn would_evict(&self, dead: &Id) -> bool {
        self.roster.get_active(dead.key).is_some_and(|peer| !peer.id.win_addr_conflict(dead))
    }

    /// Applies the confirmed deaths and pings the other reported members again.
    pub(super) fn check_reports(&mut self) {
        let now = self.clock.now();
        let mut confirmed = Vec::new();
        let mut pending = mem::take(&mut self.reports.pending);
        pending.retain(|_, report| {
            if !self.would_evict(report.death.id()) {
                return false;
            }
            if self.is_confirmed(report, now) {
                confirmed.push(report.death.clone());
                return false;
            }
            self.contact_reported_member(report);
            true
        });

        let next_round = now + self.settings.timing.probe_timeout / MIN_PINGS;
        let check_at = if pending.is_empty() { None } else { Some(next_round) };
        self.reports = Reports { pending, check_at };
        if !confirmed.is_empty() {
            self.apply(confirmed);
        }
    }

    /// Returns whether a reported member has had enough chances to respond.
    fn is_confirmed(&self, report: &Report, now: Duration) -> bool {
        // While UDP is blocked, a live member can only respond over TCP.
        if self.probes.is_udp_blocked() && !report.has_tried_tcp {
            return false;
        }
        report.pings >= MIN_PINGS && now >= report.deadline
    }

    /// Pings a reported member again, up to the limit, and checks it once over TCP.
    fn contact_reported_member(&mut self, report: &mut Report) {
        let id = report.death.id();
        if report.pings < MAX_PINGS {
            report.pings += 1;
            self.send_message(id.clone(), Message::Ping(0));
        }
        if !report.has_tried_tcp {
            report.has_tried_tcp = self.check_over_tcp(id);
        }
    }

    /// Starts checking over TCP whether a member is alive. Returns `false` if too many checks are
    /// pending.
    fn check_over_tcp(&mut self, id: &Id) -> bool {
        let now = self.clock.now();
        let max_age = self.settings.timing.tcp_timeout;
        let is_check = |kind: &RequestKind| matches!(kind, RequestKind::VerifyDeath(_));
        if self.exchanges.count_recent(now, max_age, is_check) >= MAX_TCP_CHECKS {
            return false;
        }
        self.start_exchange(id.addr, &Request::Who, RequestKind::VerifyDeath(id.clone()))
    }

    /// Handles the identity found at the address of a reported or probed member.
    pub(super) fn identified(&mut self, expected: &Id, responder: Hello) {
        if responder.id.key != expected.key || responder.id.addr != expected.addr {
            return;
        }
        self.reports.refute(expected);

        // Pass the response to foca as a packet of that member, which may have a new generation.
        let message = match self.probes.number(expected) {
            Some(number) => Message::Ack(number),
            None => Message::Gossip,
        };
        let packet =
            super::wire::message(responder.id, responder.incarnation, self.id.clone(), message);
        if let Err(why) = self.handle_packet(&packet, Channel::Tcp) {
            self.reject(why, expected.addr);
        }
    }
}
