//! Pub/sub topics: events that are published in a transaction, streamed by every replica, and
//! handled once by each subscriber. They are stored in the service's own database.
//!
//! ```no_run
//! use doudou_rt::db::Db;
//! use doudou_rt::topics::Topic;
//! use doudou_rt::{EventStream, Result};
//!
//! const SALES: Topic<String> = Topic::new("shop.sales");
//!
//! async fn sell(db: &Db, shop: u64, title: String) -> Result<()> {
//!     // The event exists if and only if the transaction commits.
//!     Ok(db.transaction(async |db| SALES.publish(&db, shop, &title).await).await?)
//! }
//!
//! // In the trait, the last parameter has `#[header]`.
//! async fn watch(db: &Db, shop: u64, last_event_id: Option<String>) -> Result<EventStream<String>> {
//!     SALES.stream(db, shop, last_event_id).await
//! }
//! ```
//!
//! The page `docs/reference/events.md` in the repository states each guarantee and its limit.
//!
//! # Operating limits
//!
//! - A replica that can't reach the primary for 30 seconds interrupts its streams.
//! - Expired events are deleted within a minute while any topic of the database is in use.
//! - A slow reader holds at most 512 KiB of events, and catches up from the table.
//! - An event id that doesn't have the format of a topic's ids is rejected with 400.
//! - If a process is paused while it commits a subscription's position, the subscription is
//!   blocked: for 30 seconds on PostgreSQL, and on other databases until the process continues or
//!   is killed.
//! - On PostgreSQL, a transaction that stays open for long keeps vacuum from removing old index
//!   entries, which slows the numbering.

mod subscribe;
mod topic;

pub use doudou_jobs::topics::Subscription;
pub use subscribe::subscribe;
pub use topic::Topic;
