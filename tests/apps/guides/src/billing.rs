use doudou_rt::{Result, Service, db::Db};

use crate::dao::invoice;
use crate::domain::Invoice;

doudou_rt::include_service!(pub mod api, "billing");

#[doudou_rt::service]
pub trait Billing {
    #[post("/invoices")]
    #[idempotency_key]
    async fn charge(&self, #[query] purchase: u64, #[query] cents: u32) -> Result<Invoice>;

    async fn get_invoices(&self) -> Result<Vec<Invoice>>;
}

struct App {
    db: Db,
}

// Names the database that records the keys.
impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.db
    }
}

impl Billing for App {
    async fn charge(&self, purchase: u64, cents: u32) -> Result<Invoice> {
        Ok(self.db.insert(invoice::New { purchase, cents }).await?)
    }

    async fn get_invoices(&self) -> Result<Vec<Invoice>> {
        Ok(self.db.list(invoice::all()).await?)
    }
}

pub fn server(db: Db) -> impl Service {
    api::BillingServer::new(App { db })
}
