//! The form in which typed and raw statements reach a connection.

use sea_query::Value;
use sqlx::SqlStr;

use crate::driver::BatchedRead;
use crate::error::Index;
use crate::sql::{Effect, Settings, Statement};
use crate::table::Shape;

/// A statement to run, with its arguments. Its placeholders have the form `$1`.
pub(super) struct Request {
    pub(super) text: SqlStr,
    pub(super) values: Vec<Value>,
    pub(super) fetch: bool,
    /// Whether the statement is sent directly, without first asking the server for its parameter
    /// and column types.
    pub(super) is_simple: bool,
    pub(super) effect: Effect,
    pub(super) shape: Option<&'static Shape>,
    /// For an insert that skips conflicts, the unique index to report as violated if no row is
    /// affected.
    pub(super) conflict: Option<Index>,
    pub(super) settings: Settings,
}

impl From<BatchedRead> for Request {
    fn from(BatchedRead { text, values, shape, .. }: BatchedRead) -> Self {
        Self {
            text,
            values,
            fetch: true,
            is_simple: false,
            effect: Effect::None,
            shape,
            conflict: None,
            settings: Settings::new(),
        }
    }
}

impl Request {
    pub(super) fn new(statement: Statement, fetch: bool) -> Self {
        let Statement { text, values, shape, conflict, effect, settings, .. } = statement;
        let shape = Some(shape);
        Self { text, values, fetch, is_simple: false, effect, shape, conflict, settings }
    }

    /// Returns whether this is a `SET` or `LOCK` statement, which may have to run before the
    /// transaction takes its snapshot.
    pub(super) fn precedes_snapshot(&self) -> bool {
        self.starts_with(["SET", "LOCK"])
    }

    pub(super) fn starts_with(&self, words: [&str; 2]) -> bool {
        let first = self.text.as_str().split_whitespace().next().unwrap_or_default();
        words.iter().any(|word| first.eq_ignore_ascii_case(word))
    }
}
