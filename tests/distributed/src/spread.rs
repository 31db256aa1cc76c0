//! Tables with `distribute-tenants = true`.

use doudou_rt::Table;
use doudou_rt::db::Value;

/// The account of a bank, as a tenant.
#[derive(Debug, Table)]
pub struct Account {
    #[dd(pk, tenant)]
    pub id: i32,
    pub balance: i64,
}

#[derive(Debug, Table)]
pub struct Entry {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant, references(Account.id))]
    pub account_id: i32,
    pub name: String,
    pub amount: i64,
}

#[derive(Debug, Table)]
pub struct Plan {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(unique)]
    pub code: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Value)]
pub enum State {
    Open,
    Closed,
}

#[derive(Debug, Table)]
#[dd(unique(columns(org, number)))]
pub struct Ticket {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant)]
    pub org: i64,
    pub number: i32,
    pub score: i32,
    pub state: State,
    #[dd(fulltext)]
    pub title: String,
    #[dd(index, references(Plan.id))]
    pub plan_id: i64,
    #[dd(index, references(Ticket.id))]
    pub twin_id: Option<i64>,
    #[dd(deleted)]
    pub gone: bool,
}

#[derive(Debug, Table)]
#[dd(unique(
    name = "a_name_that_is_too_long_for_the_number_of_a_shard_at_its_end",
    columns(ticket_id, text)
))]
pub struct Comment {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant)]
    pub org: i64,
    // doudou: keep
    #[dd(references(Ticket.id, on_delete = "cascade"))]
    pub ticket_id: i64,
    pub text: String,
    #[dd(type = "timestamptz", on_update = "CURRENT_TIMESTAMP")]
    pub edited_at: Option<chrono::DateTime<chrono::Utc>>,
}

#[derive(Debug, Table)]
pub struct Offer {
    #[dd(tenant)]
    pub org: i64,
    // doudou: keep
    #[dd(pk, references(Ticket.id, on_delete = "cascade"))]
    pub ticket_id: i64,
    #[dd(pk, references(Plan.id))]
    pub plan_id: i64,
}

#[derive(Debug, Table)]
#[dd(shared, unique(columns(org, email)))]
pub struct Address {
    #[dd(pk)]
    pub email: String,
    pub org: i64,
}

#[derive(Debug, Table)]
#[dd(unique(columns(org, email)))]
#[dd(foreign_key(columns(org, email), references(Address(org, email))))]
pub struct Member {
    #[dd(pk(across_tenants))]
    pub id: uuid::Uuid,
    #[dd(tenant)]
    pub org: i64,
    pub email: String,
}
