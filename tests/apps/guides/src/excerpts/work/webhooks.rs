//! Excerpts from the page on webhooks.

use doudou_rt::{Error, Result, Server, Service, client::Client, db::Db, jobs::Attempt};
use hmac::{Hmac, KeyInit, Mac};

use crate::webhooks::{Customers, WebhooksWorker};

fn start(server: Server<impl Service>, db: &Db, secret: Vec<u8>) -> Result<()> {
    let endpoint = Client::new("https://customer.example/hook")?;
    let customers = Customers([(7, (endpoint, secret))].into());
    let server = server.jobs(WebhooksWorker::new(customers), db.clone());
    Ok(())
}

#[doudou_rt::jobs(name = "excerpts")]
trait Deliveries {
    #[job(timeout = "15s", concurrency = 100, attempts = 100, per_key = 5, on_failure = "disable")]
    async fn deliver(&self, customer: u64, event: String, attempt: Attempt) -> Result<()>;

    async fn disable(&self, customer: u64) -> Result<()>;
}

fn verify(secret: &[u8], id: &str, time: u64) -> Result<()> {
    let (body, signature) = (Vec::<u8>::new(), Vec::<u8>::new());
    let mut mac = Hmac::<sha2::Sha256>::new_from_slice(secret)?;
    mac.update(format!("{id}.{time}.").as_bytes());
    mac.update(&body);
    mac.verify_slice(&signature).map_err(|_| Error::forbidden("the signature is wrong"))?;
    Ok(())
}
