//! The behaviour that all database servers share: logging in, and failovers.

use std::collections::BTreeSet;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::physical::{
    Batching, ConnectionSource, Failure, PhysicalConnection, Search, StoredCode,
};
use super::pool::SLOW_LOGIN_TIME;
use crate::error::{Error, Result};
use crate::sql::Builder;
use crate::sql::tokens::Token;
use crate::value::Bound;

/// A connection that was idle for this long is tested before use.
const PING_AFTER_IDLE: Duration = Duration::from_millis(500);
/// The time that the server has to answer that test, or to accept a goodbye.
const PING_TIMEOUT: Duration = Duration::from_secs(1);
/// The shortest time between two warnings of a refused login.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);
/// A connection that was idle for this long isn't used again.
const IDLE_TIMEOUT: Duration = Duration::from_mins(10);
/// An idle connection of this age isn't used again.
const MAX_LIFETIME: Duration = Duration::from_mins(30);
/// The shortest time between two retirements, so that writes to a replica cannot empty the pool
/// all the time.
const MIN_RETIRE_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two logins that look for a writer, while a read-only server refuses writes.
const WRITER_SEARCH_INTERVAL: Duration = Duration::from_millis(250);

/// A database server. It is a [`ConnectionSource`] in an `Arc`.
pub(crate) trait Server: Send + Sync + 'static {
    type PhysicalConnection: PhysicalConnection;
    /// Identifies a session, also among those of other servers.
    type Identity: Clone + Send + Sync;

    /// See [`ConnectionSource::batching`].
    fn batching(&self) -> Option<Batching> {
        None
    }

    fn remote(&self) -> &Remote;

    /// See [`ConnectionSource::forget_statements`].
    fn forget_statements(&self) {}

    /// See [`ConnectionSource::search`].
    fn search(code: StoredCode<'_>) -> Option<Search>;

    /// Makes one attempt to open a connection.
    fn log_in(
        self: &Arc<Self>,
        tenure: Tenure,
    ) -> impl Future<Output = Result<Self::PhysicalConnection, Refusal>> + Send;

    /// Kills another session or its statement, if `physical` can reach it.
    fn kill(
        physical: &mut Self::PhysicalConnection,
        session: &Self::Identity,
        extent: Kill,
    ) -> impl Future<Output = sqlx::Result<Sighting>> + Send;
}

/// The part of a session that is killed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kill {
    Statement,
    Session,
}

/// The result of an attempt to kill a session.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sighting {
    /// The session existed, and the server got the request.
    Present,
    /// The session has ended, or a proxy hides it. Another attempt would be useless.
    Absent,
    /// The connection leads to another server, as through a load balancer.
    Elsewhere,
}

/// A failed login.
pub(crate) struct Refusal {
    pub(crate) message: String,
    /// Whether the server or the account has too many connections.
    pub(crate) is_full: bool,
    /// Whether a later login may succeed.
    pub(crate) may_pass: bool,
}

/// The state of a server that its connections share.
pub(crate) struct Remote {
    /// The account and the address, for messages.
    pub(super) name: String,
    pub(crate) builder: Builder,
    /// See [`ConnectionSource::has_peers`].
    pub(crate) has_peers: bool,
    /// Whether the server is one of `DB_REPLICAS`.
    pub(crate) is_replica: bool,
    /// Connections of earlier generations may lead to a former primary.
    generation: AtomicU64,
    retired_at: Mutex<Option<Instant>>,
    writer_search: Mutex<WriterSearch>,
    /// Whether the server ever accepted writes. If not, it is taken for a replica by design.
    was_writable: AtomicBool,
    /// See [`ConnectionSource::is_down`].
    is_down: AtomicBool,
    warned_at: Mutex<Option<Instant>>,
    /// Lets one replacement connect at a time. Holds the time at which the server was last lost.
    pub(super) stopping: tokio::sync::Mutex<Option<Instant>>,
}

/// The state of the search for a writer, while new connections lead to a read-only server.
#[derive(Default)]
struct WriterSearch {
    /// Whether such a connection has refused a write since the last search.
    is_wanted: bool,
    /// The time of the last search.
    last: Option<Instant>,
}

impl WriterSearch {
    fn is_due(&self) -> bool {
        self.is_wanted && self.last.is_none_or(|last| last.elapsed() >= WRITER_SEARCH_INTERVAL)
    }

    /// Records the start of a search, if one is due. Returns whether the caller is to run it.
    fn try_begin(&mut self) -> bool {
        if !self.is_due() {
            return false;
        }
        *self = Self { is_wanted: false, last: Some(Instant::now()) };
        true
    }
}

