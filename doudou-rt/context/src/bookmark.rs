//! Bookmarks, which let a caller read its own writes from a read replica.
//!
//! A bookmark is a random number that is created *after* a commit. So when a pool first meets it,
//! the primary's log already has that commit. The pool then reads the primary's log position, and
//! serves the bookmark only from replicas that have reached it.
//!
//! A bookmark doesn't contain the position, for these reasons:
//!
//! - The responses to concurrent writes arrive in any order, and a browser keeps the last cookie.
//!   That could be the older position, whereas any new bookmark covers all earlier commits.
//! - One bookmark serves the databases of all services, and stays valid after a failover.
//! - A write needs no round trip to read its position.
//!
//! Each request and job is a [`Caller`] with its own bookmark. All other code shares the bookmark
//! of the process. That code may be a task that a handler has spawned and awaits, so the process
//! follows the bookmarks of all callers, and all running callers follow its writes.

use std::fmt;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use http::{HeaderName, HeaderValue};

use crate::random;

/// The header of requests and responses that carries a bookmark.
pub const HEADER: HeaderName = HeaderName::from_static("x-doudou-bookmark");

/// The bookmark of the process, or 0 while it knows of no read replica.
static PROCESS: AtomicU64 = AtomicU64::new(0);
/// The number of writes outside of requests and jobs.
static DETACHED_WRITES: AtomicU64 = AtomicU64::new(0);

/// A name for all commits that ended before it was created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Bookmark(u64);

impl Bookmark {
    /// Returns a new bookmark, which covers all commits so far.
    pub fn now() -> Self {
        // It must not be 0, which `PROCESS` uses for "none".
        Self(random() | 1)
    }

    /// Combines the texts that a client has sent. The result is new if any of them is.
    pub fn of<'a>(texts: impl Iterator<Item = &'a [u8]>) -> Option<Self> {
        let mut hasher = None;
        texts.for_each(|text| text.hash(hasher.get_or_insert_with(DefaultHasher::new)));
        hasher.map(|hasher| Self(hasher.finish()))
    }

    /// Returns the bookmark of a caller, or else that of the process.
    #[inline]
    pub fn of_caller(caller: Option<&Caller>) -> Option<Self> {
        if let Some(caller) = caller {
            return caller.state().bookmark;
        }
        match PROCESS.load(SeqCst) {
            0 => None,
            number => Some(Self(number)),
        }
    }
}

impl fmt::Display for Bookmark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl From<Bookmark> for HeaderValue {
    fn from(bookmark: Bookmark) -> Self {
        bookmark.0.into()
    }
}

/// Returns whether this process, or a service that it has called, has read replicas.
#[inline]
pub fn is_used() -> bool {
    PROCESS.load(SeqCst) != 0
}

/// Gives the process a new bookmark. From the first call on, [`is_used`] holds.
pub fn renew() {
    PROCESS.store(Bookmark::now().0, SeqCst);
}

pub(crate) fn note_write(caller: Option<&Caller>) {
    renew();
    match caller {
        Some(caller) => {
            let mut state = caller.state();
            state.bookmark = Some(Bookmark::now());
            state.writes = Writes::Own;
        }
        None => _ = DETACHED_WRITES.fetch_add(1, SeqCst),
    }
}

/// The writes since a caller began.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Writes {
    /// There were none.
    None,
    /// Code outside of requests and jobs has written, possibly on this caller's behalf.
    Detached,
    /// The caller has written, itself or through another service.
    Own,
}

/// A request or a job, as a reader of replicas.
#[derive(Debug)]
pub struct Caller {
    state: Mutex<State>,
    /// Whether it is a job, for which no client waits.
    pub is_job: bool,
    /// The servers from which it has read.
    pub history: ReadHistory,
}

#[derive(Debug)]
struct State {
    bookmark: Option<Bookmark>,
    writes: Writes,
    /// The value of [`DETACHED_WRITES`] that `bookmark` covers.
    detached_writes: u64,
}

impl Caller {
    /// Returns the caller of a request that has arrived with this bookmark.
    pub fn of_request(bookmark: Option<Bookmark>) -> Arc<Self> {
        Arc::new(Self::new(bookmark))
    }

    /// Returns the caller of a job that begins now. It sees the commit that stored the job.
    pub fn of_job() -> Arc<Self> {
        Arc::new(Self { is_job: true, ..Self::new(Some(Bookmark::now())) })
    }

    fn new(bookmark: Option<Bookmark>) -> Self {
        if bookmark.is_some() && is_used() {
            renew();
        }
        let detached_writes = DETACHED_WRITES.load(SeqCst);
        let state = State { bookmark, writes: Writes::None, detached_writes };
        Self { state: Mutex::new(state), is_job: false, history: ReadHistory::default() }
    }

    /// Returns the state, with a bookmark that covers the detached writes so far.
    fn state(&self) -> MutexGuard<'_, State> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let detached_writes = DETACHED_WRITES.load(SeqCst);
        if state.detached_writes != detached_writes {
            let writes = state.writes.max(Writes::Detached);
            *state = State { bookmark: Some(Bookmark::now()), writes, detached_writes };
        }
        state
    }

    /// Returns the writes since the caller began.
    pub fn writes(&self) -> Writes {
        self.state().writes
    }
}

/// Keeps a sequence of reads from going back in time when it changes its server.
///
/// It has the two servers that were read last, the latest first, each with the end of its last read.
#[derive(Debug, Default)]
pub struct ReadHistory(Mutex<[Option<LastRead>; 2]>);

#[derive(Debug, Clone, Copy)]
struct LastRead {
    server: usize,
    ended_at: Instant,
}

impl ReadHistory {
    /// Notes that a read has just ended. `server` is any number that identifies its server.
    pub fn add(&self, server: usize) {
        let mut reads = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let elsewhere = reads.iter().flatten().find(|read| read.server != server).copied();
        *reads = [Some(LastRead { server, ended_at: Instant::now() }), elsewhere];
    }

    /// Returns the end of the last read on another server. `server` needs the commits up to then.
    pub fn last_elsewhere(&self, server: usize) -> Option<Instant> {
        let reads = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        reads.iter().flatten().find(|read| read.server != server).map(|read| read.ended_at)
    }
}
