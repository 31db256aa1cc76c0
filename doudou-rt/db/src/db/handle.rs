//! The `Db` handle, and how it gets a connection.

use std::any::Any;
use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use doudou_connect::Zone;
use doudou_context::boxed;
use doudou_context::overload::Ticket;
use doudou_context::recording;

use super::accounts::Accounts;
use super::checkout::{Checkout, Pinned, Slot};
use super::given_key::KeyTriggers;
#[cfg(feature = "mysql")]
use super::insert_batch::Verdicts;
use super::operation::Operation;
use super::session::Session;
#[cfg(any(feature = "mysql", feature = "pipeline"))]
use super::sharing::Lanes;
use super::sync::running::Started;
use super::table_set::TableSet;
use super::tenancy::{NoTenant, Tenancy};
use crate::backend::{self, Backend};
use crate::driver::Pool;
#[cfg(any(feature = "mysql", feature = "postgres"))]
use crate::driver::replicas::Replicas;
use crate::error::{Error, Result};
use crate::metrics::METRICS;
use crate::options::Options;
use crate::sql::{TenantTables, View};

/// The time after which a readiness check no longer waits for a connection of a full pool.
const CHECK_POOL_TIMEOUT: Duration = Duration::from_millis(250);
/// The time after which a readiness check passes without an answer, if the pool is busy and works.
const CHECK_ANSWER_TIMEOUT: Duration = CHECK_POOL_TIMEOUT.saturating_mul(2);

tokio::task_local! {
    /// Identities of the handles on which the running transactions were begun. Using one inside the
    /// transaction's closure fails with `Error::Outside`.
    pub(super) static OUTSIDE: Vec<usize>;
}

/// The ORM's database handle: a connection pool, a single connection or a transaction. Clones are
/// cheap and use the same one.
///
/// Every operation is atomic, and fails with an [`Error`]. If its future is dropped, it either
/// takes full effect or none, and its statement is stopped.
///
/// A table with `#[dd(tenant)]` needs the handle that [`tenant`](Self::tenant) or
/// [`all_tenants`](Self::all_tenants) returns.
///
#[doc = include_str!("round_trips.md")]
#[derive(Clone)]
#[doc(alias("ORM", "CRUD", "connection pool", "DAO", "repository"))]
pub struct Db<S: Tenancy = NoTenant>(pub(super) S::Inner);

/// The content of a [`Db`].
#[derive(Clone)]
#[allow(missing_debug_implementations, reason = "programs only see it inside a `Db`")]
pub struct Handle {
    /// `None` if each operation takes a connection from the pool.
    pub(super) pinned: Option<Pinned>,
    pub(super) shared: Arc<Shared>,
    /// The tenant and the settings with which the statements of this handle run.
    pub(super) view: Option<Arc<View>>,
}

/// The state that all handles of one pool share.
pub(super) struct Shared {
    pub(super) pool: Arc<Pool>,
    /// Empty without `DB_REPLICAS`.
    #[cfg(any(feature = "mysql", feature = "postgres"))]
    pub(super) replicas: OnceLock<Replicas>,
    pub(super) options: Options,
    /// See [`Db::without_returning`].
    pub(super) uses_returning: bool,
    #[cfg(any(feature = "mysql", feature = "pipeline"))]
    pub(super) lanes: Lanes,
    #[cfg(feature = "mysql")]
    pub(super) batched_tables: Verdicts,
    /// The tables whose upsert in one statement was refused, as for a rule or a missing right.
    pub(super) unmergeable: TableSet,
    /// The tables whose rows the account may insert, but not lock for an update.
    pub(super) append_only: TableSet,
    pub(super) key_triggers: KeyTriggers,
    pub(super) tenant_tables: Arc<TenantTables>,
    pub(super) accounts: Accounts,
    /// The versions that stay recorded until the pool is closed.
    pub(super) started: Mutex<Vec<Arc<Started>>>,
    /// Removes a test database when the last handle is dropped.
    pub(super) cleanup: OnceLock<Box<dyn Send + Sync>>,
    /// See [`Db::side_connection`].
    pub(super) side_connection: tokio::sync::OnceCell<Db>,
    /// See [`Db::job_state`].
    pub(super) job_state: OnceLock<Arc<dyn Any + Send + Sync>>,
}

