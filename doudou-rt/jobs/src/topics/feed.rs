//! Reads a topic's new events once per process, and copies them to the queue of each reader.

use std::collections::{HashMap, HashSet, VecDeque};
use std::pin::pin;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Poll, Waker};
use std::time::Duration;

use doudou_db::{Error, Result};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::numbering::Numbering;
use crate::signals::Signals;
use crate::store::events::{Event, Log, Position};
use crate::store::lock;

/// The polling interval while notifications from other processes can't be received.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The interval of the search for events whose publisher died before it numbered them.
const RESCUE_INTERVAL: Duration = Duration::from_secs(1);
/// The interval of heartbeats, which report the topic's current position to every reader.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);
/// The time without a successful read after which the feed ends its streams, so that their clients
/// reconnect to another instance.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of the cache of recent events that all readers share, in bytes.
const LARGEST_RECENT: usize = 4 << 20;
/// Maximum size of one reader's queue, in bytes. A queue that exceeds it is emptied, and the reader
/// catches up from the cache or the table.
pub(super) const LARGEST_QUEUE: usize = 256 << 10;

/// Returns the approximate memory of an event, in bytes.
pub(super) fn weight(event: &Event) -> usize {
    event.payload.len() + event.context.len() + 160
}

/// The sorted lines that a reader follows, or `None` for all.
pub(super) type Lines = Option<Arc<[String]>>;

/// The result of a read that several readers wait for.
type Shared = Result<(), Arc<Error>>;

/// Identifies a reader's queue.
pub(super) struct Seat {
    pub(super) lines: Lines,
    number: u64,
}

impl Seat {
    /// Returns the keys under which this reader is registered in [`State::followers`].
    fn followed(&self) -> Vec<Option<String>> {
        match &self.lines {
            Some(lines) => lines.iter().cloned().map(Some).collect(),
            None => vec![None],
        }
    }
}

struct Queue {
    /// The queue has all events of its lines after this position.
    after: Position,
    events: VecDeque<Arc<Event>>,
    bytes: usize,
    /// Whether a heartbeat is pending: once the queue is empty, the reader gets the topic's
    /// position.
    is_heartbeat_due: bool,
    waker: Option<Waker>,
}

impl Queue {
    fn wake(&mut self) {
        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
    }

    /// Empties the queue. The reader must then get the events up to `position` from the cache of
    /// recent events or from the table.
    fn skip_to(&mut self, position: Position) {
        self.after = position;
        self.events = VecDeque::new();
        self.bytes = 0;
        self.wake();
    }

    fn push(&mut self, event: &Arc<Event>) {
        self.bytes += weight(event);
        if self.bytes > LARGEST_QUEUE {
            return self.skip_to(event.position);
        }
        self.events.push_back(Arc::clone(event));
        self.wake();
    }
}

/// A cache of the latest events of all lines. When a burst overflows the readers' queues, they
/// catch up from this cache instead of querying the database.
#[derive(Default)]
struct Recent {
    /// The position just before the oldest cached event.
    after: Position,
    events: VecDeque<Arc<Event>>,
    bytes: usize,
}

impl Recent {
    fn push(&mut self, event: &Arc<Event>) {
        self.bytes += weight(event);
        self.events.push_back(Arc::clone(event));
        while self.bytes > LARGEST_RECENT
            && let Some(oldest) = self.events.pop_front()
        {
            self.bytes -= weight(&oldest);
            self.after = oldest.position;
        }
    }

    /// Returns the next step of a reader that is at `position` and must catch up to `until`.
    fn next(&self, lines: Option<&[String]>, position: Position, until: Position) -> Next {
        let seen = self.events.partition_point(|event| event.position.place <= position.place);
        let last_seen = seen.checked_sub(1).map_or(self.after, |at| self.events[at].position);
        // The cache can be used only if it continues from the reader's position.
        if last_seen != position || position.place > until.place {
            return Next::Behind(until);
        }

        let mut unseen =
            self.events.range(seen..).take_while(|event| event.position.place <= until.place);
        let next_followed =
            unseen.find(|event| lines.is_none_or(|lines| lines.binary_search(&event.line).is_ok()));
        match next_followed {
            Some(event) => Next::Event(Arc::clone(event)),
            None => Next::Passed(until),
        }
    }
}

