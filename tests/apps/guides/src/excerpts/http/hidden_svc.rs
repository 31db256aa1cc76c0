//! Excerpts of `openapi.md`.

use doudou_rt::Result;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Customers {
    async fn get_customer(&self) -> Result<CustomerRow>;

    #[hidden]
    async fn get_statistics(&self) -> Result<u64>;
}

#[derive(Debug, Serialize, Deserialize, doudou_rt::Schema)]
#[schema(rename = "Customer")]
pub struct CustomerRow {
    pub name: String,
}
