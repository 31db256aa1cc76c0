//! A simulated cluster that runs the production protocol code.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{MachineClock, Node, Sent, Wire, World};
use crate::protocol::settings::{Seed, Settings};
use crate::protocol::{Core, ExchangeError, ExchangeId, LookupId};
use crate::{Event, EventKind, Member, MemberState, Members, Record, ServedService};

pub(super) type Process = Core<Wire, MachineClock, StdRng>;

pub(super) const PORT: u16 = 7946;

/// The seed name of all nodes. It resolves to the first `SEEDS` machines.
pub(super) const SEED: &str = "seed.cluster";
const SEEDS: usize = 3;

/// From this size on, a mass join costs far more than the scenario that follows it. Outside a soak
/// run, such clusters start with complete member lists.
const PRELOADED: usize = 200;

pub(super) const LABEL: &str = "simulated";
pub(super) const KEY: [u8; 32] = [7; 32];

/// Polling interval of the tests.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl Node for Process {
    fn start(&mut self) {
        self.start();
    }

    fn received(&mut self, from: SocketAddr, datagram: &[u8]) {
        self.received(from, datagram);
    }

    fn requested(&mut self, from: SocketAddr, frame: &[u8]) -> Option<Vec<u8>> {
        self.requested(from, frame)
    }

    fn answered(&mut self, id: ExchangeId, answer: Result<&[u8], ExchangeError>) {
        self.answered(id, answer);
    }

    fn looked_up(&mut self, id: LookupId, addresses: Result<Vec<SocketAddr>, String>) {
        self.looked_up(id, addresses);
    }

    fn next_wake(&self) -> Option<Duration> {
        self.next_wake()
    }

    fn wake(&mut self) {
        self.wake();
    }

    fn has_left(&self) -> bool {
        self.has_left()
    }

    fn take_events(&mut self) -> Vec<Event> {
        self.take_events()
    }

    fn take_sent(&mut self) -> Vec<Sent> {
        self.transport().take()
    }
}

/// A simulated cluster. By default, the node on machine 7 is named `node-00007`.
pub(super) struct Cluster {
    pub(super) world: World<Process>,
    /// Empty unless the test needs encryption, which is slow.
    pub(super) keys: Vec<[u8; 32]>,
    /// Printed when a test fails.
    seed: u64,
}

impl Cluster {
    /// Creates an empty cluster.
    pub(super) fn new(seed: u64) -> Self {
        Self { world: World::new(seed), keys: Vec::new(), seed }
    }

    /// Creates a converged, idle cluster.
    pub(super) fn quiet(seed: u64, nodes: usize) -> Self {
        Self::new(seed).become_quiet(nodes)
    }

    /// Like [`quiet`](Self::quiet), with encryption.
    pub(super) fn sealed(seed: u64, nodes: usize) -> Self {
        let mut cluster = Self::new(seed);
        cluster.keys.push(KEY);
        cluster.become_quiet(nodes)
    }

    fn become_quiet(mut self, nodes: usize) -> Self {
        let cluster = &mut self;
        let joins = nodes < PRELOADED || super::is_soak();
        if joins {
            cluster.start_within(nodes, Duration::from_secs(1));
        } else {
            cluster.start_preloaded(nodes);
        }
        let step = Duration::from_millis(250);
        assert!(cluster.all_see_all(step, Duration::from_secs(60)).is_some(), "no cluster");
        cluster.world.run(Duration::from_secs(if joins { 20 } else { 3 }));
        for machine in &mut cluster.world.machines {
            machine.events.clear();
        }
        self
    }

