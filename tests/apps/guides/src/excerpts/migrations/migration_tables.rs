//! The tables that the pages on schema migrations declare.

use serde::{Deserialize, Serialize};

use doudou_rt::Table;

/// Accounts.
#[derive(Debug, Clone, Table)]
pub struct User {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(default = "'jack'", index)]
    pub name: String,
    /// cellphone number
    #[dd(type = "varchar(32)")]
    pub phone: Option<String>,
}

#[derive(Serialize, Deserialize)]
pub struct Address {
    pub city: String,
}

#[derive(Serialize, Deserialize, Table)]
pub struct Customer {
    #[dd(pk, auto)]
    pub id: u64,
    #[sqlx(json)]
    pub address: Address, // derives Serialize and Deserialize
}

#[derive(Debug, Clone, doudou_rt::db::Value)]
pub enum State {
    Open,
    #[dd(rename_from = "Done")]
    Closed,
}

#[derive(Table)]
pub struct Offer {
    #[dd(pk, auto)]
    pub id: u64,
    pub state: State,
    #[dd(fill = "round(price * 100)", down(price = "cents / 100.0"))]
    pub cents: i64,
    #[dd(name = "views64", fill = "views", down(views = "views64"))]
    pub views: i64,
}

#[derive(Table)]
#[dd(unique(columns(expr = "lower(email)"), where = "deleted_at IS NULL"))]
#[dd(index(method = "gin", columns(title ops = "gin_trgm_ops")))]
#[dd(index(columns(author_id, created_at desc nulls_last), include(title)))]
pub struct Post {
    pub author_id: u64,
    pub email: String,
    pub title: String,
    pub created_at: i64,
    pub deleted_at: Option<i64>,
}

#[derive(Table)]
pub struct Booking {
    #[dd(type = "tstzrange")]
    pub during: String,
    #[dd(type = "citext[]")]
    pub aliases: Vec<String>,
}
