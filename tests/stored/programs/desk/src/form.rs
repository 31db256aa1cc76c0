//! Members were moved and removed after they got their numbers, so only `desk.proto` knows those.
use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
pub struct Form {
    pub contact: Contact,
    pub balance: i64,
    pub floor: Option<u32>,
    pub marks: Vec<u32>,
    pub due: DateTime<Utc>,
    pub level: Level,
    pub subject: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Level {
    High,
    Low,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Contact {
    Phone(String),
    Mail(String),
}
