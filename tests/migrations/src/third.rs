//! The tables of a third version.

use doudou_ddl::Table;

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(skip)]
pub struct Base {
    #[dd(pk, auto)]
    pub id: u64,
    pub seed: i64,
    pub stamp: i64,
    pub origin: u8,
    pub writer: u8,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(name = "rename_unique")]
pub struct Again {
    #[dd(embed)]
    pub base: Base,
    #[dd(unique, rename_from = ["email", "mail"])]
    pub address: String,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(name = "rename_optional")]
pub struct Otherwise {
    #[dd(embed)]
    pub base: Base,
    #[dd(rename_from = "note")]
    pub memo: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(name = "rename_widen")]
pub struct Forgetful {
    #[dd(embed)]
    pub base: Base,
    #[dd(rename_from = "copies")]
    pub amount: i64,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(name = "add_filled")]
pub struct Corrected {
    #[dd(embed)]
    pub base: Base,
    pub body: String,
    #[dd(fill = "seed * 3", default = 7, index)]
    pub twice: i64,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(name = "add_unique")]
pub struct Inheriting {
    #[dd(embed)]
    pub base: Base,
    #[dd(unique)]
    pub code: i64,
    pub note: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(name = "last_name", rename_from = ["new_name", "old_name"])]
pub struct Last {
    #[dd(embed)]
    pub base: Base,
    #[dd(unique)]
    pub code: i64,
    pub stock: u32,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(name = "lost_name", rename_from = "unknown_name")]
pub struct Lost {
    #[dd(embed)]
    pub base: Base,
    #[dd(unique)]
    pub code: i64,
    pub stock: u32,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Account {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(unique(where = "closed_at IS NULL"))]
    pub name: String,
    #[dd(deleted, rename_from = "deleted_at")]
    pub closed_at: Option<chrono::NaiveDateTime>,
    pub note: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
#[repr(i16)]
pub enum Grade {
    Low = 1,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(name = "item")]
pub struct Picky {
    #[dd(pk)]
    pub id: i32,
    pub grade: Grade,
    pub sizes: doudou_db::Json<Vec<i32>>,
}
