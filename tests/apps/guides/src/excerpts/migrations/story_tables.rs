//! The tables of `reference/tables.md`, `reference/doudou-ddl.md` and `reference/introspection.md`.

use chrono::{DateTime, Utc};
use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Story {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique, type = "varchar(100)")]
    pub title: String,
    pub summary: Option<String>,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
    #[dd(default = "CURRENT_TIMESTAMP", on_update = "CURRENT_TIMESTAMP")]
    pub updated_at: DateTime<Utc>,
}

#[derive(Table)]
pub struct Subscriber {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique(where = "deleted_at IS NULL"))]
    pub email: String,
    #[dd(deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}

#[derive(Table)]
pub struct Voucher {
    #[dd(unique, collation = "utf8mb4_bin")]
    pub code: String,
    #[dd(default = 1)]
    pub copies: i32,
}

#[derive(Table)]
pub struct OrderItems {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(type = "longtext")]
    pub product: String,
    #[dd(type = "longtext")]
    pub note: Option<String>,
}