/// One run of a readiness check.
type Check = Pin<Box<dyn Future<Output = Result<()>> + Send>>;

impl Db {
    /// Connects with the settings of the environment and `.env`; see [`Options::from_variables`].
    ///
    #[doc = include_str!("settings.md")]
    pub async fn from_env() -> Result<Self> {
        Self::connect_with(Options::only_from_env()?).await
    }

    /// Connects to a URL with the default [`Options`].
    ///
    /// It ignores settings such as `DB_PREFIX`, `DB_POOL_SIZE`, `DB_TIMEOUT_MS`, `DB_SYNC`,
    /// `DB_TENANT_ROLE` and `GDD_ENV`.
    pub async fn connect(url: &str) -> Result<Self> {
        Self::connect_with(Options::new(url)?).await
    }

    /// Connects with the given options. Fails at once with [`Error::Connection`] if the database is
    /// not reachable.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<()> {
    /// let mut options = Options::new("sqlite::memory:")?;
    /// options.timeout = Some(std::time::Duration::from_secs(30));
    /// let db = Db::connect_with(options).await?;
    /// assert_eq!(db.backend(), Backend::Sqlite);
    /// # Ok(()) }
    /// ```
    pub async fn connect_with(options: Options) -> Result<Self> {
        if let Some(origin) = &options.origin {
            doudou_text::log!(INFO, "the database is {}, from {origin}", options.target);
        }
        if let Some(declaration) = options.target.declaration()
            && options.checks_zone()
        {
            let zone = declaration.describe(&options.target.zone().unwrap_or(Zone::UTC));
            doudou_text::log!(INFO, "the time zone is {zone}");
        }

        let pool = backend::open(&options).await?;
        crate::options::settings::publish(&options);
        let db = Self::new(pool, options);
        #[cfg(any(feature = "mysql", feature = "postgres"))]
        if !db.0.shared.options.replicas.targets().is_empty() {
            db.open_replicas().await?;
        }
        Ok(db)
    }

    /// Creates the first handle of a pool, and registers the pool for the metrics and the status page.
    pub(super) fn new(pool: Arc<Pool>, options: Options) -> Self {
        METRICS.watch(Arc::downgrade(&pool));
        let shared = Shared {
            pool,
            #[cfg(any(feature = "mysql", feature = "postgres"))]
            replicas: OnceLock::new(),
            options,
            uses_returning: true,
            #[cfg(any(feature = "mysql", feature = "pipeline"))]
            lanes: Lanes::default(),
            #[cfg(feature = "mysql")]
            batched_tables: Verdicts::default(),
            unmergeable: TableSet::default(),
            append_only: TableSet::default(),
            key_triggers: KeyTriggers::default(),
            tenant_tables: Arc::default(),
            accounts: Accounts::default(),
            started: Mutex::default(),
            cleanup: OnceLock::new(),
            side_connection: tokio::sync::OnceCell::new(),
            job_state: OnceLock::new(),
        };

        let shared = Arc::new(shared);
        super::probe::register(&shared);
        Self(Handle { pinned: None, shared, view: None })
    }

    /// Returns this handle on another connection, or on the pool.
    pub(super) fn pinned_to(&self, pinned: Option<Pinned>) -> Self {
        Self(Handle { pinned, shared: Arc::clone(&self.0.shared), view: self.0.view.clone() })
    }

    /// Acts as on a server that lacks `RETURNING`. For tests, on a handle without clones.
    #[doc(hidden)]
    #[must_use]
    pub fn without_returning(mut self) -> Self {
        self.0.shared = match Arc::try_unwrap(self.0.shared) {
            Ok(mut shared) => {
                // This changes only a server that has the clause for inserts, but not for updates.
                shared.uses_returning = shared.pool.source.builder().can.update_returns;
                Arc::new(shared)
            }
            Err(shared) => shared,
        };
        self
    }

