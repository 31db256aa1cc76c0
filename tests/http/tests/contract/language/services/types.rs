//! The declared types of the matrix. The build script appends the service.

pub use std::borrow::Cow;
pub use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
pub use std::sync::Arc;

use doudou_rt::Result;
use garde::Validate;
use serde::{Deserialize, Serialize};

pub type Queue = std::collections::VecDeque<u8>;

#[derive(Debug, Serialize, Deserialize)]
pub struct Newtype<T>(pub T);

#[derive(Debug, Serialize, Deserialize)]
pub struct Field<T> {
    pub field: T,
}

#[derive(doudou_rt::Schema)]
pub struct Reply<T> {
    #[header]
    pub value: T,
}

impl<T: std::fmt::Debug> std::fmt::Debug for Reply<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.value.fmt(f)
    }
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Color {
    Red,
    Green,
}

/// A manual implementation in another module counts like a derive.
mod hashing {
    impl std::hash::Hash for super::Color {
        fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Shape {
    Circle(u8),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Word(pub String);

impl garde::rules::AsStr for Word {
    fn as_str(&self) -> &str {
        &self.0
    }
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Validate)]
#[garde(transparent)]
pub struct Level(#[garde(range(min = 1, max = 9))] pub u8);

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct Rank(#[garde(dive)] pub Level);

#[derive(Debug, Serialize, Deserialize, Validate)]
#[garde(custom(|it: &Self, context| crate::language::matrix::even(&it.0, context)))]
pub struct Even(#[garde(skip)] pub i8);

#[derive(Debug, Clone, Serialize, Deserialize, Validate)]
#[serde(from = "i8", into = "i8")]
pub struct Converted {
    #[garde(range(max = 1))]
    pub number: i8,
}

impl From<i8> for Converted {
    fn from(number: i8) -> Self {
        Self { number }
    }
}

impl From<Converted> for i8 {
    fn from(value: Converted) -> Self {
        value.number
    }
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct Link {
    #[serde(rename = "to")]
    #[garde(prefix("https://"))]
    pub target: String,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
#[garde(transparent)]
pub struct Links(#[garde(dive)] pub Vec<Link>);

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct Score {
    #[serde(rename = "top")]
    #[garde(required, dive)]
    pub level: Option<Level>,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
#[serde(untagged)]
pub enum Either {
    Link(#[garde(dive)] Link),
    Score(#[garde(dive)] Score),
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub enum External {
    Link(#[garde(dive)] Link),
    Score(#[garde(dive)] Score),
    A { #[garde(dive)] n: Level },
    B { #[garde(dive)] n: Level },
}

#[derive(Debug, Serialize, Deserialize, Validate)]
#[serde(tag = "t", content = "c")]
pub enum Adjacent {
    A { #[garde(dive)] n: Level },
    B { #[garde(dive)] n: Level },
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
#[derive(serde_repr::Serialize_repr, serde_repr::Deserialize_repr)]
#[repr(i8)]
pub enum Code {
    Low = -3,
    High = 16,
}
