//! A service whose tools all need credentials.

use bookshop::orders::Customer;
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
}

pub struct App;

impl Vault for App {
    async fn refund(&self, id: u64) -> Result<u64> {
        Ok(id)
    }

    async fn get_name(&self, context: Context<Customer>, title: Option<String>) -> Result<String> {
        Ok(title.unwrap_or_default() + &context.principal().sub)
    }
}
