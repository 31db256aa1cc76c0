use doudou_registries::Nacos;
use doudou_rt::client::Client;
use doudou_rt::http::Method;
use doudou_rt::{Error, Result, Service};
use serde::{Deserialize, Serialize};

doudou_rt::include_service!(pub mod api, "offers");

#[derive(Serialize, Deserialize)]
pub struct Offer {
    pub available: u32,
    pub cents: u64,
}

#[doudou_rt::service]
pub trait Offers {
    #[get("/offers/{id}")]
    async fn get_offer(&self, id: u64) -> Result<Offer>;
}

pub struct App {
    prices: Client,
}

impl Offers for App {
    async fn get_offer(&self, id: u64) -> Result<Offer> {
        let request = self.prices.request(Method::GET).literal("/prices/").path("id", &id);
        let cents = request.send::<u64, Error>().await?;
        Ok(Offer { available: 3, cents })
    }
}

pub fn server(nacos: Nacos) -> Result<impl Service> {
    // `prices` is the `spring.application.name` of the Java service.
    let prices = Client::discover("prices", nacos)?;
    Ok(api::OffersServer::new(App { prices }))
}
