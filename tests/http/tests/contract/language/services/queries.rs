use doudou_rt::Result;
use garde::Validate;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Queries {
    async fn get_search(&self, search: Search, other: Option<u8>) -> Result<Search> {
        let _ = other;
        Ok(search)
    }

    async fn get_lists(
        &self,
        plain: Option<Vec<u8>>,
        #[query(separator = ",")] joined: Option<Vec<u8>>,
        #[default([7])] filled: Option<Vec<u8>>,
    ) -> Result<[Option<Vec<u8>>; 3]> {
        Ok([plain, joined, filled])
    }
}

#[derive(Debug, Serialize, Deserialize, Validate)]
#[garde(allow_unvalidated)]
pub struct Search {
    #[serde(flatten)]
    #[garde(dive)]
    pub window: Window,
    pub town: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
#[garde(allow_unvalidated)]
pub struct Window {
    #[serde(flatten)]
    pub filter: Box<Filter>,
    #[serde(rename = "from", alias = "offset")]
    #[garde(range(max = 100))]
    pub skip: u8,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Filter {
    pub zip: Option<String>,
    pub open: Option<bool>,
    pub weight: Option<f32>,
    pub floor: Option<Floor>,
    pub ids: Vec<u64>,
    pub tags: Option<Vec<String>>,
    pub order: Option<Order>,
    pub level: Option<Level>,
    pub since: Option<chrono::DateTime<chrono::FixedOffset>>,
    pub price: Option<rust_decimal::Decimal>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Floor(pub i16);

#[derive(Debug, Serialize, Deserialize)]
pub enum Order {
    Up,
}

#[derive(Debug, serde_repr::Serialize_repr, serde_repr::Deserialize_repr)]
#[repr(u8)]
pub enum Level {
    High = 2,
}
