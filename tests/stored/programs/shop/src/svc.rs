use doudou_rt::{Result, db::Db, jobs::Attempt};
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
pub struct Parcel {
    pub to: String,
    pub items: Vec<u32>,
    pub note: Option<String>,
}

#[doudou_rt::service]
#[security(bearer)]
pub trait Shop {
    #[post("/orders/{order}/payments")]
    #[idempotency_key]
    async fn pay(
        &self,
        order: u32,
        #[query] cents: u32,
        #[header("x-till")] till: String,
        #[body] parcel: Parcel,
    ) -> Result<String>;

    /// It has no key, so a second delivery would show.
    #[post("/depots/{depot}/parcels")]
    async fn ship(
        &self,
        depot: String,
        #[query] via: Vec<String>,
        #[header("x-till")] till: String,
        #[body] parcel: Parcel,
    ) -> Result<()>;
}

#[doudou_rt::jobs]
pub trait Chores {
    async fn pack(&self, order_id: u64, parcel: Parcel) -> Result<()>;

    async fn restock(&self, db: Db, book_id: u64) -> Result<()>;

    async fn remind(&self, text: String) -> Result<()>;

    async fn mail(&self, to: String) -> Result<()>;

    #[schedule("0 3 29 2 *", zone = "Europe/Berlin")]
    async fn leap_day(&self, attempt: Attempt) -> Result<()>;
}
