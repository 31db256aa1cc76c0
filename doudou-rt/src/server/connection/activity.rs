//! Per-connection state from which the timeouts are computed.
//!
//! A connection records its events in a few atomics, using a coarse clock that costs one load. Once
//! per tick, the server closes the connections that have timed out. A request therefore needs no
//! timer and no system time.

use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, AtomicU64};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Waker;
use std::time::{Duration, Instant};

use super::departure::Departure;
use super::ping::Pings;
use crate::Config;

/// How long a connection that has sent its last byte waits for the client to close.
const LINGER_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest interval of pings. It is a quarter of the read timeout of common proxies.
const PING_INTERVAL: Duration = Duration::from_secs(15);

/// How long a client may send nothing after a ping.
const PING_TIMEOUT: Duration = Duration::from_mins(1);

/// Bytes that a client is assumed to read from its own buffers per write timeout.
const READ_PER_TIMEOUT: u64 = 512 * 1024;

/// Maximum number of bytes that are assumed to be in a client's buffers.
const MAX_BUFFERED: u64 = 16 * READ_PER_TIMEOUT;

/// Number of ticks after a large response body in which new connections use vectored writes.
const VECTORED_TICKS: u32 = 3;

/// Time in ticks since the start of the server.
#[derive(Debug)]
pub(crate) struct Clock {
    start: Instant,
    tick: Duration,
    now: AtomicU32,
    /// The tick from which new connections copy their responses; see [`pieces`](super::pieces).
    copies_from: AtomicU32,
}

impl Clock {
    /// Creates a clock whose ticks are short enough to measure the shortest configured timeout.
    pub(crate) fn new(config: &Config) -> Arc<Self> {
        let shortest = [config.read_timeout, config.write_timeout, config.idle_timeout]
            .into_iter()
            .filter(|timeout| !timeout.is_zero())
            .min()
            .unwrap_or(LINGER_TIMEOUT);
        let tick = (shortest / 4).clamp(Duration::from_millis(10), Duration::from_secs(1));
        let copies_from = AtomicU32::new(u32::MAX);
        Arc::new(Self { start: Instant::now(), tick, now: AtomicU32::new(0), copies_from })
    }

    /// Lets new connections copy their responses.
    pub(crate) fn allow_copies(&self) {
        self.copies_from.store(0, Relaxed);
    }

    /// How often [`advance`](Self::advance) should be called.
    pub(crate) fn tick(&self) -> Duration {
        self.tick
    }

    /// Updates the clock from the system time and returns the current tick.
    pub(crate) fn advance(&self) -> u32 {
        let ticks = self.start.elapsed().as_nanos() / self.tick.as_nanos();
        // Differences are wrapping, so that only the low bits matter.
        let now = ticks as u32;
        self.now.store(now, Relaxed);
        now
    }

    fn now(&self) -> u32 {
        self.now.load(Relaxed)
    }

    /// The ticks after which a timeout has certainly passed; `None` for no limit.
    fn limit(&self, timeout: Duration) -> Option<u32> {
        if timeout.is_zero() {
            return None;
        }
        // Add one tick, because the interval may have started at the end of its first tick.
        let ticks = timeout.as_nanos().div_ceil(self.tick.as_nanos()) + 1;
        Some(u32::try_from(ticks).unwrap_or(u32::MAX))
    }
}

/// The timeouts in ticks.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Limits {
    read: Option<u32>,
    write: Option<u32>,
    idle: Option<u32>,
    linger: Option<u32>,
    /// The interval of HTTP/2 pings.
    ping: Option<u32>,
    /// How long a client may send nothing after a ping.
    pong: Option<u32>,
}

impl Limits {
    pub(crate) fn new(config: &Config, clock: &Clock) -> Self {
        let quarter_of_idle = config.idle_timeout / 4;
        let ping_interval = if quarter_of_idle.is_zero() {
            PING_INTERVAL
        } else {
            quarter_of_idle.min(PING_INTERVAL)
        };
        // Without an idle timeout, a client that doesn't answer a ping stays connected.
        let pong = if config.idle_timeout.is_zero() {
            None
        } else {
            clock.limit(PING_TIMEOUT.max(config.idle_timeout))
        };

        Self {
            read: clock.limit(config.read_timeout),
            write: clock.limit(config.write_timeout),
            idle: clock.limit(config.idle_timeout),
            linger: clock.limit(LINGER_TIMEOUT),
            ping: clock.limit(ping_interval),
            pong,
        }
    }

