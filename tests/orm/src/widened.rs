//! The narrow table `sale` of the shared fixtures, with the types of `wide-columns = true`.

use chrono::{DateTime, Utc};
use rust_decimal::Decimal;

#[derive(Debug, doudou_rt::Table)]
pub struct Sale {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(type = "datetime(6)")]
    pub at: DateTime<Utc>,
    #[dd(type = "decimal(18,4)")]
    pub price: Decimal,
    pub token: uuid::Uuid,
    pub paid: bool,
}
