//! Transactions and savepoints.
//!
//! A retry runs a clone of the closure, because rustc can't prove that a future which calls an
//! `AsyncFnMut` is `Send`.

use std::sync::Arc;
use std::time::Duration;

use doudou_context::boxed;
use doudou_text::backoff;

use super::checkout::{Pinned, Slot};
use super::handle::{Db, OUTSIDE};
use super::operation::Operation;
use super::tenancy::Tenancy;
use crate::error::{Error, Result};
use crate::options::Isolation;

/// The most repeats of an operation that has lost a conflict.
const MAX_CONFLICTS: u32 = 30;
/// The most repeats of an operation that a read-only server has refused. Each gets a new connection.
const MAX_REFUSALS: u32 = 2;

/// Waits at most 128 ms. A random pause keeps the same transactions from colliding again.
async fn pause(retries: u32) {
    let longest =
        backoff::exponential(Duration::from_millis(1), retries, Duration::from_millis(128));
    tokio::time::sleep(backoff::with_jitter(longest, 1.0)).await;
}

/// The failures so far of an atomic operation on the pool.
#[derive(Default)]
pub(super) struct Repeats {
    conflicts: u32,
    refusals: u32,
}

impl Repeats {
    /// Counts a failure, and returns whether to run the operation again. If so, it pauses first.
    pub(super) async fn follow(&mut self, error: &Error) -> bool {
        // Both errors show that the operation had no effect.
        let (count, limit) = match error {
            Error::Deadlock => (&mut self.conflicts, MAX_CONFLICTS),
            Error::ReadOnly => (&mut self.refusals, MAX_REFUSALS),
            _ => return false,
        };
        *count += 1;
        if *count > limit {
            return false;
        }
        Box::pin(pause(*count)).await;
        true
    }
}

/// The settings of a transaction, which [`run`](Self::run) begins.
///
/// Without `retries`, a transaction is never retried. With a host list or on a cluster, a write
/// outside a transaction is retried automatically.
///
/// # SQLite
///
/// A transaction starts with `BEGIN IMMEDIATE`, so it holds the write lock throughout, and only one
/// transaction runs at a time.
///
/// # MySQL and MariaDB
///
/// At the default level, `RepeatableRead`, the first plain read takes a snapshot that all later ones
/// share. A check after `for_update` would then miss what the previous holder of the lock has
/// committed. So unless a level is stated, these rules apply to a `for_update` after a plain read:
///
/// | Before the lock, the transaction has | Its later plain reads |
/// |---|---|
/// | only read | take a new snapshot, because the transaction begins anew just before the lock |
/// | locked rows, enqueued a job, or claimed an idempotency key | run on one connection outside the pool, which all transactions share. After its first write, they fail. |
/// | written | fail with [`Error::Unsupported`] |
///
/// To avoid the error, take all locks before the first plain read, or state
/// [`Isolation::ReadCommitted`]. A row that was locked by its key may be locked by it again.
///
/// Writes and locking reads never fail for this. But a lock doesn't extend to a subquery, such as that
/// of `has`, `any` or a page's total. So after a late lock, a locking read with one fails too.
///
/// A read on that other connection fails with [`Error::LockTimeout`] after five seconds behind an
/// `ALTER TABLE`.
///
/// An upsert, a subquery and the total of a page take the snapshot as a plain read does, also in the
/// first locking query. So do a stored function, a `CALL` and [`Db::sqlx`]. These three also count as
/// writes, as does raw SQL such as `SET`. The ORM doesn't see the statements of procedures, of sqlx,
/// of triggers and of views. A write of a view's function is committed when its transaction begins
/// anew.
///
/// # PostgreSQL
///
/// - **Each write runs in a savepoint**, because PostgreSQL would otherwise abort the transaction
///   after `Duplicate`, `ForeignKey` or `Invalid`. The server becomes less efficient when a
///   transaction has more than 64 savepoints, so prefer one `insert_many` or `update_where` to a
///   loop.
/// - **The default isolation level is `ReadCommitted`.** At the higher levels, a serialization
///   failure is reported as `Error::Deadlock`, also between two upserts of the same key.
/// - **Deferred constraints are checked at the commit**, so it is the commit that fails with
///   `Duplicate` or `ForeignKey`.
/// - **A violated exclusion constraint** is reported as `Error::Invalid`.
/// - **`BEGIN` is sent only with the first statement of the transaction.** So `now()` is the time
///   of that statement, not the time of the call to `db.transaction`.
/// - **`for_update` locks rows with `FOR UPDATE`.** Upserts and `set_links` take at most the weaker
///   `FOR NO KEY UPDATE`, so other transactions can still insert rows that reference the locked
///   ones.
/// - **Locking a row and then updating it creates a multixact** on the server, because the update
///   runs in a savepoint.
#[derive(Debug, Clone, Copy, Default)]
#[must_use]
pub struct Transaction {
    isolation: Option<Isolation>,
    retries: u32,
}

