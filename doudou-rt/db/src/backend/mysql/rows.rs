//! Reads result rows.

use std::sync::Arc;

use doudou_connect::mysql::zone::Clock;
use futures_util::TryStreamExt as _;
use futures_util::stream::BoxStream;
use sqlx::mysql::{MySqlColumn, MySqlQueryResult, MySqlRow, MySqlValueRef};
use sqlx::{Column as _, Decode, Either, MySql, Row as _, Type, TypeInfo as _, ValueRef as _};

use super::{conversions, temporal};
use crate::driver::Outcome;
use crate::error::BoxError;
use crate::value::{Cell, Content, Fetched, ResultRows, UnexpectedNull};

/// The encoding of a result: binary for a prepared statement, and otherwise text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Binary,
    Text,
}

/// Receives the responses to a statement, and keeps its rows if `fetch` is set.
pub(super) async fn receive(
    mut results: BoxStream<'_, sqlx::Result<Either<MySqlQueryResult, MySqlRow>>>,
    protocol: Protocol,
    fetch: bool,
    clock: Option<&Arc<Clock>>,
) -> sqlx::Result<Outcome> {
    let mut rows = Rows { rows: Vec::new(), columns: Vec::new(), clock: clock.cloned() };
    let mut first_column = 0;
    let mut affected = 0;
    let mut id = 0;
    while let Some(result) = results.try_next().await? {
        match result {
            Either::Left(done) => {
                affected += done.rows_affected();
                id = done.last_insert_id().max(id);
                first_column = rows.columns.len();
            }
            Either::Right(values) if fetch => {
                let starts_result = first_column == rows.columns.len();
                if starts_result {
                    let columns = values.columns().iter();
                    rows.columns.extend(columns.map(|column| ResultColumn::new(column, protocol)));
                }
                rows.rows.push(Row { values, first_column });
            }
            Either::Right(_) => {}
        }
    }
    Ok(Outcome { rows: Fetched(Box::new(rows)), affected, id, has_star: false, writes: false })
}

struct Rows {
    rows: Vec<Row>,
    /// The columns of each result in turn. A procedure can have several results.
    columns: Vec<ResultColumn>,
    clock: Option<Arc<Clock>>,
}

struct Row {
    values: MySqlRow,
    /// The position in [`Rows::columns`] at which the columns of its result start.
    first_column: usize,
}

/// The facts about a column that decoding needs. They are worked out once for all rows.
#[derive(Clone, Copy)]
struct ResultColumn {
    encoding: Encoding,
    is_timestamp: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Bytes,
    Signed,
    Unsigned,
    Float,
    /// A `float` as text, which the server has rounded to six digits.
    RoundedFloat,
    Date,
    DateTime,
    Time,
    /// A date or a time as text.
    TemporalText,
}

impl ResultColumn {
    fn new(column: &MySqlColumn, protocol: Protocol) -> Self {
        let ty = column.type_info();
        let is_text = protocol == Protocol::Text;
        let name = ty.name();
        let encoding = match name {
            _ if <u64 as Type<MySql>>::compatible(ty) => Encoding::Unsigned,
            _ if <i64 as Type<MySql>>::compatible(ty) => Encoding::Signed,
            "FLOAT" if is_text => Encoding::RoundedFloat,
            "FLOAT" | "DOUBLE" => Encoding::Float,
            "DATE" | "DATETIME" | "TIMESTAMP" | "TIME" if is_text => Encoding::TemporalText,
            "DATE" => Encoding::Date,
            "DATETIME" | "TIMESTAMP" => Encoding::DateTime,
            "TIME" => Encoding::Time,
            _ if column.name().starts_with(conversions::TIME_PREFIX) => Encoding::TemporalText,
            _ => Encoding::Bytes,
        };
        Self { encoding, is_timestamp: name == "TIMESTAMP" }
    }
}

#[inline]
fn decode<'a, T: Decode<'a, MySql>>(value: MySqlValueRef<'a>) -> Result<T, BoxError> {
    T::decode(value)
}

impl ResultRows for Rows {
    fn len(&self) -> usize {
        self.rows.len()
    }

    fn cell(&self, row: usize, column: usize) -> Result<Cell<'_>, BoxError> {
        const ROUNDED: &str = "the server rounds a `float` unless the statement is prepared; raise \
                               `max_prepared_stmt_count`, or select the value as a `double`";
        let row = &self.rows[row];
        let value = row.values.try_get_raw(column)?;
        if value.is_null() {
            return Err(UnexpectedNull.into());
        }
        let ResultColumn { encoding, is_timestamp } = self.columns[row.first_column + column];
        let date_time = |bytes| temporal::binary_date_time(bytes).ok_or(temporal::INVALID_DATE);
        let content = match encoding {
            Encoding::Bytes => Content::Bytes(decode(value)?),
            Encoding::Signed => Content::Signed(decode(value)?),
            Encoding::Unsigned => Content::Unsigned(decode(value)?),
            Encoding::Float => Content::Float(decode(value)?),
            Encoding::RoundedFloat => return Err(ROUNDED.into()),
            Encoding::Date => Content::Date(date_time(decode(value)?)?.date()),
            Encoding::DateTime => Content::DateTime(date_time(decode(value)?)?),
            Encoding::Time => Content::Signed(temporal::binary_time(decode(value)?)),
            Encoding::TemporalText => temporal::from_text(decode(value)?)?,
        };
        let zone = self.clock.as_ref().map(|clock| clock.zone_of(is_timestamp));
        Ok(Cell::new(content).in_zone(zone))
    }

    fn is_null(&self, row: usize, column: usize) -> bool {
        let row = &self.rows[row];
        let Ok(value) = row.values.try_get_raw(column) else { return false };
        // For sqlx, this includes a binary zero date.
        if value.is_null() {
            return true;
        }
        self.columns[row.first_column + column].encoding == Encoding::TemporalText
            && decode(value).is_ok_and(temporal::is_zero_date)
    }

    fn is_zero_date(&self, row: usize, column: usize) -> bool {
        let value = self.rows[row].values.try_get_raw(column);
        // Only a real `NULL` has no bytes.
        self.is_null(row, column) && value.is_ok_and(|value| decode::<&[u8]>(value).is_ok())
    }

    fn names(&self, row: usize) -> Vec<String> {
        let names = self.rows[row].values.columns().iter().map(MySqlColumn::name);
        names.map(|name| conversions::own_name(name).to_owned()).collect()
    }

    fn starts_result(&self, row: usize) -> bool {
        self.rows[row].first_column != self.rows[row - 1].first_column
    }
}
