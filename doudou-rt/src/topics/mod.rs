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
//! In the repository, `docs/guides/events.md` is the guide.
//!
//! # Event order
//!
//! An event gets its position in the topic only after the commit. So publishers don't wait for each
//! other, and a reader can't miss an event whose transaction commits late. If event A was committed
//! before event B was published, A comes first on all instances.
//!
//! Each process reads a topic from the database once, however many streams it serves. PostgreSQL
//! notifies the process of new events with `LISTEN` and `NOTIFY`. On MySQL, MariaDB and SQLite, and
//! behind a pooler such as PgBouncer, the process polls for the events of other processes every 100
//! ms while a stream is open.
//!
//! # Keys and tenants
//!
//! Topics and keys have no wildcards. To send an event to all clients, publish it under one fixed
//! key, such as `"all"`, that every stream includes. To send only the events that a caller may see,
//! use `EventStream::retain`.
//!
//! As soon as any table has a tenant column, every topic rejects a plain `Db` at run time. Use
//! `db.all_tenants()` for `stream_all`, and for keys that all tenants share.
//!
//! # Changes to the type of an event
//!
//! `doudou diff` reports changes that would break stored events or subscribers. It can check a
//! topic only if the topic is a module-level constant whose name isn't computed, and warns about
//! other topics.
//!
//! # Outages, slow clients and long transactions
//!
//! - If a replica can't reach the primary database for 30 seconds, it interrupts its streams.
//! - The server buffers at most 512 KiB of events for a slow client. A client that falls further
//!   behind catches up from the table.
//! - If a process freezes while it is committing a subscription's position, that subscription is
//!   blocked. On PostgreSQL, the block ends after 30 seconds. On the other databases, it lasts
//!   until the process continues or is killed.
//! - On PostgreSQL, a long-running transaction keeps vacuum from removing old index entries. That
//!   slows down the step that gives events their positions.
//!
//! # Limits
//!
//! - A topic is not an event store for event sourcing, because its events expire.
//! - Topics must use the primary database, not a read replica. They reject a database whose default
//!   isolation level is `READ UNCOMMITTED`.
//! - The benchmark that `tests/benches/README.md` describes measures the rate of publishing only.
//!   In addition, each subscription runs a job for every event, and each instance that serves
//!   streams reads all events. So the limit of a whole system is lower.

mod subscribe;
mod topic;

pub use doudou_jobs::topics::Subscription;
pub use subscribe::subscribe;
pub use topic::Topic;
