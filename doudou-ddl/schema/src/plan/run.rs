//! The options, the progress and the result of running a plan.

use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use super::{Allow, Error, Plan, Statement};

/// Whether a run takes the lock that serialises runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AdvisoryLock {
    /// Takes the lock, and releases it at the end.
    Take,
    /// The caller holds the lock, or ensures otherwise that no other run is active.
    Skip,
}

/// Options for running a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApplyOptions {
    /// The permitted kinds of destructive change. Default: none.
    pub allow: Vec<Allow>,
    /// The plan that the user confirmed. If the current plan is riskier, nothing runs.
    pub confirmed: Option<Plan>,
    /// The `ALGORITHM` of every `ALTER TABLE`. By default `INSTANT` is tried where it may apply;
    /// otherwise the server chooses.
    pub algorithm: Option<Algorithm>,
    /// The `LOCK` level of every `ALTER TABLE`. By default the server chooses.
    pub lock: Option<Lock>,
    /// Maximum wait for another run on this database, in whole seconds. Default: 30 s.
    pub wait: Duration,
}

impl Default for ApplyOptions {
    fn default() -> Self {
        Self {
            allow: Vec::new(),
            confirmed: None,
            algorithm: None,
            lock: None,
            wait: Duration::from_secs(30),
        }
    }
}

/// The longest waits for other sessions. `None` is the database's default.
#[derive(Debug, Clone, Copy, Default)]
pub struct Waits {
    /// For another run. A database with an advisory lock uses [`ApplyOptions::wait`] instead.
    pub run: Option<Duration>,
    /// For a table that another session uses.
    pub table: Option<Duration>,
}

macro_rules! words {
    ($(#[$doc:meta])* $name:ident: $what:literal, $($(#[$variant_doc:meta])* $variant:ident $word:literal,)*) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum $name { $($(#[$variant_doc])* $variant,)* }

        impl $name {
            /// Returns the SQL keyword.
            #[must_use]
            pub fn as_sql(self) -> &'static str {
                match self { $(Self::$variant => $word,)* }
            }
        }

        impl FromStr for $name {
            type Err = Error;

            /// Parses the SQL keyword, ignoring case.
            fn from_str(text: &str) -> Result<Self, Error> {
                $(if text.eq_ignore_ascii_case($word) { return Ok(Self::$variant); })*
                let words = [$($word),*].join(", ");
                Err(Error::Options(format!("`{text}` is not a valid {}: one of {words}", $what)))
            }
        }
    };
}

words! {
    /// `ALGORITHM=…`: how a table is changed.
    Algorithm: "algorithm",
    /// The server chooses the algorithm.
    Default "DEFAULT",
    /// Changes only metadata.
    Instant "INSTANT",
    /// MariaDB: the table isn't rebuilt.
    NoCopy "NOCOPY",
    /// The storage engine changes the table in place.
    Inplace "INPLACE",
    /// All rows are copied.
    Copy "COPY",
}

words! {
    /// `LOCK=…`: the access that other sessions have during an `ALTER TABLE`.
    Lock: "lock",
    /// The server chooses the lock level.
    Default "DEFAULT",
    /// Reads and writes continue.
    None "NONE",
    /// Reads continue; writes are blocked.
    Shared "SHARED",
    /// Reads and writes are blocked.
    Exclusive "EXCLUSIVE",
}

/// An observer of a running plan. All methods default to doing nothing; pass `()` for no observer.
pub trait Progress: Send {
    /// Called with the plan before its first statement runs.
    fn planned(&mut self, _plan: &Plan) {}
    /// Called at the end of a plan, with the statements that have taken effect.
    #[doc(hidden)]
    fn committed(&mut self, _statements: &[Statement]) {}
    /// Called before a statement runs. `number` counts from 0.
    fn started(&mut self, _number: usize, _statement: &Statement) {}
    /// Returns the interval at which the server is polled for [`advanced`](Self::advanced), over a
    /// second connection. Default: `None`, no polling.
    fn poll_interval(&self) -> Option<Duration> {
        None
    }
    /// Called with the progress of the running statement.
    fn advanced(&mut self, _number: usize, _statement: &Statement, _stage: &Stage) {}
    /// Called after a statement has succeeded.
    fn done(&mut self, _number: usize, _statement: &Statement, _took: Duration) {}
    /// Called with the result of each plan of a sync that takes several.
    fn applied(&mut self, _report: &Report) {}
    /// Called with a risk that shows only in a later plan of such a sync.
    fn warned(&mut self, text: &str) {
        self.noted(text);
    }
    /// Called with a line about other work than statements, such as filling a column.
    fn noted(&mut self, _text: &str) {}
    /// Whether to stop before the next statement.
    fn interrupted(&self) -> bool {
        false
    }
    /// Returns the flag that is set to cancel the running statement on the server. Default: none.
    #[doc(hidden)]
    fn abort_flag(&self) -> Option<Arc<AtomicBool>> {
        None
    }
}

/// Once the flag is set, calls `cancel` twice a second until the future is dropped. One call isn't
/// enough, because it may come between two attempts of a statement.
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) async fn cancel_on<F: Future>(
    flag: Option<Arc<AtomicBool>>,
    cancel: impl Fn() -> F,
) -> std::convert::Infallible {
    let Some(flag) = flag else { std::future::pending::<!>().await };
    loop {
        tokio::time::sleep(Duration::from_millis(100)).await;
        if flag.load(std::sync::atomic::Ordering::Relaxed) {
            cancel().await;
            tokio::time::sleep(Duration::from_millis(400)).await;
        }
    }
}

impl Progress for () {}

/// The result of executing a plan.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Report {
    /// The completed statements, in order.
    pub done: Vec<Done>,
    /// The statement that failed and stopped the run.
    pub failed: Option<Failed>,
    /// The statements that were not started.
    pub not_tried: Vec<Statement>,
    /// Whether the run was [interrupted](Progress::interrupted).
    pub interrupted: bool,
}

/// A completed statement.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Done {
    /// The statement.
    pub statement: Statement,
    /// The execution time.
    pub took: Duration,
}

/// A statement that failed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Failed {
    /// The statement.
    pub statement: Statement,
    /// The cause and a suggested fix.
    pub message: String,
}

/// The progress of a running statement, as the server reports it.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Stage {
    /// The server's name for the current stage, or the reason why it reports none.
    pub name: String,
    /// The completed share, from 0 to 1: of the stage on MariaDB, of the statement on MySQL.
    pub fraction: Option<f64>,
    /// The time until `fraction` reaches 1, extrapolated from its rate so far.
    pub remaining: Option<Duration>,
}
