//! Corrects the statements for a server whose clock is in another zone than the stored times, and
//! warns of those that can't be corrected.

use std::borrow::Cow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{PoisonError, RwLock};

use doudou_connect::mysql::zone;
use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, Row as _};

use super::raw_sql::SYNTAX;
use super::server::Server;
use crate::driver::Failure;
use crate::driver::errors::warn_once;
use crate::error::Error;
use crate::sql::tokens::{self, Token, is_at};

const CURE: &str = "set the time in the statement or, if no `timestamp` column is shared with a \
                    program that leaves its session in the server's zone, declare the zone as \
                    `time_zone=` in the URL";

/// The writes that the server's clock takes part in.
#[derive(Default)]
pub(super) struct Stamps {
    all: RwLock<Vec<Stamp>>,
    /// Whether the tables may have changed since they were read.
    is_stale: AtomicBool,
}

/// A default, an `ON UPDATE` or a trigger that reads the server's clock. All is in lower case.
struct Stamp {
    table: String,
    /// The column that gets the time. For a trigger it is unknown, and so empty.
    column: String,
    /// The first words of the statements to which it applies, separated by spaces.
    writes: String,
}

impl Stamps {
    /// Reads the catalogue. A failed query only costs warnings.
    pub(super) async fn read(&self, connection: &mut MySqlConnection) {
        const CLOCKS: &str =
            r"REGEXP 'now *[(]|sysdate|cur(date|time)|current_(date|time)|localtime'";
        let columns = "FROM information_schema.columns WHERE table_schema = DATABASE()";
        let mut all = Vec::new();
        for query in [
            format!(
                "SELECT table_name, column_name, 'INSERT REPLACE' {columns} \
                 AND LOWER(CONVERT(column_default USING utf8mb4)) {CLOCKS}"
            ),
            format!("SELECT table_name, column_name, 'UPDATE' {columns} AND LOWER(extra) {CLOCKS}"),
            format!(
                "SELECT event_object_table, '', event_manipulation FROM information_schema.triggers \
                 WHERE event_object_schema = DATABASE() AND LOWER(action_statement) {CLOCKS}"
            ),
        ] {
            for row in connection.fetch_all(AssertSqlSafe(query)).await.unwrap_or_default() {
                let text = |at: usize| row.try_get_unchecked::<&str, _>(at).unwrap_or_default();
                let [table, column, writes] = [0, 1, 2].map(|at| text(at).to_lowercase());
                all.push(Stamp { table, column, writes });
            }
        }
        *self.all.write().unwrap_or_else(PoisonError::into_inner) = all;
    }

    pub(super) fn mark_stale(&self) {
        self.is_stale.store(true, Ordering::Relaxed);
    }

    /// Returns whether the caller should [`read`](Self::read) them again.
    pub(super) fn take_stale(&self) -> bool {
        self.is_stale.swap(false, Ordering::Relaxed)
    }
}

impl Server {
    /// Returns the text that must replace a query or a write, if there is one. Fails if the statement
    /// would shift the corrected time again.
    #[inline]
    pub(super) fn corrected(&self, sql: &str) -> Result<Option<String>, Failure> {
        let Some(clock) = self.clock.as_ref().filter(|clock| clock.is_wrong) else {
            return Ok(None);
        };
        if let Some(problem) = self.uncorrectable(sql) {
            let offsets = clock.offsets.join(" or ");
            warn_once(format!(
                "{problem} the server's time zone, {offsets}, not the declared one; {CURE}"
            ));
        }
        let Cow::Owned(corrected) = clock.correct(sql) else { return Ok(None) };
        match clock.double_shift(sql) {
            Some(problem) => Err(Failure::refused(Error::Unsupported(problem))),
            None => Ok(Some(corrected)),
        }
    }

    /// Returns the start of a warning if a statement uses the server's zone in a way that no other
    /// text can correct.
    fn uncorrectable(&self, sql: &str) -> Option<String> {
        let tokens = tokens::split(sql, SYNTAX);
        let is = |at, words| is_at(&tokens, at, words);
        if let Some(function) = zone::conversion(&tokens) {
            return Some(format!("`{function}` converts times in"));
        }

        let is_table = |at: &usize| !is(*at, "INTO FROM IGNORE LOW_PRIORITY .") && !is(at + 1, ".");
        let table_at = (1..tokens.len()).find(is_table)?;
        let table = tokens[table_at].name()?;
        let stamps = self.stamps.as_ref()?.all.read().unwrap_or_else(PoisonError::into_inner);
        let Stamp { column, .. } = stamps.iter().find(|stamp| {
            stamp.table == table
                && is_at(&tokens, 0, &stamp.writes)
                && !sets(&tokens, &stamp.column)
        })?;
        Some(if column.is_empty() {
            format!("a trigger of `{table}` reads the time in")
        } else {
            format!("a write leaves `{table}.{column}` to the server, which fills it in")
        })
    }
}

/// Whether a write gives a column a value other than `DEFAULT`.
fn sets(tokens: &[Token<'_>], column: &str) -> bool {
    let is = |at, words| is_at(tokens, at, words);
    let mut depth = 0;
    // The index of the current item in the outermost parentheses, which have columns or values.
    let mut item = 0;
    // The index of the column in the list of an insert.
    let mut column_item = None;
    for (at, token) in tokens.iter().enumerate().skip(1) {
        let is_column = token.name().as_deref() == Some(column);
        let is_qualified = at > 2 && is(at - 1, ".");
        let before = if is_qualified { at - 3 } else { at - 1 };
        match depth {
            0 if token.is("(") => item = 0,
            // The assignments of `ON DUPLICATE KEY UPDATE` don't apply to a new row.
            0 if token.is("DUPLICATE") => break,
            // `SET column = …`.
            0 if is_column && is(before, "SET ,") && is(at + 1, "=") => {
                return !is(at + 2, "DEFAULT");
            }
            // `(…, column) VALUES (…, DEFAULT)`.
            1 if token.is(",") => item += 1,
            1 if is_column && !is(0, "UPDATE") => column_item = column_item.or(Some(item)),
            1 if token.is("DEFAULT") && column_item == Some(item) => return false,
            _ => {}
        }
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
    }
    column_item.is_some()
}
