//! Tracks the current probe and derives the local health score.

use std::time::Duration;

use foca::{Header, Message};

use super::counters::Counters;
use super::io::Channel;
use crate::protocol::wire::Id;

/// Maximum health score.
const MAX_SCORE: u8 = 8;

/// Number of probes acknowledged only over TCP from which UDP counts as blocked.
const UDP_BLOCKED_AFTER: u32 = 5;

/// The current probe and the local health score.
#[derive(Debug, Default)]
pub(super) struct Probes {
    current: Option<Probe>,
    score: u8,
    /// Consecutive probes acknowledged only over TCP.
    tcp_only_acks: u32,
}

#[derive(Debug)]
struct Probe {
    id: Id,
    number: u8,
    /// The ping, so that it can be sent over TCP as well.
    packet: Vec<u8>,
    /// The path of the first ack, or `None` if there is no ack yet.
    ack: Option<AckPath>,
}

/// The path by which a probe was acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AckPath {
    Udp,
    /// Another member probed the target and forwarded its ack.
    Indirect,
    Tcp,
}

/// A ping that arrived over TCP and is being handled. Its ack goes into the response, instead of a
/// datagram.
pub(super) struct TcpPing {
    pub(super) sender: Id,
    pub(super) ack: Option<Vec<u8>>,
}

impl Probes {
    /// Scores the previous probe and starts tracking a new one.
    pub(super) fn begin(&mut self, id: Id, number: u8, packet: Vec<u8>, counters: &mut Counters) {
        if let Some(previous) = &self.current {
            let ack = previous.ack;
            self.score_probe(ack, counters);
        }
        self.current = Some(Probe { id, number, packet, ack: None });
    }

    /// Counts the result of a finished probe. An ack improves the health score, and a failure
    /// worsens it.
    fn score_probe(&mut self, ack: Option<AckPath>, counters: &mut Counters) {
        let Some(path) = ack else {
            counters.probes_failed += 1;
            self.score = (self.score + 1).min(MAX_SCORE);
            return;
        };

        self.score = self.score.saturating_sub(1);
        match path {
            AckPath::Udp => {
                counters.probes_acked += 1;
                self.tcp_only_acks = 0;
            }
            AckPath::Indirect => {
                counters.probes_indirect += 1;
                self.tcp_only_acks = 0;
            }
            AckPath::Tcp => {
                counters.probes_tcp += 1;
                self.tcp_only_acks = self.tcp_only_acks.saturating_add(1);
            }
        }
    }

    /// Discards the current probe.
    pub(super) fn end(&mut self) {
        self.current = None;
    }

    /// Records a packet if it acknowledges the current probe.
    pub(super) fn record_ack(&mut self, header: &Header<Id>, channel: Channel) {
        let Some(probe) = &mut self.current else { return };
        let path = match &header.message {
            Message::Ack(number) if header.src == probe.id && *number == probe.number => {
                match channel {
                    Channel::Udp => AckPath::Udp,
                    Channel::Tcp => AckPath::Tcp,
                }
            }
            Message::ForwardedAck { origin, probe_number }
                if *origin == probe.id && *probe_number == probe.number =>
            {
                AckPath::Indirect
            }
            _ => return,
        };
        probe.ack.get_or_insert(path);
    }

    /// Returns the ping packet if the probe of `id` is unacknowledged.
    pub(super) fn unanswered(&self, id: &Id) -> Option<&[u8]> {
        match &self.current {
            Some(probe) if probe.id == *id && probe.ack.is_none() => Some(probe.packet.as_slice()),
            _ => None,
        }
    }

    /// Returns the number of the current probe if its target is `id`.
    pub(super) fn number(&self, id: &Id) -> Option<u8> {
        self.current.as_ref().filter(|probe| probe.id == *id).map(|probe| probe.number)
    }

    /// Returns whether UDP appears to be blocked.
    pub(super) fn is_udp_blocked(&self) -> bool {
        self.tcp_only_acks >= UDP_BLOCKED_AFTER
    }

    /// Returns the local health score, from 0 (best) to 8.
    pub(super) fn score(&self) -> u8 {
        self.score
    }

    /// Scales the suspicion timeout by local health. The probe that just failed is not scored yet;
    /// otherwise every detection would take twice as long.
    pub(super) fn scale_suspicion_timeout(&self, timeout: Duration) -> Duration {
        timeout * (1 + u32::from(self.score))
    }
}
