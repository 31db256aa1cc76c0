//! The tables of all loads but "articles", and those of the tenants.

use chrono::{DateTime, Utc};
use doudou_rt::Table;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, Table)]
#[serde(rename_all = "camelCase")]
pub struct Book {
    #[dd(pk, auto)]
    pub id: i64,
    pub title: String,
    pub price: i32,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
    #[dd(default = "CURRENT_TIMESTAMP", on_update = "CURRENT_TIMESTAMP")]
    pub updated_at: DateTime<Utc>,
}

#[derive(Debug, Serialize, Deserialize, Table)]
#[dd(shared)]
pub struct Customer {
    #[dd(pk, auto)]
    pub id: i64,
    pub name: String,
}

#[derive(Debug, Serialize, Deserialize, Table)]
#[serde(rename_all = "camelCase")]
#[dd(shared)]
pub struct Purchase {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(index, references(Customer.id))]
    pub customer_id: i64,
    pub total: i32,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
}

#[derive(Debug, Serialize, Deserialize, Table)]
#[serde(rename_all = "camelCase")]
#[dd(shared)]
pub struct Line {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(index, references(Purchase.id))]
    pub purchase_id: i64,
    pub product: String,
    pub quantity: i32,
}

#[derive(Debug, Table)]
pub struct Ticket {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant, index)]
    pub org: i64,
    pub subject: String,
}

/// The same columns, without the attribute.
#[derive(Debug, Table)]
#[dd(shared)]
pub struct Plain {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(index)]
    pub org: i64,
    pub subject: String,
}
