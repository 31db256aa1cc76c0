//! A table that another program fills with local times.

use chrono::{DateTime, NaiveDateTime, Utc};

#[derive(Debug, Clone, PartialEq, doudou_rt::Table)]
pub struct Visit {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(type = "datetime(6)", unique)]
    pub local: DateTime<Utc>,
    /// A `timestamp` on MySQL, and a `timestamptz` on PostgreSQL.
    #[dd(type = "timestamp")]
    pub instant: Option<DateTime<Utc>>,
    #[dd(type = "varchar(40)")]
    pub written: Option<DateTime<Utc>>,
    #[dd(type = "datetime", default = "CURRENT_TIMESTAMP")]
    pub created_at: NaiveDateTime,
    #[dd(type = "timestamp", default = "CURRENT_TIMESTAMP", on_update = "CURRENT_TIMESTAMP")]
    pub updated_at: DateTime<Utc>,
    #[dd(type = "datetime", deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}