    /// Returns the kind of database.
    pub fn backend(&self) -> Backend {
        Backend::of(&self.0.shared.options.target)
    }

    /// Checks that the database responds.
    pub async fn ping(&self) -> Result<()> {
        self.run_script(Operation::Ping, "SELECT 1", Vec::new(), false).await.map(drop)
    }

    /// Returns a readiness check for `Server::ready_check`.
    ///
    /// The check fails if the database does not respond, or is a Galera node that is disconnected
    /// from its cluster. It fails with [`Error::ReadOnly`] if a server that accepted writes no
    /// longer does. A read replica passes if it never accepted writes, or if `target_session_attrs`
    /// in the URL asks for a replica.
    ///
    /// If all connections stay in use, it uses the extra one for cancellations, so a busy pool
    /// doesn't make it fail. After half a second, a busy pool also passes if an operation has ended
    /// within the last 10 seconds.
    ///
    /// On a server, this call starts to open the pool's connections, up to 10, and the check waits
    /// for them. If a login is refused or takes a second, they are opened on demand instead.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<()> {
    /// # let db = Db::connect("sqlite::memory:").await?;
    /// let check = db.ready();
    /// assert!(check().await.is_ok());
    /// # Ok(()) }
    /// ```
    pub fn ready(&self) -> impl Fn() -> Check + Clone + Send + Sync + use<> {
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(boxed(Arc::clone(&self.0.shared.pool).warm()));
        }
        let db = self.clone();
        move || db.clone().check_readiness()
    }

    /// The body of [`Self::ready`]. Inside its closure, it would be compiled with every program.
    fn check_readiness(self) -> Check {
        Box::pin(async move {
            let pool = Arc::clone(&self.0.shared.pool);
            let wait = self.0.shared.options.wait;
            Arc::clone(&pool).warm().await;

            let mut check = Box::pin(async move {
                match self.check().await {
                    // A new connection may reach the new primary.
                    Err(Error::ReadOnly) => self.check().await,
                    result => result,
                }
            });

            match tokio::time::timeout(CHECK_ANSWER_TIMEOUT, &mut check).await {
                Ok(result) => result,
                // The server or its pooler has no free session.
                Err(_) if pool.is_working() => {
                    tokio::spawn(boxed(async move { _ = tokio::time::timeout(wait, check).await }));
                    Ok(())
                }
                Err(_) => check.await,
            }
        })
    }

    /// Checks the database once, on a connection of the pool. If the pool stays full, it uses the
    /// spare connection instead.
    pub(super) async fn check(&self) -> Result<()> {
        let pool = &self.0.shared.pool;
        // Unless this has a result, the wait for a connection of the pool continues.
        let check_on_spare = async {
            tokio::time::sleep(CHECK_POOL_TIMEOUT).await;
            if !pool.is_full() {
                return Ok(None);
            }
            // A task of its own finishes the login, also if a connection becomes free meanwhile.
            tokio::spawn(Arc::clone(pool).check_aside()).await
        };

        let session = tokio::select! {
            biased;
            session = self.session(Operation::Unnamed) => session,
            Ok(Some(result)) = check_on_spare => return result,
        };
        session?.checkout.connection()?.check().await
    }

    /// Closes the connection pool, after waiting for the connections that are in use.
    pub async fn close(&self) {
        self.0.shared.started.lock().unwrap_or_else(PoisonError::into_inner).clear();
        #[cfg(any(feature = "mysql", feature = "postgres"))]
        if let Some(replicas) = self.0.shared.replicas.get() {
            replicas.close().await;
        }
        self.0.shared.pool.close().await;
        if let Some(side) = self.0.shared.side_connection.get() {
            side.0.shared.pool.close().await;
        }
    }

    /// Identifies the handle and its clones in [`OUTSIDE`], by the address of its connection or pool.
    pub(super) fn identity(&self) -> usize {
        match &self.0.pinned {
            Some(pinned) => Arc::as_ptr(&pinned.slot).addr(),
            None => Arc::as_ptr(&self.0.shared).addr(),
        }
    }

    /// Returns whether a transaction that was begun on this handle encloses the caller.
    pub(super) fn is_outside(&self) -> bool {
        OUTSIDE.try_with(|outside| outside.contains(&self.identity())).unwrap_or(false)
    }

    /// Returns whether an operation would take a connection of its own from the pool.
    pub(super) fn is_open_pool(&self) -> bool {
        self.0.pinned.is_none()
            && !self.is_outside()
            && self.joined().is_none()
            && !self.0.shared.pool.is_closed()
    }

    /// Reserves the connection for an operation.
    pub(super) fn session(
        &self,
        operation: Operation,
    ) -> impl Future<Output = Result<Session<'_>>> {
        self.reserve(operation, false)
    }

    /// Reserves the handle's fixed connection, or else one of the pool.
    ///
    /// If `writes` is set and the database has one write lock, a connection of the pool comes with
    /// the turn among the writers.
    pub(super) async fn reserve(&self, operation: Operation, writes: bool) -> Result<Session<'_>> {
        if self.is_outside() {
            return Err(Error::Outside);
        }

        let Shared { pool, options, .. } = &*self.0.shared;
        let pinned = self.0.pinned.clone().or_else(|| self.joined()?.0.pinned);
        let (checkout, depth) = if let Some(Pinned { slot, depth }) = pinned {
            let guard = tokio::time::timeout(options.wait, slot.lock_owned()).await;
            let mut checkout = Checkout::Nested(guard.map_err(|_| Error::PoolTimeout)?);
            // A nested transaction that was dropped has left its savepoint open.
            checkout.connection()?.roll_back(depth).await?;
            (checkout, depth)
        } else {
            let start = Instant::now();
            recording::begin_wait(start);
            let connection = pool.acquire(start, writes, self.tenant_id()).await;
            record_wait(start, connection.is_ok());
            (Checkout::Pooled(connection?), 0)
        };

        let mut session = self.0.shared.session(checkout, operation, depth).await?;
        session.assume(self.0.view.as_ref());
        #[cfg(any(feature = "mysql", feature = "postgres"))]
        session.track_writes()?;
        Ok(session)
    }
}

