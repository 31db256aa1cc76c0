//! A method with an optional login.

use doudou_rt::{Context, Result};

use crate::domain::Account;

#[doudou_rt::service]
pub trait Greeting {
    #[security(none | api_key(cookie = "__Host-session"))]
    async fn get_greeting(&self, call: Context<Option<Account>>) -> Result<String>;
}
