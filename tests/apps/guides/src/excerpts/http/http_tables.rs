//! The tables of `from-axum.md`, `moving-an-api.md` and `replacing-a-service.md`.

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

#[derive(Debug, Table)]
pub struct AdminToken {
    #[dd(pk)]
    pub admin_id: i64,
    pub token: String,
    pub expires: chrono::DateTime<chrono::Utc>,
}

#[derive(Debug, Table)]
pub struct ShopperToken {
    #[dd(pk)]
    pub shopper_id: i64,
    pub token: String,
    pub expires: chrono::DateTime<chrono::Utc>,
}