impl<S: Tenancy> Db<S> {
    /// Returns a handle that keeps one connection until its last clone is dropped.
    ///
    /// Session settings, locks and temporary tables that are made through it end then too.
    pub async fn connection(&self) -> Result<Self> {
        let db = S::plain(self);
        if db.0.pinned.is_some() {
            return Ok(self.clone());
        }

        let session = db.session(Operation::Unnamed).await?;
        Ticket::update(Ticket::pin_connection);
        let pinned = match db.joined() {
            Some(transaction) => transaction.0.pinned,
            None => Some(Pinned { slot: Slot::new(Some(session.checkout).into()), depth: 0 }),
        };
        Ok(S::typed(db.pinned_to(pinned)))
    }
}

impl Shared {
    /// Starts an operation on a reserved connection, whose transaction has this `depth`. It first
    /// brings the builder of statements up to date, if that is due.
    pub(super) async fn session(
        &self,
        mut checkout: Checkout,
        operation: Operation,
        depth: usize,
    ) -> Result<Session<'_>> {
        let connection = checkout.connection()?;
        if connection.physical()?.is_outdated() {
            connection.refresh().await?;
        }
        Ok(Session {
            checkout,
            builder: self.pool.source.builder(),
            shared: self,
            operation,
            depth,
            has_written: false,
            locks_results: true,
        })
    }
}

/// Records a wait for a connection, which has lasted from `start` until now.
pub(super) fn record_wait(start: Instant, is_ok: bool) {
    record_wait_until(start, Instant::now(), is_ok);
}

/// Records a wait for a connection. `is_ok` says that the caller got one.
pub(super) fn record_wait_until(start: Instant, end: Instant, is_ok: bool) {
    let waited = end.saturating_duration_since(start);
    METRICS.waits.observe(waited.as_secs_f64());
    recording::end_wait(start, waited, is_ok);
}

backend::own_methods!(Db);

impl<S: Tenancy> fmt::Debug for Db<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Db").field(&S::plain(self).0.shared.options.target).finish()
    }
}
