//! Lets the status page find the databases of the process, and tell an outage from a busy pool.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::handle::{Db, Handle, Shared};
use crate::error::Result;

/// The time after which a probe gives up on the pool, and opens a connection of its own.
const POOL_CHECK_TIMEOUT: Duration = Duration::from_millis(750);

/// The most databases that are watched. A program may have one per customer.
const MAX_WATCHED: usize = 8;

static POOLS: Mutex<Vec<Weak<Shared>>> = Mutex::new(Vec::new());

pub(super) fn register(shared: &Arc<Shared>) {
    let mut pools = POOLS.lock().unwrap_or_else(PoisonError::into_inner);
    pools.retain(|pool| pool.strong_count() > 0);
    pools.push(Arc::downgrade(shared));
}

#[doc(hidden)]
impl Db {
    /// Returns the oldest open pool of each database and table prefix.
    pub fn watched() -> Vec<Self> {
        let pools = POOLS.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut seen = HashSet::new();
        let mut watched = Vec::new();
        for shared in pools.iter().filter_map(Weak::upgrade) {
            let Shared { pool, options, .. } = &*shared;
            if pool.is_closed() {
                continue;
            }
            let is_oldest = seen.insert(format!("{:?} {}", options.target, options.prefix));
            if is_oldest {
                watched.push(Self(Handle { pinned: None, shared, view: None }));
            }
            if watched.len() == MAX_WATCHED {
                break;
            }
        }
        watched
    }

    /// Returns the address of the server without the account and the schema, or `None` for a file.
    pub fn server(&self) -> Option<String> {
        let Shared { pool, options, .. } = &*self.0.shared;
        if !pool.is_remote {
            return None;
        }
        let target = options.target.to_string();
        let (account_and_address, _schema) = target.rsplit_once('/')?;
        let (_account, address) = account_and_address.rsplit_once('@')?;
        Some(address.to_owned())
    }

    /// Fails within three seconds if the server doesn't answer, or no longer accepts writes.
    pub async fn probe(&self) -> Result<()> {
        let start = Instant::now();
        match timeout(POOL_CHECK_TIMEOUT, self.check()).await {
            Ok(Ok(())) => Ok(()),
            _ => self.0.shared.pool.check_login(start).await,
        }
    }
}
