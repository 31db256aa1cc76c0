//! Exclusive use of a connection.

use std::sync::Arc;

use tokio::sync::{Mutex, OwnedMutexGuard};

use crate::driver::Connection;
use crate::error::{Error, Result};

/// The connection of a transaction or of `Db::connection`. It is `None` once the transaction ends.
pub(super) type Slot = Arc<Mutex<Option<Checkout>>>;

/// The fixed connection of a handle.
#[derive(Clone)]
pub(super) struct Pinned {
    pub(super) slot: Slot,
    /// The transaction depth of the handle. It is 0 outside a transaction.
    pub(super) depth: usize,
}

pub(super) enum Checkout {
    Pooled(Connection),
    /// Borrowed from an enclosing transaction, whose other users wait meanwhile.
    Nested(OwnedMutexGuard<Option<Self>>),
}

impl Checkout {
    pub(super) fn connection(&mut self) -> Result<&mut Connection> {
        match self {
            Self::Pooled(connection) => Ok(connection),
            Self::Nested(outer) => outer.as_mut().ok_or(Error::Aborted)?.connection(),
        }
    }
}
