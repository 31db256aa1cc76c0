//! A table whose times mean the same in every zone on PostgreSQL.

use chrono::{DateTime, NaiveDate, Utc};

#[derive(doudou_rt::Table)]
pub struct Signup {
    #[dd(pk, auto)]
    pub id: i64,
    pub birthday: NaiveDate,
    /// A `timestamp` on MySQL, and a `timestamptz` on PostgreSQL.
    #[dd(type = "timestamp")]
    pub at: DateTime<Utc>,
}
