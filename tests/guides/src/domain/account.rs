use chrono::{DateTime, Utc};
use doudou_rt::Table;

#[derive(Table)]
pub struct Account {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique)]
    pub name: String,
    pub password_hash: String,
    #[dd(default = false)]
    pub is_admin: bool,
}

#[derive(Table)]
pub struct Session {
    /// The SHA-256 digest of the token.
    #[dd(pk, type = "binary(32)")]
    pub digest: Vec<u8>,
    #[dd(references(Account.id, on_delete = "cascade"))]
    pub account_id: u64,
    pub expires_at: DateTime<Utc>,
}
