//! The task that feeds events to the protocol and performs its I/O.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::StdRng;
use tokio::sync::mpsc;
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::{Instant, sleep};

use super::acceptor::Request;
use super::address::Advertiser;
use super::load::{self, Load};
use super::outbox::{Outbox, Outcome, Spawner};
use super::port::{Port, is_claim};
use super::sockets::{Sockets, to_canonical};
use super::{Node, StartError, TARGET, address, log, snapshot};
use crate::protocol::{Clock, Core};
use crate::{Event, Members, Record, Registry, Seed};

/// Maximum inputs of each kind handled between timer checks.
const BATCH: usize = 64;

/// Maximum delay of timers while datagrams are backlogged.
const MAX_TIMER_DELAY: Duration = Duration::from_millis(100);

/// A timer that is later than this indicates that the process was paused.
const STALL: Duration = Duration::from_millis(250);

/// Minimum interval between publications of the member list.
const PUBLISH_INTERVAL: Duration = Duration::from_millis(20);

/// Time for which a node with seeds delays publishing that it is alone. Calls wait meanwhile.
const ALONE: Duration = Duration::from_secs(2);

/// Minimum interval between writes of the snapshot file.
const SAVE: Duration = Duration::from_secs(2);

/// Maximum duration of a graceful leave.
pub(super) const LEAVE: Duration = Duration::from_secs(1);

/// Maximum size of a UDP datagram, in bytes.
const DATAGRAM: usize = 65_535;

/// A command to a running node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Command {
    /// Announce that the node is draining.
    Drain,
    /// Announce the departure and stop.
    Leave,
    #[cfg(all(test, feature = "test-util"))]
    Panic,
}

/// The tokio clock, which tests can control.
pub(super) struct Time<S> {
    start: Instant,
    sockets: S,
}

impl<S: Sockets> Clock for Time<S> {
    fn now(&self) -> Duration {
        self.start.elapsed()
    }

    fn unix_millis(&self) -> u64 {
        self.sockets.unix_millis()
    }
}

/// Creates the protocol state machine without starting it.
pub(super) fn core<S: Sockets>(
    node: &Node<S>,
    record: Record,
    address: SocketAddr,
) -> Result<Core<Outbox<S>, Time<S>, StdRng>, StartError> {
    let outbox = Outbox::new(node.port.borrow().udp.clone(), node.is_ipv6);
    let time = Time { start: node.started, sockets: node.sockets.clone() };
    let random = node.sockets.random().map_err(|_| StartError::Random)?;
    let settings = node.config.settings.clone();
    Core::new(settings, record, address, outbox, time, random)
        .map_err(|error| StartError::Node(error.to_string()))
}

/// Runs a node until it has left.
///
/// # Cancel safety
///
/// Dropping the future stops the node without notifying peers.
pub(super) async fn run<S: Sockets>(
    node: &Node<S>,
    registry: &Registry,
    commands: &mut mpsc::Receiver<Command>,
) -> Result<(), StartError> {
    let advertiser = Advertiser::start(node.sockets.clone(), &node.config, node.is_ipv6).await;
    let address = SocketAddr::new(advertiser.ip(), node.advertised_port());
    log::address(node, advertiser.host(), address);
    let record = Record { unready: !*registry.watch_ready().borrow(), ..node.record.clone() };
    let core = core(node, record.clone(), address)?;
    let mut actor = Actor::new(node, registry, core, record, advertiser);
    actor.look_up_name();
    if let Some(file) = node.config.snapshot.clone() {
        actor.remember(file).await;
    }
    actor.advertise();
    actor.core.start();
    loop {
        let (requests, incoming) = mpsc::channel(BATCH);
        let acceptor = node.acceptor.clone();
        let port = node.port.borrow().clone();
        tokio::select! {
            biased;
            () = actor.work(incoming, commands) => {}
            () = acceptor.run::<S>(&port.listener, requests) => {}
        }
        if !std::mem::take(&mut actor.is_port_claimed) {
            return Ok(());
        }
        actor.release_port().await;
    }
}