    /// Returns the limits for a full server, which closes idle connections early.
    pub(crate) fn when_full(self) -> Self {
        /// Idle timeout in ticks.
        const IDLE: u32 = 2;
        Self { idle: Some(self.idle.map_or(IDLE, |idle| idle.min(IDLE))), ..self }
    }
}

/// Whether at least `limit` ticks lie between `since` and `now`. A limit of `None` never passes.
fn has_passed(limit: Option<u32>, since: u32, now: u32) -> bool {
    limit.is_some_and(|limit| now.wrapping_sub(since) >= limit)
}

/// The result of checking a connection's timeouts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Keep the connection open.
    Keep,
    /// Close the idle connection, unless a request has just arrived.
    Close,
    /// Abort the connection, and log this reason.
    Drop(&'static str),
}

/// The event that a connection without an open request is waiting for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
enum Phase {
    /// Waiting for the first byte.
    New,
    /// Waiting for the rest of a request head.
    Head,
    /// Waiting for the next request.
    Idle,
    /// Waiting for the client to close the connection.
    Closing,
}

/// The state of a connection, shared by its socket, its requests and the server.
#[derive(Debug)]
pub(crate) struct Activity {
    clock: Arc<Clock>,
    phase: AtomicU8,
    /// The tick in which the phase began.
    since: AtomicU32,
    /// The tick at which writing blocked, plus one; 0 if writing is not blocked.
    blocked: AtomicU32,
    /// Number of response bytes written.
    written: AtomicU64,
    /// Estimate of how many of the written bytes the client has read.
    consumed: AtomicU64,
    /// Set from the start of an HTTP/1 request until hyper has written its whole response.
    responding: AtomicBool,
    /// Whether hyper copies HTTP/1 responses into its buffer instead of using vectored writes.
    copies: bool,
    /// Set while a response body waits for hyper's buffer to become empty.
    awaits_flush: AtomicBool,
    /// Number of open requests.
    in_flight: AtomicU32,
    /// Number of open requests that are event streams. Over HTTP/1, a stream counts until the next
    /// request, because its end may wait in hyper's buffer.
    event_streams: AtomicU32,
    /// Set for HTTP/2, where incoming bytes need not belong to a request head.
    multiplexed: AtomicBool,
    /// Number of HTTP/2 responses that are waiting for flow control.
    offered: AtomicU32,
    /// The tick at which a waiting response last made progress.
    taken: AtomicU32,
    /// A request's body was left unread.
    unread: AtomicBool,
    close_requested: AtomicBool,
    /// Asks the socket to look for a disconnect at its next flush, and holds its finding.
    pub(super) departure: Departure,
    pub(super) pings: Pings,
    waker: Mutex<Option<Waker>>,
}

impl Activity {
    pub(crate) fn new(clock: Arc<Clock>) -> Self {
        Self {
            phase: AtomicU8::new(Phase::New as u8),
            since: AtomicU32::new(clock.now()),
            pings: Pings { since: AtomicU32::new(clock.now()), ..Pings::default() },
            copies: clock.now() >= clock.copies_from.load(Relaxed),
            awaits_flush: AtomicBool::new(false),
            clock,
            blocked: AtomicU32::new(0),
            written: AtomicU64::new(0),
            consumed: AtomicU64::new(0),
            responding: AtomicBool::new(false),
            in_flight: AtomicU32::new(0),
            event_streams: AtomicU32::new(0),
            multiplexed: AtomicBool::new(false),
            offered: AtomicU32::new(0),
            taken: AtomicU32::new(0),
            unread: AtomicBool::new(false),
            close_requested: AtomicBool::new(false),
            departure: Departure::default(),
            waker: Mutex::new(None),
        }
    }

    /// Marks the connection as HTTP/2.
    pub(crate) fn multiplex(&self) {
        self.multiplexed.store(true, Relaxed);
        self.enter(Phase::Idle);
    }

    /// Restarts the read timeout after the TLS handshake.
    #[cfg(feature = "tls")]
    pub(crate) fn restart(&self) {
        self.enter(Phase::New);
    }

