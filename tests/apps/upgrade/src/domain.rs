use chrono::{DateTime, NaiveDateTime, Utc};
use doudou_rt::Table;
use rust_decimal::Decimal;

/// An account without a password, as with single sign-on.
#[derive(Table)]
pub struct Account {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique)]
    pub email: String,
    #[dd(default = 0)]
    pub logins: u32,
}

/// The price and the times state no type, so their columns depend on `wide-columns`.
#[derive(Table)]
pub struct Booking {
    #[dd(pk)]
    pub number: u64,
    pub price: Decimal,
    pub starts_at: DateTime<Utc>,
    pub local: NaiveDateTime,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
}

/// The service may only read and insert these rows.
#[derive(Table)]
pub struct Audit {
    #[dd(pk, auto)]
    pub id: u64,
    pub text: String,
}

/// The trace of a job or an event.
#[derive(Table)]
pub struct Note {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(index)]
    pub text: String,
}