struct Actor<'a, S: Sockets> {
    node: &'a Node<S>,
    registry: &'a Registry,
    core: Core<Outbox<S>, Time<S>, StdRng>,
    record: Record,
    spawner: Spawner<S>,
    buffer: Vec<u8>,
    /// Time since which due timers have waited behind datagrams.
    late_since: Option<Instant>,
    published: Option<Arc<Members>>,
    events: Vec<Event>,
    /// Whether any input was handled since the last publication.
    has_worked: bool,
    publish_at: Instant,
    /// A member list without peers is not published before this time.
    alone_until: Option<Instant>,
    advertiser: Advertiser<S>,
    /// Time of the next check of the routes.
    review_at: Instant,
    load: Load,
    weigh_at: Option<Instant>,
    leave_until: Option<Instant>,
    /// Members last written to the snapshot file.
    saved: Vec<(SocketAddr, String)>,
    save_at: Instant,
    has_failed_to_save: bool,
    /// Whether another node waits for the borrowed seed port.
    is_port_claimed: bool,
}

impl<'a, S: Sockets> Actor<'a, S> {
    fn new(
        node: &'a Node<S>,
        registry: &'a Registry,
        core: Core<Outbox<S>, Time<S>, StdRng>,
        record: Record,
        advertiser: Advertiser<S>,
    ) -> Self {
        let now = Instant::now();
        let settings = &node.config.settings;
        Self {
            node,
            registry,
            core,
            record,
            spawner: Spawner::new(node, settings.timing.tcp_timeout),
            buffer: vec![0; DATAGRAM],
            late_since: None,
            published: None,
            events: Vec::new(),
            has_worked: true,
            publish_at: now,
            alone_until: (!settings.seeds.is_empty()).then(|| now + ALONE),
            advertiser,
            review_at: now + address::REVIEW,
            load: Load::default(),
            weigh_at: node.config.weight_interval.map(|_| now),
            leave_until: None,
            saved: Vec::new(),
            save_at: now,
            has_failed_to_save: false,
            is_port_claimed: false,
        }
    }

    async fn work(
        &mut self,
        mut incoming: mpsc::Receiver<Request>,
        commands: &mut mpsc::Receiver<Command>,
    ) {
        let udp = self.core.transport().udp.clone();
        let mut alarm = pin!(sleep(Duration::ZERO));
        let mut is_commanded = true;
        let mut is_ready = self.registry.watch_ready();
        loop {
            let unready = !*is_ready.borrow_and_update();
            if std::mem::replace(&mut self.record.unready, unready) != unready {
                self.announce_record();
            }
            self.spawner.begin(self.core.transport());
            self.publish();
            let is_over = self.leave_until.is_some_and(|end| Instant::now() >= end);
            if is_over || self.core.has_left() || self.is_port_claimed {
                return;
            }
            alarm.as_mut().reset(self.next());
            tokio::select! {
                biased;
                ready = S::readable(&udp) => if let Err(error) = ready {
                    tracing::warn!(target: TARGET, %error, "couldn't poll the gossip socket");
                    sleep(STALL).await;
                },
                Some(request) = incoming.recv() => self.serve(request),
                Some(end) = self.spawner.tasks.join_next() => self.take(end),
                command = commands.recv(), if is_commanded => match command {
                    Some(command) => self.handle_command(command),
                    None => is_commanded = false,
                },
                _ = is_ready.changed() => {}
                () = alarm.as_mut() => {}
            }
            // Handle input before timers: an ack may have arrived in time while the process was
            // paused.
            let is_stalled = self.is_late_by(STALL);
            if is_stalled {
                // Let the runtime poll the sockets.
                yield_now().await;
            }
            let mut all_taken = self.receive();
            for _ in 0..BATCH {
                let Ok(request) = incoming.try_recv() else { break };
                self.serve(request);
            }
            for _ in 0..BATCH {
                let Some(end) = self.spawner.tasks.try_join_next() else { break };
                self.take(end);
            }
            while let Ok(command) = commands.try_recv() {
                self.handle_command(command);
            }
            for _ in 0..if is_stalled { BATCH } else { 0 } {
                all_taken = all_taken || self.receive();
            }
            if all_taken || self.has_waited() {
                self.late_since = None;
                self.wake();
            } else {
                yield_now().await;
            }
            self.has_worked = true;
        }
    }

