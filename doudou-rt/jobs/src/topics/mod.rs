//! The engine of pub/sub topics: events are stored in a transaction, and all readers see them in
//! the same order.
//!
//! - A publisher inserts an event. After the commit, `numbering` assigns its position in the topic.
//! - Each process that has readers runs one `feed` per topic. The feed reads new events from the
//!   table, and queues each for the readers that follow its key.
//! - A `reader` that has fallen behind its feed catches up from the table.
//! - A `subscription` turns the events of a stream into background jobs.
//!
//! A *line* is the stored form of a key: a digest of the topic, the key and the tenant, if any.

mod feed;
mod hub;
mod numbering;
mod reader;
mod subscription;

use std::collections::BTreeSet;
use std::time::Duration;

use doudou_db::__private::invalid;
use doudou_db::{Db, Error, Result};

use self::hub::Hub;
pub use self::reader::{Entry, ReadError, Reader};
pub(crate) use self::subscription::Follower;
pub use self::subscription::{Deliveries, Delivery, Halt, Subscription};
use crate::context::Context;
use crate::owner::within_tenant;
pub use crate::store::events::{Event, Position};
use crate::store::events::{Log, NewEvent};
pub use crate::store::subscriptions::SubscriptionStatus;
use crate::store::{LONGEST_NAME, Store, digest, millis};

/// The size limit of an event, in bytes of JSON.
const LARGEST: usize = 64 << 10;

/// Maximum number of keys that one reader follows. Each key adds a subquery to the catch-up query.
const MOST_KEYS: usize = 256;

/// A topic's name and retention time, without the Rust type of its events.
#[derive(Debug, Clone, Copy)]
pub struct Topic {
    /// The stored name.
    pub name: &'static str,
    /// The time for which an event is kept.
    pub keep: Duration,
}

impl Topic {
    fn log(self, db: &Db) -> Log {
        Log { store: Store::of(db), topic: self.name, keep: millis(self.keep) }
    }

    /// Returns the line of a key. The digest includes the tenant of `db`, so the same key of two
    /// tenants gives two lines.
    fn line(self, db: &Db, key: &str) -> Result<String> {
        if key.chars().count() > LONGEST_NAME || key.contains('\0') {
            return Err(invalid(format!(
                "a key of the topic `{}` may have {LONGEST_NAME} characters, and no NUL",
                self.name
            )));
        }
        if let Some(tenant) = db.tenant_id() {
            return Ok(digest(&[self.name, key, tenant]));
        }
        self.require_all_tenants(db)?;
        Ok(digest(&[self.name, key]))
    }

    /// Fails unless `db` may see the events of all tenants. In a multi-tenant database, that needs
    /// an explicit `all_tenants()`, because the caller may have forgotten to select a tenant.
    fn require_all_tenants(self, db: &Db) -> Result<()> {
        let cure = match db.tenant_id() {
            Some(_) => "`stream_all` has the events of all tenants; use `db.all_tenants()`",
            None if db.has_tenants() && !db.has_all_tenants() => {
                "the database has tenants; use `db.tenant(id)`, or `db.all_tenants()`"
            }
            None => return Ok(()),
        };
        Err(Error::Unsupported(format!("cannot use the topic `{}`: {cure}", self.name)))
    }

    /// Stores an event through a pool or a transaction.
    pub async fn publish(self, db: &Db, key: String, payload: String) -> Result<()> {
        if payload.len() > LARGEST {
            return Err(invalid(format!(
                "an event of the topic `{}` has {} bytes as JSON, and the limit is 64 KiB; store \
                 the data in a table, and publish its key",
                self.name,
                payload.len()
            )));
        }
        let line = self.line(db, &key)?;
        let mut context = Context::of_current_request();
        context.key = Some(within_tenant(db, key));
        context.tenant = db.tenant_id().map(str::to_owned);
        let on_pool = self.log(&db.pool());
        let committed = move || Hub::of(&on_pool).numbering(&on_pool).request(&on_pool);
        self.log(db).insert(NewEvent { line, payload, context: context.write() }, committed).await
    }

    /// Returns the position of the last event that `db` sees.
    pub async fn position(self, db: &Db) -> Result<Position> {
        self.log(db).head().await
    }

    /// Opens a reader for the given keys, or for all keys if `keys` is `None`. It starts after the
    /// event with the id `after`, or at the current end of the topic.
    pub async fn read(
        self,
        db: &Db,
        keys: Option<BTreeSet<String>>,
        after: Option<&str>,
    ) -> Result<Reader, ReadError> {
        let lines = match keys {
            Some(keys) if keys.len() > MOST_KEYS => {
                let Self { name, .. } = self;
                let count = keys.len();
                return Err(invalid(format!(
                    "a stream of the topic `{name}` may follow {MOST_KEYS} keys, and this one has \
                     {count}; publish the events under a broader key too"
                ))
                .into());
            }
            Some(keys) => {
                let lines: Result<BTreeSet<_>> =
                    keys.iter().map(|key| self.line(db, key)).collect();
                Some(lines?.into_iter().collect())
            }
            None => {
                self.require_all_tenants(db)?;
                None
            }
        };
        let log = self.log(&db.pool());
        Reader::open(Hub::of(&log).feed(log), lines, after).await
    }
}
