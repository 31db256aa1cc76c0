//! Some references cross tenants, so that only the filters keep the rows apart.

use doudou_ddl::Table;

#[derive(Debug, Table)]
pub struct Plan {
    #[dd(pk)]
    pub code: String,
    #[dd(references(Ticket.id, across_tenants))]
    pub sample_id: Option<i64>,
}

#[derive(Debug, Clone, Table)]
#[dd(unique(columns(org, number)))]
pub struct Ticket {
    #[dd(pk(across_tenants))]
    pub id: i64,
    #[dd(tenant)]
    pub org: i64,
    pub number: i32,
    pub score: i32,
    #[dd(index, references(Ticket.id, across_tenants))]
    pub twin_id: Option<i64>,
    #[dd(deleted)]
    pub gone: bool,
}

#[derive(Debug, Table)]
pub struct Comment {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant)]
    pub org: i64,
    #[dd(index, references(Ticket.id, on_delete = "cascade"))]
    pub ticket_id: i64,
    #[dd(references(Ticket.id, on_delete = "set null"))]
    pub cited_id: Option<i64>,
}

#[derive(Debug, Table)]
pub struct Offer {
    #[dd(pk, tenant)]
    pub org: i64,
    #[dd(pk, references(Plan.code))]
    pub plan: String,
    #[dd(pk, references(Ticket.id, on_delete = "cascade", across_tenants))]
    pub ticket_id: i64,
}

#[derive(Debug, Table)]
pub struct Theme {
    #[dd(pk, tenant, collation = "utf8mb4_bin")]
    pub site: String,
}

#[derive(Debug, Table)]
pub struct Quota {
    #[dd(pk, tenant)]
    pub account: uuid::Uuid,
}
