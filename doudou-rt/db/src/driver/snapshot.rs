//! Follows the snapshot of a transaction whose plain reads all see the rows as the first one did.
//!
//! That is MySQL's default. A lock that is granted after the first read then protects nothing that
//! later reads check: they miss what the previous holder of the lock has committed.

use std::collections::BTreeSet;

use super::hints::calls_nothing;
use crate::sql::tokens::{self, Syntax, Token, is_at};
use crate::sql::{Effect, Lock, Reads, Statement};

/// The words of a query that has another result, or another effect, in another session.
const SESSION_WORDS: &str = "@ GET_LOCK RELEASE_LOCK SQL_CALC_FOUND_ROWS FOUND_ROWS ROW_COUNT \
                             LAST_INSERT_ID CONNECTION_ID";

/// The reads, locks and writes of a transaction so far.
#[derive(Default)]
pub(crate) struct Snapshot {
    pub(crate) age: Age,
    pub(crate) holds: Holds,
    /// The queries that may have read or written through a stored function.
    pub(crate) calls: BTreeSet<String>,
    /// Whether its queries may depend on the state of their session.
    pub(crate) uses_session: bool,
    /// The rows that it has locked by their keys. Locking one again makes no snapshot outdated.
    pub(crate) keys: BTreeSet<RowKey>,
}

/// The address of a table's shape, and the identity of a key.
pub(crate) type RowKey = (usize, String);

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Age {
    #[default]
    Untaken,
    /// It was taken after all locks of the program.
    Current,
    /// It was taken before one of them.
    Outdated,
}

/// The effects of a transaction that a rollback would undo.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Holds {
    #[default]
    Nothing,
    /// Locks, or rows in doudou's own tables. The program's queries don't see either.
    Locks,
    Writes,
}

/// The reads, locks and writes that one statement adds to a [`Snapshot`].
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    pub(crate) reads: Reads,
    pub(crate) holds: Holds,
    pub(crate) uses_session: bool,
    may_release_locks: bool,
}

impl Usage {
    /// That of statements which can't be seen.
    pub(super) const UNKNOWN: Self = Self {
        reads: Reads { is_plain: true, lock: Lock::None, may_call: false },
        holds: Holds::Writes,
        uses_session: true,
        may_release_locks: true,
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
        Self { reads, holds, uses_session: false, may_release_locks: false }
    }

    /// Judges raw SQL by its words. `is_own` says that doudou wrote it.
    pub(crate) fn of_sql(sql: &str, syntax: Syntax, is_own: bool) -> Self {
        let tokens = tokens::split(sql, syntax);
        // MariaDB's `SET STATEMENT … FOR` only gives a statement its settings.
        let has_settings = is_at(&tokens, 0, "SET") && is_at(&tokens, 1, "STATEMENT");
        let start = tokens.iter().position(|token| has_settings && token.is("FOR"));
        let tokens = &tokens[start.map_or(0, |at| at + 1)..];
        let is = |at, words| is_at(tokens, at, words);
        let has = |words| tokens.iter().any(|token| token.is(words));

        if is(0, "CALL") || is(0, "SET DO") && has("SELECT") {
            return Self::UNKNOWN;
        }
        if is(0, "SHOW EXPLAIN DESCRIBE DESC") {
            let shows_session = is(1, "WARNINGS ERRORS COUNT STATUS VARIABLES SESSION GLOBAL");
            return Self::of_query(Reads { is_plain: !shows_session, ..Reads::default() });
        }
        if !is(0, "SELECT WITH TABLE VALUES (") || tokens::writes(tokens) {
            let holds = if is_own { Holds::Locks } else { Holds::Writes };
            let may_release_locks = is(0, "ROLLBACK");
            return Self { holds, may_release_locks, ..Self::of_query(Reads::default()) };
        }

        let has_pair =
            |first, second| (0..tokens.len()).any(|at| is(at, first) && is(at + 1, second));
        let lock = if has_pair("FOR", "UPDATE") && !is_own {
            Lock::ForUpdate
        } else if has_pair("FOR IN", "UPDATE SHARE") {
            Lock::Other
        } else {
            Lock::None
        };
        let may_call = !is_own && !calls_nothing(sql, syntax);
        let reads = Reads { is_plain: has_plain_read(tokens), lock, may_call };
        Self { uses_session: has(SESSION_WORDS), ..Self::of_query(reads) }
    }
}

/// One `SELECT` without its subqueries, as far as it has been read.
#[derive(Default)]
struct Block {
    selects: bool,
    /// Whether a comma precedes another table.
    lists_tables: bool,
    reads_table: bool,
    locks_all_tables: bool,
}

impl Block {
    fn is_plain(&self) -> bool {
        self.selects && self.reads_table && !self.locks_all_tables
    }
}

/// Whether a query reads some table without a lock. A lock covers only its own [`Block`].
fn has_plain_read(tokens: &[Token<'_>]) -> bool {
    let mut block = Block::default();
    let mut outer = Vec::new();
    for at in 0..tokens.len() {
        let is = |offset: usize, words| is_at(tokens, at + offset, words);
        if is(0, ") UNION EXCEPT INTERSECT") {
            if block.is_plain() {
                return true;
            }
            block = if is(0, ")") { outer.pop().unwrap_or_default() } else { Block::default() };
        } else if is(0, "(") {
            outer.push(std::mem::take(&mut block));
        } else if is(0, "FROM JOIN STRAIGHT_JOIN TABLE") || is(0, ",") && block.lists_tables {
            let is_derived = is(1, "(") && is(2, "SELECT WITH");
            block.reads_table |= !is_derived && !is(1, "DUAL");
            block.lists_tables = true;
        }
        block.selects |= is(0, "SELECT TABLE");
        block.lists_tables &= !is(0, "WHERE GROUP HAVING WINDOW ORDER LIMIT");
        block.locks_all_tables |= is(0, "FOR IN") && is(1, "UPDATE SHARE") && !is(2, "OF");
    }
    block.is_plain()
}

impl Snapshot {
    /// Whether it would make a difference that a query has called a stored function.
    pub(crate) fn depends_on_calls(&self) -> bool {
        self.holds < Holds::Writes || self.age == Age::Untaken
    }

    /// Notes a statement that is about to run.
    pub(super) fn note(&mut self, usage: Usage, sql: &str) {
        let Usage { reads, holds, uses_session, may_release_locks } = usage;
        if may_release_locks {
            self.keys.clear();
        }
        if reads.is_plain && self.age == Age::Untaken {
            self.age = Age::Current;
        }
        if reads.lock == Lock::ForUpdate && self.age == Age::Current {
            self.age = Age::Outdated;
        }
        self.holds = self.holds.max(holds);
        self.uses_session |= uses_session;
        if reads.may_call && self.depends_on_calls() && !self.calls.contains(sql) {
            self.calls.insert(sql.to_owned());
        }
    }
}
