//! A service whose tools return their nested arguments.

use std::collections::BTreeMap;

use doudou_rt::db::Db;
use doudou_rt::{Maybe, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[doudou_rt::service]
pub trait Shelf {
    /// Returns the order.
    #[tool]
    async fn post_order(&self, order: Order) -> Result<Order>;

    /// Returns its arguments.
    #[tool]
    #[get("/books/{id}")]
    async fn get_books(
        &self,
        id: u64,
        #[query("page[size]")] size: Option<u8>,
        tags: Vec<String>,
        years: Vec<i16>,
        sorting: Sorting,
    ) -> Result<Value>;

    /// Adds a row to the table `mark`.
    #[tool]
    async fn post_mark(&self) -> Result<()>;
}

#[derive(Serialize, Deserialize)]
pub struct Sorting {
    #[serde(rename = "sort[by]", alias = "order")]
    pub column: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Order {
    pub filter: Option<Filter>,
    pub list: Vec<Filter>,
    pub pair: Pair,
    pub patch: Patch,
    pub internal: Vec<Internal>,
    pub adjacent: Vec<Adjacent>,
    pub external: Vec<External>,
    pub untagged: Vec<Untagged>,
    pub scope: Vec<Scope>,
    pub pause: std::time::Duration,
    pub flat: Vec<Flat>,
    /// The keys of the fields that are named `free…` are the caller's.
    pub free_map: BTreeMap<String, Filter>,
    pub free_rest: Rest,
    pub free_value: Value,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Filter {
    #[serde(alias = "writer")]
    pub author_name: Option<String>,
    pub year: Option<u16>,
}

#[derive(Serialize, Deserialize)]
pub struct Pair(pub u8, pub Filter);

#[derive(Serialize, Deserialize)]
pub struct Patch {
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub filter: Maybe<Filter>,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Internal {
    All,
    #[serde(alias = "Matching")]
    Where(Filter),
    Top {
        count: Option<u32>,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "tag", content = "content")]
pub enum Adjacent {
    All,
    Where(Filter),
}

#[derive(Serialize, Deserialize)]
pub enum External {
    All,
    #[serde(alias = "Matching")]
    Where(Filter),
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
pub enum Untagged {
    Text(String),
    Id { id: u32 },
    Named { name: String, filter: Option<Filter> },
}

/// serde reads any object as `Author` if no earlier variant fits.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
pub enum Scope {
    Before { before: chrono::NaiveDate },
    Above { above: i64 },
    Address { address: std::net::IpAddr },
    Initial { initial: char },
    Author { author: Option<String> },
    Year { year: u16 }, // doudou: keep
}

#[derive(Serialize, Deserialize)]
pub struct Flat {
    pub note: Option<String>,
    #[serde(flatten)]
    pub range: Option<Range>, // doudou: keep
    #[serde(flatten)]
    pub choice: Internal,
}

#[derive(Serialize, Deserialize)]
pub struct Range {
    pub from: u8,
    pub until: u8,
}

#[derive(Serialize, Deserialize)]
pub struct Rest {
    #[serde(flatten)]
    pub others: BTreeMap<String, Filter>,
}

pub struct App(pub Db);

impl Shelf for App {
    async fn post_mark(&self) -> Result<()> {
        Ok(self.0.execute("INSERT INTO mark VALUES (1)", ()).await.map(drop)?)
    }

    async fn post_order(&self, order: Order) -> Result<Order> {
        Ok(order)
    }

    async fn get_books(
        &self,
        id: u64,
        size: Option<u8>,
        tags: Vec<String>,
        years: Vec<i16>,
        sorting: Sorting,
    ) -> Result<Value> {
        Ok(json!([id, size, tags, years, sorting.column]))
    }
}