    /// Runs for `time`, starting `nodes` nodes at random moments.
    pub(super) fn start_within(&mut self, nodes: usize, time: Duration) {
        let begin = self.world.now();
        let machines: Vec<_> = (0..nodes).map(|_| self.add_machine()).collect();
        let mut starts: Vec<_> = machines
            .into_iter()
            .map(|machine| (time.mul_f64(self.world.rng().random()), machine))
            .collect();
        starts.sort_unstable();
        for (at, machine) in starts {
            let passed = self.world.now() - begin;
            self.world.run(at.saturating_sub(passed));
            self.start(machine);
        }
        let passed = self.world.now() - begin;
        self.world.run(time.saturating_sub(passed));
    }

    /// Starts nodes that already know each other, with their probes spread over one interval.
    fn start_preloaded(&mut self, nodes: usize) {
        let mut waiting = VecDeque::new();
        for _ in 0..nodes {
            let machine = self.add_machine();
            waiting.push_back((machine, self.process(machine, self.settings(machine))));
        }
        // Start each node as soon as it has timers, or they would all fire in step.
        while let Some((machine, mut process)) = waiting.pop_front() {
            let started = self.world.machines.iter().filter_map(|machine| machine.process.as_ref());
            for peer in started.chain(waiting.iter().map(|(_, peer)| peer)) {
                process.preload(peer);
            }
            self.world.start(machine, process);
            self.world.run(Duration::from_secs(1) / nodes as u32);
        }
    }

    /// Adds a machine without starting a node.
    pub(super) fn add_machine(&mut self) -> usize {
        let machine = self.world.machines.len();
        let [.., high, low] = machine.to_be_bytes();
        let address = SocketAddr::from(([10, 0, high, low], PORT));
        self.world.add_machine(address);
        if machine < SEEDS {
            let addresses = self.world.network.names.entry(SEED.to_owned()).or_default();
            addresses.push(address.ip());
        }
        machine
    }

    pub(super) fn settings(&self, machine: usize) -> Settings {
        let seeds = vec![Seed { host: SEED.to_owned(), port: PORT }];
        Settings { keys: self.keys.clone(), ..Settings::for_test(&name(machine), LABEL, seeds) }
    }

    /// Starts a node with the default settings.
    pub(super) fn start(&mut self, machine: usize) {
        let settings = self.settings(machine);
        self.start_with(machine, settings);
    }

    pub(super) fn start_with(&mut self, machine: usize, settings: Settings) {
        let process = self.process(machine, settings);
        self.world.start(machine, process);
    }

    fn process(&mut self, machine: usize, settings: Settings) -> Process {
        let rng = StdRng::seed_from_u64(self.world.rng().random());
        let there = &mut self.world.machines[machine];
        there.tcp_timeout = settings.timing.tcp_timeout;
        let address = there.address;
        let clock = there.clock.clone();
        let record = record(&settings.name);
        Core::new(settings, record, address, Wire::default(), clock, rng).unwrap()
    }

    /// Returns the machines whose nodes are running or paused, and have not left.
    pub(super) fn running(&self) -> Vec<usize> {
        let machines = self.world.machines.iter().enumerate();
        let running = machines.filter(|(_, machine)| {
            machine.process.as_ref().is_some_and(|process| !process.has_left())
        });
        running.map(|(machine, _)| machine).collect()
    }

    /// Returns the member list of a node.
    pub(super) fn members(&mut self, machine: usize) -> Arc<Members> {
        let process = self.world.machines[machine].process.as_mut();
        process.map_or_else(Arc::default, Core::members)
    }

    /// Returns node `of` as seen by node `at`.
    pub(super) fn member(&mut self, at: usize, of: usize) -> Option<Member> {
        self.members(at).get(&name(of)).cloned()
    }

    /// Returns whether node `at` lists node `of` as active and has its record.
    pub(super) fn offers(&mut self, at: usize, of: usize) -> bool {
        let member = self.member(at, of);
        member.is_some_and(|member| member.state.is_active() && member.record.is_some())
    }

