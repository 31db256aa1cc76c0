//! Mistakes with which a service would compile, but skip a rule or send wrong data.

use std::collections::BTreeMap;

use doudou_rt::{Problem, Result, Schema};
use garde::Validate;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Silent {
    #[get("/elsewhere/{id}")]
    async fn elsewhere(&self, #[query] id: u8) -> Result<u8>;
    #[status(200)]
    #[status(201)]
    async fn put_note(&self, note: Note) -> Result<()>;
    async fn put_length(&self, #[header] content_length: u8, account: Account) -> Result<()>;
    async fn get_headers(&self) -> Result<Headers>;
    async fn get_failure(&self) -> Result<(), Failure>;
    async fn put_tagged(&self, tagged: Tagged) -> Result<Repeated>;
    async fn put_outer(&self, outer: Outer) -> Result<()>;
    async fn put_undived(&self, undived: Undived) -> Result<()>;
    async fn put_numbered(&self, numbered: BTreeMap<u8, Checked>) -> Result<()>;
    async fn put_foreign(&self, foreign: Foreign) -> Result<()>;
    async fn put_conditional(&self, conditional: Conditional) -> Result<()>;
    async fn get_number(&self, n: Option<serde_json::Number>, within: Within) -> Result<()>;
    async fn get_word(&self, word: Word) -> Result<()>;
}

/// The problems of the client are errors, because the crate uses it.
mod caller {
    fn call() {
        crate::SilentClient::from_env();
    }
}

#[derive(Serialize, Deserialize, Schema)]
pub struct Note {
    #[schema(type = "array")]
    #[serde(default, deserialize_with = "given", skip_serializing_if = "Option::is_none")]
    pub title: Option<Option<String>>,
    #[default(20)]
    pub size: u8,
}

#[derive(Serialize, Deserialize)]
pub struct Account {
    #[serde(skip_serializing)]
    pub password: String,
}

#[derive(Schema)]
pub struct Headers {
    #[header]
    pub number: serde_json::Number,
    pub body: u8,
}

#[derive(Debug, thiserror::Error, Problem, Schema)]
pub enum Failure {
    #[error("gone")]
    #[status(410)]
    Gone {
        #[serde(serialize_with = "hex")]
        #[schema(type = "string")]
        id: u8,
        /// No mistake: it isn't sent.
        #[serde(skip_serializing)]
        secret: Option<u8>,
        #[status]
        number: u16,
    },
    #[error("internal")]
    Internal {
        #[header]
        cause: u8,
    },
}

#[derive(Serialize, Deserialize, Problem)]
#[status(400)]
#[serde(tag = "size")]
pub enum Tagged {
    Shaped(Shape),
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Shape {
    Circle { size: u8 },
}

#[derive(Serialize, Deserialize)]
pub struct Repeated {
    pub kind: u8,
    #[serde(flatten)]
    pub shape: Shape,
}

/// Has only a rule on the whole type.
#[derive(Serialize, Deserialize, Validate)]
#[garde(allow_unvalidated)]
#[garde(custom(accept))]
pub struct Checked {
    pub n: u8,
}

#[derive(Serialize, Deserialize)]
pub struct Outer {
    pub checked: Checked,
}

#[derive(Serialize, Deserialize, Validate)]
pub struct Undived {
    #[garde(skip)]
    pub checked: Checked,
}

const DIGITS: &str = "[0-9]+";

#[derive(Serialize, Deserialize, Validate)]
pub struct Foreign {
    #[garde(length(chars, min = 1, message = "too short"))]
    pub name: String,
    #[garde(range(exclusive_min = 1))]
    pub count: u8,
    #[garde(pattern(DIGITS))]
    pub zip: String,
}

#[derive(Serialize, Deserialize, Validate)]
pub enum Conditional {
    Count(#[cfg_attr(true, garde(range(min = 1)))] u8),
    Name(#[cfg_attr(true, header)] String),
}

#[derive(Serialize, Deserialize)]
pub struct Within {
    pub m: Option<serde_json::Number>,
}

/// The build script gives it a pattern that is no regular expression.
#[derive(Serialize, Deserialize)]
pub struct Word(pub String);
