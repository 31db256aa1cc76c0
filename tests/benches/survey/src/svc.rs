//! The service that the survey calls in each way.

use doudou_rt::{EventStream, Result};
use serde::{Deserialize, Serialize};

/// Ledgers.
#[doudou_rt::service]
#[security(none)]
pub trait Ledgers {
    /// Returns the entries in reverse order.
    #[tool]
    #[post("/reverse")]
    async fn reverse(&self, ledger: Ledger) -> Result<Ledger>;

    /// Sends some entries.
    #[get("/entries")]
    async fn entries(&self, count: u32) -> Result<EventStream<Entry>>;

    /// Answers a caller with a role.
    #[security(bearer)]
    #[roles("CLERK")]
    #[get("/balance")]
    async fn balance(&self) -> Result<u32>;
}

/// A list of entries.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Ledger {
    /// Its entries.
    pub entries: Vec<Entry>,
}

/// A booking.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Entry {
    /// Its number.
    pub id: u64,
    /// Its description.
    pub text: String,
    /// Its amount.
    pub cents: i32,
    /// Its labels.
    pub tags: Vec<String>,
}

impl Entry {
    /// Makes one up.
    pub fn numbered(number: u32) -> Self {
        let (text, tags) =
            (format!("Invoice \"{number}\" for Zoë"), vec!["open".into(), "2027".into()]);
        Self { id: number.into(), text, cents: (number % 9973) as i32 - 5000, tags }
    }
}
