//! The measured service.

use doudou_rt::db::Db;
use doudou_rt::topics::Topic;
use doudou_rt::{EventStream, Result};

pub const UPDATES: Topic<String> = Topic::new("bench.updates");

#[doudou_rt::service]
pub trait Desk {
    #[get("/updates/{org}")]
    async fn watch(
        &self,
        org: i64,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<String>>;
}

pub struct App(pub Db);

impl Desk for App {
    async fn watch(&self, org: i64, last_event_id: Option<String>) -> Result<EventStream<String>> {
        UPDATES.stream(&self.0, org, last_event_id).await
    }
}
