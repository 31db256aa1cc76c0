//! A service with types that are costly to decode or to report errors for.
#![allow(clippy::use_self, reason = "recursive types are spelled as most users spell them")]

use doudou_rt::{EventStream, Maybe, Result, Upload};
use garde::Validate;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Takes and returns trees in every position that holds JSON.
#[doudou_rt::service]
pub trait Trees {
    async fn post_rule(&self, rule: Rule) -> Result<()>;
    async fn post_forest(&self, #[query] page: Option<u8>, forest: Forest) -> Result<()>;
    async fn post_form(&self, file: Upload, rule: Option<Rule>) -> Result<Option<String>>;
    async fn post_groups(&self, groups: Groups) -> Result<()>;
    async fn post_batch(&self, batch: Batch) -> Result<()>;
    async fn post_items(&self, items: Vec<Item>) -> Result<()>;
    async fn get_rules(&self, levels: u8) -> Result<Vec<Rule>>;
    async fn get_reply(&self, levels: u8) -> Result<Reply>;
    async fn get_events(&self, levels: u8) -> Result<EventStream<Rule>>;
    async fn get_error(&self, levels: u8) -> Result<(), RuleError>;
    async fn get_variant(&self, levels: u8, fails: bool) -> Result<Found, RuleError>;
}

/// `Named` reads all nested rules before it finds that the name is missing.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Rule {
    Named { rules: Vec<Rule>, name: String },
    All { rules: Vec<Rule> },
    Is { is: String },
}

#[derive(Debug, doudou_rt::Schema)]
pub struct Reply {
    #[header]
    pub etag: String,
    #[body]
    pub rule: Rule,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum RuleError {
    #[error("a rule is violated")]
    #[status(409)]
    Violated { rule: Rule },
    #[error("a rule is invalid")]
    #[status(422)]
    Invalid(#[body] Rule),
}

#[derive(Debug, doudou_rt::Schema)]
pub enum Found {
    #[status(200)]
    Rule(Rule),
    #[status(204)]
    Nothing,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Forest {
    Json(Json),
    Filter(Filter),
    Sum(Sum),
    Folder(Folder),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Json {
    Number(f64),
    Text(String),
    List(Vec<Json>),
    Map(BTreeMap<String, Json>),
}

/// Variants that differ in their keys, or in a constant before the nested values.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Filter {
    And { op: And, of: Vec<Filter> },
    Or { op: Or, of: Vec<Filter> },
    Not { not: Box<Filter> },
    List(Vec<Filter>),
    Id(u8),
}

#[derive(Debug, Serialize, Deserialize)]
pub enum And {
    And,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Or {
    Or,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "op")]
pub enum Sum {
    Add { of: Vec<Sum> },
    Subtract { of: Vec<Sum> },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Folder {
    pub parent: Option<Box<Folder>>,
    #[serde(flatten)]
    pub children: BTreeMap<String, Folder>,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
#[serde(deny_unknown_fields)]
pub struct Groups {
    #[garde(dive)]
    pub groups: BTreeMap<String, Vec<Item>>,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct Item {
    #[garde(range(min = 1))]
    pub n: u32,
}

/// Every way to hold any number of validated values.
#[derive(Debug, Default, Serialize, Deserialize, Validate)]
#[serde(default, rename_all = "camelCase")]
pub struct Batch {
    #[garde(inner(range(min = 1)))]
    pub plain_numbers: Vec<u32>,
    #[garde(inner(inner(pattern("^x"))))]
    pub words: Option<Vec<String>>,
    #[garde(dive)]
    #[serde(skip_serializing_if = "Maybe::is_absent")]
    pub patch: Maybe<Items>,
    #[garde(dive)]
    pub page: Option<Box<Page<Item>>>,
    #[garde(dive)]
    pub tree: Option<Tree>,
    /// Generated code can't read this field.
    #[garde(dive)]
    hidden: Vec<Item>,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct Items(#[garde(length(max = 10), dive)] pub Vec<Item>);

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct Page<T: Validate<Context = ()>> {
    #[garde(dive)]
    pub r#in: Vec<T>,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub enum Tree {
    Leaf(#[garde(dive)] Item),
    Pair {
        #[garde(dive)]
        left: Box<Tree>,
        #[garde(dive)]
        right: Box<Tree>,
    },
}
