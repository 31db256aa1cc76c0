//! Merges reads by key into one statement, and gives each read its own row.
//!
//! Two reads of the form `SELECT title FROM book WHERE id = ? AND org = ?` become:
//!
//! ```sql
//! SELECT CONCAT((id = ? AND org = ?) IS TRUE, (id = ? AND org = ?) IS TRUE), title
//! FROM book WHERE (id = ? AND org = ?) OR (id = ? AND org = ?) LIMIT 3
//! ```
//!
//! The first column has a digit for each read, so a row with `01` belongs to the second one alone.
//! The server thus tests each read's whole condition, with its tenant and its soft delete, and under
//! the collations of its columns. This module compares no keys.

use std::sync::Arc;

use doudou_model::lexer;
use sea_query::Value;
use sqlx::{AssertSqlSafe, SqlSafeStr as _, SqlStr};

use super::physical::MySqlPhysical;
use super::raw_sql::SYNTAX;
use crate::driver::BatchedRead;
use crate::error::BoxError;
use crate::sql::tokens::Kind;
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
) -> sqlx::Result<Option<Vec<Fetched>>> {
    let Some(Merged { text, values }) = merge(reads) else { return Ok(None) };
    if physical.check_size(text.as_str(), &values).is_err() {
        return Ok(None);
    }
    let text = physical.with_right_clock(&text);
    physical.make_room(&text, &values).await?;
    let outcome = physical.run_plain(text, &values, true).await?;
    Ok(distribute(outcome.rows, reads.len()))
}

/// The parts of `SELECT {source} WHERE {condition}`. An order or a limit may follow, but neither
/// matters for a single row.
struct Clauses<'a> {
    source: &'a str,
    condition: &'a str,
}

impl<'a> Clauses<'a> {
    fn of(sql: &'a str) -> Option<Self> {
        let sql = sql.strip_prefix("SELECT ")?;
        let mut tokens = lexer::outermost(sql, SYNTAX);
        let keyword = tokens.find(|token| token.is("WHERE"))?.range();
        let end = tokens.find(|token| token.is("ORDER LIMIT")).map_or(sql.len(), |next| next.start);
        Some(Self { source: sql[..keyword.start].trim(), condition: sql[keyword.end..end].trim() })
    }
}

struct Merged {
    text: SqlStr,
    values: Vec<Value>,
}

fn merge(reads: &[BatchedRead]) -> Option<Merged> {
    let size = SIZES.into_iter().find(|size| *size >= reads.len())?;
    let Clauses { source, condition } = Clauses::of(reads.first()?.text.as_str())?;
    if source.contains('?') {
        return None;
    }
    let conditions = vec![condition; size];
    // The limit bounds the result if the table lacks its unique index. It cuts off no result that
    // `distribute` accepts.
    let sql = format!(
        "SELECT CONCAT(({matches}) IS TRUE) AS doudou_reads, {source} WHERE ({any}) LIMIT {limit}",
        matches = conditions.join(") IS TRUE, ("),
        any = conditions.join(") OR ("),
        limit = size + 1,
    );

    let arguments = lexer::code(condition, SYNTAX).filter(|token| token.kind == Kind::Mark).count();
    let mut values = Vec::with_capacity(2 * size * arguments);
    for read in reads.iter().cycle().take(size) {
        values.extend_from_slice(read.values.get(..arguments)?);
    }
    values.extend_from_within(..);
    Some(Merged { text: AssertSqlSafe(Arc::<str>::from(sql)).into_sql_str(), values })
}

/// Returns the result of each read. Returns `None` if a read has several rows, because then their
/// order and its limit matter, or if a row belongs to no read.
fn distribute(batch: Fetched, reads: usize) -> Option<Vec<Fetched>> {
    let mut row_of_read = vec![None; reads];
    for row in 0..batch.len() {
        let digits = batch.0.cell(row, 0).and_then(Cell::bytes).ok()?.get(..reads)?;
        if !digits.contains(&b'1') {
            return None;
        }
        for (own_row, digit) in row_of_read.iter_mut().zip(digits) {
            if *digit == b'1' && own_row.replace(row).is_some() {
                return None;
            }
        }
    }
    let batch = Arc::<dyn ResultRows>::from(batch.0);
    let result = |row| Fetched(Box::new(OwnRow { batch: Arc::clone(&batch), row }));
    Some(row_of_read.into_iter().map(result).collect())
}

/// The result of one read: at most one row of its batch, without the first column.
struct OwnRow {
    batch: Arc<dyn ResultRows>,
    row: Option<usize>,
}

impl OwnRow {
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

    fn names(&self, row: usize) -> Vec<String> {
        self.batch.names(self.in_batch(row)).split_off(1)
    }

    fn starts_result(&self, _: usize) -> bool {
        false
    }
}
