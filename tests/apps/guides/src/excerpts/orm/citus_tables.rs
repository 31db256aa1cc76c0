//! The tables of `reference/citus.md`.

use doudou_rt::Table;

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
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant)]
    pub org: i64,
    pub email: String,
}