impl Transaction {
    /// Creates settings with the server's isolation level and no retries.
    pub const fn new() -> Self {
        Self { isolation: None, retries: 0 }
    }

    /// Sets the isolation level. A nested transaction then fails with [`Error::Unsupported`].
    pub const fn isolation(self, level: Isolation) -> Self {
        Self { isolation: Some(level), ..self }
    }

    /// Repeats the closure up to `retries` times after a deadlock, pausing at most 128 ms each.
    ///
    /// A deadlock undoes the outermost transaction, so only that one is repeated.
    pub const fn retries(self, retries: u32) -> Self {
        Self { retries, ..self }
    }

    /// Runs a closure in a [`transaction`](Db::transaction) with these settings.
    ///
    /// Each attempt runs a clone of the closure. So the closure can move and change the values that
    /// it owns: a retry starts from their original state, just as the database does after the
    /// rollback.
    ///
    /// Return results from the closure, which cannot change variables outside. Its handle has the
    /// plain type `Db`; [`Db::transaction_with`] keeps the type `Db<Tenant>`.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<()> {
    /// # let db = Db::connect("sqlite::memory:").await?;
    /// # db.execute("CREATE TABLE seat (id int)", ()).await?;
    /// let settings = Transaction::new().isolation(Isolation::Serializable).retries(3);
    /// let reserve = async |db: Db| db.execute("INSERT INTO seat VALUES (?)", (7,)).await;
    /// assert_eq!(settings.run(&db, reserve).await?, 1);
    /// # Ok(()) }
    /// ```
    pub async fn run<T, E, F>(self, db: &Db, body: impl FnOnce(Db) -> F + Clone) -> Result<T, E>
    where
        F: Future<Output = Result<T, E>>,
        E: From<Error>,
    {
        db.transaction_with(self, move |db| body.clone()(db)).await
    }
}

/// An open transaction. Dropping it releases the connection, even if clones of its handle live on.
struct Open {
    slot: Slot,
    /// The transaction depth of the handle that began this transaction.
    depth: usize,
}

impl Open {
    /// Commits or rolls back. `retry` is set if a deadlock ended an outermost transaction.
    async fn end(self, commit: bool, retry: &mut bool) -> Result<()> {
        let mut checkout = self.slot.lock().await.take().ok_or(Error::Aborted)?;
        let connection = checkout.connection()?;
        let result = if commit { connection.commit(self.depth).await } else { Ok(()) };
        *retry = connection.is_deadlocked() && self.depth == 0;
        // If this fails, the connection stays unusable until it is reset.
        let _ = connection.roll_back(self.depth).await;
        result
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        if let Ok(mut checkout) = self.slot.try_lock() {
            *checkout = None;
        } else if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let slot = Arc::clone(&self.slot);
            runtime.spawn(boxed(async move { *slot.lock().await = None }));
        }
    }
}

