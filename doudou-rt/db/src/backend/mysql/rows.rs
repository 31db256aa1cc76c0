//! Reads result rows.

use std::sync::Arc;

use chrono::{NaiveDate, NaiveDateTime};
use doudou_connect::mysql::zone::Clock;
use futures_util::TryStreamExt as _;
use futures_util::stream::BoxStream;
use sqlx::mysql::types::{MySqlTime, MySqlTimeSign};
use sqlx::mysql::{MySqlQueryResult, MySqlRow};
use sqlx::{Column as _, Decode, Either, MySql, Row as _, Type, TypeInfo as _, ValueRef as _};

use crate::driver::Outcome;
use crate::error::BoxError;
use crate::value::{Cell, Content, Fetched, ResultRows, UnexpectedNull};

/// Receives the responses to a statement, and keeps its rows if `fetch` is set.
pub(super) async fn receive(
    mut results: BoxStream<'_, sqlx::Result<Either<MySqlQueryResult, MySqlRow>>>,
    fetch: bool,
    clock: Option<&Arc<Clock>>,
) -> sqlx::Result<Outcome> {
    let (mut rows, mut affected, mut id) = (Vec::new(), 0, 0);
    while let Some(result) = results.try_next().await? {
        match result {
            Either::Left(done) => {
                affected += done.rows_affected();
                id = done.last_insert_id().max(id);
            }
            Either::Right(row) if fetch => rows.push(row),
            Either::Right(_) => {}
        }
    }
    let rows = Fetched(Box::new(Rows(rows, clock.cloned())));
    Ok(Outcome { rows, affected, id, has_star: false, writes: false })
}

struct Rows(Vec<MySqlRow>, Option<Arc<Clock>>);

impl ResultRows for Rows {
    fn len(&self) -> usize {
        self.0.len()
    }

    fn cell(&self, row: usize, column: usize) -> Result<Cell<'_>, BoxError> {
        let value = self.0[row].try_get_raw(column)?;
        if value.is_null() {
            return Err(UnexpectedNull.into());
        }
        let ty = self.0[row].columns()[column].type_info();
        let zone = self.1.as_ref().map(|clock| clock.zone_of(ty.name() == "TIMESTAMP"));
        let content = if <[u8] as Type<MySql>>::compatible(ty) {
            Content::Bytes(Decode::<MySql>::decode(value)?)
        } else if <u64 as Type<MySql>>::compatible(ty) {
            Content::Unsigned(Decode::<MySql>::decode(value)?)
        } else if <i64 as Type<MySql>>::compatible(ty) {
            Content::Signed(Decode::<MySql>::decode(value)?)
        } else {
            match ty.name() {
                "FLOAT" | "DOUBLE" => Content::Float(Decode::<MySql>::decode(value)?),
                name @ ("DATE" | "DATETIME" | "TIMESTAMP") => {
                    match <&[u8] as Decode<MySql>>::decode(value)? {
                        // A statement that cannot be prepared answers with texts.
                        text @ &[b'0'..=b'9', ..] => Content::Bytes(text),
                        bytes => match binary_date_time(bytes).ok_or("invalid date")? {
                            time if name == "DATE" => Content::Date(time.date()),
                            time => Content::DateTime(time),
                        },
                    }
                }
                "TIME" => {
                    // From a text, sqlx loses the sign of less than an hour.
                    let has_minus =
                        <&[u8] as Decode<MySql>>::decode(value.clone())?.starts_with(b"-");
                    let micros = microseconds(MySqlTime::decode(value)?);
                    Content::Signed(if has_minus { -micros.abs() } else { micros })
                }
                _ => Content::Bytes(Decode::<MySql>::decode(value)?),
            }
        };
        Ok(Cell::new(content).in_zone(zone))
    }

    fn is_null(&self, row: usize, column: usize) -> bool {
        self.0[row].try_get_raw(column).is_ok_and(|value| value.is_null())
    }

    fn names(&self, row: usize) -> Vec<String> {
        self.0[row].columns().iter().map(|column| column.name().to_owned()).collect()
    }

    fn starts_result(&self, row: usize) -> bool {
        !std::ptr::eq(self.0[row].columns(), self.0[row - 1].columns())
    }
}

/// Reads a date of the binary protocol: a length, then the fields up to the last non-zero one.
fn binary_date_time(bytes: &[u8]) -> Option<NaiveDateTime> {
    let mut padded = [0; 12];
    padded.get_mut(..bytes.len())?.copy_from_slice(bytes);
    let [_, low, high, month, day, hour, minute, second, micros @ ..] = padded;
    NaiveDate::from_ymd_opt(u16::from_le_bytes([low, high]).into(), month.into(), day.into())?
        .and_hms_micro_opt(hour.into(), minute.into(), second.into(), u32::from_le_bytes(micros))
}

fn microseconds(time: MySqlTime) -> i64 {
    let minutes = i64::from(time.hours()) * 60 + i64::from(time.minutes());
    let micros =
        (minutes * 60 + i64::from(time.seconds())) * 1_000_000 + i64::from(time.microseconds());
    if time.sign() == MySqlTimeSign::Negative { -micros } else { micros }
}
