//! A service whose tools all need credentials.

use bookshop::dao;
use bookshop::orders::Customer;
use doudou_rt::db::Db;
use doudou_rt::{Context, Result};

#[doudou_rt::service]
#[security(api_key(query = "key") | bearer)]
pub trait Vault {
    /// Needs a role and a scope.
    #[tool]
    #[post("/refunds/{id}")]
    #[roles("STAFF")]
    #[scopes("orders:write")]
    async fn refund(&self, id: u64) -> Result<u64>;

    /// Returns the caller's name.
    #[tool]
    #[scopes("orders:read")]
    async fn get_name(&self, context: Context<Customer>, title: Option<String>) -> Result<String>;

    /// Counts the rows of the caller's tenant, which is the length of the caller's name.
    #[tool]
    // doudou: keep
    async fn get_tickets(&self, context: Context<Customer>) -> Result<u64>;
}

pub struct App(pub Db);

pub async fn app() -> App {
    App(Db::test(dao::TABLES).await)
}

impl Vault for App {
    async fn get_tickets(&self, context: Context<Customer>) -> Result<u64> {
        Ok(self.0.tenant(context.principal().sub.len() as u64).count(dao::ticket::all()).await?)
    }

    async fn refund(&self, id: u64) -> Result<u64> {
        Ok(id)
    }

    async fn get_name(&self, context: Context<Customer>, title: Option<String>) -> Result<String> {
        Ok(title.unwrap_or_default() + &context.principal().sub)
    }
}
