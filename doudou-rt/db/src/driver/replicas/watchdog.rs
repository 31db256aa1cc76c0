//! Decides when a read gives up on its replica.
//!
//! A time limit would move the heaviest queries to the primary. So a read stays for as long as the
//! replica's process list shows work on it. That one rule covers a lock, a frozen server and a
//! connection that drops packets. A quick read ends before the first look, and costs no query.
//!
//! Behind a pooler, that look needs a session, and the reads themselves may hold them all. So a read
//! that has begun there stays for much longer without a sign of work.

use std::future::poll_fn;
use std::mem;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use doudou_context::overload::Ticket;
use tokio::sync::Mutex;
use tokio::time::sleep;

use super::probe::{Probe, ProcessList};
use super::{Choice, Trouble};
use crate::driver::connection::Connection;
use crate::driver::remote::SessionId;
use crate::error::{Error, Result};

/// The time before each look at the process list.
const TICK_INTERVAL: Duration = Duration::from_millis(250);
/// The longest waits for a connection and for a sign of work. Their sum must stay below two seconds.
const CONNECTION_TICKS: u8 = 2;
const SILENCE_TICKS: u8 = 5;
/// The longest wait for a sign of work behind a pooler: the default of its `query_wait_timeout`.
const POOLER_WAIT_TIMEOUT: Duration = Duration::from_mins(2);

impl Choice<'_> {
    /// Sleeps in steps, so that a stall of this process counts as only one.
    async fn wait(&self, ticks: u8) {
        for _ in 0..ticks {
            sleep(self.node.options.replica_tick).await;
        }
    }

    /// Waits until the lack of any sign of work shows a stall.
    async fn silence(&self) {
        self.wait(SILENCE_TICKS).await;
        if self.is_underway.load(Ordering::Relaxed) {
            sleep(POOLER_WAIT_TIMEOUT).await;
        }
    }

    /// Returns a connection, if the replica has one soon.
    pub(crate) async fn connect(&self, start: Instant, tenant: Option<&str>) -> Option<Connection> {
        let mut acquiring = pin!(self.pool.acquire(start, false, tenant));
        // Only the primary's queue may shed the request, because the primary may be idle.
        let acquiring = poll_fn(|context| {
            let sheds = Ticket::update(|ticket| mem::take(&mut ticket.sheds));
            let poll = acquiring.as_mut().poll(context);
            Ticket::update(|ticket| ticket.sheds = sheds);
            poll
        });
        let connection = tokio::select! {
            biased;
            connection = acquiring => connection,
            () = self.wait(CONNECTION_TICKS) => Err(Error::PoolTimeout),
        };
        connection.inspect_err(|error| self.node.avoid(Trouble::NoConnection, error)).ok()
    }

    /// Awaits a read that runs in `session`. Returns `None` if the replica doesn't work on it, and
    /// [`Error::Timeout`] if it was stopped on purpose.
    pub(crate) async fn watch<T>(
        &self,
        session: Option<SessionId>,
        read: impl Future<Output = Result<Option<T>>>,
    ) -> Result<Option<T>> {
        let start = Instant::now();
        let limit = self.pool.timeout.unwrap_or(Duration::MAX);
        let probe = Arc::clone(&self.node.probe);
        let pause = TICK_INTERVAL.min(limit / 3);
        let mut watchdog = Watchdog { choice: self, session, probe, pause, last_work: None };

        let ended = tokio::select! {
            biased;
            result = read => Ok(result),
            cause = watchdog.until_stalled() => Err(cause),
        };

        let has_begun = watchdog.last_work.is_some() || self.is_underway.load(Ordering::Relaxed);
        let cause = match ended {
            Ok(Err(Error::Timeout)) if !has_begun && start.elapsed() >= limit => {
                "it has not begun a read within DB_TIMEOUT_MS"
            }
            Ok(Err(lost @ Error::Connection(_))) => {
                return tokio::select! {
                    was_killed = watchdog.was_killed() => {
                        Err(if was_killed { Error::Timeout } else { lost })
                    }
                    () = self.wait(CONNECTION_TICKS) => Ok(None),
                };
            }
            Ok(result) => return result,
            Err(cause) => cause,
        };
        self.node.avoid(Trouble::Stall, cause);
        Ok(None)
    }
}

/// The state of a read, as a process list shows it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReadState {
    Working,
    /// It waits for a lock.
    Blocked,
    NotRunning,
}

/// Looks for signs of work on one read.
struct Watchdog<'a> {
    choice: &'a Choice<'a>,
    /// `None` behind a pooler, where any session of the account may be that of the read.
    session: Option<SessionId>,
    probe: Arc<Mutex<Probe>>,
    /// The time before each look at the process list.
    pause: Duration,
    /// The latest list that has shown work on the read.
    last_work: Option<Arc<ProcessList>>,
}

impl Watchdog<'_> {
    /// Returns the cause of the stall.
    async fn until_stalled(&mut self) -> &'static str {
        let choice = self.choice;
        loop {
            tokio::select! {
                biased;
                is_working = self.next_sign() => if !is_working {
                    return "a read waits for a lock, as during a schema migration";
                },
                () = choice.silence() => return "it does not answer",
            }
        }
    }

    /// Returns `true` when it sees work on the read, or `false` when it has seen a lock wait twice.
    async fn next_sign(&mut self) -> bool {
        let mut was_blocked = false;
        loop {
            let Some(list) = self.look().await else { continue };
            match self.read_state(&list) {
                ReadState::Working => {
                    self.last_work = Some(list);
                    return true;
                }
                ReadState::Blocked if was_blocked => return false,
                ReadState::Blocked => was_blocked = true,
                ReadState::NotRunning => was_blocked = false,
            }
        }
    }

    /// Finds the read in a process list. If the server refuses to list its sessions, the read
    /// counts as working. Behind a pooler, it counts as blocked if any session is.
    fn read_state(&self, list: &ProcessList) -> ReadState {
        let Some(activities) = &list.sessions else { return ReadState::Working };
        let mut state = ReadState::NotRunning;
        for activity in activities {
            if self.session.is_some_and(|session| session.id != activity.id) {
                continue;
            }
            if activity.is_blocked {
                return ReadState::Blocked;
            }
            state = ReadState::Working;
        }
        state
    }

    /// Returns whether the server is seen to have ended only the read's session, as `KILL` does. A
    /// shutdown or a network failure ends that of the observer too.
    async fn was_killed(&mut self) -> bool {
        let Some(observer) = self.last_work.as_ref().and_then(|list| list.observer) else {
            return false;
        };
        let Some(list) = self.look().await else { return false };
        list.observer == Some(observer) && self.read_state(&list) == ReadState::NotRunning
    }

    /// Returns the process list of the read's server, after a pause.
    async fn look(&mut self) -> Option<Arc<ProcessList>> {
        sleep(self.pause).await;
        loop {
            let mut probe = Arc::clone(&self.probe).lock_owned().await;
            let pool = Arc::clone(self.choice.pool);
            let max_age = self.pause / 2;
            // In a task, the probe keeps its connection if the read ends meanwhile.
            let list =
                tokio::spawn(async move { probe.list(&pool, max_age).await }).await.ok()??;
            let is_other_server = match (self.session, list.observer) {
                (Some(session), Some(observer)) => session.server != observer.server,
                _ => false,
            };
            if !is_other_server {
                return Some(list);
            }
            // The address is a load balancer, so another login may reach the right server.
            self.probe = Arc::default();
            sleep(TICK_INTERVAL / 10).await;
        }
    }
}
