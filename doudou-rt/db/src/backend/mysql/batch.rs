//! Merges reads by key into one statement, and gives each read its own row.
//!
//! Two reads of the form `SELECT title FROM book WHERE id = ? AND org = ?` become:
//!
//! ```sql
//! SELECT CONCAT((id = ? AND org = ?) IS TRUE, (id = ? AND org = ?) IS TRUE), title
//! FROM book WHERE (id = ?) OR (id = ?) LIMIT 3
//! ```
//!
//! The first column has a digit for each read, so a row with `01` belongs to the second one alone.
//! The server thus tests each read's whole condition, with its tenant and its soft delete, and under
//! the collations of its columns.
//!
//! The `WHERE` has only the keys. With the whole conditions, MariaDB may choose the index of the
//! tenant, and scan all its rows.

use std::sync::Arc;

use doudou_model::lexer;
use sea_query::Value;
use sqlx::{AssertSqlSafe, SqlSafeStr as _, SqlStr};

use super::physical::MySqlPhysical;
use super::raw_sql::SYNTAX;
use super::statements::Request;
use crate::driver::BatchedRead;
use crate::error::BoxError;
use crate::sql::tokens::{Kind, Token};
use crate::value::{Cell, Fetched, ResultRows};

/// The numbers of reads in a statement. Each needs a prepared statement of its own, so a batch is
/// padded to the next one.
const SIZES: [usize; 4] = [4, 8, 16, MAX_READS];
/// The server tests each row against each read, so its work per read grows with the batch.
pub(super) const MAX_READS: usize = 32;

/// Implements `PhysicalConnection::run_together`.
pub(super) async fn run(
    physical: &mut MySqlPhysical,
    reads: &[BatchedRead],
) -> sqlx::Result<Vec<Option<Fetched>>> {
    let Some(query) = KeyQuery::of(&reads[0]) else { return Ok(Vec::new()) };
    let Some(size) = SIZES.into_iter().find(|size| *size >= reads.len()) else {
        return Ok(Vec::new());
    };

    let Ok(text) = physical.with_right_clock(&query.merged_text(size)) else {
        return Ok(Vec::new());
    };
    let values = query.merged_values(reads, size);
    if physical.check_size(text.as_str(), &values).is_err() {
        return Ok(Vec::new());
    }

    let request = Request::query(text, &values);
    physical.make_room(&request).await?;
    let outcome = physical.run_plain(&request).await?;
    let has_reached_limit = outcome.rows.len() > size;
    if has_reached_limit {
        return Ok(Vec::new());
    }

    let matches = query.match_rows(&outcome.rows, reads).map_err(sqlx::Error::Decode)?;
    let batch = Arc::<dyn ResultRows>::from(outcome.rows.0);
    Ok(matches.into_iter().map(|found| found.result(&batch)).collect())
}

/// The parts of `SELECT {source} WHERE {condition}`. An order or a limit may follow, but neither
/// matters for a single row.
struct KeyQuery<'a> {
    source: &'a str,
    condition: &'a str,
    /// The number of placeholders in `condition`.
    arguments: usize,
    key: Vec<KeyTest<'a>>,
}

/// The part of a condition that compares one column of the key, such as `own.id = ?`.
struct KeyTest<'a> {
    sql: &'a str,
    /// The position of its value among those of a read.
    argument: usize,
}

impl<'a> KeyTest<'a> {
    /// Finds the first `column = ?` in a condition. `tokens` are those of the condition.
    fn find(column: &str, condition: &'a str, tokens: &[Token<'_>]) -> Option<Self> {
        let is_column =
            |token: &Token<'_>| token.name().is_some_and(|name| name.eq_ignore_ascii_case(column));
        let at = tokens.array_windows().position(|[name, operator, value]| {
            operator.is("=") && value.kind == Kind::Mark && is_column(name)
        })?;
        let start = match &tokens[..at] {
            [.., table, dot] if dot.is(".") => table.start,
            _ => tokens[at].start,
        };
        let sql = &condition[start..tokens[at + 2].range().end];
        Some(Self { sql, argument: count_marks(&tokens[..at]) })
    }
}

