//! A machine with a process on it.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use super::MachineClock;
use super::stream::StreamId;
use crate::Event;
use crate::protocol::LookupId;

/// Input for a process, queued while the process is paused.
pub(super) enum Arrival {
    Datagram { from: SocketAddr, bytes: Rc<[u8]> },
    Request { stream: StreamId },
    Answer { stream: StreamId },
    NoAnswer { stream: StreamId },
    LookedUp { id: LookupId, addresses: Result<Vec<SocketAddr>, String> },
}

/// A machine, and the process that runs on it.
pub(super) struct Machine<N> {
    pub(super) address: SocketAddr,
    pub(super) clock: MachineClock,
    /// Timeout of a whole exchange.
    pub(super) tcp_timeout: Duration,
    /// Connections to a machine that is off time out instead of being refused.
    pub(super) is_on: bool,
    pub(super) process: Option<N>,
    /// Distinguishes successive processes on the machine.
    pub(super) process_number: u32,
    /// Queued input while the process is paused.
    pub(super) stalled: Option<VecDeque<Arrival>>,
    /// Next wake-up time. `wake_number` invalidates earlier wake-ups.
    pub(super) wake: Option<Duration>,
    pub(super) wake_number: u64,
    pub(super) traffic: Traffic,
    /// Events observed on this machine, with their simulation times.
    pub(super) events: Vec<(Duration, Event)>,
}

/// Traffic counters, including IP, UDP and TCP headers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Traffic {
    pub(super) datagrams_sent: u64,
    pub(super) udp_sent: u64,
    pub(super) udp_received: u64,
    pub(super) tcp_sent: u64,
}

impl<N> Machine<N> {
    pub(super) fn new(address: SocketAddr, clock: MachineClock) -> Self {
        Self {
            address,
            clock,
            tcp_timeout: Duration::from_secs(10),
            is_on: true,
            process: None,
            process_number: 0,
            stalled: None,
            wake: None,
            wake_number: 0,
            traffic: Traffic::default(),
            events: Vec::new(),
        }
    }

    /// Queues input for a paused process. Like the kernel, drops datagrams when the buffer is full.
    pub(super) fn keep(&mut self, arrival: Arrival) {
        const DATAGRAMS: usize = 256;
        let Some(waiting) = &mut self.stalled else { return };
        let is_datagram = |arrival: &Arrival| matches!(arrival, Arrival::Datagram { .. });
        let datagrams = waiting.iter().filter(|arrival| is_datagram(arrival)).count();
        if !is_datagram(&arrival) || datagrams < DATAGRAMS {
            waiting.push_back(arrival);
        }
    }
}
