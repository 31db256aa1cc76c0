//! Mistakes that the first release (ae7735b) built and served without a client.

use std::collections::BTreeSet;

use doudou_rt::Result;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Alone {
    #[get("/elsewhere/{id}")]
    async fn elsewhere(&self, #[query] id: u8) -> Result<u8>;
    async fn get_set(&self) -> Result<BTreeSet<Unordered>>;
    async fn get_word(&self, word: Word) -> Result<Word>;
}

#[derive(Debug, Serialize)]
pub struct Unordered {
    pub n: f64,
}

/// The build script gives it a pattern that is no regular expression.
#[derive(Debug, Serialize, Deserialize)]
pub struct Word(pub String);
