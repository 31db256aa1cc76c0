//! A service that shows the values that it gets, and returns them.
#![allow(clippy::too_many_arguments)]

#[allow(clippy::use_self, dead_code)]
#[path = "../../src/values.rs"]
pub mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use chrono::{DateTime, Utc};
use doudou_rt::{Base64, Result, Schema};
use rust_decimal::Decimal;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_repr::{Deserialize_repr, Serialize_repr};
use values::{Absent, Choices, Collections, Colour, Formats, Point, Scalars};

/// Each kind of custom serde code has its own method, so that none hides the handling of another.
#[doudou_rt::service]
#[security(none)]
pub trait Mirror {
    /// Has only derived code.
    #[tool]
    async fn derived(&self, value: Derived) -> Result<Seen<Derived>>;

    /// Has fields with custom functions.
    #[tool]
    async fn adapted(&self, value: Adapted) -> Result<Seen<Adapted>>;

    /// Has a type with handwritten implementations.
    #[tool]
    async fn handwritten(&self, #[body] value: Vec<Hex>) -> Result<Seen<Vec<Hex>>>;

    /// Has an untagged enum.
    #[tool]
    async fn untagged(&self, #[body] value: Vec<Either>) -> Result<Seen<Vec<Either>>>;

    /// Has a decimal in a flattened struct.
    #[tool]
    async fn flattened(&self, value: Offer) -> Result<Seen<Offer>>;

    /// Has a decimal in a tagged enum.
    #[tool]
    async fn tagged(&self, value: Payment) -> Result<Seen<Payment>>;

    /// Has tuples and tuple variants.
    #[tool]
    async fn tuples(&self, value: Tuples) -> Result<Seen<Tuples>>;

    /// Has an untagged variant, and other types that were written for serde alone.
    #[tool]
    async fn ordinary(&self, value: Ordinary) -> Result<Seen<Ordinary>>;

    /// Has each kind of parameter in the query.
    #[tool]
    #[get("/query")]
    async fn query(
        &self,
        flag: bool,
        long: i64,
        ulong: u64,
        huge: i128,
        single: f32,
        double: f64,
        text: String,
        letter: char,
        uuid: uuid::Uuid,
        price: Decimal,
        time: DateTime<Utc>,
        blob: Base64,
        colour: Colour,
        rank: Rank,
        even: Even,
        scalar: Scalar,
        maybe: Option<u32>,
        numbers: Vec<i64>,
        words: Vec<String>,
        octets: Vec<u8>,
        ranks: BTreeSet<Rank>,
    ) -> Result<String>;

    /// Has each kind of parameter in a form.
    #[tool]
    async fn form(
        &self,
        #[form] flag: bool,
        #[form] long: i64,
        #[form] ulong: u64,
        #[form] huge: i128,
        #[form] single: f32,
        #[form] double: f64,
        #[form] text: String,
        #[form] letter: char,
        #[form] uuid: uuid::Uuid,
        #[form] price: Decimal,
        #[form] time: DateTime<Utc>,
        #[form] blob: Base64,
        #[form] colour: Colour,
        #[form] rank: Rank,
        #[form] even: Even,
        #[form] scalar: Scalar,
        #[form] maybe: Option<u32>,
        #[form] numbers: Vec<i64>,
        #[form] words: Vec<String>,
        #[form] octets: Vec<u8>,
        #[form] ranks: BTreeSet<Rank>,
    ) -> Result<String>;

    /// Has parameters in the path and in a header.
    #[tool]
    #[get("/path/{long}/{name}/{rank}/{scalar}/{time}")]
    async fn path(
        &self,
        long: i64,
        name: String,
        rank: Rank,
        scalar: Scalar,
        time: DateTime<Utc>,
        #[header] x_count: i64,
    ) -> Result<String>;

    /// Returns the sizes of its arguments.
    #[tool]
    #[security(bearer)]
    #[roles("admin")]
    async fn count(
        &self,
        ids: Vec<u32>,
        #[form(separator = ",")] words: Vec<String>,
        octets: Vec<u8>,
        text: Option<String>,
    ) -> Result<String>;

    /// Returns the size of the batch.
    #[security(bearer)]
    #[roles("admin")]
    async fn store(&self, batch: Batch) -> Result<String>;

    /// Returns the id, and the size of the batch.
    #[put("/batches/{id}")]
    #[security(bearer)]
    #[roles("admin")]
    async fn replace(&self, id: u32, batch: Batch) -> Result<String>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Seen<T> {
    pub value: T,
    /// The value as Rust prints it.
    pub seen: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Derived {
    pub scalars: Option<Scalars>,
    pub formats: Option<Formats>,
    pub absent: Option<Absent>,
    pub collections: Option<Collections>,
    pub choices: Option<Choices>,
    pub even: Even,
    pub rank: Rank,
    pub ranks: Vec<Rank>,
    pub grade: Grade,
    pub settings: Settings,
    pub profile: Profile,
    pub modes: Vec<Mode>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(try_from = "u32", into = "u32")]
pub struct Even {
    half: u32,
}

impl TryFrom<u32> for Even {
    type Error = &'static str;

    fn try_from(number: u32) -> std::result::Result<Self, Self::Error> {
        number.is_multiple_of(2).then_some(Self { half: number / 2 }).ok_or("it is odd")
    }
}

impl From<Even> for u32 {
    fn from(even: Even) -> Self {
        even.half * 2
    }
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize_repr, Deserialize_repr)]
#[repr(i16)]
pub enum Rank {
    High = 300,
    Even = 0,
    Below = -2,
    One = 1,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Grade {
    A,
    #[serde(rename = "A-")]
    AMinus,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Settings {
    #[serde(default = "yes", skip_serializing_if = "is_true")]
    pub active: bool,
    #[serde(default = "english", skip_serializing_if = "is_english")]
    pub language: String,
}

fn yes() -> bool {
    true
}

#[allow(clippy::trivially_copy_pass_by_ref)]
fn is_true(value: &bool) -> bool {
    *value
}

fn english() -> String {
    "en".to_owned()
}

fn is_english(language: &str) -> bool {
    language == "en"
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Profile {
    #[serde(flatten)]
    pub settings: Settings,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type")]
pub enum Mode {
    Custom(Settings),
}

#[derive(Debug, Serialize, Deserialize, Schema)]
pub struct Adapted {
    #[serde(deserialize_with = "lent")]
    #[schema(as = "String")]
    pub word: String,
    /// As a `double`, it has the digits of its JSON.
    #[serde(serialize_with = "f32::serialize", deserialize_with = "through_value")]
    #[schema(as = "f64")]
    pub ratio: f32,
    #[serde(deserialize_with = "through_value")]
    #[schema(as = "BTreeMap<u32, String>")]
    pub names: BTreeMap<u32, String>,
    #[serde(with = "raw")]
    #[schema(as = "Point")]
    pub point: String,
    pub settings: Settings,
}

fn lent<'de, D: Deserializer<'de>>(deserializer: D) -> std::result::Result<String, D::Error> {
    <&str>::deserialize(deserializer).map(str::to_owned)
}

fn through_value<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    deserializer: D,
) -> std::result::Result<T, D::Error> {
    serde_json::from_value(Deserialize::deserialize(deserializer)?).map_err(D::Error::custom)
}

/// Keeps a value as its JSON text.
mod raw {
    use serde::ser::Error as _;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use serde_json::value::RawValue;

    pub fn serialize<S: Serializer>(json: &str, serializer: S) -> Result<S::Ok, S::Error> {
        RawValue::from_string(json.to_owned()).map_err(S::Error::custom)?.serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
        <&RawValue>::deserialize(deserializer).map(ToString::to_string)
    }
}

#[derive(Debug, Schema)]
#[schema(as = "String")]
pub struct Hex(u32);

impl Serialize for Hex {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{:x}", self.0))
    }
}

impl<'de> Deserialize<'de> for Hex {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        u32::from_str_radix(<&str>::deserialize(deserializer)?, 16)
            .map(Self)
            .map_err(D::Error::custom)
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Either {
    Number(u64),
    Text(String),
    At(Point),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Scalar {
    Number(i64),
    Text(String),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Cost {
    pub price: Decimal,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Offer {
    #[serde(flatten)]
    pub cost: Cost,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type")]
pub enum Payment {
    Cash { price: Decimal },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Tuples {
    pub pairs: Vec<(String, u32)>,
    pub moves: Vec<Move>,
    pub steps: Vec<Step>,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Move {
    To(u32, String),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "data")]
pub enum Step {
    To(u32, String),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Ordinary {
    pub topic: Topic,
    pub month: chrono::Month,
    pub device: std::net::SocketAddr,
    pub length: chrono::TimeDelta,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Topic {
    News,
    #[serde(untagged)]
    Other(String),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Batch {
    pub ids: Vec<u32>,
    pub marks: Vec<Mark>,
    pub notes: Vec<Note>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Mark {
    pub flag: Option<bool>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Note {
    pub title: Option<String>,
    pub author: Option<String>,
    pub text: Option<String>,
}

pub struct App;

fn seen<T: Debug>(value: T) -> Seen<T> {
    Seen { seen: format!("{value:?}"), value }
}

impl Mirror for App {
    async fn derived(&self, value: Derived) -> Result<Seen<Derived>> {
        Ok(seen(value))
    }

    async fn adapted(&self, value: Adapted) -> Result<Seen<Adapted>> {
        Ok(seen(value))
    }

    async fn handwritten(&self, value: Vec<Hex>) -> Result<Seen<Vec<Hex>>> {
        Ok(seen(value))
    }

    async fn untagged(&self, value: Vec<Either>) -> Result<Seen<Vec<Either>>> {
        Ok(seen(value))
    }

    async fn flattened(&self, value: Offer) -> Result<Seen<Offer>> {
        Ok(seen(value))
    }

    async fn tagged(&self, value: Payment) -> Result<Seen<Payment>> {
        Ok(seen(value))
    }

    async fn tuples(&self, value: Tuples) -> Result<Seen<Tuples>> {
        Ok(seen(value))
    }

    async fn ordinary(&self, value: Ordinary) -> Result<Seen<Ordinary>> {
        Ok(seen(value))
    }

    async fn query(
        &self,
        flag: bool,
        long: i64,
        ulong: u64,
        huge: i128,
        single: f32,
        double: f64,
        text: String,
        letter: char,
        uuid: uuid::Uuid,
        price: Decimal,
        time: DateTime<Utc>,
        blob: Base64,
        colour: Colour,
        rank: Rank,
        even: Even,
        scalar: Scalar,
        maybe: Option<u32>,
        numbers: Vec<i64>,
        words: Vec<String>,
        octets: Vec<u8>,
        ranks: BTreeSet<Rank>,
    ) -> Result<String> {
        Ok(format!(
            "{:?}",
            [
                &flag as &dyn Debug,
                &long,
                &ulong,
                &huge,
                &single,
                &double,
                &text,
                &letter,
                &uuid,
                &price,
                &time,
                &blob,
                &colour,
                &rank,
                &even,
                &scalar,
                &maybe,
                &numbers,
                &words,
                &octets,
                &ranks
            ]
        ))
    }

    async fn form(
        &self,
        flag: bool,
        long: i64,
        ulong: u64,
        huge: i128,
        single: f32,
        double: f64,
        text: String,
        letter: char,
        uuid: uuid::Uuid,
        price: Decimal,
        time: DateTime<Utc>,
        blob: Base64,
        colour: Colour,
        rank: Rank,
        even: Even,
        scalar: Scalar,
        maybe: Option<u32>,
        numbers: Vec<i64>,
        words: Vec<String>,
        octets: Vec<u8>,
        ranks: BTreeSet<Rank>,
    ) -> Result<String> {
        Ok(format!(
            "{:?}",
            [
                &flag as &dyn Debug,
                &long,
                &ulong,
                &huge,
                &single,
                &double,
                &text,
                &letter,
                &uuid,
                &price,
                &time,
                &blob,
                &colour,
                &rank,
                &even,
                &scalar,
                &maybe,
                &numbers,
                &words,
                &octets,
                &ranks
            ]
        ))
    }

    async fn path(
        &self,
        long: i64,
        name: String,
        rank: Rank,
        scalar: Scalar,
        time: DateTime<Utc>,
        x_count: i64,
    ) -> Result<String> {
        Ok(format!("{:?}", (long, name, rank, scalar, time, x_count)))
    }

    async fn count(
        &self,
        ids: Vec<u32>,
        words: Vec<String>,
        octets: Vec<u8>,
        text: Option<String>,
    ) -> Result<String> {
        Ok(format!("{:?}", [ids.len(), words.len(), octets.len(), text.unwrap_or_default().len()]))
    }

    async fn store(&self, batch: Batch) -> Result<String> {
        Ok((batch.ids.len() + batch.marks.len() + batch.notes.len()).to_string())
    }

    async fn replace(&self, id: u32, batch: Batch) -> Result<String> {
        Ok(format!("{id} {}", self.store(batch).await?))
    }
}
