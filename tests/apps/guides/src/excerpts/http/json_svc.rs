//! Excerpts of `json-types.md`.

use doudou_rt::Result;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Offers {
    async fn post_offer(&self, offer: Offer) -> Result<Receipt>;

    async fn post_payments(&self, payments: Vec<Payment>) -> Result<()>;

    async fn post_account(&self, account: NewAccount) -> Result<Account>;
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Offer {
    pub price_in_cents: u32,
    pub tags: Vec<String>,
    pub note: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Receipt {
    #[serde(with = "doudou_rt::jackson::long_as_string")]
    pub id: i64,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Payment {
    Cash,
    Card { number: String },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct NewAccount {
    pub name: String,
    pub password: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Account {
    pub id: u64,
    pub name: String,
}
