//! A service whose accounts are the rows of a sharded table.

use std::time::Duration;

use doudou_rt::logins::Sessions;
use doudou_rt::{Context, Result};

use crate::spread::Ticket;

doudou_rt::include_service!(pub mod api, "portal");

#[doudou_rt::service]
#[security(bearer | api_key(header = "X-Api-Key"))]
pub trait Portal {
    /// Returns the caller's tenant.
    async fn get_org(&self, call: Context<Ticket>) -> Result<i64>;

    /// Creates a key and redeems a link. Returns the link's tenant and the number of keys.
    async fn post_key(&self, call: Context<Ticket>) -> Result<String>;
}

pub struct App(pub Sessions<Ticket>);

impl Portal for App {
    async fn get_org(&self, call: Context<Ticket>) -> Result<i64> {
        Ok(call.principal().org)
    }

    async fn post_key(&self, call: Context<Ticket>) -> Result<String> {
        let id = call.principal().id;
        self.0.create_key(id, "script", &[], Duration::MAX).await?;
        let link = self.0.single_use(id, "reset", Duration::MAX).await?;
        let org = self.0.redeem(&link, "reset").await?.org;
        let keys = self.0.keys(id).await?.len();
        Ok(format!("{org} {keys}"))
    }
}
