//! Writes a row and reads it back in one round trip, because MySQL has no `RETURNING`.
//!
//! ```sql
//! START TRANSACTION;
//! INSERT INTO `book` (`title`, `price`) VALUES (_utf8mb4 X'456d6d61', 990);
//! SELECT `id`, `title`, `price`, `created_at` FROM `book` WHERE `id` = LAST_INSERT_ID()
//! ```
//!
//! The transaction keeps other sessions from changing the row in between. Its commit is a second
//! round trip, so that a row which the struct cannot read is undone.
//!
//! A multi-statement query can't have bound arguments. Texts and bytes therefore become hexadecimal
//! literals, which need no escaping in any `sql_mode` or charset.

use std::fmt::Write as _;

use sea_query::Value;
use sqlx::mysql::MySqlRow;
use sqlx::{Column as _, Executor as _, MySqlConnection, Row as _, TypeInfo as _};

use super::dialect::quote;
use super::session::Variables;
use crate::error::BoxError;
use crate::sql::{Builder, Effect, Statement};
use crate::table::Type;
use crate::value::{Cell, Content, Fetched, ResultRows, parse_date_time};

/// The maximum size of the query. Larger values are sent faster as arguments.
const MAX_BYTES: usize = 128 << 10;

/// Returns whether the server is MySQL or MariaDB itself, and no proxy refuses several statements.
pub(super) async fn is_supported(link: &mut MySqlConnection, server: &Variables) -> bool {
    let probe = "DO 0; SELECT 1 FROM DUAL WHERE _utf8mb4 X'3132' = 12";
    !(server.is_vitess || server.lacks_chaining || server.ignores_unknown_kills)
        && link.fetch_all(probe).await.is_ok_and(|rows| rows.len() == 1)
}

/// The text of a query that is being written. Its methods return `None` if it can't be.
struct Text {
    sql: String,
    max_bytes: usize,
}

impl Text {
    fn hex(&mut self, prefix: &str, bytes: &[u8]) -> Option<()> {
        (self.sql.len() + 2 * bytes.len() <= self.max_bytes).then_some(())?;
        let digit = |value: u8| char::from(b"0123456789abcdef"[usize::from(value)]);
        self.sql.push_str(prefix);
        self.sql.extend(bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]).map(digit));
        self.sql.write_char('\'').ok()
    }

    fn literal(&mut self, value: &Value) -> Option<()> {
        match value {
            Value::BigInt(Some(number)) => write!(self.sql, "{number}").ok(),
            Value::BigUnsigned(Some(number)) => write!(self.sql, "{number}").ok(),
            // Without an exponent, it would be a decimal.
            Value::Double(Some(number)) if number.is_finite() => {
                write!(self.sql, "{number:e}").ok()
            }
            Value::String(Some(text)) => self.hex("_utf8mb4 X'", text.as_bytes()),
            Value::Bytes(Some(bytes)) => self.hex("_binary X'", bytes),
            Value::String(None) | Value::Bytes(None) => self.sql.write_str("NULL").ok(),
            _ => None,
        }
    }

    /// Appends SQL with a literal for each `?`. It fails if a name has a further one.
    fn fill(&mut self, sql: &str, values: &[Value]) -> Option<()> {
        let mut parts = sql.split('?');
        self.sql.push_str(parts.next()?);
        for value in values {
            self.literal(value)?;
            self.sql.push_str(parts.next()?);
        }
        (parts.next().is_none() && self.sql.len() <= self.max_bytes).then_some(())
    }
}

/// The row of a write, in the text protocol.
pub(super) struct TextRow {
    /// The columns that are declared as floats. Their texts may be rounded, so the result begins
    /// with an exact copy of each.
    floats: Vec<usize>,
    generated: Option<usize>,
    rows: Vec<MySqlRow>,
}

/// Returns the query for a write and its read, and the row that awaits its result.
pub(super) fn combine(
    write: &Statement,
    builder: &Builder,
    reads_lock: bool,
) -> Option<(String, TextRow)> {
    let read = write.read_back.as_deref()?;
    let max_bytes = MAX_BYTES.min(builder.can.max_bytes / 2);
    let mut text = Text { sql: String::with_capacity(512), max_bytes };
    if read.generated.is_some() && (reads_lock || read.query.effect == Effect::Locking) {
        // If a trigger sets the id, the function keeps an older one, whose row must not be locked.
        text.sql.push_str("DO LAST_INSERT_ID(0); ");
    }
    text.fill(write.text.as_str(), &write.values)?;
    text.sql.push_str("; SELECT ");
    let mut floats = Vec::new();
    for (at, column) in builder.layout(write.shape).columns.iter().enumerate() {
        if matches!(column.ty, Type::Float { .. }) {
            write!(text.sql, "{} * 1e0, ", quote(&column.name)).ok()?;
            floats.push(at);
        }
    }
    let query = read.query.text.as_str().strip_prefix("SELECT ")?;
    if read.generated.is_some() {
        let (before, after) = query.split_once('?')?;
        text.sql.extend([before, "LAST_INSERT_ID()"]);
        text.fill(after, read.query.values.get(1..)?)?;
    } else {
        text.fill(query, &read.query.values)?;
    }
    Some((text.sql, TextRow { floats, generated: read.generated, rows: Vec::new() }))
}

impl TextRow {
    /// Returns the rows that were read. It returns none if they are inexact or lack the generated
    /// `id`, so that the operation reads again.
    pub(super) fn verified(mut self, rows: Vec<MySqlRow>, id: u64) -> Fetched {
        self.rows = rows;
        let is_exact = |at| match self.ty(at) {
            "FLOAT" | "DOUBLE" => self.floats.contains(&at),
            // In the binary protocol, a zero date is `NULL`.
            "DATE" | "DATETIME" | "TIMESTAMP" => self.is_null(0, at) || self.cell(0, at).is_ok(),
            _ => true,
        };
        let has_id =
            |at| self.cell(0, at).and_then(Cell::integer).is_ok_and(|own| own == id.into());
        let is_certain = self.rows.len() == 1
            && (0..self.rows[0].len() - self.floats.len()).all(is_exact)
            && self.generated.is_none_or(has_id);
        self.rows.truncate(is_certain.into());
        Fetched(Box::new(self))
    }

    fn ty(&self, column: usize) -> &str {
        self.rows[0].columns()[self.floats.len() + column].type_info().name()
    }
}

/// Returns the same cells as the binary protocol would.
impl ResultRows for TextRow {
    fn len(&self) -> usize {
        self.rows.len()
    }

    fn cell(&self, row: usize, column: usize) -> Result<Cell<'_>, BoxError> {
        let cell = self.rows.cell(row, self.floats.len() + column)?;
        let time =
            || cell.text().ok().and_then(|it| parse_date_time(it).ok()).ok_or("invalid date");
        match self.ty(column) {
            "DATE" => Ok(Cell(Content::Date(time()?.date()))),
            "DATETIME" | "TIMESTAMP" => Ok(Cell(Content::DateTime(time()?))),
            "FLOAT" | "DOUBLE" if let Ok(copy) = self.floats.binary_search(&column) => {
                self.rows.cell(row, copy)
            }
            _ => Ok(cell),
        }
    }

    fn is_null(&self, row: usize, column: usize) -> bool {
        self.rows.is_null(row, self.floats.len() + column)
    }

    fn names(&self, row: usize) -> Vec<String> {
        self.rows.names(row).split_off(self.floats.len())
    }

    fn starts_result(&self, _: usize) -> bool {
        false
    }
}