    /// Handles a batch of datagrams. Returns `false` if more may be waiting.
    fn receive(&mut self) -> bool {
        for _ in 0..BATCH {
            match S::try_receive(&self.core.transport().udp, &mut self.buffer) {
                Ok((length, from)) => {
                    let datagram = self.buffer.get(..length).unwrap_or_default();
                    let from = to_canonical(from);
                    if is_claim(from, datagram) {
                        self.is_port_claimed = self.node.config.port == 0
                            && self.node.local_addr().port() == Seed::PORT;
                    } else {
                        self.core.received(from, datagram);
                    }
                }
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => return true,
                // Some systems report errors of earlier sends here.
                Err(_) => {}
            }
        }
        false
    }

    fn serve(&mut self, Request { from, frame, answer }: Request) {
        if let Some(question) = self.node.questions.read(&frame) {
            // An answer may be large, and must not delay failure detection.
            let questions = self.node.questions.clone();
            spawn_blocking(move || answer.send(questions.answer(from.ip(), &frame, &question)));
            return;
        }
        // Update the address first, because the response carries it.
        self.advertiser.add_peer(from.ip(), || self.core.is_authentic(&frame));
        self.advertise();
        // The peer may have disconnected.
        let _ = answer.send(self.core.requested(from, &frame));
    }

    fn take(&mut self, end: Result<Outcome, tokio::task::JoinError>) {
        match end {
            Ok(Outcome::Answered(id, peer, answer)) => {
                self.core.answered(id, answer.as_deref().map_err(|error| *error));
                self.advertiser.add_peer(peer.ip(), || answer.is_ok());
                self.advertise();
            }
            Ok(Outcome::LookedUp(id, found)) => {
                self.advertiser.add_seeds(found.as_deref().unwrap_or_default());
                self.advertise();
                self.core.looked_up(id, found);
            }
            Ok(Outcome::Name(found)) => {
                self.advertiser.follow_name(found);
                self.advertise();
                self.look_up_name();
            }
            Ok(Outcome::Saved(end)) => self.note_saved(end.as_ref().err()),
            Err(error) => tracing::error!(target: TARGET, %error, "a cluster task failed"),
        }
    }

    fn handle_command(&mut self, command: Command) {
        match command {
            Command::Drain => {
                self.record.draining = true;
                self.announce_record();
            }
            Command::Leave => {
                self.core.leave();
                self.leave_until.get_or_insert_with(|| Instant::now() + LEAVE);
            }
            #[cfg(all(test, feature = "test-util"))]
            Command::Panic => panic!("injected by a test"),
        }
    }

    fn wake(&mut self) {
        let now = self.core_now();
        if self.core.next_wake().is_some_and(|due| due <= now) {
            // A join must not carry a loopback address once the network is up.
            if self.review_at <= Instant::now() || self.advertiser.ip().is_loopback() {
                self.review_at = Instant::now() + address::REVIEW;
                self.advertiser.review();
                self.advertise();
            }
            self.core.wake();
        }
        if self.weigh_at.is_some_and(|at| at <= Instant::now()) {
            self.weigh();
        }
    }

    fn core_now(&self) -> Duration {
        self.node.started.elapsed()
    }

    fn is_late_by(&self, time: Duration) -> bool {
        let now = self.core_now();
        self.core.next_wake().is_some_and(|due| due + time < now)
    }

    /// Returns whether timers should run despite a datagram backlog.
    fn has_waited(&mut self) -> bool {
        if !self.is_late_by(Duration::ZERO) {
            return true;
        }
        self.late_since.get_or_insert_with(Instant::now).elapsed() > MAX_TIMER_DELAY
    }

    /// Returns the next wake-up time.
    fn next(&self) -> Instant {
        let core = self.core.next_wake().map(|due| self.node.started + due);
        let publish = self.has_worked.then_some(self.publish_at);
        let alone = self.alone_until.filter(|_| self.published.is_none());
        let times = [core, publish, alone, self.weigh_at, self.leave_until];
        let first = times.into_iter().flatten().min();
        first.unwrap_or_else(|| Instant::now() + address::REFRESH)
    }

    /// Publishes changes to the registry, at a limited rate.
    fn publish(&mut self) {
        let events = self.core.take_events();
        let own = self
            .published
            .as_ref()
            .map_or(&self.node.config.settings.name, |published| &published.this);
        for event in &events {
            log::event(event, own, self.node);
        }
        self.events.extend(events);
        let now = Instant::now();
        if !self.has_worked && self.alone_until.is_none() || now < self.publish_at {
            return;
        }
        self.has_worked = false;
        self.publish_at = now + PUBLISH_INTERVAL;
        let unsent = self.core.transport().unsent;
        self.node.stats.set(self.core.counters(), unsent);
        self.publish_members(now);
        // This comes last, because a node that is ready by it must already know its peers.
        self.registry.set_join_status(self.core.join_status());
    }

