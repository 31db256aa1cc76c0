//! Arithmetic, periods and `toggle` on each pair of a field type and a column type.

use std::cell::Cell;

use bigdecimal::BigDecimal;
use chrono::{Datelike as _, NaiveDate, TimeDelta, Weekday};
use doudou_connect::Zone;
use doudou_db::{Backend, Bound, Column, Db, Error, Filter, Number};
use rust_decimal::Decimal;

use super::model::{Key, number};
use super::operations::Model;
use super::table::{ID, Pair, Row};

thread_local! {
    /// The time zone that the databases of this test declare.
    pub(super) static ZONE: Cell<Option<&'static Zone>> = const { Cell::new(None) };
}

pub(super) async fn check(db: &Db, (at, pair): (usize, &Pair), model: &Model, case: &str) {
    match pair.field.name {
        "u8" | "i32" | "i64" | "u64" => numbers(db, (at, pair), model, 3_i64, case).await,
        "f32" | "f64" => numbers(db, (at, pair), model, 1.5, case).await,
        name if name.ends_with("Decimal") => {
            numbers(db, (at, pair), model, Decimal::new(1125, 3), case).await;
        }
        name if name.contains("Date") => periods(db, (at, pair), model, case).await,
        "bool" if pair.values.len() == 2 => toggle(db, at, case).await,
        _ => {}
    }
}

async fn numbers<V: Number + Copy>(
    db: &Db,
    (at, pair): (usize, &Pair),
    model: &Model,
    factor: V,
    case: &str,
) {
    let column = Column::<Row, Option<V>>::new(at + 1);
    let is_small = |row: &&Row| number(&row.values[at]).is_none_or(|own| own.abs() < 3000);
    let small = || model.values().filter(is_small);
    let query = ID.is_in(small().map(|row| row.id)).select(column - column * factor + factor);
    let found = match db.list(query).await {
        Err(Error::Unsupported(text))
            if db.backend() == Backend::Sqlite && text.contains("exactly") =>
        {
            return assert!(!pair.is_on("decimal int bigint"), "{case}");
        }
        found => found.unwrap_or_else(|error| panic!("{case}: {error}")),
    };
    let factor = number(&factor.into_bound()).unwrap();
    let is_exact = !pair.is_on("float double") && !pair.field.name.starts_with('f');
    assert_eq!(found.len(), small().count(), "{case}");
    for (found, row) in found.into_iter().zip(small()) {
        let expected = number(&row.values[at]).map(|own| &own - &own * &factor + &factor);
        let found = number(&found.into());
        let error = found.as_ref().zip(expected.as_ref()).map(|(one, other)| (one - other).abs());
        let is_close = error.is_some_and(|error| error < BigDecimal::new(1.into(), 5));
        assert!(found == expected || !is_exact && is_close, "{case}: {found:?} for {expected:?}");
    }
}

async fn periods(db: &Db, (at, pair): (usize, &Pair), model: &Model, case: &str) {
    let column = Column::<Row, Option<NaiveDate>>::new(at + 1);
    let found = db.list(Filter::all().select((column.week(), column.month(), column.year()))).await;
    let expected = model.values().map(|row| {
        let Key::Time(time) = pair.key(&row.values[at]) else { return (None, None, None) };
        let zone = ZONE.get().filter(|_| matches!(row.values[at], Bound::Timestamp(_)));
        let offset = zone.map_or(0, |zone| zone.offset_at(time.and_utc().timestamp()));
        let date = (time + TimeDelta::seconds(offset.into())).date();
        (Some(date.week(Weekday::Mon).first_day()), date.with_day(1), date.with_ordinal(1))
    });
    assert_eq!(found.map_err(|error| error.to_string()), Ok(expected.collect()), "{case}");
}

async fn toggle(db: &Db, at: usize, case: &str) {
    let column = Column::<Row, Option<bool>>::new(at + 1);
    let flags = async || db.list(Filter::all().select(column)).await.unwrap();
    for _ in 0..2 {
        let expected: Vec<_> =
            flags().await.into_iter().map(|flag| flag.map(|flag| !flag)).collect();
        db.update_where(ID.gt(0), column.toggle())
            .await
            .unwrap_or_else(|error| panic!("{case}: {error}"));
        assert_eq!(flags().await, expected, "{case}");
    }
}
