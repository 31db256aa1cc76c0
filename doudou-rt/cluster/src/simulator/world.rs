//! The discrete-event loop.

use std::cell::Cell;
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::mem;
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;
use std::time::{Duration, Instant};

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::stream::{self, Step, Stream, StreamId};
use super::{Arrival, Machine, MachineClock, Network, Node, Sent};
use crate::protocol::{ExchangeError, ExchangeId};

/// Machines, their network and a virtual clock.
pub(super) struct World<N> {
    pub(super) network: Network,
    pub(super) machines: Vec<Machine<N>>,
    /// Captures all traffic while `Some`.
    pub(super) capture: Option<Capture>,
    /// Accumulates the real time spent in processes while `Some`.
    pub(super) computed: Option<Duration>,
    time: Rc<Cell<Duration>>,
    rng: StdRng,
    queue: BinaryHeap<Reverse<Scheduled>>,
    sequence: u64,
    at: HashMap<SocketAddr, usize>,
    streams: HashMap<StreamId, Stream>,
    next_stream: StreamId,
    trace: DefaultHasher,
}

/// Captured messages and their destinations.
#[derive(Default)]
pub(super) struct Capture {
    pub(super) datagrams: Vec<(SocketAddr, Rc<[u8]>)>,
    pub(super) frames: Vec<(SocketAddr, Vec<u8>)>,
}

/// A scheduled simulation event.
enum Action {
    Wake { machine: usize, number: u64 },
    Arrive { machine: usize, process: u32, arrival: Arrival },
    Datagram { from: SocketAddr, to: usize, bytes: Rc<[u8]> },
    Stream { id: StreamId, step: Step },
}

struct Scheduled {
    at: Duration,
    sequence: u64,
    what: Action,
}