    /// Records that bytes were received.
    pub(crate) fn received(&self) {
        // A new request cancels the closing of an idle connection.
        if self.phase() != Phase::Head
            && self.in_flight.load(Relaxed) == 0
            && !self.is_multiplexed()
        {
            self.enter(Phase::Head);
        }
    }

    /// Records that `count` bytes were written.
    pub(crate) fn sent(&self, count: usize) {
        /// Minimum size in bytes of an HTTP/2 write that counts as progress. It excludes PING and
        /// SETTINGS acknowledgements.
        const PROGRESS: usize = 64;
        if self.blocked.load(Relaxed) != 0 {
            self.blocked.store(0, Relaxed);
        }
        let is_progress = count >= PROGRESS || !self.is_multiplexed();
        if !is_progress {
            return;
        }

        // Only the connection's task writes this value.
        self.written.store(self.written.load(Relaxed) + count as u64, Relaxed);
        if self.phase() == Phase::Idle {
            self.since.store(self.clock.now(), Relaxed);
        }
        if self.offered.load(Relaxed) > 0 {
            self.taken.store(self.clock.now(), Relaxed);
        }
    }

    /// Records that writing would block.
    pub(crate) fn stuck(&self) {
        if self.blocked.load(Relaxed) == 0 {
            self.blocked.store(self.clock.now().wrapping_add(1).max(1), Relaxed);
        }
    }

    /// Records that a response frame is waiting for its HTTP/2 stream window.
    pub(crate) fn offer(&self) {
        self.taken.store(self.clock.now(), Relaxed);
        self.offered.fetch_add(1, Relaxed);
    }

    /// Records that a waiting frame was sent or dropped.
    pub(crate) fn take(&self) {
        self.taken.store(self.clock.now(), Relaxed);
        self.offered.fetch_sub(1, Relaxed);
    }

    /// Records that the last byte was sent.
    pub(crate) fn closing(&self) {
        self.enter(Phase::Closing);
    }

    /// Records the start of a request, once its head is complete.
    pub(crate) fn begin(&self) {
        self.in_flight.fetch_add(1, Relaxed);
        self.responding.store(true, Relaxed);
        if !self.is_multiplexed() {
            self.event_streams.store(0, Relaxed);
        }
        self.phase.store(Phase::Idle as u8, Relaxed);
    }

    /// Records that a response was completed or dropped.
    pub(crate) fn end(&self) {
        self.since.store(self.clock.now(), Relaxed);
        self.in_flight.fetch_sub(1, Release);
    }

    pub(crate) fn open_requests(&self) -> u32 {
        self.in_flight.load(Relaxed)
    }

    /// Records that an open request is an event stream.
    pub(crate) fn begin_event_stream(&self) {
        self.event_streams.fetch_add(1, Relaxed);
    }

    /// Records that an event stream was completed or dropped.
    pub(crate) fn end_event_stream(&self) {
        if self.is_multiplexed() {
            self.event_streams.fetch_sub(1, Relaxed);
        }
    }

    /// Whether a stopping server loses no request by dropping the connection: it has only event
    /// streams, or it is idle and waits for the client to acknowledge an HTTP/2 GOAWAY.
    pub(crate) fn is_expendable(&self) -> bool {
        match (self.in_flight.load(Acquire), self.event_streams.load(Relaxed)) {
            (0, 0) => {
                self.is_multiplexed()
                    && self.blocked.load(Relaxed) == 0
                    && self.consumed.load(Relaxed) == self.written.load(Relaxed)
            }
            (requests, streams) => requests <= streams && !self.is_within_head(),
        }
    }

    /// Whether an expendable connection has made no progress for the linger time. `stop` is the
    /// tick at which the server stopped listening.
    pub(crate) fn is_abandoned(&self, limits: &Limits, stop: u32, now: u32) -> bool {
        has_passed(limits.linger, stop, now)
            && has_passed(limits.linger, self.since.load(Relaxed), now)
            && self.is_expendable()
    }

    pub(crate) fn copies_responses(&self) -> bool {
        self.copies && !self.is_multiplexed()
    }

    /// Records that a response body is large.
    pub(crate) fn note_large_body(&self) {
        let tick = self.clock.now().saturating_add(VECTORED_TICKS);
        // All cores read the clock, so it is written at most once per tick.
        if self.clock.copies_from.load(Relaxed) < tick {
            self.clock.copies_from.store(tick, Relaxed);
        }
    }

