//! A service with an envelope, which is also served by gRPC and MCP.

use doudou_rt::Result;

#[doudou_rt::service]
#[envelope(keys(code = "errno", data = "data"), success(code = 0), error_status = 200)]
pub trait Wrapped {
    /// Halves an even number.
    #[tool]
    async fn get_half(&self, #[garde(range(max = 100))] number: u32) -> Result<u32, Refusal>;

    /// Returns the sale.
    async fn post_sale(&self, sale: Sale) -> Result<Sale> {
        Ok(sale)
    }
}

#[derive(serde::Serialize, serde::Deserialize)]
pub struct Sale {
    #[serde(with = "doudou_rt::jackson::long_as_string")]
    pub ids: Vec<i64>,
    #[serde(default, with = "doudou_rt::jackson::decimal")]
    pub price: Option<rust_decimal::Decimal>,
    #[serde(default, with = "doudou_rt::jackson::datetime")]
    pub paid: Option<chrono::NaiveDateTime>,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum Refusal {
    #[error("the number is odd")]
    #[status(404, code = 1001)]
    Odd,
}

pub struct App;

impl Wrapped for App {
    async fn get_half(&self, number: u32) -> Result<u32, Refusal> {
        assert_ne!(number, 0, "a call that panics");
        if number.is_multiple_of(2) { Ok(number / 2) } else { Err(Refusal::Odd) }
    }
}
