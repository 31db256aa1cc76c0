use chrono::{DateTime, NaiveDateTime, Utc};
use doudou_rt::{Context, Result, db::Db};
use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};

use crate::domain::Account;

#[doudou_rt::service]
#[security(none)]
pub trait Shop {
    /// Creates an account and its first session in one transaction, and then a key.
    #[post("/signup")]
    async fn post_sign_up(&self, email: String) -> Result<Credentials>;

    /// Creates an account without any credential.
    async fn post_account(&self, email: String) -> Result<u64>;

    /// Changes an address in a transaction, which also issues a token if `confirms`.
    async fn post_address(&self, id: u64, email: String, confirms: bool) -> Result<()>;

    /// Counts a login and starts a session in one transaction.
    #[post("/login")]
    async fn post_log_in(&self, id: u64) -> Result<String>;

    /// Returns a new refresh token.
    async fn post_renew(&self, token: String) -> Result<String>;

    async fn post_close(&self, id: u64) -> Result<()>;

    #[security(bearer | api_key(header = "X-Api-Key"))]
    async fn get_me(&self, call: Context<Account>) -> Result<u64>;

    /// Inserts a booking in a transaction.
    async fn post_book(
        &self,
        number: u64,
        #[query] price: Decimal,
        starts_at: DateTime<Utc>,
    ) -> Result<Booked>;

    /// Changes the primary key of a booking in a transaction.
    async fn post_renumber(&self, old: u64, new: u64) -> Result<()>;

    async fn get_booking(&self, number: u64) -> Result<Booked>;

    async fn post_audit(&self, text: String) -> Result<u64>;

    /// Admits three calls a day for each user.
    async fn post_report(&self, user: String) -> Result<()>;

    /// Stores a job and publishes an event, each of which writes a note with this text.
    async fn post_order(&self, text: String) -> Result<()>;

    async fn get_notes(&self, text: String) -> Result<u64>;

    /// Returns the name of this instance.
    async fn get_name(&self) -> Result<String>;

    /// Calls `get_name` on an instance that gossip has discovered.
    async fn get_peer(&self) -> Result<String>;
}

#[doudou_rt::jobs]
pub trait Chores {
    async fn note(&self, db: Db, text: String) -> Result<()>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Credentials {
    pub id: u64,
    pub access: String,
    pub refresh: String,
    pub key: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Booked {
    pub price: Decimal,
    pub starts: DateTime<Utc>,
    pub local: NaiveDateTime,
    pub created: DateTime<Utc>,
}