fn count_marks(tokens: &[Token<'_>]) -> usize {
    tokens.iter().filter(|token| token.kind == Kind::Mark).count()
}

impl<'a> KeyQuery<'a> {
    /// Splits the statement of a read. Returns `None` if it has another form, and can't be merged.
    fn of(read: &'a BatchedRead) -> Option<Self> {
        let sql = read.text.as_str().strip_prefix("SELECT ")?;
        let mut outermost = lexer::outermost(sql, SYNTAX);
        let keyword = outermost.find(|token| token.is("WHERE"))?.range();
        let next_clause = outermost.find(|token| token.is("ORDER LIMIT"));
        let condition_end = next_clause.map_or(sql.len(), |next| next.start);
        let source = sql[..keyword.start].trim();
        let condition = sql[keyword.end..condition_end].trim();
        if source.contains('?') {
            return None;
        }

        let tokens: Vec<_> = lexer::code(condition, SYNTAX).collect();
        let key = read.key.iter().map(|column| KeyTest::find(column, condition, &tokens));
        Some(Self {
            source,
            condition,
            arguments: count_marks(&tokens),
            key: key.collect::<Option<_>>()?,
        })
    }

    fn merged_text(&self, size: usize) -> SqlStr {
        let key = self.key.iter().map(|test| test.sql).collect::<Vec<_>>().join(" AND ");
        // The limit bounds the result if the table lacks its unique index. A result that reaches
        // it may be incomplete, and is discarded.
        let sql = format!(
            "SELECT CONCAT(({conditions}) IS TRUE) AS doudou_reads, {source} WHERE ({keys}) LIMIT {limit}",
            conditions = vec![self.condition; size].join(") IS TRUE, ("),
            source = self.source,
            keys = vec![key.as_str(); size].join(") OR ("),
            limit = size + 1,
        );
        AssertSqlSafe(Arc::<str>::from(sql)).into_sql_str()
    }

    fn merged_values(&self, reads: &[BatchedRead], size: usize) -> Vec<Value> {
        let padded = || reads.iter().cycle().take(size);
        let of_conditions = padded().flat_map(|read| read.values.iter().take(self.arguments));
        let of_keys = padded().flat_map(|read| self.key_of(read));
        of_conditions.chain(of_keys).cloned().collect()
    }

    fn key_of<'r>(&self, read: &'r BatchedRead) -> impl Iterator<Item = &'r Value> {
        self.key.iter().map(|test| &read.values[test.argument])
    }

    /// Finds the row of each read.
    fn match_rows(&self, batch: &Fetched, reads: &[BatchedRead]) -> Result<Vec<Match>, BoxError> {
        let mut matches = vec![Match::NoRow; reads.len()];
        let mut has_unmatched_row = false;
        for row in 0..batch.len() {
            let digits = batch.0.cell(row, 0)?.bytes()?;
            let matching = || (0..reads.len()).filter(|&read| digits.get(read) == Some(&b'1'));
            let Some(first) = matching().next() else {
                has_unmatched_row = true;
                continue;
            };
            // Several keys for a row can be right, as with `Ada` and `ada`. But outside an index,
            // MySQL can also take two long numbers in texts for equal.
            let has_one_key =
                matching().all(|read| self.key_of(&reads[read]).eq(self.key_of(&reads[first])));
            for read in matching() {
                // With several rows, the read's order and limit matter.
                let is_only_row = matches[read] == Match::NoRow;
                matches[read] =
                    if has_one_key && is_only_row { Match::Row(row) } else { Match::Uncertain };
            }
        }

        // A read's own `WHERE` might accept the unmatched row, because `deleted_at IS NULL` matches
        // a zero date only in that clause.
        if has_unmatched_row {
            for found in matches.iter_mut().filter(|found| **found == Match::NoRow) {
                *found = Match::Uncertain;
            }
        }
        Ok(matches)
    }
}

/// The outcome of a batch for one read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Match {
    NoRow,
    Row(usize),
    /// The read must run alone.
    Uncertain,
}

impl Match {
    fn result(self, batch: &Arc<dyn ResultRows>) -> Option<Fetched> {
        let row = match self {
            Self::NoRow => None,
            Self::Row(row) => Some(row),
            Self::Uncertain => return None,
        };
        Some(Fetched(Box::new(OwnRow { batch: Arc::clone(batch), row })))
    }
}

/// The result of one read: at most one row of its batch, without the first column.
struct OwnRow {
    batch: Arc<dyn ResultRows>,
    row: Option<usize>,
}

impl OwnRow {
    /// Converts a position in this result to one in the batch. Panics if there is no such row.
    fn in_batch(&self, row: usize) -> usize {
        self.row.as_slice()[row]
    }
}

impl ResultRows for OwnRow {
    fn len(&self) -> usize {
        self.row.as_slice().len()
    }

    fn cell(&self, row: usize, column: usize) -> Result<Cell<'_>, BoxError> {
        self.batch.cell(self.in_batch(row), column + 1)
    }

    fn is_null(&self, row: usize, column: usize) -> bool {
        self.batch.is_null(self.in_batch(row), column + 1)
    }

    fn is_zero_date(&self, row: usize, column: usize) -> bool {
        self.batch.is_zero_date(self.in_batch(row), column + 1)
    }

    fn names(&self, row: usize) -> Vec<String> {
        self.batch.names(self.in_batch(row)).split_off(1)
    }

    fn starts_result(&self, _: usize) -> bool {
        false
    }
}
