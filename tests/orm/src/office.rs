//! A service with tenants.

use std::time::Duration;

use doudou_rt::db::Db;
use doudou_rt::topics::Topic;
use doudou_rt::{Context, EventStream, Result};

use super::after::Account;
use super::dao::ticket;

doudou_rt::include_service!(pub mod api, "office");

pub const NEWS: Topic<String> = Topic::new("office.news");

#[doudou_rt::service]
#[security(none)]
pub trait Office {
    #[post("/orgs/{org}/tickets")]
    #[idempotency_key]
    async fn open(&self, org: i64, text: String) -> Result<String>;

    /// Streams the news of the caller's tenant, without a maximum age.
    #[security(api_key(header = "X-Api-Key"))]
    async fn get_news(
        &self,
        call: Context<Account>,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<String>>;

    /// Streams the news of the tenant in the path to one of its accounts.
    #[get("/orgs/{org}/news")]
    async fn watch(
        &self,
        org: i64,
        member: i64,
        millis: u64,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<String>>;
}

pub struct App(pub Db);

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.0
    }
}

impl Office for App {
    async fn open(&self, org: i64, text: String) -> Result<String> {
        Ok(self.0.tenant(org).insert(ticket::New { text }).await?.text)
    }

    async fn get_news(
        &self,
        call: Context<Account>,
        after: Option<String>,
    ) -> Result<EventStream<String>> {
        let news = NEWS.stream(&self.0.tenant(call.principal().org_id), "all", after).await?;
        Ok(news.with_max_age(Duration::MAX))
    }

    async fn watch(
        &self,
        org: i64,
        member: i64,
        millis: u64,
        after: Option<String>,
    ) -> Result<EventStream<String>> {
        let db = self.0.tenant(org);
        db.get::<Account>(member).await?;
        let news = NEWS.stream(&db, "all", after).await?;
        Ok(if millis == 0 { news } else { news.with_max_age(Duration::from_millis(millis)) })
    }
}
