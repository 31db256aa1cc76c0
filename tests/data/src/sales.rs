use chrono::{DateTime, NaiveDate, NaiveDateTime, Utc};
use doudou_ddl::Table;
use rust_decimal::Decimal;

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Invoice {
    #[dd(pk, tenant)]
    pub org: i64,
    #[dd(pk)]
    pub series: String,
    #[dd(pk)]
    pub number: i32,
    #[dd(deleted)]
    pub gone: bool,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(foreign_key(columns(org, series, number), references(Invoice(org, series, number))))]
pub struct Line {
    #[dd(pk, tenant)]
    pub org: i64,
    #[dd(pk)]
    pub id: i64,
    pub series: String,
    pub number: i32,
    #[dd(type = "decimal(12,2)")]
    pub price: Decimal,
    pub quantity: u8,
    pub returned: Option<i32>,
    pub sold_at: DateTime<Utc>,
    pub checked: Option<bool>,
}

#[derive(Debug, Table)]
#[dd(unique(name = "login", columns(org, expr = "lower(`email`)")))]
pub struct Account {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant)]
    pub org: i64,
    pub email: String,
    pub seen_at: NaiveDateTime,
    pub visits: i32,
}

/// An [`Account`] for a database that indexes no expressions.
#[derive(Debug, Table)]
#[dd(unique(name = "member_login", columns(org, login, day)))]
pub struct Member {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant)]
    pub org: i64,
    #[dd(charset = "latin1")]
    pub email: String,
    pub seen_at: NaiveDateTime,
    #[dd(generated = "seen_at", stored)]
    pub day: Option<NaiveDate>,
    #[dd(generated = "lower(email)", stored)]
    pub login: Option<String>,
    pub visits: i32,
}

#[derive(Debug, Table)]
pub struct Channel {
    #[dd(pk)]
    pub id: i64,
    #[dd(unique)]
    pub code: String,
}

#[derive(Debug, Table)]
#[dd(index(name = "by_id", columns(channel_id, id)), index(name = "by_code", columns(code, id desc)))]
pub struct Message {
    #[dd(pk)]
    pub id: i64,
    #[dd(references(Channel.id))]
    pub channel_id: i64,
    #[dd(references(Channel.code))]
    pub code: String,
}
