//! The measured service. Each method exists with the handle and with a handwritten filter.
//!
//! `by_hand` is 1 or 0, because `true` and `false` differ in their cost of parsing.

use doudou_rt::Result;
use doudou_rt::db::Db;

use crate::dao::{plain, ticket};

#[doudou_rt::service]
pub trait Desk {
    #[get("/one")]
    async fn show(&self, org: i64, by_hand: u8) -> Result<String>;

    #[get("/list")]
    async fn list(&self, org: i64, by_hand: u8) -> Result<Vec<String>>;

    #[get("/insert")]
    async fn open(&self, org: i64, by_hand: u8) -> Result<i64>;

    #[get("/update")]
    async fn change(&self, org: i64, by_hand: u8) -> Result<u64>;
}

pub struct App(pub Db);

impl Desk for App {
    async fn show(&self, org: i64, by_hand: u8) -> Result<String> {
        Ok(match by_hand {
            1 => self.0.one(plain::ID.eq(1).and(plain::ORG.eq(org))).await?.subject,
            _ => self.0.tenant(org).one(ticket::ID.eq(1)).await?.subject,
        })
    }

    async fn list(&self, org: i64, by_hand: u8) -> Result<Vec<String>> {
        Ok(match by_hand {
            1 => self.0.list(plain::ORG.eq(org).limit(20).select(plain::SUBJECT)).await?,
            _ => self.0.tenant(org).list(ticket::all().limit(20).select(ticket::SUBJECT)).await?,
        })
    }

    async fn open(&self, org: i64, by_hand: u8) -> Result<i64> {
        let subject = "The printer is on fire".to_owned();
        Ok(match by_hand {
            1 => self.0.insert(plain::New { org, subject }).await?.id,
            _ => self.0.tenant(org).insert(ticket::New { subject }).await?.id,
        })
    }

    async fn change(&self, org: i64, by_hand: u8) -> Result<u64> {
        Ok(match by_hand {
            1 => {
                let own = plain::ID.eq(1).and(plain::ORG.eq(org));
                self.0.update_where(own, plain::SUBJECT.set("Solved")).await?
            }
            _ => {
                let db = self.0.tenant(org);
                db.update_where(ticket::ID.eq(1), ticket::SUBJECT.set("Solved")).await?
            }
        })
    }
}
