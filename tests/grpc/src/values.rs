//! One field for each mapping of a Rust type to protobuf.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use chrono::{DateTime, NaiveDate, Utc};
use doudou_rt::{Base64, Maybe};
use serde::{Deserialize, Serialize};
use serde_repr::{Deserialize_repr, Serialize_repr};

/// Any number of groups of values.
#[derive(Debug, Serialize, Deserialize)]
pub struct Everything {
    pub scalars: Option<Scalars>,
    pub formats: Option<Formats>,
    pub absent: Option<Absent>,
    pub collections: Option<Collections>,
    pub choices: Option<Choices>,
    pub tree: Option<Tree>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Scalars {
    pub flag: bool,
    pub tiny: i8,
    pub int: i32,
    pub long: i64,
    pub uint: u32,
    pub ulong: u64,
    pub single: f32,
    pub double: f64,
    pub text: String,
    pub octets: Vec<u8>,
    pub blob: Base64,
    #[serde(rename = "ID")]
    pub own_id: Id,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Id(pub u16);

#[derive(Debug, Serialize, Deserialize)]
pub struct Formats {
    pub letter: char,
    pub huge: i128,
    pub uhuge: u128,
    pub uuid: uuid::Uuid,
    pub price: rust_decimal::Decimal,
    pub address: IpAddr,
    pub day: NaiveDate,
    pub time: DateTime<Utc>,
    pub span: Duration,
}

/// JSON text makes the whole body take the way through JSON, so it isn't in [`Everything`].
#[derive(Debug, Serialize, Deserialize)]
pub struct Free {
    pub any: serde_json::Value,
    pub object: serde_json::Map<String, serde_json::Value>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Absent {
    pub number: Option<i32>,
    pub list: Option<Vec<String>>,
    #[serde(default = "seven")]
    pub seven: u32,
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub note: Maybe<String>,
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub place: Maybe<Point>,
}

fn seven() -> u32 {
    7
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Collections {
    pub numbers: Vec<i64>,
    pub ratios: Vec<f32>,
    pub colours: Vec<Colour>,
    pub set: BTreeSet<String>,
    pub grid: Vec<Vec<i32>>,
    pub gaps: Vec<Option<u32>>,
    pub points: BTreeMap<String, Point>,
    pub lists: BTreeMap<i64, Vec<String>>,
    pub maps: BTreeMap<Colour, BTreeMap<bool, f64>>,
    pub corner: Option<[u32; 2]>,
    pub pair: Option<Pair>,
    pub page: Option<Page<Point>>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Point {
    pub x: i32,
    pub y: i32,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Pair(pub u32, pub String);

#[derive(Debug, Serialize, Deserialize)]
pub struct Page<T> {
    pub rows: Vec<T>,
    #[serde(flatten)]
    pub origin: Point,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Choices {
    pub level: Level,
    pub external: Vec<External>,
    pub internal: Vec<Internal>,
    pub adjacent: Vec<Adjacent>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Colour {
    Red,
    DarkBlue,
}

#[derive(Debug, Serialize_repr, Deserialize_repr)]
#[repr(i8)]
pub enum Level {
    Low = -1,
    Even = 0,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum External {
    Nothing,
    Count(u32),
    Named { name: String },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type")]
pub enum Internal {
    Nothing,
    At(Point),
    Named { name: String },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "t", content = "c")]
pub enum Adjacent {
    Nothing,
    Words(Vec<String>),
    Named { name: String },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Tree {
    pub next: Option<Box<Tree>>,
    pub children: Vec<Tree>,
}