    /// Makes the response body wait until [`flushed`](Self::flushed).
    pub(crate) fn await_flush(&self) {
        self.awaits_flush.store(true, Relaxed);
    }

    pub(crate) fn awaits_flush(&self) -> bool {
        self.awaits_flush.load(Relaxed)
    }

    /// Records that hyper's write buffer is empty. Returns whether a body was waiting for that.
    pub(crate) fn flushed(&self) -> bool {
        self.responding.store(self.in_flight.load(Relaxed) > 0, Relaxed);
        self.awaits_flush() && self.awaits_flush.swap(false, Relaxed)
    }

    /// Whether no request has begun on this connection.
    pub(crate) fn is_before_first_request(&self) -> bool {
        !self.is_responding() && self.written.load(Relaxed) == 0
    }

    pub(crate) fn is_responding(&self) -> bool {
        self.responding.load(Relaxed)
    }

    /// Records that a request body was dropped before its end.
    pub(crate) fn leave_unread(&self) {
        self.unread.store(true, Relaxed);
    }

    /// Whether the client may still be sending data that the server will not read.
    pub(crate) fn has_unread(&self) -> bool {
        self.unread.load(Relaxed) && !self.multiplexed.load(Relaxed)
    }

    pub(crate) fn is_multiplexed(&self) -> bool {
        self.multiplexed.load(Relaxed)
    }

    /// Whether an HTTP/1 client has disconnected. If not, the task and `waiter` are woken when it does.
    pub(crate) fn has_client_left(&self, waiter: Option<Waker>) -> bool {
        !self.is_multiplexed() && self.departure.ask(waiter)
    }

    /// Whether a request head is partly received.
    pub(crate) fn is_within_head(&self) -> bool {
        self.phase() == Phase::Head && self.in_flight.load(Relaxed) == 0
    }

    /// Registers the waker for [`request_close`](Self::request_close).
    pub(crate) fn watch(&self, waker: Waker) {
        *self.waker() = Some(waker);
    }

    /// Asks the connection to close once its open requests are answered.
    pub(crate) fn request_close(&self) {
        self.close_requested.store(true, Relaxed);
        self.wake();
    }

    fn wake(&self) {
        if let Some(waker) = &*self.waker() {
            waker.wake_by_ref();
        }
    }

    pub(crate) fn is_close_requested(&self) -> bool {
        self.close_requested.load(Relaxed)
    }

    /// Checks the timeouts at tick `now`, and asks for a ping if one is due. Call it once per tick.
    pub(crate) fn verdict(&self, limits: &Limits, now: u32) -> Verdict {
        let blocked = self.blocked.load(Relaxed);
        let is_blocked = blocked != 0;
        let is_socket_stalled =
            is_blocked && has_passed(limits.write, blocked.wrapping_sub(1), now);
        let is_window_stalled = self.offered.load(Relaxed) > 0
            && has_passed(limits.write, self.taken.load(Relaxed), now);
        // A shutdown needs the estimate even without a write timeout.
        let ticks = limits.write.or(limits.linger);
        let may_be_reading = ticks.is_some_and(|ticks| self.drain_estimate(ticks) > 0);
        if (is_socket_stalled || is_window_stalled) && !may_be_reading {
            return Verdict::Drop("write timeout");
        }

        if self.is_multiplexed() {
            if self.pings.is_unanswered.load(Relaxed) {
                let is_overdue = has_passed(limits.pong, self.pings.since.load(Relaxed), now);
                // The ping may wait behind a response, for which the write timeout applies.
                if is_overdue && !is_blocked && !may_be_reading {
                    return Verdict::Drop("the client didn't answer a ping");
                }
            } else {
                self.request_ping_if_due(limits, now);
            }
        }

        // The end of a response may still wait in hyper's buffer.
        if self.in_flight.load(Acquire) > 0 || is_blocked {
            return Verdict::Keep;
        }
        self.verdict_without_requests(limits, now)
    }

