//! Declarations with mistakes that the first release (ae7735b) built and served.

use std::collections::BTreeMap;

use doudou_rt::{Problem, Result, Schema};
use garde::Validate;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[doudou_rt::service]
pub trait Mistakes {
    async fn put_note(&self, note: Note) -> Result<Note>;
    async fn put_account(&self, account: Account) -> Result<Account>;
    async fn put_length(&self, #[header] content_length: u8, note: Note) -> Result<u8>;
    async fn get_names(
        &self, #[header] größe: Option<u8>, #[cookie] süß: Option<u8>
    ) -> Result<u8>;
    async fn get_headers(&self) -> Result<Headers>;
    #[head("/head")]
    async fn head(&self) -> Result<u8>;
    #[get("/literal/:id/*rest/<a>/[b]")]
    async fn literal(&self, id: u8) -> Result<u8>;
    async fn get_failure(&self) -> Result<(), Failure>;
    async fn put_data(&self, data: Data) -> Result<Data>;
    async fn put_shape(&self, shape: Shape) -> Result<Repeated>;
    async fn get_rules(
        &self,
        #[garde(range(min = 9, max = 1))] never: Option<u8>,
        #[garde(pattern("^a**$"), length(char, min = -1, max = 2))] word: String,
    ) -> Result<String>;
    async fn put_keys(&self, keys: BTreeMap<Key, u8>) -> Result<usize>;
    async fn put_outer(&self, outer: Outer) -> Result<u8>;
    async fn put_undived(&self, undived: Undived) -> Result<u8>;
    async fn put_numbered(&self, numbered: BTreeMap<u8, Checked>) -> Result<usize>;
    async fn put_contextual(&self, contextual: Contextual) -> Result<u8>;
    async fn get_number(&self, n: Option<serde_json::Number>, within: Within) -> Result<bool>;
    #[security(api_key(query = "key"))]
    async fn get_strict(&self, strict: Strict) -> Result<u8>;
}

#[derive(Debug, Serialize, Deserialize, Schema)]
pub struct Note {
    #[schema(type = "array")]
    #[serde(default, deserialize_with = "given", skip_serializing_if = "Option::is_none")]
    pub title: Option<Option<String>>,
}

fn given<'de, D: Deserializer<'de>>(input: D) -> Result<Option<Option<String>>, D::Error> {
    Option::deserialize(input).map(Some)
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Account {
    #[serde(skip_serializing)]
    pub password: String,
    #[serde(skip_deserializing)]
    pub id: u8,
}

#[derive(Debug, Schema)]
pub struct Headers {
    #[header]
    pub content_length: u8,
    #[header]
    pub größe: Option<u8>,
    #[header]
    pub number: serde_json::Number,
    pub body: u8,
}

#[derive(Debug, thiserror::Error, Problem, Schema, Serialize)]
pub enum Failure {
    #[error("gone")]
    #[status(410)]
    Gone {
        #[serde(serialize_with = "hex")]
        #[schema(type = "string")]
        id: u8,
        #[serde(skip_serializing)]
        secret: u8,
        #[status]
        number: u16,
    },
    #[error("internal")]
    Internal {
        #[header]
        cause: u8,
    },
}

fn hex<S: Serializer>(id: &u8, output: S) -> Result<S::Ok, S::Error> {
    output.serialize_str(&format!("{id:x}"))
}

#[derive(Debug, Serialize, Deserialize, Problem)]
#[status(400)]
#[serde(tag = "kind")]
pub enum Data {
    Key { key: Fingerprint },
}

/// Written as a number, by implementations in another module.
#[derive(Debug)]
pub struct Fingerprint {
    pub bytes: [u8; 64],
}

mod formats {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    impl Serialize for super::Fingerprint {
        fn serialize<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
            output.serialize_u8(self.bytes[0])
        }
    }

    impl<'de> Deserialize<'de> for super::Fingerprint {
        fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
            u8::deserialize(input).map(|byte| Self { bytes: [byte; 64] })
        }
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Shape {
    Circle { size: u8 },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Repeated {
    pub size: u8,
    #[serde(flatten)]
    pub shape: Shape,
}

#[derive(Debug, Serialize, Deserialize, Validate, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key(#[garde(length(chars, min = 2))] pub String);

/// Has only a rule on the whole type.
#[derive(Debug, Serialize, Deserialize, Validate)]
#[garde(allow_unvalidated)]
#[garde(custom(accept))]
pub struct Checked {
    pub n: u8,
}

fn accept<T, C>(_: &T, _: &C) -> garde::Result {
    Ok(())
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Outer {
    pub checked: Checked,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct Undived {
    #[garde(skip)]
    pub checked: Checked,
}

#[derive(Debug)]
pub struct Limits;

#[derive(Debug, Serialize, Deserialize, Validate)]
#[garde(allow_unvalidated)]
#[garde(context(Limits))]
#[garde(custom(accept))]
pub struct Contextual {
    pub n: u8,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Within {
    pub m: Option<serde_json::Number>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Strict {
    pub n: u8,
}