impl<N: Node> World<N> {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            network: Network::new(),
            machines: Vec::new(),
            capture: None,
            computed: None,
            time: Rc::default(),
            rng: StdRng::seed_from_u64(seed),
            queue: BinaryHeap::new(),
            sequence: 0,
            at: HashMap::new(),
            streams: HashMap::new(),
            next_stream: 0,
            trace: DefaultHasher::new(),
        }
    }

    /// Returns the time since the simulation started.
    pub(super) fn now(&self) -> Duration {
        self.time.get()
    }

    /// Returns the seeded random number generator.
    pub(super) fn rng(&mut self) -> &mut StdRng {
        &mut self.rng
    }

    /// Returns a hash of all traffic, including times and addresses.
    pub(super) fn trace(&self) -> u64 {
        self.trace.finish()
    }

    /// Adds a machine without a process.
    pub(super) fn add_machine(&mut self, address: SocketAddr) -> usize {
        let begin = Duration::from_millis(self.rng.random_range(1_000..1_000_000));
        let machine = self.machines.len();
        self.machines.push(Machine::new(address, MachineClock::new(&self.time, begin)));
        self.at.insert(address, machine);
        machine
    }

    /// Changes the address of a machine.
    pub(super) fn move_to(&mut self, machine: usize, address: SocketAddr) {
        self.at.remove(&self.machines[machine].address);
        self.machines[machine].address = address;
        self.at.insert(address, machine);
    }

    pub(super) fn start(&mut self, machine: usize, process: N) {
        let there = &mut self.machines[machine];
        there.is_on = true;
        there.process = Some(process);
        there.process_number += 1;
        there.stalled = None;
        there.wake = None;
        self.call(machine, N::start);
    }

    /// Kills the process. The machine refuses connections.
    pub(super) fn kill(&mut self, machine: usize) {
        let there = &mut self.machines[machine];
        there.process = None;
        there.process_number += 1;
        there.stalled = None;
        there.wake = None;
        there.wake_number += 1;
    }

    /// Turns the machine off. Connections time out.
    pub(super) fn turn_off(&mut self, machine: usize) {
        self.kill(machine);
        self.machines[machine].is_on = false;
    }

    /// Pauses the process.
    pub(super) fn stall(&mut self, machine: usize) {
        self.machines[machine].stalled.get_or_insert_default();
    }

    /// Resumes the process, delivering queued input before timers.
    pub(super) fn resume(&mut self, machine: usize) {
        let Some(waiting) = self.machines[machine].stalled.take() else { return };
        let (datagrams, others): (VecDeque<_>, VecDeque<_>) =
            waiting.into_iter().partition(|arrival| matches!(arrival, Arrival::Datagram { .. }));
        let process = self.machines[machine].process_number;
        for arrival in datagrams.into_iter().chain(others) {
            self.give(machine, process, arrival);
        }
        self.call(machine, N::wake);
    }

    /// Advances virtual time.
    pub(super) fn run(&mut self, time: Duration) {
        let end = self.now() + time;
        while let Some(next) = self.queue.peek().filter(|next| next.0.at <= end) {
            self.time.set(next.0.at);
            let Some(Reverse(next)) = self.queue.pop() else { break };
            self.dispatch(next.what);
        }
        self.time.set(end);
    }

    /// Calls `act` on a running process and dispatches its output.
    pub(super) fn call<O>(&mut self, machine: usize, act: impl FnOnce(&mut N) -> O) -> Option<O> {
        let there = &mut self.machines[machine];
        if there.stalled.is_some() {
            return None;
        }
        let process = there.process.as_mut()?;
        let outcome = if let Some(computed) = &mut self.computed {
            let start = Instant::now();
            let outcome = act(process);
            *computed += start.elapsed();
            outcome
        } else {
            act(process)
        };
        let now = self.time.get();
        there.events.extend(process.take_events().into_iter().map(|event| (now, event)));
        let sent = process.take_sent();
        let wake = if process.has_left() { None } else { process.next_wake() };
        if wake != there.wake {
            there.wake = wake;
            there.wake_number += 1;
            if let Some(moment) = wake {
                let number = there.wake_number;
                let at = there.clock.to_world(moment).max(now);
                self.schedule_at(at, Action::Wake { machine, number });
            }
        }
        for sent in sent {
            self.send(machine, sent);
        }
        Some(outcome)
    }

    /// Returns whether the process exists and has not left.
    fn listens(&self, machine: usize) -> bool {
        let there = &self.machines[machine];
        there.is_on && there.process.as_ref().is_some_and(|process| !process.has_left())
    }

    /// Injects a raw datagram.
    pub(super) fn inject(&mut self, from: SocketAddr, to: usize, bytes: &[u8]) {
        self.dispatch(Action::Datagram { from, to, bytes: bytes.into() });
    }

    fn schedule(&mut self, after: Duration, what: Action) {
        self.schedule_at(self.now() + after, what);
    }

    fn schedule_at(&mut self, at: Duration, what: Action) {
        self.sequence += 1;
        self.queue.push(Reverse(Scheduled { at, sequence: self.sequence, what }));
    }

    fn dispatch(&mut self, what: Action) {
        match what {
            Action::Wake { machine, number } => {
                if self.machines[machine].wake_number == number {
                    self.machines[machine].wake = None;
                    self.call(machine, N::wake);
                    let again = self.machines[machine].wake;
                    let again = again.map(|again| self.machines[machine].clock.to_world(again));
                    assert!(again.is_none_or(|again| again > self.now()), "a timer is still due");
                }
            }
            Action::Arrive { machine, process, arrival } => self.give(machine, process, arrival),
            Action::Datagram { from, to, bytes } => {
                let process = self.machines[to].process_number;
                if self.listens(to) {
                    self.machines[to].traffic.udp_received += udp(&bytes);
                    self.give(to, process, Arrival::Datagram { from, bytes });
                }
            }
            Action::Stream { id, step } => self.step(id, step),
        }
    }

    /// Delivers input, or queues it if the process is paused.
    fn give(&mut self, machine: usize, process: u32, arrival: Arrival) {
        let there = &mut self.machines[machine];
        if there.process_number != process || !self.listens(machine) {
            return;
        }
        if self.machines[machine].stalled.is_some() {
            self.machines[machine].keep(arrival);
            return;
        }
        match arrival {
            Arrival::Datagram { from, bytes } => {
                self.call(machine, |node| node.received(from, &bytes));
            }
            Arrival::LookedUp { id, addresses } => {
                self.call(machine, |node| node.looked_up(id, addresses));
            }
            Arrival::Request { stream } => self.serve(machine, stream),
            Arrival::Answer { stream } => {
                if let Some(stream) = self.streams.remove(&stream) {
                    self.call(machine, |node| node.answered(stream.id, Ok(&stream.answer)));
                }
            }
            Arrival::NoAnswer { stream } => {
                if let Some(stream) = self.streams.remove(&stream) {
                    self.call(machine, |node| node.answered(stream.id, Err(stream.error)));
                }
            }
        }
    }

    fn send(&mut self, machine: usize, sent: Sent) {
        self.now().hash(&mut self.trace);
        machine.hash(&mut self.trace);
        match sent {
            Sent::Datagram { to, bytes } => {
                (to, &bytes).hash(&mut self.trace);
                self.send_datagram(machine, to, &bytes.into());
            }
            Sent::Exchange { id, to, frame } => {
                (to, &frame).hash(&mut self.trace);
                self.connect(machine, id, to, frame);
            }
            Sent::LookUp { id, host, port } => {
                (&host, port).hash(&mut self.trace);
                let addresses = self.addresses(&host, port);
                let process = self.machines[machine].process_number;
                let arrival = Arrival::LookedUp { id, addresses };
                let what = Action::Arrive { machine, process, arrival };
                self.schedule(Duration::from_millis(2), what);
            }
        }
    }

    fn send_datagram(&mut self, machine: usize, to: SocketAddr, bytes: &Rc<[u8]>) {
        let there = &mut self.machines[machine];
        let from = there.address;
        there.traffic.datagrams_sent += 1;
        there.traffic.udp_sent += udp(bytes);
        if let Some(capture) = &mut self.capture {
            capture.datagrams.push((to, bytes.clone()));
        }
        let Some(&to) = self.at.get(&to) else { return };
        let arrivals = self.network.arrivals(&mut self.rng, machine, to);
        for after in arrivals.into_iter().flatten() {
            self.schedule(after, Action::Datagram { from, to, bytes: bytes.clone() });
        }
    }

    fn addresses(&self, host: &str, port: u16) -> Result<Vec<SocketAddr>, String> {
        if let Ok(address) = host.parse::<IpAddr>() {
            return Ok(vec![SocketAddr::new(address, port)]);
        }
        let found = self.network.names.get(host).filter(|addresses| !addresses.is_empty());
        let found = found.ok_or_else(|| format!("{host} has no address"))?;
        Ok(found.iter().map(|&address| SocketAddr::new(address, port)).collect())
    }

    fn connect(&mut self, machine: usize, id: ExchangeId, to: SocketAddr, frame: Vec<u8>) {
        if let Some(capture) = &mut self.capture {
            capture.frames.push((to, frame.clone()));
        }
        self.next_stream += 1;
        let stream = self.next_stream;
        let client_process = self.machines[machine].process_number;
        self.streams.insert(
            stream,
            Stream {
                client: machine,
                client_process,
                id,
                to,
                server: None,
                request: frame,
                answer: Vec::new(),
                error: ExchangeError::TimedOut,
            },
        );
        let end = Step::Fail(ExchangeError::TimedOut);
        let limit = self.machines[machine].tcp_timeout;
        self.schedule(limit, Action::Stream { id: stream, step: end });
        self.step(stream, Step::Connect { again: 0 });
    }

    fn step(&mut self, id: StreamId, step: Step) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let client = stream.client;
        match step {
            Step::Connect { again } => {
                self.machines[client].traffic.tcp_sent += stream::CONNECTION;
                let server = self.at.get(&stream.to).copied();
                let server = server.filter(|&server| self.machines[server].is_on);
                let reached = server.filter(|&server| {
                    let lost = self.network.without_tcp
                        || self.network.loses(&mut self.rng, client, server)
                        || self.network.loses(&mut self.rng, server, client);
                    !lost
                });
                let Some(server) = reached else {
                    let after = stream::SYN_RETRANSMIT_TIMEOUT * 2_u32.pow(again.min(16));
                    return self.later(after, id, Step::Connect { again: again + 1 });
                };
                let there_and_back =
                    Network::latency(&mut self.rng) + Network::latency(&mut self.rng);
                if !self.listens(server) {
                    return self.later(there_and_back, id, Step::Fail(ExchangeError::Refused));
                }
                let Some(stream) = self.streams.get_mut(&id) else { return };
                stream.server = Some((server, self.machines[server].process_number));
                self.machines[server].traffic.tcp_sent += stream::CONNECTION;
                self.machines[client].traffic.tcp_sent += stream::cost(&stream.request);
                let packets = stream::packets(&stream.request);
                self.later(there_and_back, id, Step::Send { back: false, packets, again: 0 });
            }
            Step::Send { back, packets, again } => self.send_packets(id, back, packets, again),
            Step::Arrive { back: false } => {
                let Some((server, process)) = stream.server else { return };
                let arrival = Arrival::Request { stream: id };
                self.give(server, process, arrival);
            }
            Step::Arrive { back: true } => {
                let process = stream.client_process;
                self.give(client, process, Arrival::Answer { stream: id });
            }
            Step::Fail(error) => {
                stream.error = error;
                let process = stream.client_process;
                if self.machines[client].process_number == process {
                    self.give(client, process, Arrival::NoAnswer { stream: id });
                } else {
                    self.streams.remove(&id);
                }
            }
        }
    }

    fn send_packets(&mut self, id: StreamId, back: bool, packets: usize, again: u32) {
        let Some(stream) = self.streams.get(&id) else { return };
        let Some((server, process)) = stream.server else { return };
        let client = stream.client;
        let (from, to) = if back { (server, client) } else { (client, server) };
        if again > 0 {
            self.machines[from].traffic.tcp_sent += packets as u64 * stream::PACKET;
        }
        let is_gone = self.machines[server].process_number != process || !self.listens(server);
        if is_gone && self.machines[server].is_on {
            let latency = Network::latency(&mut self.rng);
            return self.later(latency, id, Step::Fail(ExchangeError::Broken));
        }
        let mut lost = 0;
        for _ in 0..packets {
            lost += usize::from(is_gone || self.network.loses(&mut self.rng, from, to));
        }
        if lost == 0 {
            let latency = Network::latency(&mut self.rng);
            return self.later(latency, id, Step::Arrive { back });
        }
        let after = stream::SEGMENT_RETRANSMIT_TIMEOUT * 2_u32.pow(again.min(16));
        self.later(after, id, Step::Send { back, packets: lost, again: again + 1 });
    }

    fn later(&mut self, after: Duration, id: StreamId, step: Step) {
        self.schedule(after, Action::Stream { id, step });
    }

    /// Lets a process answer a request.
    fn serve(&mut self, machine: usize, id: StreamId) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let request = mem::take(&mut stream.request);
        // An arbitrary ephemeral port.
        let from = SocketAddr::new(self.machines[stream.client].address.ip(), 50_000);
        let answer = self.call(machine, |node| node.requested(from, &request)).flatten();
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let Some(answer) = answer else {
            let latency = Network::latency(&mut self.rng);
            return self.later(latency, id, Step::Fail(ExchangeError::Broken));
        };
        answer.hash(&mut self.trace);
        self.machines[machine].traffic.tcp_sent += stream::cost(&answer);
        let packets = stream::packets(&answer);
        stream.answer = answer;
        self.step(id, Step::Send { back: true, packets, again: 0 });
    }
}

/// Returns the size of a datagram with UDP and IP headers.
fn udp(bytes: &[u8]) -> u64 {
    bytes.len() as u64 + 28
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Self) -> bool {
        self.sequence == other.sequence
    }
}

impl Eq for Scheduled {}

impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Scheduled {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.sequence).cmp(&(other.at, other.sequence))
    }
}