/// The state of a connection that decides how long the pool keeps it.
#[derive(Clone)]
pub(crate) struct Tenure {
    generation: u64,
    opened: Instant,
    /// Whether the session has a state that its next user must not get.
    pub(crate) is_spoiled: bool,
    /// Whether its server was read-only already at the login.
    pub(crate) is_read_only: bool,
    /// On a read replica, the time up to which this session is known to see the primary's commits.
    pub(super) reached: Option<Instant>,
    /// `None` if a pooler or a proxy hides the session.
    pub(crate) session: Option<SessionId>,
}

/// Identifies a session in the process list of its server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct SessionId {
    pub(super) server: u64,
    pub(super) id: u64,
}

impl SessionId {
    pub(crate) fn new(server: impl Hash, id: u64) -> Self {
        Self { server: BuildHasherDefault::<DefaultHasher>::new().hash_one(server), id }
    }
}

/// A session that is running a statement.
pub(crate) struct Activity {
    pub(crate) id: u64,
    /// Whether the statement waits for a lock.
    pub(crate) is_blocked: bool,
}

impl Remote {
    pub(crate) fn new(name: String, builder: Builder, is_writable: bool) -> Self {
        Self {
            name,
            builder,
            has_peers: false,
            is_replica: false,
            generation: AtomicU64::new(0),
            retired_at: Mutex::default(),
            writer_search: Mutex::default(),
            was_writable: is_writable.into(),
            is_down: false.into(),
            warned_at: Mutex::default(),
            stopping: tokio::sync::Mutex::default(),
        }
    }

    pub(super) fn tenure(&self) -> Tenure {
        let generation = self.generation.load(Ordering::Relaxed);
        Tenure {
            generation,
            opened: Instant::now(),
            is_spoiled: false,
            is_read_only: false,
            reached: None,
            session: None,
        }
    }

    /// Notes whether a login shows that the server is down. It also logs a refusal now and then,
    /// because the waiting callers may be shed before they see it.
    fn note_login(&self, refusal: Option<&Refusal>) {
        self.is_down.store(refusal.is_some_and(|refusal| !refusal.is_full), Ordering::Relaxed);
        let mut last = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(Refusal { message, may_pass: true, .. }) = refusal
            && last.is_none_or(|last| last.elapsed() >= WARNING_INTERVAL)
        {
            *last = Some(Instant::now());
            let name = &self.name;
            doudou_text::log!(WARN, "cannot connect to {name}: {message}");
        }
    }

    /// Keeps all open connections from being used again.
    pub(crate) fn retire(&self) {
        let mut last = self.retired_at.lock().unwrap_or_else(PoisonError::into_inner);
        if last.is_none_or(|last| last.elapsed() >= MIN_RETIRE_INTERVAL) {
            *last = Some(Instant::now());
            self.generation.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Notes an error of a connection. After a failover, the address leads to the new primary while
    /// the open connections do not, so these are retired.
    ///
    /// If the connection's own login has found no writer, new ones would most likely fare no better.
    /// The pool then keeps them all, and [looks for a writer](search_writer) now and then.
    pub(crate) fn note(&self, error: &Error, tenure: &mut Tenure) {
        match error {
            Error::ReadOnly if tenure.is_read_only => self.writer_search().is_wanted = true,
            Error::ReadOnly | Error::Connection(_) => {
                tenure.is_spoiled = true;
                self.retire();
            }
            _ => {}
        }
    }

    fn writer_search(&self) -> MutexGuard<'_, WriterSearch> {
        self.writer_search.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether [`search_writer`] must run before this connection is used.
    pub(crate) fn is_search_due(&self, tenure: &Tenure) -> bool {
        tenure.is_read_only && self.writer_search().is_due()
    }

    /// Notes whether the server accepts writes. Returns whether it ever did before.
    pub(crate) fn note_role(&self, is_read_only: bool) -> bool {
        self.was_writable.fetch_or(!is_read_only, Ordering::Relaxed)
    }

    /// Fails if a server that accepted writes no longer does.
    pub(crate) fn check_role(
        &self,
        is_read_only: bool,
        tenure: &mut Tenure,
    ) -> Result<(), Failure> {
        let was_writable = self.note_role(is_read_only);
        if was_writable && is_read_only {
            self.note(&Error::ReadOnly, tenure);
            // The readiness check asks again at once, and must then find a new primary.
            self.writer_search().last = None;
            return Err(Failure::refused(Error::ReadOnly));
        }
        Ok(())
    }

    pub(super) fn has_retired(&self, tenure: &Tenure) -> bool {
        tenure.generation != self.generation.load(Ordering::Relaxed)
    }

    /// Implements [`PhysicalConnection::is_reusable`].
    pub(crate) fn may_reuse(&self, tenure: &Tenure, idle: Duration) -> bool {
        !tenure.is_spoiled
            && !self.has_retired(tenure)
            && idle < IDLE_TIMEOUT
            // A connection that has just returned is asked again before its next use.
            && (idle.is_zero() || tenure.opened.elapsed() < MAX_LIFETIME)
    }

    /// Implements [`PhysicalConnection::test`].
    pub(crate) fn test<'a>(
        &'a self,
        connection: &'a mut impl sqlx::Connection,
        idle: Duration,
    ) -> Option<BoxFuture<'a, bool>> {
        if idle < PING_AFTER_IDLE {
            return None;
        }
        Some(Box::pin(async move {
            let answer = timeout(PING_TIMEOUT, connection.ping()).await;
            if answer.is_err() {
                // The other connections would each take as long to fail.
                self.retire();
            }
            matches!(answer, Ok(Ok(())))
        }))
    }
}

