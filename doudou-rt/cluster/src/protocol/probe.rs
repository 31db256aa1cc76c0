//! Tracks the current probe and derives the local health score.

use std::time::Duration;

use foca::{Header, Message};

use super::counters::Counters;
use super::io::Channel;
use crate::protocol::wire::Id;

/// Maximum health score.
const WORST: u8 = 8;

/// The current probe and the local health score.
#[derive(Debug, Default)]
pub(super) struct Probes {
    current: Option<Probe>,
    score: u8,
    /// Consecutive probes acknowledged only over TCP.
    streamed: u32,
}

#[derive(Debug)]
struct Probe {
    id: Id,
    number: u8,
    /// The ping, so that it can be sent over TCP as well.
    packet: Vec<u8>,
    answer: Option<AckPath>,
}

/// The path by which a probe was acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AckPath {
    Datagram,
    Another,
    Stream,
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
        if let Some(probe) = &self.current {
            match probe.answer {
                Some(AckPath::Datagram) => counters.probes_acked += 1,
                Some(AckPath::Another) => counters.probes_indirect += 1,
                Some(AckPath::Stream) => counters.probes_tcp += 1,
                None => counters.probes_failed += 1,
            }
            self.streamed = match probe.answer {
                Some(AckPath::Stream) => self.streamed.saturating_add(1),
                None => self.streamed,
                _ => 0,
            };
            self.score = match probe.answer {
                Some(_) => self.score.saturating_sub(1),
                None => (self.score + 1).min(WORST),
            };
        }
        self.current = Some(Probe { id, number, packet, answer: None });
    }

    /// Discards the current probe.
    pub(super) fn end(&mut self) {
        self.current = None;
    }

    /// Records a packet if it acknowledges the current probe.
    pub(super) fn record_ack(&mut self, header: &Header<Id>, channel: Channel) {
        let Some(probe) = &mut self.current else { return };
        let by = match &header.message {
            Message::Ack(number) if header.src == probe.id && *number == probe.number => {
                match channel {
                    Channel::Udp => AckPath::Datagram,
                    Channel::Tcp => AckPath::Stream,
                }
            }
            Message::ForwardedAck { origin, probe_number }
                if *origin == probe.id && *probe_number == probe.number =>
            {
                AckPath::Another
            }
            _ => return,
        };
        probe.answer.get_or_insert(by);
    }

    /// Returns the ping packet if the probe of `id` is unacknowledged.
    pub(super) fn unanswered(&self, id: &Id) -> Option<&[u8]> {
        let probe = self.current.as_ref().filter(|probe| probe.id == *id)?;
        probe.answer.is_none().then_some(&*probe.packet)
    }

    /// Returns the number of the current probe if its target is `id`.
    pub(super) fn number(&self, id: &Id) -> Option<u8> {
        self.current.as_ref().filter(|probe| probe.id == *id).map(|probe| probe.number)
    }

    /// Returns whether UDP appears to be blocked.
    pub(super) fn is_udp_blocked(&self) -> bool {
        self.streamed >= 5
    }

    /// Returns the local health score, from 0 (best) to 8.
    pub(super) fn score(&self) -> u8 {
        self.score
    }

    /// Scales the suspicion timeout by local health. The probe that just failed is not scored yet;
    /// otherwise every detection would take twice as long.
    pub(super) fn stretched(&self, suspicion: Duration) -> Duration {
        suspicion * (1 + u32::from(self.score))
    }
}
