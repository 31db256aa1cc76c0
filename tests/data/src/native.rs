//! Tables that only PostgreSQL can hold.

use chrono::{DateTime, TimeDelta, Utc};
use doudou_ddl::Table;

/// Types that are read through their text. The test creates the domains `code` and `amount`.
#[derive(Debug, Clone, Default, PartialEq, Table)]
#[dd(schema = "Other Place", name = "Thing")]
pub struct Thing {
    #[dd(pk, auto = "always", name = "Id")]
    pub id: i32,
    #[dd(type = "code")]
    pub code: String,
    #[dd(type = "amount")]
    pub amount: i64,
    #[dd(type = "int4range")]
    pub span: Option<String>,
    #[dd(type = "tsvector", fulltext)]
    pub words: Option<String>,
    #[dd(type = "bit(3)")]
    pub bits: Option<String>,
    #[dd(type = "interval")]
    pub term: Option<String>,
    #[dd(type = "macaddr[]")]
    pub cards: Vec<String>,
    #[dd(type = "float8[]")]
    pub grid: Vec<Vec<f64>>,
    pub pause: Option<TimeDelta>,
    pub until: Option<DateTime<Utc>>,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(unique(name = "live_email", columns(email), where = "NOT closed"))]
pub struct Account {
    #[dd(pk, auto = "serial")]
    pub id: i32,
    pub email: String,
    pub closed: bool,
    #[dd(references(Thing.id, deferred))]
    pub thing_id: Option<i32>,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(partition_by = "LIST (region)", pk(region, number))]
pub struct Ticket {
    pub region: String,
    pub number: i32,
    pub note: Option<String>,
}

#[derive(Debug, Table)]
#[dd(partition_of(Ticket, values = "DEFAULT"))]
pub struct OtherTicket {}