#[derive(Default)]
struct State {
    recent: Recent,
    /// Whether the database has been unreachable for `STALL_TIMEOUT`, or the connection pool is
    /// closed.
    is_cut_off: bool,
    /// The last event that was read. It is `None` before the first read.
    head: Option<Position>,
    /// The database's time before the last refresh.
    complete_at: i64,
    /// The queue of each seat, by its number.
    queues: HashMap<u64, Queue>,
    /// The seats that follow each line. `None` has those that follow all.
    followers: HashMap<Option<String>, HashSet<u64>>,
    seats: u64,
}

/// The result of polling a reader's queue.
pub(super) enum Next {
    Event(Arc<Event>),
    /// The reader has all events up to this position and time.
    Complete(Position, i64),
    /// The events up to this position are only in the table.
    Behind(Position),
    /// No further event up to this position belongs to the reader's lines, so the reader can skip
    /// to it.
    Passed(Position),
    CutOff,
}

pub(super) struct Feed {
    pub(super) log: Log,
    numbering: Arc<Numbering>,
    state: Mutex<State>,
    /// The start time and the result of the last refresh. Each read of new events holds this lock.
    refreshed: tokio::sync::Mutex<Option<(Instant, Shared)>>,
    _listener: Arc<JoinSet<()>>,
}

impl Feed {
    pub(super) fn start(
        numbering: Arc<Numbering>,
        log: Log,
        signals: Arc<Signals>,
        listener: Arc<JoinSet<()>>,
    ) -> Arc<Self> {
        let topic = log.topic;
        let feed = Arc::new(Self {
            log,
            numbering,
            state: Mutex::default(),
            refreshed: tokio::sync::Mutex::default(),
            _listener: listener,
        });
        tokio::spawn(follow(Arc::downgrade(&feed), topic, signals));
        feed
    }

    /// Reads all events that were committed before the call. Concurrent calls share the work.
    pub(super) async fn refresh(&self) -> Shared {
        let called = Instant::now();
        let mut refreshed = self.refreshed.lock().await;
        // A refresh that began while this call waited for the lock has read all that it needs.
        if let Some((began, result)) = refreshed.as_ref()
            && *began > called
        {
            return result.clone();
        }

        let began = Instant::now();
        let work = async {
            let time = self.log.store.time().await?;
            let is_complete = self.numbering.run(&self.log).await?;
            self.read().await?;
            if is_complete {
                lock(&self.state).complete_at = time;
            }
            Ok(())
        };
        let result = work.await.map_err(Arc::new);
        *refreshed = Some((began, result.clone()));
        result
    }

    async fn read(&self) -> Result<()> {
        loop {
            let head = lock(&self.state).head;
            let batch = match head {
                Some(head) => self.log.after(head).await?,
                None => None,
            };
            let Some((events, has_more)) = batch else {
                // This is the first read, or the last position is no longer in the table, after a
                // database restore or a long pause. Restart at the topic's end. Each reader then
                // checks in the table whether it can continue from its own position.
                let head = self.log.head().await?;
                let mut state = lock(&self.state);
                state.head = Some(head);
                state.recent = Recent { after: head, ..Recent::default() };
                state.queues.values_mut().for_each(|queue| queue.skip_to(head));
                return Ok(());
            };
            self.distribute(events);
            if !has_more {
                return Ok(());
            }
            // Readers that keep up empty their queues meanwhile.
            tokio::task::yield_now().await;
        }
    }

    fn distribute(&self, events: Vec<Event>) {
        let state = &mut *lock(&self.state);
        state.is_cut_off = false;
        for event in events.into_iter().map(Arc::new) {
            state.head = Some(event.position);
            state.recent.push(&event);
            for line in [Some(event.line.clone()), None] {
                for number in state.followers.get(&line).into_iter().flatten() {
                    state.queues.entry(*number).and_modify(|queue| queue.push(&event));
                }
            }
        }
    }

    /// Registers a reader. Returns its seat, and the position after which its queue gets every
    /// event.
    pub(super) fn enter(&self, lines: Lines) -> (Seat, Position) {
        let mut state = lock(&self.state);
        state.seats += 1;
        let seat = Seat { lines, number: state.seats };
        let after = state.head.unwrap_or_default();
        let queue =
            Queue { after, events: VecDeque::new(), bytes: 0, is_heartbeat_due: true, waker: None };
        state.queues.insert(seat.number, queue);
        for line in seat.followed() {
            state.followers.entry(line).or_default().insert(seat.number);
        }
        (seat, after)
    }

