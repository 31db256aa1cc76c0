use doudou_rt::{Context, EventStream, Result, db::Db, jobs::Attempt};
use serde::{Deserialize, Serialize};

use crate::{domain::Account, form::Form};

#[derive(Debug, Serialize, Deserialize)]
pub struct Change {
    pub org: u64,
    pub text: String,
}

#[doudou_rt::service]
pub trait Desk {
    #[post("/login")]
    #[security(none)]
    async fn log_in(&self, call: Context, name: String, password: String) -> Result<String>;

    #[get("/me")]
    #[security(bearer | api_key(header = "X-Api-Key") | api_key(cookie = "__Host-session"))]
    #[scopes("read")]
    async fn me(&self, call: Context<Account>) -> Result<String>;

    #[get("/orgs/{org}/changes")]
    #[security(none)]
    async fn watch(
        &self,
        org: u64,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<Change>>;

    #[post("/forms")]
    #[security(none)]
    async fn echo(&self, #[body] form: Form) -> Result<Form>;
}

#[doudou_rt::jobs]
pub trait Chores {
    async fn record(&self, db: Db, change: Change) -> Result<()>;

    async fn step(&self, org: u64, number: u32) -> Result<()>;

    #[job(concurrency = 1)]
    async fn rank(&self, text: String) -> Result<()>;

    async fn remind(&self, text: String) -> Result<()>;

    async fn report(&self, attempt: Attempt, org: u64) -> Result<()>;
}
