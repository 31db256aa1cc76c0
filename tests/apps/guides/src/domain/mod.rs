mod account;
mod sale;
mod ticket;

pub use account::Account;
pub use sale::{Invoice, Purchase};
pub use ticket::Ticket;

#[derive(Debug, serde::Serialize, serde::Deserialize, doudou_rt::Table)]
pub struct Book {
    #[dd(pk, auto)]
    pub id: u64,
    pub title: String,
    pub price: u32,
}
