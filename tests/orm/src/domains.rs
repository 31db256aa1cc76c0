//! Instants in the types of PostgreSQL that have no zone, or may have none.

use chrono::{DateTime, Utc};

#[derive(Debug, PartialEq, doudou_rt::Table)]
pub struct Stay {
    #[dd(pk)]
    pub id: i64,
    #[dd(type = "timestamp without time zone")]
    pub plain: DateTime<Utc>,
    #[dd(type = "wall")]
    pub wall: DateTime<Utc>,
    #[dd(type = "moment")]
    pub moment: DateTime<Utc>,
}
