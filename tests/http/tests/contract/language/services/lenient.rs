//! `#[lenient]` in every kind of type. Each method returns what it received.

use std::collections::BTreeMap;

use chrono::{DateTime, FixedOffset, NaiveDate, NaiveDateTime, NaiveTime};
use doudou_rt::{Maybe, Result, Upload};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[doudou_rt::service]
#[lenient]
pub trait Lenient {
    async fn post_body(&self, body: Pet) -> Result<Value> {
        Ok(json!(body))
    }

    async fn post_beside(&self, #[query] page: Option<u8>, body: Option<Pet>) -> Result<Value> {
        Ok(json!(body.filter(|_| page.is_none())))
    }

    async fn post_part(&self, body: Pet, photo: Option<Upload>) -> Result<Value> {
        Ok(json!(photo.is_none().then_some(body)))
    }

    async fn post_wide(&self, #[body] body: Vec<u128>) -> Result<String> {
        Ok(format!("{body:?}"))
    }

    async fn post_times(&self, body: Times) -> Result<Value> {
        Ok(json!(body))
    }

    async fn post_tree(&self, body: Tree) -> Result<Value> {
        Ok(json!(body))
    }
}

#[derive(Debug, Serialize, Deserialize, doudou_rt::Schema)]
pub struct Pet {
    pub id: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub owner: Maybe<i64>,
    #[serde(flatten)]
    pub more: More,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub extra: BTreeMap<String, Value>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct More {
    #[serde(default, skip_serializing_if = "Vec::is_empty", rename = "événements")]
    pub events: Vec<Event>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub days: Vec<NaiveDate>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Event {
    Visit { day: NaiveDate, paid: bool, doses: BTreeMap<String, f64>, cost: Cost, vet: Vet },
    Twins { url: Option<u8>, URL: Option<u8>, ids: Option<BTreeMap<uuid::Uuid, u8>> },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "t", content = "c")]
pub enum Cost {
    Due(Amount),
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Amount {
    #[serde(rename = "cents")]
    Cents(i32),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Vet {
    Known { number: u8 },
    Other { town: Option<String> },
    Flag(bool),
    Name(String),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Tree {
    Leaf(u8),
    Left { next: Box<Tree> },
    Right { next: Option<Box<Tree>> },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Times {
    pub at: Option<DateTime<FixedOffset>>,
    pub local: Option<NaiveDateTime>,
    pub day: Option<NaiveDate>,
    pub clock: Option<NaiveTime>,
    pub either: Option<DayOrTime>,
    pub flag: Option<bool>,
    pub key: Option<uuid::Uuid>,
    pub note: Option<String>,
    #[serde(default)]
    pub count: u8,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum DayOrTime {
    Day(NaiveDate),
    Time(DateTime<FixedOffset>),
    Numbers(Vec<u16>),
}
