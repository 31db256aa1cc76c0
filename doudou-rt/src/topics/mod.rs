//! Pub/sub topics: events that are published in a transaction, streamed by every instance, and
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

mod subscribe;
mod topic;

pub use doudou_jobs::topics::Subscription;
pub use subscribe::subscribe;
pub use topic::Topic;
