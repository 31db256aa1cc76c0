//! The tables of `guides/data-layer.md`, and those that `reference/queries.md` adds.

use chrono::{DateTime, Utc};
use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Team {
    #[dd(pk, auto)]
    pub id: u32,
    pub name: String,
}

#[derive(Debug, Table)]
pub struct User {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique)]
    pub name: String,
    pub email: Option<String>,
    #[dd(default = 0)]
    pub points: u32,
    #[dd(references(Team.id))]
    pub team_id: Option<u32>,
    #[dd(deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Table)]
pub struct Post {
    #[dd(pk, auto)]
    pub id: u64,
    pub title: String,
    #[dd(default = 0)]
    pub version: u32,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
    #[dd(default = "CURRENT_TIMESTAMP", on_update = "CURRENT_TIMESTAMP")]
    pub updated_at: DateTime<Utc>,
}
