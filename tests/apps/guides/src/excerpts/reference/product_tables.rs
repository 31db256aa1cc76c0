//! The tables that `reference/column-types.md`, `reference/databases.md` and
//! `guides/search.md` show.

use chrono::{DateTime, Utc};
use doudou_rt::Table;

#[derive(Table)]
#[dd(fulltext(name = "words", columns(title, body), parser = "ngram"))]
pub struct Book {
    #[dd(pk)]
    pub id: i32,
    pub title: String,
    #[dd(type = "text")]
    pub body: String,
}

#[derive(Table)]
pub struct Product {
    #[dd(pk, auto)]
    pub id: u64,
    pub name: String,
    #[dd(type = "text")]
    pub description: Option<String>,
    pub details: serde_json::Value,
    pub in_stock: bool,
    pub added_at: DateTime<Utc>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
#[repr(i32)]
pub enum Level {
    Low = 1,
    High = 2,
}

#[derive(Table)]
pub struct Essay {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(fulltext)]
    pub title: String,
}

#[derive(Table)]
pub struct Voucher {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique, type = "varbinary(64)")]
    pub code: String,
}
