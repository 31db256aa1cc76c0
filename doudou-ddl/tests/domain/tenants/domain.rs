#[derive(Table)]
#[dd(unique(columns(org_id, number)))]
pub struct Ticket {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(tenant)]
    pub org_id: u64,
    pub number: u32,
    #[dd(unique(across_tenants))]
    pub public_code: String,
}

#[derive(Table)]
pub struct Comment {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(tenant)]
    pub org_id: u64,
    #[dd(references(Ticket.id))]
    pub ticket_id: u64,
    #[dd(references(Ticket.id, across_tenants))]
    pub cited_id: Option<u64>,
}