    /// Asks the stream for a ping, if the connection has had open requests for a whole interval.
    fn request_ping_if_due(&self, limits: &Limits, now: u32) {
        let Pings { since, is_requested, is_unanswered } = &self.pings;
        if self.open_requests() == 0 {
            since.store(now, Relaxed);
        } else if has_passed(limits.ping, since.load(Relaxed), now) {
            since.store(now, Relaxed);
            is_unanswered.store(true, Relaxed);
            is_requested.store(true, Relaxed);
            self.wake();
        }
    }

    /// Checks the timeout of the current phase. An idle connection that has timed out enters
    /// [`Phase::Closing`].
    fn verdict_without_requests(&self, limits: &Limits, now: u32) -> Verdict {
        // In the other order, a request that arrives now could be charged with the idle time.
        let phase = self.phase();
        let since = self.since.load(Relaxed);
        match phase {
            Phase::New | Phase::Head if has_passed(limits.read, since, now) => {
                Verdict::Drop("timeout while reading the request head")
            }
            Phase::Idle if has_passed(limits.idle, since, now) => {
                self.enter(Phase::Closing);
                Verdict::Close
            }
            Phase::Closing if has_passed(limits.linger, since, now) => {
                Verdict::Drop("the client didn't close")
            }
            _ => Verdict::Keep,
        }
    }

    /// Advances the estimate of the client's reading by one tick, and returns the unread bytes.
    ///
    /// A slow client can accept megabytes at once, and then nothing while it works through them.
    fn drain_estimate(&self, write_timeout: u32) -> u64 {
        let written = self.written.load(Relaxed);
        let consumed =
            self.consumed.load(Relaxed) + READ_PER_TIMEOUT.div_ceil(write_timeout.into());
        let consumed = consumed.clamp(written.saturating_sub(MAX_BUFFERED), written);
        self.consumed.store(consumed, Relaxed);
        written - consumed
    }

    fn enter(&self, phase: Phase) {
        self.since.store(self.clock.now(), Relaxed);
        self.phase.store(phase as u8, Release);
    }

    fn phase(&self) -> Phase {
        match self.phase.load(Acquire) {
            0 => Phase::New,
            1 => Phase::Head,
            2 => Phase::Idle,
            _ => Phase::Closing,
        }
    }

    fn waker(&self) -> std::sync::MutexGuard<'_, Option<Waker>> {
        self.waker.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A connection whose timeouts are 2 (read), 3 (write), 5 (idle) and 100 (ping) ticks. It pings
    /// after 10.
    fn connection() -> (Arc<Activity>, impl Fn(u32) -> Verdict) {
        let clock = Arc::new(Clock {
            start: Instant::now(),
            tick: Duration::from_secs(1),
            now: AtomicU32::new(0),
            copies_from: AtomicU32::new(0),
        });
        let limits = Limits {
            read: Some(2),
            write: Some(3),
            idle: Some(5),
            linger: Some(1),
            ping: Some(10),
            pong: Some(100),
        };
        let activity = Arc::new(Activity::new(clock.clone()));
        let seen = activity.clone();
        let at = move |tick| {
            clock.now.store(tick, Relaxed);
            seen.verdict(&limits, tick)
        };
        (activity, at)
    }

    #[test]
    fn a_head_has_one_deadline_however_many_bytes_come() {
        let (activity, at) = connection();
        assert_eq!(at(1), Verdict::Keep);
        activity.received();
        assert_eq!(at(2), Verdict::Keep);
        activity.received();
        assert!(matches!(at(3), Verdict::Drop(_)));
    }

    #[test]
    fn a_connection_with_an_ordinary_response_is_not_expendable() {
        for is_http2 in [false, true] {
            let (activity, at) = connection();
            activity.multiplexed.store(is_http2, Relaxed);
            activity.begin();
            activity.begin_event_stream();
            assert!(activity.is_expendable());
            activity.end_event_stream();
            activity.end();
            activity.begin();
            assert!(!activity.is_expendable());
            activity.sent(1000);
            activity.end();
            assert!(!activity.is_expendable(), "the client may still be reading");
            at(1);
            assert_eq!(activity.is_expendable(), is_http2);
            activity.stuck();
            assert!(!activity.is_expendable());
        }
    }

    #[test]
    fn a_connection_that_says_nothing_is_dropped() {
        let (_activity, at) = connection();
        assert!(matches!(at(2), Verdict::Drop(_)));
    }