    pub(super) fn leave(&self, seat: &Seat) {
        let mut state = lock(&self.state);
        state.queues.remove(&seat.number);
        for line in seat.followed() {
            if let Some(seats) = state.followers.get_mut(&line)
                && seats.remove(&seat.number)
                && seats.is_empty()
            {
                state.followers.remove(&line);
            }
        }
    }

    /// Returns the next step for a reader that has received all events up to `position`.
    pub(super) fn poll(&self, seat: &Seat, position: Position, waker: &Waker) -> Poll<Next> {
        let State { head, complete_at, queues, recent, is_cut_off, .. } = &mut *lock(&self.state);
        let queue = queues.get_mut(&seat.number).expect("a queue exists as long as its seat");
        if queue.after != position {
            // The reader must catch up before it can use its queue.
            return Poll::Ready(recent.next(seat.lines.as_deref(), position, queue.after));
        }
        if let Some(event) = queue.events.pop_front() {
            queue.after = event.position;
            queue.bytes -= weight(&event);
            return Poll::Ready(Next::Event(event));
        }
        if queue.is_heartbeat_due {
            queue.is_heartbeat_due = false;
            queue.skip_to(head.unwrap_or_default());
            return Poll::Ready(Next::Complete(queue.after, *complete_at));
        }
        if *is_cut_off {
            return Poll::Ready(Next::CutOff);
        }
        queue.waker = Some(waker.clone());
        Poll::Pending
    }

    /// Ends the streams that wait, so that their clients try another instance.
    fn cut_off(&self) {
        let mut state = lock(&self.state);
        state.is_cut_off = true;
        state.queues.values_mut().for_each(Queue::wake);
    }

    /// Awaits `step`, and cuts the readers off if the feed makes no progress for `STALL_TIMEOUT`.
    /// This is needed because database statements may have no timeout.
    async fn supervise(&self, step: impl Future<Output = Shared>) -> Shared {
        let mut step = pin!(step);
        loop {
            let head = lock(&self.state).head;
            if let Ok(result) = timeout(STALL_TIMEOUT, &mut step).await {
                return result;
            }
            if lock(&self.state).head == head {
                self.cut_off();
            }
        }
    }

    /// Reads the new events, and does the periodic work that is due.
    async fn step(&self, rescue: &mut Instant, heartbeat: &mut Instant) -> Shared {
        let now = Instant::now();
        if *heartbeat <= now {
            self.refresh().await?;
            *heartbeat = now + HEARTBEAT_INTERVAL;
            self.log.store.expire_events();
            for queue in lock(&self.state).queues.values_mut() {
                queue.is_heartbeat_due = true;
                queue.wake();
            }
            return Ok(());
        }
        if *rescue <= now {
            *rescue = now + RESCUE_INTERVAL;
            self.numbering.run(&self.log).await?;
        }
        let _turn = self.refreshed.lock().await;
        Ok(self.read().await?)
    }
}

/// Runs a feed until its last reader is gone.
async fn follow(feed: Weak<Feed>, topic: &'static str, signals: Arc<Signals>) {
    let mut received = signals.subscribe();
    let mut rescue = Instant::now() + RESCUE_INTERVAL;
    let mut heartbeat = Instant::now() + HEARTBEAT_INTERVAL;
    let mut failing_since = None;
    // The listener may not have begun yet, so the first wait is short.
    let mut pause = POLL_INTERVAL;
    loop {
        let signal = async {
            // An error also ends the wait, because a lost signal may have been for this topic.
            while let Ok((name, _)) = received.recv().await {
                if *name == *topic {
                    break;
                }
            }
        };
        let _ = timeout_at(Instant::now() + pause, signal).await;
        // One read serves all signals so far.
        received = received.resubscribe();

        let Some(feed) = feed.upgrade() else { return };
        if feed.log.store.db.is_closed() {
            return feed.cut_off();
        }
        let result = feed.supervise(feed.step(&mut rescue, &mut heartbeat)).await;
        if let Err(error) = &result {
            let since = failing_since.get_or_insert_with(|| {
                tracing::warn!(topic, "cannot read the topic, so its streams are stalled: {error}");
                Instant::now()
            });
            if since.elapsed() >= STALL_TIMEOUT {
                feed.cut_off();
            }
            sleep(POLL_INTERVAL).await;
        } else {
            failing_since = None;
        }
        pause = if signals.is_deaf() { POLL_INTERVAL } else { RESCUE_INTERVAL };
    }
}
