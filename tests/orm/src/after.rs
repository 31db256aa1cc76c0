//! The tables of `before` with tenants. A child stands before its parent.

use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Org {
    #[dd(pk, auto, tenant)]
    pub id: i64,
    #[dd(fill = "'First'")]
    pub name: String,
    #[dd(references(Account.id))]
    pub owner_id: Option<i64>,
}

#[derive(Debug, Table)]
pub struct Comment {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(references(Ticket.id))]
    pub ticket_id: i64,
    #[dd(references(Comment.id))]
    pub reply_to: Option<i64>,
    pub text: String,
    #[dd(tenant, fill = "(SELECT t.org_id FROM ticket t WHERE t.id = ticket_id)")]
    pub org_id: i64,
}

#[derive(Debug, Table)]
#[dd(index(columns(org_id, text)))]
#[dd(foreign_key(columns(org_id, label), references(Label(org_id, text))))]
pub struct Ticket {
    #[dd(pk, auto)]
    pub id: i64,
    pub label: Option<String>,
    pub text: String,
    #[dd(tenant, fill = "1", references(Org.id))]
    pub org_id: i64,
}

#[derive(Debug, Table)]
pub struct Label {
    #[dd(pk, tenant, fill = "1", references(Org.id))]
    pub org_id: i64,
    #[dd(pk)]
    pub text: String,
}

#[derive(Debug, Table)]
#[dd(unique(name = "login", columns(org_id, name)))]
pub struct Account {
    #[dd(pk, auto)]
    pub id: i64,
    pub name: String,
    pub hash: String,
    #[dd(deleted, default = false)]
    pub is_gone: bool,
    #[dd(tenant, fill = "1", references(Org.id))]
    pub org_id: i64,
}

/// A new table without a primary key.
#[derive(Debug, Table)]
pub struct Visit {
    #[dd(tenant)]
    pub org_id: i64,
    #[dd(references(Ticket.id, on_delete = "cascade", across_tenants))]
    pub ticket_id: i64,
    pub pages: Vec<String>,
    pub icon: Vec<u8>,
}
