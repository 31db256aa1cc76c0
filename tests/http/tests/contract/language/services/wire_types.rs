//! Fields with three states, numeric enums and declared wire types.

use doudou_rt::{Maybe, Result, Schema};
use garde::Validate;
use serde::{Deserialize, Serialize};
use serde_repr::{Deserialize_repr, Serialize_repr};

#[doudou_rt::service]
pub trait Wire {
    async fn post_change(&self, change: Change) -> Result<Change> {
        Ok(change)
    }

    async fn post_declared(&self, declared: Declared) -> Result<Declared> {
        Ok(declared)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, Schema, Validate)]
#[serde(default)]
pub struct Change {
    #[serde(skip_serializing_if = "Maybe::is_absent")]
    #[garde(length(chars, max = 3), ascii, pattern("^a"))]
    #[example(null)]
    pub topic: Maybe<String>,
    #[serde(with = "doudou_rt::patch", skip_serializing_if = "Option::is_none")]
    #[garde(skip)]
    pub flags: Option<Option<Vec<Flag>>>,
    #[serde(skip_serializing_if = "Maybe::is_absent")]
    #[garde(dive)]
    pub owner: Maybe<Owner>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Validate)]
pub struct Owner {
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    #[garde(range(min = 1))]
    pub age: Maybe<u8>,
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    #[garde(inner(email))]
    pub mail: Maybe<String>,
}

const BASE: i16 = 100;

#[derive(Debug, Clone, Default, PartialEq, Serialize_repr, Deserialize_repr)]
#[repr(i16)]
pub enum Flag {
    First,
    #[default]
    Shifted = 1 << 4,
    Next,
    Negative = -1,
    Sum = BASE + 0x10,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Schema)]
pub struct Declared {
    #[schema(as = "Vec<String>", nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paths: Option<Vec<std::path::PathBuf>>,
    #[schema(required)]
    pub pair: Option<Pair<u8>>,
    #[serde(default)]
    pub flag: Flag,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Schema)]
#[schema(as = "[T; 2]")]
pub struct Pair<T>(pub T, pub T);
