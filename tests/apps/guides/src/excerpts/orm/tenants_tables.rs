//! The tables that get tenants in `guides/tenants.md`.

use doudou_rt::Table;

#[derive(Table)]
pub struct Org {
    #[dd(pk, auto, tenant)]
    pub id: u64,
    #[dd(fill = "'Acme'")] // the name of the first organisation
    pub name: String,
}

#[derive(Table)]
#[dd(unique(columns(org_id, number)))] // was `unique` on `number`
pub struct Ticket {
    #[dd(pk, auto)]
    pub id: u64,
    pub number: u32,
    #[dd(tenant, fill = "1", references(Org.id))]
    pub org_id: u64,
}

#[derive(Table)]
pub struct Comment {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(references(Ticket.id))]
    pub ticket_id: u64,
    #[dd(tenant, fill = "(SELECT t.org_id FROM ticket t WHERE t.id = ticket_id)")]
    pub org_id: u64,
}
