//! Each module of `doudou_rt::jackson`.

use chrono::{DateTime, NaiveDateTime, Utc};
use doudou_rt::{Maybe, Result, jackson};
use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Orders {
    /// Returns the order.
    async fn post_order(&self, order: Order) -> Result<Order> {
        Ok(order)
    }

    /// Returns the price.
    async fn get_price(&self, #[query] filter: Filter) -> Result<Decimal> {
        Ok(filter.price)
    }

    /// Returns a bill, in which serde buffers the decimals.
    async fn get_bill(&self) -> Result<Bill> {
        Ok(Bill::Paid { amount: Decimal::ONE })
    }

    /// Returns the weight.
    async fn post_parcel(&self, parcel: Parcel) -> Result<Option<f64>> {
        Ok(parcel.weight)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Order {
    #[serde(with = "doudou_rt::jackson::long_as_string")]
    pub id: i64,
    #[serde(with = "jackson::long_as_string")]
    pub items: Option<Vec<u64>>,
    #[serde(with = "jackson::long_as_string", skip_serializing_if = "Maybe::is_absent")]
    pub owner: Maybe<i64>,
    #[serde(with = "jackson::decimal")]
    pub price: Option<Decimal>,
    #[serde(with = "jackson::datetime")]
    pub created: Option<NaiveDateTime>,
    #[serde(with = "jackson::datetime")]
    pub paid: Option<DateTime<Utc>>,
    #[serde(with = "jackson::iso_utc")]
    pub sent: Option<NaiveDateTime>,
    #[serde(with = "jackson::timestamp")]
    pub born: Option<NaiveDateTime>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Filter {
    #[serde(with = "jackson::decimal")]
    pub price: Decimal,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "state")]
pub enum Bill {
    Paid { amount: Decimal },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Parcel {
    pub weight: Option<f64>,
}
