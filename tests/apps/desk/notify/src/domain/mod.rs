//! The tables.

use chrono::{DateTime, Utc};
use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Webhook {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(tenant, index)]
    pub org_id: u64,
    pub url: String,
    pub secret: String,
}

/// One mail or one call of a webhook. A job that is done leaves no record, so this is the record.
#[derive(Debug, Table)]
#[dd(index(columns(org_id, id)))]
pub struct Delivery {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(tenant)]
    pub org_id: u64,
    pub ticket: u32,
    /// An address or a URL.
    pub target: String,
    pub subject: String,
    pub body: String,
    pub sent_at: Option<DateTime<Utc>>,
}
