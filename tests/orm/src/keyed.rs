//! Tables with each kind of key, and with each kind of time.

use chrono::{DateTime, NaiveDate, NaiveDateTime, TimeDelta, Utc};
use doudou_rt::Table;
use uuid::Uuid;

#[derive(Debug, Table)]
#[dd(unique(columns(site, slug)), unique(columns("site", "token")))]
pub struct Page {
    #[dd(pk(across_tenants))]
    pub id: u64,
    #[dd(tenant, collation = "utf8mb4_bin")]
    pub site: String,
    pub slug: String,
    pub token: Uuid,
    pub version: u32,
    /// The column can hold a value that the field can't read.
    #[dd(type = "int")]
    pub level: u8,
    #[dd(deleted)]
    pub gone: bool,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(shared)]
pub struct Visit {
    #[dd(pk)]
    pub id: u32,
    #[dd(index, type = "datetime(6)")]
    pub began: NaiveDateTime,
    pub day: Option<NaiveDate>,
    #[dd(type = "timestamp(3)")]
    pub stamped: Option<DateTime<Utc>>,
    #[dd(type = "time(6)")]
    pub length: TimeDelta,
    pub remark: Option<String>,
    #[dd(index, references(Visit.id))]
    pub parent_id: Option<u32>,
    pub a_name_as_long_as_the_server_allows_which_is_sixty_four_letters_: Option<NaiveDate>,
}

/// Its unique columns accept values that their indexes can't hold.
#[derive(Debug, Table)]
#[dd(shared, unique(columns(link(8))))]
pub struct Member {
    #[dd(pk, type = "bigint")]
    pub id: String,
    #[dd(unique, type = "varchar(11)")]
    pub phone: String,
    pub link: String,
    #[dd(unique, type = "date")]
    pub born: String,
    #[dd(unique, charset = "latin1")]
    pub code: String,
    #[dd(unique)]
    pub nap: TimeDelta,
}

#[derive(Debug, Table)]
#[dd(shared)]
pub struct Photo {
    #[dd(pk)]
    pub id: u32,
    #[dd(references(Visit.id))]
    pub visit_id: u32,
    #[dd(index)]
    pub stars: u32,
    pub details: serde_json::Value,
}

/// One of its parents has a text for a key, and a part of its own key has an index.
#[derive(Debug, Table)]
#[dd(shared)]
pub struct Answer {
    #[dd(pk)]
    pub form: u32,
    #[dd(pk, references(Visit.id))]
    pub visit_id: u32,
    #[dd(references(Member.phone), type = "varchar(11)")]
    pub phone: Option<String>,
    #[dd(type = "varchar(10000)")]
    pub text: String,
    #[dd(type = "year")]
    pub given: String,
}