    fn publish_members(&mut self, now: Instant) {
        let members = self.core.members();
        if let Some(end) = self.alone_until {
            if members.active().count() < 2 && now < end {
                return;
            }
            self.alone_until = None;
        }
        self.save(&members);
        let is_same =
            self.published.as_ref().is_some_and(|published| Arc::ptr_eq(published, &members));
        if !is_same || !self.events.is_empty() {
            self.published = Some(members.clone());
            self.registry.publish(members, self.events.drain(..));
        }
    }

    /// Loads join candidates from the snapshot file.
    async fn remember(&mut self, file: PathBuf) {
        let shown = file.display().to_string();
        let read = spawn_blocking(move || snapshot::read(&file)).await;
        match read.unwrap_or_else(|error| Err(error.into())) {
            Ok(addresses) => {
                if !addresses.is_empty() {
                    self.alone_until.get_or_insert_with(|| Instant::now() + ALONE);
                }
                self.advertiser.add_seeds(&addresses);
                self.core.remember(addresses);
            }
            Err(error) => tracing::warn!(
                target: TARGET, file = shown, %error, "couldn't read the GDD_MEM_SNAPSHOT file"
            ),
        }
    }

    /// Saves the active peers if they changed. An empty list never overwrites the file.
    fn save(&mut self, members: &Members) {
        let Some(file) = self.node.config.snapshot.clone() else { return };
        if Instant::now() < self.save_at {
            return;
        }
        let others = snapshot::others(members);
        if others.is_empty() || others == self.saved {
            return;
        }
        self.saved.clone_from(&others);
        self.save_at = Instant::now() + SAVE;
        self.spawner.spawn(async move {
            let written = spawn_blocking(move || snapshot::write(&file, &others)).await;
            Outcome::Saved(written.unwrap_or_else(|error| Err(error.into())))
        });
    }

    fn note_saved(&mut self, error: Option<&std::io::Error>) {
        if let Some(error) = error {
            self.saved.clear();
            if !self.has_failed_to_save {
                tracing::warn!(target: TARGET, %error, "couldn't write the GDD_MEM_SNAPSHOT file");
            }
        }
        self.has_failed_to_save = error.is_some();
    }

    /// Schedules a lookup of the advertised name.
    fn look_up_name(&mut self) {
        let look_up = self.advertiser.next_look_up();
        self.spawner.spawn(async move { Outcome::Name(look_up.await) });
    }

    /// Moves to a free port and announces it.
    async fn release_port(&mut self) {
        match Port::bind(&self.node.sockets, self.node.local_addr().ip(), 0).await {
            Ok(port) => {
                tracing::info!(
                    target: TARGET,
                    "another node on this machine has GDD_MEM_PORT={}; moving to port {}",
                    Seed::PORT, port.local.port()
                );
                self.core.transport().udp = port.udp.clone();
                self.node.local.send_replace(port.local);
                self.node.port.send_replace(Arc::new(port));
                self.advertise();
            }
            Err(error) => tracing::warn!(target: TARGET, %error, "couldn't move to a free port"),
        }
    }

    /// Announces the advertised address and host name if they have changed.
    fn advertise(&mut self) {
        self.core.set_address(SocketAddr::new(self.advertiser.ip(), self.node.advertised_port()));
        if self.record.host.as_deref() != self.advertiser.host() {
            self.record.host = self.advertiser.host().map(str::to_owned);
            self.announce_record();
        }
    }

    /// Recomputes the weight from the load and announces significant changes.
    fn weigh(&mut self) {
        let Some(interval) = self.node.config.weight_interval else { return };
        self.weigh_at = Some(Instant::now() + interval.max(load::PAUSE));
        let weight = load::weight(self.load.idle(), self.core.counters().health_score);
        if load::is_significant(self.record.weight, weight) {
            self.record.weight = weight;
            self.announce_record();
        }
    }

    fn announce_record(&mut self) {
        if let Err(error) = self.core.set_record(self.record.clone()) {
            tracing::error!(target: TARGET, %error, "couldn't update this node's record");
        }
    }
}
