//! Excerpts of `json-types.md`.

use doudou_rt::{Maybe, Result};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Channels {
    #[patch("/channel")]
    async fn change(&self, change: Change) -> Result<()>;
}

#[derive(Debug, Serialize, Deserialize, garde::Validate)]
pub struct Change {
    /// `null` removes the topic. Without this field, the topic stays.
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    #[garde(length(chars, max = 1024))]
    pub topic: Maybe<String>,
}
