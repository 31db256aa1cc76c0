#[derive(Debug, serde::Serialize, serde::Deserialize, doudou_rt::Table)]
pub struct Ticket {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(tenant, index)]
    pub org_id: u64,
    pub subject: String,
}
