//! Brings values into the form in which a database stores them.
//!
//! The forms for SQLite match the defaults and conversions of `doudou_ddl::sqlite`.

use chrono::{Datelike as _, NaiveDateTime, Timelike as _};
use doudou_ddl::model::{Column, ColumnType};
use sea_query::Value;

use super::decimal;
use super::dialect::{Dialect, to_bound};
use crate::error::{Error, Result};
use crate::value::Bound;

/// Whether a value is encoded to be stored or compared. Only a stored value is reduced to the
/// precision of its column.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Store,
    Compare,
}

impl Dialect {
    /// Returns a value as a column stores it, to find the row that was just written with it.
    pub(crate) fn stored(&self, value: &Bound, column: &Column) -> Bound {
        self.encode(value, Some(column), Purpose::Store).map_or_else(|_| value.clone(), to_bound)
    }

    /// Encodes a value for a column, or for an expression of unknown type.
    pub(super) fn encode(
        &self,
        value: &Bound,
        column: Option<&Column>,
        purpose: Purpose,
    ) -> Result<Value> {
        self.convert(value, column.map(|column| &column.ty), purpose).map_err(|reason| {
            let place = column.map(|column| format!(" for the column `{}`", column.name));
            Error::invalid(format!("invalid value{}: {reason}", place.unwrap_or_default()))
        })
    }

    fn convert<'a>(
        &self,
        value: &'a Bound,
        ty: Option<&ColumnType>,
        purpose: Purpose,
    ) -> Result<Value, &'a str> {
        use ColumnType::{Binary, Blob, Decimal, Varbinary};
        let exact = |text: &str, scale: &u8| {
            let own = if purpose == Purpose::Compare { decimal::scale(text) } else { 0 };
            decimal::rescale(text, own.max((*scale).into())).ok_or("it is not a decimal number")
        };
        Ok(match (value, ty) {
            (Bound::Null, _) => Value::String(None),
            (Bound::Invalid(reason), _) => return Err(reason),
            (Bound::Float(number), _) if !number.is_finite() => return Err("it is not finite"),
            (Bound::Decimal(text) | Bound::Text(text), Some(Decimal { scale, .. })) => {
                exact(text, scale)?.into()
            }
            (Bound::Integer(n), Some(Decimal { scale, .. })) => {
                exact(&n.to_string(), scale)?.into()
            }
            (Bound::Float(n), Some(Decimal { scale, .. })) => exact(&n.to_string(), scale)?.into(),
            (Bound::Integer(number), _) => match (i64::try_from(*number), u64::try_from(*number)) {
                (Ok(number), _) => number.into(),
                (_, Ok(number)) if !self.is_sqlite() => number.into(),
                // As a float it is still greater than every stored integer.
                (_, Ok(number)) if purpose == Purpose::Compare => (number as f64).into(),
                (_, Ok(_)) => return Err("SQLite's largest integer is 9223372036854775807"),
                _ => return Err("it has more than 64 bits"),
            },
            (Bound::Float(number), _) => (*number).into(),
            (Bound::Text(text), Some(Binary(_) | Varbinary(_) | Blob(_))) => text.as_bytes().into(),
            (Bound::Decimal(text) | Bound::Text(text), _) => text.clone().into(),
            (Bound::Bytes(bytes), _) => bytes.clone().into(),
            (Bound::Uuid(uuid), None | Some(Binary(_) | Varbinary(_) | Blob(_))) => {
                uuid.as_bytes().to_vec().into()
            }
            (Bound::Uuid(uuid), _) => uuid.to_string().into(),
            (Bound::Date(date), _) => {
                self.date_time((*date).into(), ty.unwrap_or(&ColumnType::Date), purpose)?
            }
            (Bound::DateTime(time) | Bound::Timestamp(time), _) => {
                let digits = if time.nanosecond() == 0 { 0 } else { 6 };
                let own = match value {
                    Bound::Timestamp(_) => ColumnType::Timestamp(digits),
                    _ => ColumnType::DateTime(digits),
                };
                self.date_time(*time, ty.unwrap_or(&own), purpose)?
            }
            (Bound::Time(micros), Some(ColumnType::Time(digits))) if purpose == Purpose::Store => {
                self.time(micros - micros % 10_i64.pow(6_u32.saturating_sub((*digits).into())))
            }
            (Bound::Time(micros), None | Some(ColumnType::Time(_))) => self.time(*micros),
            (Bound::Time(micros), _) => (*micros).into(),
        })
    }

    fn date_time(
        &self,
        time: NaiveDateTime,
        ty: &ColumnType,
        purpose: Purpose,
    ) -> Result<Value, &'static str> {
        if !(0..=9999).contains(&time.year()) {
            return Err("the year is not between 0 and 9999");
        }
        let mut text = format!(
            "{:?}{}{:02}:{:02}:{:02}.{:06}",
            time.date(),
            if self.is_sqlite() { 'T' } else { ' ' },
            time.hour(),
            time.minute(),
            time.second(),
            (time.nanosecond() / 1000).min(999_999)
        );
        // Cutting here gives one result everywhere: MySQL would round, and MariaDB would cut.
        let length = match ty {
            ColumnType::Date => 10,
            ColumnType::DateTime(0) | ColumnType::Timestamp(0) => 19,
            ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) => {
                20 + usize::from(*digits)
            }
            _ => text.len(),
        };
        let is_finer = purpose == Purpose::Compare
            && text.bytes().skip(length).any(|byte| matches!(byte, b'1'..=b'9'));
        if self.is_sqlite() {
            text.truncate(length);
            text.extend(matches!(ty, ColumnType::Timestamp(_)).then_some('Z'));
            // A longer text sorts between the cut value and the next one, and equals neither.
            text.extend(is_finer.then_some('+'));
        } else if !is_finer {
            text.truncate(length);
        }
        Ok(text.into())
    }

    fn time(&self, micros: i64) -> Value {
        if self.is_sqlite() {
            return micros.into();
        }
        let sign = if micros < 0 { "-" } else { "" };
        let (seconds, micros) =
            (micros.unsigned_abs() / 1_000_000, micros.unsigned_abs() % 1_000_000);
        let (hours, minutes, seconds) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
        format!("{sign}{hours:02}:{minutes:02}:{seconds:02}.{micros:06}").into()
    }
}
