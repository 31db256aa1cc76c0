//! The table of the first four loads.

use doudou_rt::Table;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, Table)]
pub struct Book {
    #[dd(pk, auto)]
    pub id: i64,
    pub title: String,
    pub price: i32,
}
