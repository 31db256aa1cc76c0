use doudou_rt::Table;

#[derive(Table)]
pub struct Purchase {
    #[dd(pk, auto)]
    pub id: u64,
    pub title: String,
}

#[derive(Debug, serde::Serialize, serde::Deserialize, Table)]
pub struct Invoice {
    #[dd(pk, auto)]
    pub id: u64,
    pub purchase: u64,
    pub cents: u32,
}
