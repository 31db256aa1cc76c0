//! `#[lenient]` in each place of a text. Each method returns what it received.

use chrono::{DateTime, FixedOffset, NaiveDate, NaiveDateTime};
use doudou_rt::{Result, Upload};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};

pub type Time = DateTime<FixedOffset>;

#[doudou_rt::service]
#[lenient]
pub trait Texts {
    #[post("/parameters")]
    async fn parameters(
        &self,
        #[form] flag: Option<bool>,
        #[form] at: Option<Time>,
        #[form] local: Option<NaiveDateTime>,
        #[form] day: Option<NaiveDate>,
        #[form] ids: Vec<i64>,
        #[form] ratio: Option<f32>,
        #[form] tags: Vec<String>,
    ) -> Result<Value> {
        Ok(json!(Values { flag, at, local, day, ids, ratio, tags }))
    }

    #[post("/parts")]
    async fn parts(
        &self,
        flag: Option<bool>,
        at: Option<Time>,
        local: Option<NaiveDateTime>,
        day: Option<NaiveDate>,
        ids: Vec<i64>,
        ratio: Option<f32>,
        tags: Vec<String>,
        file: Option<Upload>,
    ) -> Result<Value> {
        Ok(json!(file.is_none().then_some(Values { flag, at, local, day, ids, ratio, tags })))
    }

    #[post("/struct")]
    async fn fields(&self, #[query] values: Values) -> Result<Value> {
        Ok(json!(values))
    }

    #[post("/body")]
    async fn body(
        &self,
        #[body(media_type = ["application/json", "application/x-www-form-urlencoded"])]
        values: Values,
    ) -> Result<Value> {
        Ok(json!(values))
    }

    #[post("/custom")]
    async fn custom(&self, #[query] custom: Custom) -> Result<Value> {
        Ok(json!(custom.flag))
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Values {
    pub flag: Option<bool>,
    pub at: Option<Time>,
    pub local: Option<NaiveDateTime>,
    pub day: Option<NaiveDate>,
    #[serde(default)]
    pub ids: Vec<i64>,
    pub ratio: Option<f32>,
    #[serde(default)]
    pub tags: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize, doudou_rt::Schema)]
pub struct Custom {
    #[serde(deserialize_with = "is_one")]
    #[schema(as = "bool")]
    pub flag: bool,
}

fn is_one<'de, D: Deserializer<'de>>(from: D) -> std::result::Result<bool, D::Error> {
    Ok(String::deserialize(from)? == "1")
}
