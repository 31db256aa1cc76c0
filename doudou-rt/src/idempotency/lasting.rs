//! Writes that must outlast the rollback of a method, such as the count of a wrong password.
//!
//! On another connection, they could wait for the method's own transaction. So they run in that
//! transaction, after the method's savepoint has ended.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use doudou_jobs::Store;

use crate::db::{self, Db};
use crate::service::BoxFuture;

type Write = Box<dyn Fn(Db) -> BoxFuture<db::Result<()>> + Send>;

tokio::task_local! {
    pub(super) static LASTING: Arc<Lasting>;
}

/// The lasting writes of one request. Those that aren't committed run on the pool when it is dropped.
pub(crate) struct Lasting {
    pool: Db,
    writes: Mutex<Vec<Write>>,
}

#[cfg_attr(not(feature = "logins"), allow(dead_code))]
impl Lasting {
    pub(super) fn new(db: &Db) -> Arc<Self> {
        Arc::new(Self { pool: db.pool(), writes: Mutex::default() })
    }

    /// Returns the writes of the running method, if it has `#[idempotency_key]` and uses this pool.
    pub(crate) fn of(db: &Db) -> Option<Arc<Self>> {
        let lasting = LASTING.try_get().ok()?;
        let uses_pool = Store::of(db).shares_pool_with(&Store::of(&lasting.pool));
        if uses_pool { Some(lasting) } else { None }
    }

    pub(crate) fn add<F>(&self, write: impl FnOnce(Db) -> F + Clone + Send + 'static)
    where
        F: Future<Output = db::Result<()>> + Send + 'static,
    {
        self.writes().push(Box::new(move |db| Box::pin(write.clone()(db))));
    }

    /// Runs the writes in the transaction `db`. Returns whether there are any.
    pub(super) async fn write(&self, db: &Db) -> db::Result<bool> {
        let writes: Vec<_> = self.writes().iter().map(|write| write(db.clone())).collect();
        let has_any = !writes.is_empty();
        for write in writes {
            write.await?;
        }
        Ok(has_any)
    }

    pub(super) fn mark_committed(&self) {
        self.writes().clear();
    }

    fn writes(&self) -> MutexGuard<'_, Vec<Write>> {
        self.writes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Lasting {
    fn drop(&mut self) {
        for write in self.writes().iter() {
            let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
            let write = write(self.pool.clone());
            runtime.spawn(async move {
                if let Err(error) = write.await {
                    tracing::warn!(%error, "cannot record the login attempt of an aborted request");
                }
            });
        }
    }
}
