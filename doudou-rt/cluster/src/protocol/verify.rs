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
        let pending = self.reports.pending.get(&id.key);
        if pending.is_some_and(|report| !id.win_addr_conflict(report.death.id())) {
            return true;
        }
        let now = self.clock.now();
        let timing = &self.settings.timing;
        // The member gets a whole suspicion timeout, which has usually passed by now.
        let suspect = self.roster.get(id.key).filter(|known| known.state == MemberState::Suspect);
        let since = suspect.map_or(now, |known| known.since_now);
        let deadline = since + swim::suspicion(timing, self.sized_for);
        self.reports.check_at.get_or_insert(now + timing.probe_timeout / MIN_PINGS);
        let report = Report { death: update.clone(), deadline, pings: 1, has_tried_tcp: false };
        self.reports.pending.insert(id.key, report);
        self.send_message(id.clone(), Message::Ping(0));
        true
    }

    fn would_evict(&self, dead: &Id) -> bool {
        let known = self.roster.get(dead.key);
        known.is_some_and(|known| known.state.is_active() && !known.id.win_addr_conflict(dead))
    }

    /// Applies the confirmed deaths and pings the other reported members again.
    pub(super) fn check_reports(&mut self) {
        let now = self.clock.now();
        let mut confirmed = Vec::new();
        let mut pending = mem::take(&mut self.reports.pending);
        pending.retain(|_, report| {
            let id = report.death.id();
            if !self.would_evict(id) {
                return false;
            }
            let is_tested = report.has_tried_tcp || !self.probes.is_udp_blocked();
            if is_tested && report.pings >= MIN_PINGS && now >= report.deadline {
                confirmed.push(report.death.clone());
                return false;
            }
            if report.pings < MAX_PINGS {
                report.pings += 1;
                self.send_message(id.clone(), Message::Ping(0));
            }
            report.has_tried_tcp = report.has_tried_tcp || self.check_over_tcp(id);
            true
        });
        let next = now + self.settings.timing.probe_timeout / MIN_PINGS;
        self.reports = Reports { check_at: (!pending.is_empty()).then_some(next), pending };
        if !confirmed.is_empty() {
            self.apply(confirmed);
        }
    }

    /// Starts checking over TCP whether a member is alive. Returns `false` if too many checks are
    /// pending.
    fn check_over_tcp(&mut self, id: &Id) -> bool {
        let now = self.clock.now();
        let span = self.settings.timing.tcp_timeout;
        let is_check = |asked: &RequestKind| matches!(asked, RequestKind::VerifyDeath(_));
        self.exchanges.count_recent(now, span, is_check) < MAX_TCP_CHECKS
            && self.start_exchange(id.addr, &Request::Who, RequestKind::VerifyDeath(id.clone()))
    }

    /// Handles the identity found at the address of a reported or probed member.
    pub(super) fn identified(&mut self, expected: &Id, found: Hello) {
        if (found.id.key, found.id.addr) != (expected.key, expected.addr) {
            return;
        }
        self.reports.refute(expected);
        // Pass the response to foca as a packet of that member, which may have a new generation.
        let message = self.probes.number(expected).map_or(Message::Gossip, Message::Ack);
        let packet = super::wire::message(found.id, found.incarnation, self.id.clone(), message);
        if let Err(why) = self.handle_packet(&packet, Channel::Tcp) {
            self.reject(why, expected.addr);
        }
    }
}
