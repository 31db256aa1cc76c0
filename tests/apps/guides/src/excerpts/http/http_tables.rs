//! The tables of `from-axum.md` and `moving-an-api.md`.

use doudou_rt::Table;

#[derive(Debug, serde::Serialize, serde::Deserialize, Table)]
pub struct Note {
    #[dd(pk, auto)]
    pub id: i64,
    pub book: i64,
    pub author: String,
    pub text: String,
}

#[derive(Debug, Table)]
pub struct Types {
    #[dd(pk, auto)]
    pub id: u32,
    pub name: Option<String>,
}
