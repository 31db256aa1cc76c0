//! Runs the statements of one operation, with metrics and logs.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use sea_query::BinOper;

use super::lease::Lease;
use crate::driver::Outcome;
use crate::error::{Error, Result};
use crate::metrics::METRICS;
use crate::options::Options;
use crate::sql::tree::{Node, Pattern, Rows, Select, Term};
use crate::sql::{Dialect, Statement};
use crate::table::Shape;
use crate::value::Row;

pub(super) struct Session<'a> {
    pub(super) lease: Lease,
    pub(super) dialect: &'a Dialect,
    pub(super) options: &'a Options,
    pub(super) operation: &'static str,
    /// The transaction depth at which the operation started.
    pub(super) depth: usize,
}

impl Session<'_> {
    pub(super) async fn run(&mut self, statement: Statement, fetch: bool) -> Result<Outcome> {
        let (table, operation) = (statement.shape.map_or("", Shape::name), self.operation);
        let (text, start) = (statement.text.clone(), Instant::now());
        if self.depth > 0
            && statement.shape.is_none()
            && ends_transaction(text.as_str(), self.dialect)
        {
            return Err(Error::Unsupported(format!(
                "`{}` would end the open transaction",
                text.as_str()
            )));
        }
        let result = self.lease.connection()?.run(statement, fetch).await;
        let elapsed = start.elapsed();
        METRICS.statements.with_label_values(&[table, operation]).observe(elapsed.as_secs_f64());
        if result.is_err() {
            METRICS.errors.with_label_values(&[table, operation]).inc();
        }
        if elapsed >= self.options.slow {
            doudou_text::log!(
                WARN,
                table,
                operation,
                ?elapsed,
                "slow statement: {:.2000}",
                text.as_str()
            );
        }
        result
    }

    /// Makes the following statements atomic, until [`Self::end`].
    pub(super) async fn begin(&mut self) -> Result<()> {
        self.lease.connection()?.begin(None).await
    }

    pub(super) async fn end<T>(&mut self, result: Result<T>) -> Result<T> {
        let connection = self.lease.connection()?;
        if result.is_ok() {
            connection.commit(self.depth).await?;
        } else {
            // A failed rollback leaves the connection unusable; the first error explains more.
            let _ = connection.roll_back(self.depth).await;
        }
        result
    }

    /// Reads the current version of a row, even if the transaction's snapshot is older.
    pub(super) async fn read_back(&mut self, rows: Rows) -> Result<Row> {
        let table = rows.shape.name();
        let select = Select { for_update: true, ..Select::new(rows) };
        self.run(self.dialect.select(&select)?, true)
            .await?
            .rows
            .pop()
            .ok_or(Error::NotFound { table })
    }
}

/// Recognizes transaction control, and the common statements before which MySQL commits.
fn ends_transaction(sql: &str, dialect: &Dialect) -> bool {
    let is = |position, keywords: &[&str]| {
        let word = sql.split_whitespace().nth(position).unwrap_or_default().trim_end_matches(';');
        keywords.iter().any(|keyword| word.eq_ignore_ascii_case(keyword))
    };
    let commits =
        is(0, &["ALTER", "CREATE", "DROP", "LOCK", "RENAME", "TRUNCATE"]) && !is(1, &["TEMPORARY"]);
    is(0, &["BEGIN", "COMMIT", "END", "ROLLBACK", "START"]) || commits && !dialect.is_sqlite()
}

/// Warns, once for each set of columns, of a filter that an index could serve but none does.
pub(super) fn warn_if_unindexed(options: &Options, rows: &Rows) {
    static WARNED: Mutex<BTreeSet<(&str, BTreeSet<&str>)>> = Mutex::new(BTreeSet::new());
    let mut columns = BTreeSet::new();
    if !options.warn_unindexed
        || is_indexed(rows.shape, &rows.node, &mut columns)
        || columns.is_empty()
    {
        return;
    }
    let table = rows.shape.name();
    if WARNED.lock().unwrap_or_else(PoisonError::into_inner).insert((table, columns.clone())) {
        doudou_text::log!(
            WARN,
            table,
            ?columns,
            "no index serves this filter; consider `#[dd(index)]`"
        );
    }
}

fn is_indexed(shape: &'static Shape, node: &Node, lacking: &mut BTreeSet<&'static str>) -> bool {
    let term = match node {
        Node::List(BinOper::And, nodes) => {
            return nodes.iter().any(|node| is_indexed(shape, node, lacking));
        }
        Node::List(_, nodes) => return nodes.iter().all(|node| is_indexed(shape, node, lacking)),
        Node::Compare(term, ..)
        | Node::In(term, _)
        | Node::IsNull(term, _)
        | Node::Matches(term, Pattern::StartsWith, _) => term,
        other => return matches!(other, Node::Has(..) | Node::Raw(..)),
    };
    let Term { column, function: None } = term else { return false };
    let name = &shape.columns()[*column].name;
    let indexed = shape.indexes().any(|index| index.columns().next() == Some(name))
        || shape.table().foreign_keys.iter().any(|key| key.columns.first() == Some(name));
    lacking.extend((!indexed).then_some(&**name));
    indexed
}
