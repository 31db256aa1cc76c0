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
const BATCH_SIZE: usize = 64;

/// Maximum delay of timers while datagrams are backlogged.
const MAX_TIMER_DELAY: Duration = Duration::from_millis(100);

/// A timer that is later than this indicates that the process was paused.
const STALL_THRESHOLD: Duration = Duration::from_millis(250);

/// Minimum interval between publications of the member list.
const PUBLISH_INTERVAL: Duration = Duration::from_millis(20);

/// Time for which a node with seeds delays publishing that it is alone. Calls wait meanwhile.
const ALONE_PUBLISH_DELAY: Duration = Duration::from_secs(2);

/// Minimum interval between writes of the snapshot file.
const SNAPSHOT_INTERVAL: Duration = Duration::from_secs(2);

/// Maximum duration of a graceful leave.
pub(super) const LEAVE_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum size of a UDP datagram, in bytes.
const MAX_DATAGRAM_SIZE: usize = 65_535;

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

    let is_ready = *registry.watch_ready().borrow();
    let record = Record { unready: !is_ready, ..node.record.clone() };
    let core = core(node, record.clone(), address)?;
    let mut actor = Actor::new(node, registry, core, record, advertiser);
    actor.look_up_name();
    if let Some(file) = node.config.snapshot.clone() {
        actor.load_snapshot(file).await;
    }
    actor.advertise();
    actor.core.start();

    // The loop repeats when the node moves to another port, which needs a new acceptor.
    loop {
        let (requests, incoming) = mpsc::channel(BATCH_SIZE);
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

/// A running node: the protocol, and the state of the I/O around it.
struct Actor<'a, S: Sockets> {
    node: &'a Node<S>,
    registry: &'a Registry,
    core: Core<Outbox<S>, Time<S>, StdRng>,
    record: Record,
    spawner: Spawner<S>,
    buffer: Vec<u8>,
    /// Time since which due timers have waited behind datagrams.
    late_since: Option<Instant>,
    /// The member list that was last published to the registry.
    published: Option<Arc<Members>>,
    /// Events that wait for the next publication.
    events: Vec<Event>,
    /// Whether any input was handled since the last publication.
    has_new_input: bool,
    /// Earliest time of the next publication.
    publish_at: Instant,
    /// A member list without peers is not published before this time.
    alone_until: Option<Instant>,
    advertiser: Advertiser<S>,
    /// Time of the next check of the routes.
    review_at: Instant,
    load: Load,
    /// Time of the next update of the weight, if the weight follows the load.
    weigh_at: Option<Instant>,
    /// Deadline of the leave, once it has begun.
    leave_until: Option<Instant>,
    /// Members last written to the snapshot file.
    saved: Vec<(SocketAddr, String)>,
    /// Earliest time of the next write of the snapshot file.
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
        let alone_until =
            if settings.seeds.is_empty() { None } else { Some(now + ALONE_PUBLISH_DELAY) };
        Self {
            node,
            registry,
            core,
            record,
            spawner: Spawner::new(node, settings.timing.tcp_timeout),
            buffer: vec![0; MAX_DATAGRAM_SIZE],
            late_since: None,
            published: None,
            events: Vec::new(),
            has_new_input: true,
            publish_at: now,
            alone_until,
            advertiser,
            review_at: now + address::ROUTE_CHECK_INTERVAL,
            load: Load::default(),
            weigh_at: node.config.weight_interval.map(|_| now),
            leave_until: None,
            saved: Vec::new(),
            save_at: now,
            has_failed_to_save: false,
            is_port_claimed: false,
        }
    }

    /// Runs the event loop until the node has left, or until another node claims its port.
    async fn work(
        &mut self,
        mut incoming: mpsc::Receiver<Request>,
        commands: &mut mpsc::Receiver<Command>,
    ) {
        let udp = self.core.transport().udp.clone();
        let mut alarm = pin!(sleep(Duration::ZERO));
        let mut is_command_channel_open = true;
        let mut readiness = self.registry.watch_ready();
        loop {
            let is_unready = !*readiness.borrow_and_update();
            if self.record.unready != is_unready {
                self.record.unready = is_unready;
                self.announce_record();
            }

            // Start the exchanges and lookups that the protocol has queued.
            self.spawner.begin(self.core.transport());
            self.publish();

            let has_leave_timed_out = self.leave_until.is_some_and(|end| Instant::now() >= end);
            if has_leave_timed_out || self.core.has_left() || self.is_port_claimed {
                return;
            }

            alarm.as_mut().reset(self.next_wake_time());
            tokio::select! {
                biased;
                ready = S::readable(&udp) => if let Err(error) = ready {
                    tracing::warn!(target: TARGET, %error, "couldn't poll the gossip socket");
                    sleep(STALL_THRESHOLD).await;
                },
                Some(request) = incoming.recv() => self.serve(request),
                Some(result) = self.spawner.tasks.join_next() => self.handle_task_result(result),
                command = commands.recv(), if is_command_channel_open => match command {
                    Some(command) => self.handle_command(command),
                    None => is_command_channel_open = false,
                },
                _ = readiness.changed() => {}
                () = alarm.as_mut() => {}
            }

            // Handle input before timers: an ack may have arrived in time while the process was
            // paused.
            let is_stalled = self.are_timers_late_by(STALL_THRESHOLD);
            if is_stalled {
                // Let the runtime poll the sockets.
                yield_now().await;
            }
            let mut is_socket_drained = self.receive_batch();
            self.handle_queued_input(&mut incoming, commands);
            if is_stalled && !is_socket_drained {
                is_socket_drained = self.receive_backlog();
            }

            if is_socket_drained || self.may_wake_despite_backlog() {
                self.late_since = None;
                self.wake();
            } else {
                yield_now().await;
            }
            self.has_new_input = true;
        }
    }

    /// Handles the requests, task results and commands that are ready, without waiting for more.
    fn handle_queued_input(
        &mut self,
        incoming: &mut mpsc::Receiver<Request>,
        commands: &mut mpsc::Receiver<Command>,
    ) {
        for _ in 0..BATCH_SIZE {
            let Ok(request) = incoming.try_recv() else { break };
            self.serve(request);
        }
        for _ in 0..BATCH_SIZE {
            let Some(result) = self.spawner.tasks.try_join_next() else { break };
            self.handle_task_result(result);
        }
        while let Ok(command) = commands.try_recv() {
            self.handle_command(command);
        }
    }

    /// Handles the datagrams that piled up while the process was paused, in a limited number of
    /// batches. Returns `false` if more may be waiting.
    fn receive_backlog(&mut self) -> bool {
        for _ in 0..BATCH_SIZE {
            if self.receive_batch() {
                return true;
            }
        }
        false
    }

    /// Handles a batch of datagrams. Returns `false` if more may be waiting.
    fn receive_batch(&mut self) -> bool {
        for _ in 0..BATCH_SIZE {
            match S::try_receive(&self.core.transport().udp, &mut self.buffer) {
                Ok((length, from)) => {
                    let datagram = self.buffer.get(..length).unwrap_or_default();
                    let from = to_canonical(from);
                    if is_claim(from, datagram) {
                        // Only a node without a configured port has borrowed the seed port.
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

    /// Responds to a TCP request: either a peer's question to the application, or a request of the
    /// protocol.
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

    /// Passes on the result of a background task. Peers, seeds and lookups can each change the
    /// address that this node advertises.
    fn handle_task_result(&mut self, result: Result<Outcome, tokio::task::JoinError>) {
        match result {
            Ok(Outcome::Answered(id, peer, answer)) => {
                self.core.answered(id, answer.as_deref().map_err(|error| *error));
                self.advertiser.add_peer(peer.ip(), || answer.is_ok());
                self.advertise();
            }
            Ok(Outcome::LookedUp(id, found)) => {
                // Update the address first, because the join requests carry it.
                self.advertiser.add_seeds(found.as_deref().unwrap_or_default());
                self.advertise();
                self.core.looked_up(id, found);
            }
            Ok(Outcome::Name(found)) => {
                self.advertiser.follow_name(found);
                self.advertise();
                self.look_up_name();
            }
            Ok(Outcome::Saved(written)) => self.note_saved(written.as_ref().err()),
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
                self.leave_until.get_or_insert_with(|| Instant::now() + LEAVE_TIMEOUT);
            }
            #[cfg(all(test, feature = "test-util"))]
            Command::Panic => panic!("injected by a test"),
        }
    }

    /// Runs the protocol's timers and updates the weight, if they are due.
    fn wake(&mut self) {
        let now = self.core_now();
        if self.core.next_wake().is_some_and(|due| due <= now) {
            // A join must not carry a loopback address once the network is up.
            if self.review_at <= Instant::now() || self.advertiser.ip().is_loopback() {
                self.review_at = Instant::now() + address::ROUTE_CHECK_INTERVAL;
                self.advertiser.review();
                self.advertise();
            }
            self.core.wake();
        }
        if self.weigh_at.is_some_and(|at| at <= Instant::now()) {
            self.weigh();
        }
    }

    /// Returns the current time on the protocol's clock.
    fn core_now(&self) -> Duration {
        self.node.started.elapsed()
    }

    /// Returns whether the protocol's next timer is overdue by more than `margin`.
    fn are_timers_late_by(&self, margin: Duration) -> bool {
        let now = self.core_now();
        self.core.next_wake().is_some_and(|due| due + margin < now)
    }

    /// Returns whether [`wake`](Self::wake) may run although datagrams are waiting. Overdue timers
    /// wait for the datagrams, which may hold acks, but only for [`MAX_TIMER_DELAY`].
    fn may_wake_despite_backlog(&mut self) -> bool {
        if !self.are_timers_late_by(Duration::ZERO) {
            return true;
        }
        let late_since = self.late_since.get_or_insert_with(Instant::now);
        late_since.elapsed() > MAX_TIMER_DELAY
    }

    /// Returns the time at which the event loop must run again, even without input.
    fn next_wake_time(&self) -> Instant {
        let protocol_timer = self.core.next_wake().map(|due| self.node.started + due);
        let next_publication = if self.has_new_input { Some(self.publish_at) } else { None };
        let first_publication = if self.published.is_none() { self.alone_until } else { None };

        let deadlines =
            [protocol_timer, next_publication, first_publication, self.weigh_at, self.leave_until];
        let earliest = deadlines.into_iter().flatten().min();
        earliest.unwrap_or_else(|| Instant::now() + address::LOOKUP_INTERVAL)
    }

    /// Logs new events, and publishes changes to the registry at a limited rate.
    fn publish(&mut self) {
        let events = self.core.take_events();
        // The node may have renamed itself after a name conflict.
        let own_name = match &self.published {
            Some(published) => &published.this,
            None => &self.node.config.settings.name,
        };
        for event in &events {
            log::event(event, own_name, self.node);
        }
        self.events.extend(events);

        let now = Instant::now();
        // A member list that is being held back can become due without any input.
        let may_have_changes = self.has_new_input || self.alone_until.is_some();
        if !may_have_changes || now < self.publish_at {
            return;
        }
        self.has_new_input = false;
        self.publish_at = now + PUBLISH_INTERVAL;

        let unsent = self.core.transport().unsent;
        self.node.stats.set(self.core.counters(), unsent);
        self.publish_members(now);
        // This comes last, because a node that is ready by it must already know its peers.
        self.registry.set_join_status(self.core.join_status());
    }

    /// Saves and publishes the member list and the events, if there are changes. At startup, a list
    /// without peers is held back, so that calls wait for the join instead of failing.
    fn publish_members(&mut self, now: Instant) {
        let members = self.core.members();
        if let Some(alone_until) = self.alone_until {
            // The list includes this node.
            let is_alone = members.active().count() < 2;
            if is_alone && now < alone_until {
                return;
            }
            self.alone_until = None;
        }

        self.save_snapshot(&members);

        let is_unchanged =
            self.published.as_ref().is_some_and(|published| Arc::ptr_eq(published, &members));
        if !is_unchanged || !self.events.is_empty() {
            self.published = Some(members.clone());
            self.registry.publish(members, self.events.drain(..));
        }
    }

    /// Loads join candidates from the snapshot file.
    async fn load_snapshot(&mut self, file: PathBuf) {
        let shown = file.display().to_string();
        let read = spawn_blocking(move || snapshot::read(&file)).await;
        match read.unwrap_or_else(|error| Err(error.into())) {
            Ok(addresses) => {
                if !addresses.is_empty() {
                    self.alone_until.get_or_insert_with(|| Instant::now() + ALONE_PUBLISH_DELAY);
                }
                self.advertiser.add_seeds(&addresses);
                self.core.set_snapshot_peers(addresses);
            }
            Err(error) => tracing::warn!(
                target: TARGET, file = shown, %error, "couldn't read the GDD_MEM_SNAPSHOT file"
            ),
        }
    }

    /// Saves the active peers if they changed. An empty list never overwrites the file.
    fn save_snapshot(&mut self, members: &Members) {
        let Some(file) = self.node.config.snapshot.clone() else { return };
        if Instant::now() < self.save_at {
            return;
        }
        let others = snapshot::others(members);
        if others.is_empty() || others == self.saved {
            return;
        }

        self.saved.clone_from(&others);
        self.save_at = Instant::now() + SNAPSHOT_INTERVAL;
        self.spawner.spawn(async move {
            let written = spawn_blocking(move || snapshot::write(&file, &others)).await;
            Outcome::Saved(written.unwrap_or_else(|error| Err(error.into())))
        });
    }

    /// Handles the result of writing the snapshot file. Only the first of consecutive failures is
    /// logged.
    fn note_saved(&mut self, error: Option<&std::io::Error>) {
        if let Some(error) = error {
            // The peers now count as changed, so the write is retried.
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
        self.weigh_at = Some(Instant::now() + interval.max(load::MIN_UPDATE_INTERVAL));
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