impl<S: Server> ConnectionSource for Arc<S> {
    fn connect<'a>(
        &'a self,
        limit: Duration,
        stalled: &'a Notify,
    ) -> BoxFuture<'a, Result<Box<dyn PhysicalConnection>>> {
        Box::pin(async move {
            let remote = self.remote();
            let mut cause = format!("no answer within {limit:.0?}");
            let attempts = async {
                let mut pause = Duration::from_millis(10);
                loop {
                    let mut login = std::pin::pin!(self.log_in(remote.tenure()));
                    let early_answer = timeout(SLOW_LOGIN_TIME, &mut login).await;
                    let is_slow_or_refused = !matches!(early_answer, Ok(Ok(_)));
                    if is_slow_or_refused {
                        stalled.notify_one();
                    }
                    let answer = match early_answer {
                        Ok(answer) => answer,
                        Err(_) => login.await,
                    };

                    remote.note_login(answer.as_ref().err());
                    match answer {
                        Ok(physical) => return Some(physical),
                        Err(refusal) => {
                            cause = refusal.message;
                            if !refusal.may_pass {
                                return None;
                            }
                        }
                    }
                    sleep(pause).await;
                    pause = Duration::from_millis(500).min(pause * 2);
                }
            };
            match timeout(limit, attempts).await {
                Ok(Some(physical)) => Ok(Box::new(physical) as _),
                _ => Err(Error::Connection(format!("cannot connect to {}: {cause}", remote.name))),
            }
        })
    }

    fn builder(&self) -> Builder {
        self.remote().builder.share()
    }

    fn search(&self, code: StoredCode<'_>) -> Option<Search> {
        S::search(code)
    }

    fn batching(&self) -> Option<Batching> {
        S::batching(self)
    }

    fn forget_statements(&self) {
        S::forget_statements(self);
    }

    fn has_peers(&self) -> bool {
        self.remote().has_peers
    }

    fn is_down(&self) -> bool {
        self.remote().is_down.load(Ordering::Relaxed)
    }

    fn size(&self) -> Option<(usize, usize)> {
        None
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}

/// Implements [`PhysicalConnection::test`] for a connection to a read-only server: one login shows
/// whether the address leads to a writer by now. If so, all open connections are retired.
pub(crate) fn search_writer<'a, S: Server>(
    server: &'a Arc<S>,
    connection: &'a mut impl sqlx::Connection,
) -> BoxFuture<'a, bool> {
    Box::pin(async move {
        let remote = server.remote();
        // Several connections may have been found due at once.
        let is_first = remote.writer_search().try_begin();
        if is_first && let Ok(mut other) = server.log_in(remote.tenure()).await {
            let is_writer = other.tenure().is_some_and(|tenure| !tenure.is_read_only);
            Box::new(other).close().await;
            if is_writer {
                remote.generation.fetch_add(1, Ordering::Relaxed);
                return false;
            }
        }
        matches!(timeout(PING_TIMEOUT, connection.ping()).await, Ok(Ok(())))
    })
}

/// Completes a query that ends in `IN` with the names that a statement may call, in lower case.
/// Returns `None` if it calls nothing.
pub(crate) fn search_calls(query: &str, tokens: &[Token<'_>]) -> Option<Search> {
    let calls = tokens.windows(2).filter(|pair| pair[1].is("("));
    let names: BTreeSet<_> = calls.filter_map(|pair| pair[0].name()).collect();
    if names.is_empty() {
        return None;
    }
    let sql = format!("{query} ({})", vec!["?"; names.len()].join(", "));
    Some((sql, names.into_iter().map(Bound::from).collect()))
}

/// Implements [`PhysicalConnection::close`].
pub(crate) fn close(connection: impl sqlx::Connection + 'static) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let _ = timeout(PING_TIMEOUT, connection.close()).await;
    })
}
