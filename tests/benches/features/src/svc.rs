//! The measured service. Each method for tenants exists with the handle and with a handwritten filter.

use doudou_rt::db::Db;
use doudou_rt::topics::Topic;
use doudou_rt::{EventStream, Result};

use crate::dao::{plain, ticket};
use crate::domain::Ticket;

pub const UPDATES: Topic<String> = Topic::new("bench.updates");

#[doudou_rt::service]
pub trait Desk {
    #[get("/updates/{org}")]
    async fn watch(
        &self,
        org: i64,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<String>>;

    #[get("/get")]
    async fn show(&self, org: i64, by_hand: bool) -> Result<String>;

    #[get("/list")]
    async fn list(&self, org: i64, by_hand: bool) -> Result<Vec<String>>;

    #[get("/insert")]
    async fn open(&self, org: i64, by_hand: bool) -> Result<i64>;

    #[get("/update")]
    async fn change(&self, org: i64, by_hand: bool) -> Result<u64>;
}

pub struct App(pub Db);

impl Desk for App {
    async fn watch(&self, org: i64, last_event_id: Option<String>) -> Result<EventStream<String>> {
        UPDATES.stream(&self.0, org, last_event_id).await
    }

    async fn show(&self, org: i64, by_hand: bool) -> Result<String> {
        Ok(match by_hand {
            true => self.0.one(plain::ID.eq(1).and(plain::ORG.eq(org))).await?.subject,
            false => self.0.tenant(org).get::<Ticket>(1).await?.subject,
        })
    }

    async fn list(&self, org: i64, by_hand: bool) -> Result<Vec<String>> {
        Ok(match by_hand {
            true => self.0.list(plain::ORG.eq(org).limit(20).select(plain::SUBJECT)).await?,
            false => {
                self.0.tenant(org).list(ticket::all().limit(20).select(ticket::SUBJECT)).await?
            }
        })
    }

    async fn open(&self, org: i64, by_hand: bool) -> Result<i64> {
        let subject = "The printer is on fire".to_owned();
        Ok(match by_hand {
            true => self.0.insert(plain::New { org, subject }).await?.id,
            false => self.0.tenant(org).insert(ticket::New { subject }).await?.id,
        })
    }

    async fn change(&self, org: i64, by_hand: bool) -> Result<u64> {
        Ok(match by_hand {
            true => {
                let own = plain::ID.eq(1).and(plain::ORG.eq(org));
                self.0.update_where(own, plain::SUBJECT.set("Solved")).await?
            }
            false => {
                let db = self.0.tenant(org);
                db.update_where(ticket::ID.eq(1), ticket::SUBJECT.set("Solved")).await?
            }
        })
    }
}
