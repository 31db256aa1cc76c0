//! Follows the snapshot of a transaction whose plain reads all see the rows as the first one did.
//!
//! That is MySQL's default. A lock that is granted after the first read then protects nothing that
//! later reads check: they miss what the previous holder of the lock has committed.

use std::collections::BTreeSet;

use super::hints::calls_nothing;
use crate::sql::tokens::{self, Syntax, is_at};
use crate::sql::{Effect, Lock, Reads, Statement};

/// What a transaction has done so far.
#[derive(Default)]
pub(crate) struct Snapshot {
    pub(crate) age: Age,
    pub(crate) holds: Holds,
    /// The queries that may have written through a stored function.
    pub(crate) calls: BTreeSet<String>,
    /// Whether its queries may depend on the state of their session.
    pub(crate) uses_session: bool,
    /// The rows that it has locked by their keys. Locking one again makes no snapshot outdated.
    pub(crate) keys: BTreeSet<RowKey>,
}

/// The address of a table's shape, and the identity of a key.
pub(crate) type RowKey = (usize, String);

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Age {
    #[default]
    Untaken,
    /// It was taken after all locks of the program.
    Current,
    /// It was taken before one of them.
    Outdated,
}

/// What a rollback would undo.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Holds {
    #[default]
    Nothing,
    /// Locks, or rows in doudou's own tables. The program's queries don't see either.
    Locks,
    Writes,
}

/// What one statement adds to a [`Snapshot`].
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    pub(crate) reads: Reads,
    pub(crate) holds: Holds,
    pub(crate) uses_session: bool,
}

impl Usage {
    /// That of statements which can't be seen.
    pub(super) const UNKNOWN: Self = Self {
        reads: Reads { is_plain: true, lock: Lock::None, may_call: false },
        holds: Holds::Writes,
        uses_session: true,
    };

    pub(crate) fn of(statement: &Statement) -> Self {
        let usage = Self::of_query(statement.reads);
        if statement.effect == Effect::Lasting {
            Self { holds: Holds::Writes, ..usage }
        } else {
            usage
        }
    }

    fn of_query(reads: Reads) -> Self {
        let holds = if reads.lock == Lock::None { Holds::Nothing } else { Holds::Locks };
        Self { reads, holds, uses_session: false }
    }

    /// Judges raw SQL by its words. `is_own` says that doudou wrote it.
    pub(crate) fn of_sql(sql: &str, syntax: Syntax, is_own: bool) -> Self {
        let tokens = tokens::split(sql, syntax);
        let is = |at, words| is_at(&tokens, at, words);
        if is(0, "CALL") {
            return Self::UNKNOWN;
        }
        if is(0, "SHOW") {
            return Self::of_query(Reads::default());
        }
        if !is(0, "SELECT WITH TABLE VALUES (") || tokens::writes(&tokens) {
            let holds = if is_own { Holds::Locks } else { Holds::Writes };
            return Self { holds, ..Self::of_query(Reads::default()) };
        }

        let count = |words| tokens.iter().filter(|token| token.is(words)).count();
        let pairs = |first, second| {
            (0..tokens.len()).filter(|at| is(*at, first) && is(at + 1, second)).count()
        };
        let exclusive = pairs("FOR", "UPDATE");
        let locks = exclusive + pairs("FOR IN", "SHARE");
        let lock = if exclusive > 0 && !is_own {
            Lock::ForUpdate
        } else if locks > 0 {
            Lock::Other
        } else {
            Lock::None
        };
        // A lock covers one `SELECT`. One that only reads the result of another needs none.
        let derived = (0..tokens.len()).filter(|at| is(*at, "FROM") && is(at + 1, "(")).count();
        let sources = count("FROM JOIN TABLE") - if locks > 0 { derived } else { 0 };
        let reads = Reads {
            is_plain: sources.min(count("SELECT TABLE")) > locks,
            lock,
            may_call: !is_own && !calls_nothing(sql, syntax),
        };
        Self { uses_session: count("@ GET_LOCK RELEASE_LOCK") > 0, ..Self::of_query(reads) }
    }
}

impl Snapshot {
    /// Notes a statement that is about to run.
    pub(super) fn note(&mut self, Usage { reads, holds, uses_session }: Usage, sql: &str) {
        if reads.is_plain && self.age == Age::Untaken {
            self.age = Age::Current;
        }
        if reads.lock == Lock::ForUpdate && self.age == Age::Current {
            self.age = Age::Outdated;
        }
        self.holds = self.holds.max(holds);
        self.uses_session |= uses_session;
        if reads.may_call && self.holds < Holds::Writes && !self.calls.contains(sql) {
            self.calls.insert(sql.to_owned());
        }
    }
}
