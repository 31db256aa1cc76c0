use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, Utc};
use doudou_db::Value;
use doudou_ddl::Table;
use rust_decimal::Decimal;

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Team {
    #[dd(pk, auto)]
    pub id: u32,
    #[dd(unique, type = "varchar(64)")]
    pub name: String,
    #[dd(references(Team.id, on_delete = "set null"))]
    pub parent_id: Option<u32>,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct User {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique, collation = "utf8mb4_bin")]
    pub name: String,
    #[dd(unique)]
    pub email: Option<String>,
    #[dd(default = "'support'")]
    pub dept: Dept,
    #[dd(references(Team.id))]
    pub team_id: Option<u32>,
    pub score: Option<i32>,
    #[dd(embed)]
    pub times: Times,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(skip)]
pub struct Times {
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
    #[dd(on_update = "CURRENT_TIMESTAMP")]
    pub updated_at: Option<DateTime<Utc>>,
    #[dd(deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}

/// The variants are not in alphabetical order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Value)]
#[sqlx(rename_all = "lowercase")]
pub enum Dept {
    Support,
    Engineering,
    Sales,
}

/// A composite key, and names that are keywords of Rust and of SQL.
#[derive(Debug, Clone, PartialEq, Table)]
#[dd(pk(order, user_id))]
pub struct Match {
    #[dd(references(User.id))]
    pub user_id: u64,
    pub order: String,
    #[dd(default = 0)]
    pub r#type: u8,
    #[dd(deleted)]
    pub gone: bool,
}

/// A table without a key and without the prefix.
#[derive(Debug, Clone, PartialEq, Table)]
#[dd(name = "=log")]
pub struct Log {
    #[dd(type = "mediumtext")]
    pub line: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Table)]
pub struct Sample {
    #[dd(pk, auto)]
    pub id: Id,
    pub flag: bool,
    pub small: i8,
    pub big: u64,
    pub single: f32,
    pub double: f64,
    pub letter: Option<char>,
    pub bytes: Vec<u8>,
    #[dd(type = "decimal(18,2)", default = 1.5, check = "price > -100")]
    pub price: Decimal,
    #[dd(type = "decimal(50,10)")]
    pub huge: bigdecimal::BigDecimal,
    pub day: NaiveDate,
    pub clock: NaiveTime,
    #[dd(type = "time(6)", default = "'-01:00:00.5'")]
    pub span: TimeDelta,
    #[dd(type = "datetime(3)", default = "'2020-01-02 03:04:05'")]
    pub moment: NaiveDateTime,
    pub instant: Option<time::OffsetDateTime>,
    pub uuid: uuid::Uuid,
    pub json: serde_json::Value,
    #[sqlx(json)]
    pub tags: Option<Vec<(String, u8)>>,
    pub level: Option<Level>,
    #[sqlx(try_from = "u32")]
    pub size: usize,
    #[dd(generated = "small * 2")]
    pub twice: Option<i32>,
    #[dd(skip)]
    pub cache: u8,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Value)]
#[sqlx(transparent)]
pub struct Id(pub i64);

#[derive(Debug, Clone, Copy, PartialEq)]
#[repr(i16)]
pub enum Level {
    Low = -1,
    High = 7,
}

/// The table of go-doudou's query tests.
#[derive(Debug, Table)]
pub struct Student {
    pub name: String,
    pub school: String,
    pub age: u8,
    pub score: u8,
    pub project_id: u32,
    pub create_at: NaiveDateTime,
    pub delete_at: Option<NaiveDateTime>,
}

/// A key that is less precise than its Rust types.
#[derive(Debug, Clone, PartialEq, Table)]
#[dd(pk(at, amount))]
pub struct Reading {
    pub at: NaiveDateTime,
    pub amount: Decimal,
    #[dd(default = 0.1)]
    pub level: f32,
}

/// A table that some tests create as another tool would.
#[derive(Debug, Clone, PartialEq, Table)]
pub struct Sale {
    #[dd(pk, auto)]
    pub id: i64,
    pub at: DateTime<Utc>,
    pub price: Decimal,
    pub token: uuid::Uuid,
    pub paid: bool,
}

/// Columns that can hold more than their fields can read.
#[derive(Debug, Clone, PartialEq, Table)]
pub struct Narrow {
    #[dd(pk, auto, type = "int")]
    pub id: u8,
    #[dd(type = "int")]
    pub small: Option<u8>,
    #[sqlx(try_from = "u32")]
    #[dd(default = 0)]
    pub digit: u8,
    #[dd(type = "varchar(20)", default = "'nowhere'")]
    pub dept: Dept,
    pub stats: doudou_db::Json<std::collections::HashMap<String, Option<f64>>>,
    pub document: Option<serde_json::Value>,
}

/// Lists, an address and a document. `value` is also a column of SQLite's `json_each`.
#[derive(Debug, Clone, Default, PartialEq, Table)]
pub struct Post {
    #[dd(pk, auto)]
    pub id: i64,
    pub value: Vec<String>,
    pub depts: Vec<Dept>,
    pub scores: Option<Vec<Option<i64>>>,
    pub prices: Vec<Decimal>,
    pub times: Vec<DateTime<Utc>>,
    pub tokens: Vec<uuid::Uuid>,
    pub flags: Vec<bool>,
    pub blobs: Vec<Vec<u8>>,
    pub address: Option<std::net::IpAddr>,
    pub document: Option<serde_json::Value>,
}
