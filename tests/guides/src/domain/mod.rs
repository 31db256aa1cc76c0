mod account;

pub use account::Account;

#[derive(Debug, serde::Serialize, serde::Deserialize, doudou_rt::Table)]
pub struct Book {
    #[dd(pk, auto)]
    pub id: u64,
    pub title: String,
    pub price: u32,
}
