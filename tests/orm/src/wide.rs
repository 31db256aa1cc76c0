//! Times and decimals without a stated type, in a package without a `wide-columns` line.
//!
//! The shared fixtures have narrow tables with the names of all but [`Shift`].

use chrono::{DateTime, NaiveDateTime, NaiveTime, TimeDelta, Utc};
use doudou_rt::Table;
use rust_decimal::Decimal;

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(pk(began, pay))]
pub struct Shift {
    pub began: DateTime<Utc>,
    pub pay: Decimal,
    pub planned: NaiveDateTime,
    pub alarm: NaiveTime,
    pub length: TimeDelta,
    #[dd(default = 0)]
    pub bonus: Decimal,
    #[dd(default = "CURRENT_TIMESTAMP", on_update = "CURRENT_TIMESTAMP")]
    pub updated_at: DateTime<Utc>,
    #[dd(deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Table)]
pub struct Author {
    #[dd(pk, auto)]
    pub id: i64,
    pub name: String,
    pub deleted_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Table)]
pub struct Article {
    #[dd(pk, auto)]
    pub id: i64,
    pub title: String,
    #[dd(references(Author.id))]
    pub author_id: i64,
}

#[derive(Debug, Table)]
pub struct Reading {
    pub at: NaiveDateTime,
    pub amount: Decimal,
}

#[derive(Debug, Table)]
pub struct Sample {
    #[dd(pk, auto)]
    pub id: i64,
    pub clock: NaiveTime,
    /// Its stored type is neither the narrow one nor the wide one.
    pub price: Decimal,
}