    #[test]
    fn a_handler_may_take_its_time_and_then_the_connection_is_idle() {
        let (activity, at) = connection();
        activity.received();
        activity.begin();
        assert_eq!(at(100), Verdict::Keep);
        activity.end();
        assert_eq!(at(104), Verdict::Keep);
        assert_eq!(at(105), Verdict::Close);
        assert!(matches!(at(106), Verdict::Drop(_)));
    }

    #[test]
    fn the_write_timeout_drops_stalled_readers_but_not_slow_ones() {
        let (activity, at) = connection();
        activity.received();
        activity.begin();
        activity.stuck();
        assert_eq!(at(2), Verdict::Keep);
        activity.sent(1);
        activity.stuck();
        assert_eq!(at(4), Verdict::Keep);
        assert!(matches!(at(5), Verdict::Drop(_)));
    }

    #[test]
    fn a_burst_extends_the_write_timeout_up_to_a_limit_and_is_not_idle_time() {
        for (burst, last_tick) in [(512 << 10, 3), (2 << 20, 12), (1 << 30, 49)] {
            let (activity, at) = connection();
            activity.begin();
            activity.end();
            activity.sent(burst);
            activity.stuck();
            assert_eq!((1..100).find(|&tick| at(tick) != Verdict::Keep), Some(last_tick));
        }
    }

    #[test]
    fn http2_bytes_do_not_start_the_header_timeout() {
        let (activity, at) = connection();
        activity.multiplex();
        assert_eq!(at(4), Verdict::Keep);
        activity.received();
        assert_eq!(at(5), Verdict::Close);
    }

    #[test]
    fn response_data_resets_the_idle_timeout_but_ping_acks_do_not() {
        let (activity, at) = connection();
        activity.multiplex();
        assert_eq!(at(3), Verdict::Keep);
        activity.sent(1_000);
        assert_eq!(at(7), Verdict::Keep);
        activity.sent(17);
        assert_eq!(at(8), Verdict::Close);
    }

    #[test]
    fn an_http2_client_is_dropped_only_if_flow_control_stalls() {
        let (activity, at) = connection();
        activity.multiplex();
        activity.begin();
        activity.begin();
        // Waiting for the service does not count against the client.
        assert_eq!(at(50), Verdict::Keep);
        activity.offer();
        activity.offer();
        assert_eq!(at(52), Verdict::Keep);
        activity.take();
        assert_eq!(at(54), Verdict::Keep);
        activity.sent(17);
        assert!(matches!(at(55), Verdict::Drop(_)));
        // A large frame that is sent slowly still makes progress.
        activity.sent(1_000);
        assert_eq!(at(57), Verdict::Keep);
        assert!(matches!(at(58), Verdict::Drop(_)));
        activity.take();
        assert_eq!(at(59), Verdict::Keep);
    }

    #[test]
    fn an_http2_client_with_open_requests_is_pinged_and_must_answer() {
        let (activity, at) = connection();
        let is_pinged_at = |tick| {
            assert_eq!(at(tick), Verdict::Keep);
            activity.pings.is_requested.swap(false, Relaxed)
        };
        activity.multiplex();
        assert!(!is_pinged_at(4));
        activity.begin();
        assert_eq!([13, 14, 30].map(is_pinged_at), [false, true, false]);
        activity.pings.is_unanswered.store(false, Relaxed);
        assert_eq!([31, 130].map(is_pinged_at), [true, false]);
        assert!(matches!(at(131), Verdict::Drop(_)));
    }

    #[test]
    fn no_timeout_is_no_limit() {
        let zero = Duration::ZERO;
        let config = Config {
            read_timeout: zero,
            write_timeout: zero,
            idle_timeout: zero,
            ..Config::default()
        };
        let clock = Clock::new(&config);
        let limits = Limits::new(&config, &clock);
        assert_eq!(Activity::new(clock).verdict(&limits, 1_000_000), Verdict::Keep);
    }

    #[test]
    fn a_timeout_is_never_early() {
        let config = Config { read_timeout: Duration::from_millis(100), ..Config::default() };
        let clock = Clock::new(&config);
        assert_eq!(clock.tick(), Duration::from_millis(25));
        assert_eq!(clock.limit(Duration::from_millis(100)), Some(5));
        assert_eq!(clock.limit(Duration::from_millis(101)), Some(6));
    }
}
