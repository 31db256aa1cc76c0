//! The table that the programs of tests/tools/zones share with a service.

use chrono::{DateTime, Utc};

#[derive(Debug, doudou_rt::Table)]
pub struct Moment {
    #[dd(pk, auto)]
    pub id: i32,
    #[dd(type = "datetime")]
    pub created: DateTime<Utc>,
    #[dd(type = "timestamp")]
    pub stamped: DateTime<Utc>,
    #[dd(type = "datetime", default = "CURRENT_TIMESTAMP")]
    pub filled: DateTime<Utc>,
    #[dd(type = "timestamp", default = "CURRENT_TIMESTAMP")]
    pub filled_stamp: DateTime<Utc>,
}
