//! Corrects the statements for a server whose clock is in another zone than the stored times, and
//! warns of those that can't be corrected.

use std::borrow::Cow;

use doudou_connect::mysql::batch::Batcher;

use super::raw_sql::SYNTAX;
use super::server::Server;
use crate::driver::errors::warn_once;
use crate::sql::tokens::{self, is_at};

const CURE: &str = "set the time in the statement or, if no `timestamp` column is shared with a \
                    program that leaves its session in the server's zone, declare the zone as \
                    `time_zone=` in the URL";

/// Returns the table, the column and the first words of each write that the server's clock takes part
/// in. Names are in lower case. The column of a trigger is unknown, and so empty.
pub(super) async fn stamped_tables(batcher: &mut Batcher) -> Vec<[String; 3]> {
    const CLOCKS: &str = r"REGEXP 'now *[(]|sysdate|cur(date|time)|current_(date|time)|localtime'";
    let columns = "FROM information_schema.columns WHERE table_schema = DATABASE()";
    let query = format!(
        "SELECT table_name, column_name, 'INSERT REPLACE' {columns} \
         AND LOWER(CONVERT(column_default USING utf8mb4)) {CLOCKS}; \
         SELECT table_name, column_name, 'UPDATE' {columns} AND LOWER(extra) {CLOCKS}; \
         SELECT event_object_table, '', event_manipulation FROM information_schema.triggers \
         WHERE event_object_schema = DATABASE() AND LOWER(action_statement) {CLOCKS}"
    );
    let rows = batcher.query(query).await.sets.into_iter().flatten();
    rows.map(|row| [0, 1, 2].map(|at| row.text(at).to_lowercase())).collect()
}

impl Server {
    /// Returns the text that must replace a query or a write, if there is one.
    #[inline]
    pub(super) fn corrected(&self, sql: &str) -> Option<String> {
        let clock = self.clock.as_ref().filter(|clock| clock.is_wrong)?;
        if let Some(problem) = self.uncorrectable(sql) {
            let offsets = clock.offsets.join(" or ");
            warn_once(format!(
                "{problem} the server's time zone, {offsets}, not the declared one; {CURE}"
            ));
        }
        match clock.correct(sql) {
            Cow::Owned(corrected) => Some(corrected),
            Cow::Borrowed(_) => None,
        }
    }

    fn uncorrectable(&self, sql: &str) -> Option<String> {
        let tokens = tokens::split(sql, SYNTAX);
        let is = |at, words| is_at(&tokens, at, words);
        let converts = |at: &usize| is(*at, "FROM_UNIXTIME UNIX_TIMESTAMP") && !is(at + 2, ") NOW");
        if let Some(at) = (0..tokens.len()).find(converts) {
            return Some(format!("`{}` converts times in", tokens[at].text));
        }
        let target = (1..tokens.len()).find(|at| !is(*at, "INTO FROM IGNORE LOW_PRIORITY"))?;
        let table = tokens[target].name()?;
        let is_named = |column: &str| tokens.iter().any(|it| it.name().as_deref() == Some(column));
        let [_, column, _] = self
            .stamped
            .iter()
            .find(|[own, column, writes]| *own == table && is(0, writes) && !is_named(column))?;
        Some(match column.is_empty() {
            true => format!("a trigger of `{table}` reads the time in"),
            false => format!("a write leaves `{table}.{column}` to the server, which fills it in"),
        })
    }
}
