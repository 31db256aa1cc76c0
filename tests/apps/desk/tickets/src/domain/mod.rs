//! The tables. Except for the slugs, each row belongs to an organisation.

use chrono::{DateTime, Utc};
use doudou_rt::Table;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Role {
    Owner,
    Agent,
    Customer,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Status {
    Open,
    Pending,
    Closed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Happened {
    Opened,
    Changed,
    Commented,
    Noted,
    Attached,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Priority {
    Low,
    Normal,
    Urgent,
}

#[derive(Debug, Table)]
pub struct Org {
    #[dd(pk, auto, tenant)]
    pub id: u64,
    pub name: String,
    /// The number of the latest ticket.
    #[dd(default = 0)]
    pub last_ticket: u32,
}

/// The name by which a login finds an organisation. On shards, only a shared table keeps it unique.
#[derive(Debug, Table)]
#[dd(shared)]
pub struct Slug {
    #[dd(pk)]
    pub name: String,
    pub org_id: u64,
}

#[derive(Debug, Clone, Table)]
#[dd(unique(name = "member_email", columns(org_id, email), where = "removed_at IS NULL"))]
pub struct Member {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(tenant, references(Org.id))]
    pub org_id: u64,
    pub email: String,
    pub name: String,
    pub role: Role,
    pub password_hash: String,
    #[dd(deleted)]
    pub removed_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Table)]
#[dd(unique(columns(org_id, number)))]
#[dd(index(columns(org_id, updated_at, id)))]
#[dd(fulltext(name = "words", columns(subject, description)))]
pub struct Ticket {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(tenant, references(Org.id))]
    pub org_id: u64,
    /// Counts from 1 in each organisation.
    pub number: u32,
    pub subject: String,
    pub description: String,
    pub status: Status,
    #[dd(default = "'Normal'")]
    pub priority: Priority,
    #[dd(index, references(Member.id))]
    pub requester_id: u64,
    #[dd(references(Member.id))]
    pub assignee_id: Option<u64>,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub updated_at: DateTime<Utc>,
}

#[derive(Debug, Table)]
pub struct Comment {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(tenant, references(Org.id))]
    pub org_id: u64,
    #[dd(index, references(Ticket.id))]
    pub ticket_id: u64,
    #[dd(references(Member.id))]
    pub author_id: u64,
    pub body: String,
    /// Only the staff sees it.
    pub internal: bool,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
}

/// The content is in the database, because replicas share no folder.
#[derive(Debug, Table)]
pub struct Attachment {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(tenant, references(Org.id))]
    pub org_id: u64,
    #[dd(index, references(Ticket.id))]
    pub ticket_id: u64,
    pub name: String,
    pub size: u64,
    pub content: Vec<u8>,
}