    /// Returns whether a node lists exactly the running nodes, with their addresses and records.
    pub(super) fn sees_all(&mut self, at: usize) -> bool {
        let members = self.members(at);
        let mut seen = 0;
        for member in members.active() {
            let Some(machine) = machine_of(&member.name) else { return false };
            let there = &self.world.machines[machine];
            if there.process.is_none() || there.address != member.address || member.record.is_none()
            {
                return false;
            }
            seen += 1;
        }
        seen == self.running().len()
    }

    /// Returns the time until the cluster converges, or `None` after `limit`.
    pub(super) fn all_see_all(&mut self, step: Duration, limit: Duration) -> Option<Duration> {
        let begin = self.world.now();
        let mut pending = self.running();
        loop {
            // Recheck the converged nodes only once the last one has converged.
            pending.retain(|&machine| !self.sees_all(machine));
            if pending.is_empty() {
                pending = self.running();
                pending.retain(|&machine| !self.sees_all(machine));
            }
            let passed = self.world.now() - begin;
            if pending.is_empty() {
                return Some(passed);
            }
            if passed >= limit {
                return None;
            }
            self.world.run(step.min(limit - passed));
        }
    }

    /// Returns the time until `holds` has been true for each pending node, or `None` after `limit`.
    pub(super) fn until_each(
        &mut self,
        mut pending: Vec<usize>,
        limit: Duration,
        mut holds: impl FnMut(&mut Self, usize) -> bool,
    ) -> Option<Duration> {
        let begin = self.world.now();
        loop {
            pending.retain(|&machine| !holds(self, machine));
            let passed = self.world.now() - begin;
            if pending.is_empty() {
                return Some(passed);
            }
            if passed >= limit {
                return None;
            }
            self.world.run(POLL_INTERVAL.min(limit - passed));
        }
    }

    /// Returns the running nodes except `one`.
    pub(super) fn others(&self, one: usize) -> Vec<usize> {
        let mut others = self.running();
        others.retain(|&machine| machine != one);
        others
    }

    /// Returns all events of a kind as (time, observer, member).
    pub(super) fn noticed(&self, kind: EventKind) -> Vec<(Duration, usize, Arc<str>)> {
        let machines = self.world.machines.iter().enumerate();
        let events = machines.flat_map(|(at, machine)| {
            let events = machine.events.iter().filter(move |event| event.1.kind == kind);
            events.map(move |(when, event)| (*when, at, event.member.clone()))
        });
        events.collect()
    }

    /// Returns the state of node `of` as seen by node `at`, or `None` if it is not listed.
    pub(super) fn state(&mut self, at: usize, of: usize) -> Option<MemberState> {
        self.member(at, of).map(|member| member.state)
    }

    /// Picks a random running node.
    pub(super) fn any(&mut self) -> usize {
        let running = self.running();
        running[self.world.rng().random_range(0..running.len())]
    }

    pub(super) fn address(&self, machine: usize) -> IpAddr {
        self.world.machines[machine].address.ip()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            super::report(&format!("reproduce with DOUDOU_SEED={}", self.seed));
        }
    }
}

pub(super) fn name(machine: usize) -> Arc<str> {
    format!("node-{machine:05}").into()
}

fn machine_of(name: &str) -> Option<usize> {
    name.strip_prefix("node-")?.parse().ok()
}

/// Returns a record of typical size.
pub(super) fn record(name: &str) -> Record {
    Record {
        service: "users".to_owned(),
        services: vec![ServedService { name: "Users".to_owned(), version: "1.2.0".to_owned() }],
        https: false,
        host: None,
        port: 6060,
        manage_port: None,
        root_path: "/api".to_owned(),
        weight: 1,
        zone: "zone-a".to_owned(),
        draining: false,
        unready: false,
        checks_callee: false,
        registered_at: 1_800_000_000_000,
        doudou_version: "0.1.0".to_owned(),
        rust_version: "1.95.0".to_owned(),
        build_user: "builder".to_owned(),
        build_time: "2027-01-15T08:00:00Z".to_owned(),
        data: format!("{{\"name\":\"{name}\"}}"),
    }
}
