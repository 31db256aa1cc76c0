//! [`Db`] and its operations. Generic methods only convert types; other functions do the work.

mod additions;
mod foreign_keys;
mod handle;
mod handwritten;
mod insert;
mod lease;
mod page;
mod read;
mod schema;
mod scratch;
mod session;
mod transaction;
mod unindexed;
mod update;
mod upsert;

pub use handle::Db;
pub use page::{Page, Slice};
pub use transaction::Transaction;