impl<S: Tenancy> Db<S> {
    /// Runs a closure in a transaction, or in a savepoint if this handle is one already.
    ///
    /// `Ok` commits. An error, a panic or dropping the future rolls back. The closure must use the
    /// handle that it receives; using the outer handle there fails with [`Error::Outside`].
    ///
    /// The closure runs once, so it may move and change its captures. Its error can have any type
    /// that implements `From<Error>`; write the return type where Rust cannot infer it.
    ///
    /// The closure can clone its handle for a spawned task, or use it in `tokio::join!`. Such
    /// queries share one connection, so they do not run in parallel. Await them all inside the
    /// closure: a handle that is kept after the commit fails with [`Error::Aborted`].
    ///
    /// Each write runs at once, so later queries of the transaction see it. The outermost call
    /// returns `Ok` only once it has committed. If the closure handles `NotFound`, `Duplicate`,
    /// `ForeignKey` or `Invalid` and then returns `Ok`, its other writes are committed.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
    /// db.transaction(async |db| {
    ///     db.patch(7, PRICE.increase(100)).await?;
    ///     db.delete::<Book>(8).await // `NotFound` undoes the patch
    /// })
    /// .await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Unsupported features
    ///
    /// The ORM lacks the following features. Each entry says what to use instead.
    ///
    /// - **A unit of work, an identity map, dirty tracking, or turning autocommit off.** Each
    ///   write runs at once. Group writes in a transaction.
    /// - **A manual begin, commit or rollback; read-only and deferred transactions.** Use
    ///   `db.transaction`, and return an error to roll back.
    /// - **After-commit hooks, and testing whether a `Db` is in a transaction.** Nest calls of
    ///   `db.transaction`, and put later work after the outermost call or in a job.
    pub async fn transaction<T, E, F>(&self, body: impl FnOnce(Self) -> F) -> Result<T, E>
    where
        F: Future<Output = Result<T, E>>,
        E: From<Error>,
    {
        self.attempt(Transaction::new(), body, &mut false).await
    }

    /// Like [`Transaction::run`], but calls the same closure for each attempt.
    ///
    /// An `async` closure can then only read its captures. A plain one can also change them before
    /// it returns its future.
    pub async fn transaction_with<T, E, F>(
        &self,
        settings: Transaction,
        mut body: impl FnMut(Self) -> F,
    ) -> Result<T, E>
    where
        F: Future<Output = Result<T, E>>,
        E: From<Error>,
    {
        let mut retries = 0;
        loop {
            let mut retry = false;
            let result = self.attempt(settings, &mut body, &mut retry).await;
            if !retry || retries == settings.retries {
                return result;
            }
            retries += 1;
            pause(retries).await;
        }
    }

    /// Runs a closure in a transaction once. `retry` is set if a deadlock ended an outermost
    /// transaction.
    async fn attempt<T, E, F>(
        &self,
        settings: Transaction,
        body: impl FnOnce(Self) -> F,
        retry: &mut bool,
    ) -> Result<T, E>
    where
        F: Future<Output = Result<T, E>>,
        E: From<Error>,
    {
        let db = S::plain(self);
        let open = db.open(settings).await?;
        let pinned = Pinned { slot: Arc::clone(&open.slot), depth: open.depth + 1 };
        let inner = S::typed(db.pinned_to(Some(pinned)));

        // Inside the closure, both this handle and the pool fail with `Error::Outside`.
        let mut outside = OUTSIDE.try_with(Vec::clone).unwrap_or_default();
        outside.extend([db.identity(), Arc::as_ptr(&db.0.shared).addr()]);
        let result = OUTSIDE.scope(outside, body(inner)).await;
        open.end(result.is_ok(), retry).await?;
        result
    }
}

impl Db {
    /// Runs an atomic operation. On the pool, it is repeated after a lost conflict, and if a former
    /// primary refuses it.
    #[doc(hidden)]
    pub async fn repeat<T, F>(&self, mut operation: impl FnMut() -> F) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let mut repeats = Repeats::default();
        loop {
            let error = match operation().await {
                Err(error) if self.is_open_pool() => error,
                result => return result,
            };
            if !repeats.follow(&error).await {
                return Err(error);
            }
        }
    }

    /// Waits until a pooler has given this transaction a session, so that the time of its next
    /// statement doesn't include that wait.
    #[doc(hidden)]
    pub async fn await_session(&self) -> Result<()> {
        let lacks_session = {
            let mut session = self.session(Operation::Unnamed).await?;
            session.checkout.connection()?.physical()?.lacks_session()
        };
        if lacks_session { self.internal().ping().await } else { Ok(()) }
    }

    async fn open(&self, settings: Transaction) -> Result<Open> {
        let mut session = self.reserve(Operation::Unnamed, true).await?;
        if session.depth > 0 && settings.isolation.is_some() {
            return Err(Error::Unsupported(
                "set the isolation level on the outermost transaction".into(),
            ));
        }
        session.checkout.connection()?.begin(settings.isolation).await?;
        Ok(Open { slot: Slot::new(Some(session.checkout).into()), depth: session.depth })
    }
}
