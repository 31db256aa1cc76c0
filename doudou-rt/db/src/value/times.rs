//! [`Value`] for dates, times and durations.

use std::time::Duration;

use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, TimeZone, Utc};

use super::bound::Bound;
use super::cell::Cell;
use super::field::FieldKind;
use super::traits::Value;
use super::types::value;
use crate::error::BoxError;

fn duration(micros: Option<i64>) -> Bound {
    micros.map_or_else(|| Bound::invalid("the duration is too long"), Bound::Time)
}

/// Returns the time since midnight.
fn time_of_day(cell: Cell<'_>) -> Result<Duration, BoxError> {
    let time = Duration::from_cell(cell)?;
    if time < Duration::from_hours(24) {
        Ok(time)
    } else {
        Err("the value is no time of day".into())
    }
}

value!(NaiveDate, Date, |date| Bound::Date(*date), |cell| cell.date_time()?.date());
value!(NaiveDateTime, DateTime, |time| Bound::DateTime(*time), |cell| cell.date_time()?);
// A leap second would exceed the day.
value!(
    NaiveTime,
    Time,
    |time| (*time - Self::MIN).min(TimeDelta::microseconds(86_399_999_999)).to_bound(),
    |cell| Self::MIN + time_of_day(cell)?
);
value!(TimeDelta, Time, |time| duration(time.num_microseconds()), |cell| Self::microseconds(
    i64::from_cell(cell)?
));
value!(
    Duration,
    Time,
    |time| duration(time.as_micros().try_into().ok()),
    |cell| Self::from_micros(u64::from_cell(cell)?)
);

impl<Zone: TimeZone> Value for DateTime<Zone>
where
    Self: From<DateTime<Utc>>,
{
    const KIND: FieldKind = FieldKind::DateTime;

    fn to_bound(&self) -> Bound {
        Bound::Timestamp(self.naive_utc())
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        Ok(cell.instant()?.and_utc().into())
    }
}

#[cfg(feature = "time")]
mod time_crate {
    use time::{Date, Duration, OffsetDateTime, PrimitiveDateTime, Time, UtcDateTime};

    use super::{
        Bound, BoxError, Cell, DateTime, FieldKind, NaiveDateTime, Value, duration, time_of_day,
        value,
    };

    fn bind(time: OffsetDateTime, variant: fn(NaiveDateTime) -> Bound) -> Bound {
        DateTime::from_timestamp(time.unix_timestamp(), time.nanosecond()).map_or_else(
            || Bound::invalid("the date is out of range"),
            |time| variant(time.naive_utc()),
        )
    }

    fn read(time: NaiveDateTime) -> Result<OffsetDateTime, BoxError> {
        let micros = time.and_utc().timestamp_micros();
        Ok(OffsetDateTime::from_unix_timestamp_nanos(i128::from(micros) * 1000)?)
    }

    value!(OffsetDateTime, DateTime, |time| bind(*time, Bound::Timestamp), |cell| read(
        cell.instant()?
    )?);
    value!(UtcDateTime, DateTime, |time| bind((*time).into(), Bound::Timestamp), |cell| read(
        cell.instant()?
    )?
    .into());
    value!(PrimitiveDateTime, DateTime, |time| bind(time.assume_utc(), Bound::DateTime), |cell| {
        read(cell.date_time()?).map(|time| Self::new(time.date(), time.time()))?
    });
    value!(
        Date,
        Date,
        |date| bind(date.midnight().assume_utc(), |time| Bound::Date(time.date())),
        |cell| read(cell.date_time()?)?.date()
    );
    value!(Time, Time, |time| (*time - Self::MIDNIGHT).to_bound(), |cell| Self::MIDNIGHT
        + time_of_day(cell)?);
    value!(Duration, Time, |time| duration(time.whole_microseconds().try_into().ok()), |cell| {
        Self::microseconds(i64::from_cell(cell)?)
    });
}
