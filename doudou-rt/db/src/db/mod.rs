//! [`Db`] and its operations. Generic methods only convert types; other functions do the work.

mod blame;
mod handle;
mod insert;
mod lease;
mod page;
mod read;
mod schema;
mod session;
mod transaction;
mod update;
mod upsert;

pub use handle::Db;
pub use page::{Page, Slice};
pub use transaction::{Isolation, Transaction};
