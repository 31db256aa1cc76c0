//! The hidden methods of `Db` that doudou-jobs needs.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use doudou_model::Kind;

use super::handle::Db;
use super::operation::Operation;
use crate::backend;
use crate::error::Result;
use crate::options::Options;
use crate::value::Bound;

/// The longest wait for [`Db::side_connection`]. Its callers hold a connection of the pool meanwhile.
const SIDE_CONNECTION_WAIT: Duration = Duration::from_secs(2);

#[doc(hidden)]
impl Db {
    /// Returns the settings of the pool.
    pub fn options(&self) -> &Options {
        &self.0.shared.options
    }

    /// Returns the handle of the pool, also from that of a transaction.
    #[must_use]
    pub fn pool(&self) -> Self {
        self.pinned_to(None)
    }

    /// Returns the kind of database. Unlike a match on `Backend`, one on this is exhaustive.
    pub fn kind(&self) -> Kind {
        self.0.shared.options.target.kind()
    }

    /// Whether the database can spread its tables over several servers, as Citus does.
    pub fn is_distributed(&self) -> bool {
        self.0.shared.pool.source.builder().is_distributed()
    }

    /// Whether both handles are the same pool, connection or transaction.
    pub fn is_same_handle(&self, other: &Self) -> bool {
        self.identity() == other.identity()
    }

    /// Whether the pool has been closed.
    pub fn is_closed(&self) -> bool {
        self.0.shared.pool.is_closed()
    }

    /// Opens another pool with the same settings, for work that must not wait behind requests.
    pub async fn side_pool(&self, size: u32) -> Result<Self> {
        let mut options = self.0.shared.options.clone();
        options.pool_size = size;
        Ok(Self::new(backend::open(&options).await?, options))
    }

    /// Returns the pool of one connection that all handles share for short work outside the caller's
    /// transaction. Returns `None` if the server grants no such connection at the moment.
    pub async fn side_connection(&self) -> Option<Self> {
        let tested = async {
            let side = self.open_side_connection().await?;
            side.ping().await.map(|()| side.clone())
        };
        tokio::time::timeout(SIDE_CONNECTION_WAIT, tested).await.ok()?.ok()
    }

    /// Like [`Self::side_connection`], but doesn't test it.
    pub(super) async fn open_side_connection(&self) -> Result<&Self> {
        let shared = &self.0.shared;
        let open = || async {
            let side = self.side_pool(1).await?;
            // Both pools share the state of doudou-jobs, because it has the clock of a test.
            if let Some(state) = shared.job_state.get() {
                side.0.shared.job_state.get_or_init(|| Arc::clone(state));
            }
            Ok(side)
        };
        shared.side_connection.get_or_try_init(open).await
    }

    /// Returns the state that doudou-jobs keeps for this pool. It must not hold a handle.
    pub fn job_state<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        let state = self.0.shared.job_state.get_or_init(|| Arc::new(T::default()));
        Arc::clone(state).downcast().expect("the state has only one type")
    }

    /// Returns the number of connections that all work [`in_background`](crate::__private::in_background)
    /// may hold together.
    pub fn background_share(&self) -> u32 {
        self.0.shared.pool.share()
    }

    /// Like [`execute`](Self::execute). If a row was changed, `committed` is called once the
    /// outermost transaction has committed, even if a savepoint has undone the change.
    pub async fn execute_then(
        &self,
        sql: &str,
        arguments: Vec<Bound>,
        committed: impl FnOnce() + Clone + Send + 'static,
    ) -> Result<u64> {
        let access = self.access(sql);
        let sql = sql.to_owned();
        self.write(Operation::Execute, access, move |session| {
            Box::pin(async move {
                let affected = session.run_script(&sql, arguments, false).await?.affected;
                if affected > 0 {
                    session.checkout.connection()?.after_commit(Box::new(committed));
                }
                Ok(affected)
            })
        })
        .await
    }

    /// Passes the notifications of a channel to `receive`, on a connection outside the pool.
    ///
    /// Returns `Ok` at once if the database can't deliver any, and otherwise only fails.
    pub async fn listen(&self, channel: &str, receive: &(dyn Fn(&str) + Sync)) -> Result<()> {
        backend::admin(&self.0.shared.options.target)?.listen(channel, receive).await
    }
}
