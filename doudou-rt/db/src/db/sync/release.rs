//! Zero-downtime schema migration at startup, while other versions of a service use the same
//! tables.
//!
//! Unlike `Db::sync`, `Db::release` applies its changes by default: they are safe for the running
//! version, and a new project then needs no setting in production. If the program built or may have
//! changed the options, their own `sync` applies.

use std::fmt;

use futures_util::future::BoxFuture;

use super::steps::Step;
use super::{VersionNames, running};
use crate::db::handle::Db;
use crate::error::{BoxError, Error, Result};
use crate::query::IntoQuery;
use crate::table::{Keyed, Tables};

/// A migration that has not run yet; see [`Db::release`]. Add its steps, and then await it.
///
#[doc = include_str!("release.md")]
///
#[doc = include_str!("backfills.md")]
///
#[doc = include_str!("postgres.md")]
#[must_use = "a release does nothing until it is awaited"]
pub struct Release<'a> {
    db: &'a Db,
    tables: Tables,
    service: &'a str,
    version: &'a str,
    steps: Vec<Step>,
}

impl Db {
    /// Like [`sync`](Self::sync), without breaking the other versions that use the tables.
    ///
    /// The version is recorded in the database, and sends a heartbeat once a minute until the pool
    /// is closed. Changes that are compatible with every recorded version are made now. The others
    /// are postponed until the versions that need the old schema have been gone for
    /// [`rollback_window`](crate::Options::rollback_window), and are then made in the background.
    /// An older version never undoes a newer one's changes. The old name of a renamed column or
    /// table stays until `doudou ddl sync` runs; see
    /// [`finish_renames`](crate::Options::finish_renames).
    ///
    /// On a handle from [`from_env`](Self::from_env), it changes the tables unless `DB_SYNC` says
    /// otherwise. On any other, it acts as [`Options::sync`](crate::Options::sync) says.
    ///
    /// `service` must stay the same in all versions. Two builds with the same `version` but
    /// different tables count as different versions.
    ///
    /// On a server, the service's time zone is recorded too. A later start with other offsets fails
    /// with [`Error::Config`].
    ///
    /// A change that cannot be made safe is an [`Error::Schema`] that names the safe steps. An account
    /// that cannot write the record gets a warning, and changes nothing that another version may need.
    ///
    /// # Older versions and hotfixes
    ///
    /// A version is identified by the name of its service, by `version` and by its tables. So two
    /// builds named `0.1.0` with different structs are two versions. A version is older than
    /// another if its number is lower. If the numbers are equal, or the names aren't numbers such
    /// as `1.2.0`, the version that was recorded first is older.
    ///
    /// An older version undoes nothing in a table that a later version declares differently. As a
    /// hotfix, such as 1.4.1 after 1.5.0 has run, it may add tables, indexes, and columns without a
    /// `fill`, but it may not add a column to the view of a renamed table. A version whose startup
    /// has failed does not delay the changes of other versions.
    ///
    /// The first recorded version also waits for the placeholder version `unrecorded`, which
    /// protects the program that used the tables before, for one rollback window.
    ///
    /// # Callers
    ///
    /// - `Db::release` waits for recorded versions, and is recorded. It makes a column stricter
    ///   unless it is the older version.
    /// - `Db::sync` waits, but is not recorded. It makes a column stricter only with a `fill`,
    ///   because it can't tell whether it is the older version.
    /// - In development, both change nothing while a production version is within its window. A
    ///   version is recorded without a window, and a column gets stricter if no value is lost.
    /// - `doudou ddl sync` waits, and makes columns stricter. If versions are recorded, it is
    ///   recorded as the latest form.
    ///
    /// # Records
    ///
    /// Each process updates one row a minute, and nothing per request. With a window under three
    /// minutes, which is for trying things out, it does so three times per window. Times are the
    /// database's own, in milliseconds since 1970. The last 50 versions of each service are
    /// remembered. The format's version is 1.
    ///
    /// # Locks and plans
    ///
    /// - A sync holds its lock on a connection of its own, so it needs up to three. On SQLite the
    ///   lock is the file `NAME-lock` beside the database.
    /// - The order of columns is not compared on a database with recorded versions.
    /// - `sync --reverse` describes the tables as they are, with both forms of a postponed change.
    /// - If a plan needs a backfill, a trigger or a view, `plan --format sql` prints it for review
    ///   only, with its statements as comments. The later changes of a table are shown as one step,
    ///   and may run as several.
    /// - To test the trigger of another MySQL account, one row is written and rolled back.
    ///
    /// # Rejected changes
    ///
    /// The page of the returned `Release` lists which changes are applied at once, postponed or
    /// refused, with the safe steps for each refused change.
    #[doc(alias("zero-downtime migration", "expand and contract", "backfill"))]
    pub fn release<'a>(
        &'a self,
        tables: Tables,
        service: &'a str,
        version: &'a str,
    ) -> Release<'a> {
        Release { db: self, tables, service, version, steps: Vec::new() }
    }
}

impl Release<'_> {
    /// Adds a step that runs exactly once per database, in one transaction with its record.
    ///
    /// Steps run in order, after new tables and columns are added and backfilled, and before any
    /// table gets stricter. Updates through `db` leave `on_update` columns as they are. If a step
    /// returns an error, it is rolled back and startup fails. The next startup runs it again.
    ///
    /// `name` identifies the step permanently, among all services with the same table prefix. If
    /// another service has run a step with this name, the step is skipped with a warning.
    ///
    /// ```
    /// # async fn f(db: doudou_db::Db, TABLES: doudou_db::Tables) -> doudou_db::Result<()> {
    /// db.release(TABLES, "shop", "1.2.0")
    ///     .once("trim titles", async |db| {
    ///         db.execute("UPDATE book SET title = trim(title)", ()).await?;
    ///         Ok(())
    ///     })
    ///     .await?;
    /// # Ok(()) }
    /// ```
    pub fn once<F>(mut self, name: &str, step: impl FnOnce(Db) -> F + Send + 'static) -> Self
    where
        F: Future<Output = Result<(), BoxError>> + Send + 'static,
    {
        self.steps.push(Step::whole(self.db, name, step));
        self
    }

    /// Like [`once`](Self::once), for all rows of a query in batches of 500, across all tenants.
    ///
    /// Each batch is locked, and committed together with the step's position. So every row is handled
    /// once, even if the process is killed. Don't change the columns that the query sorts by.
    pub fn once_per_batch<T: Keyed, F>(
        mut self,
        name: &str,
        rows: impl IntoQuery<Table = T, Row = T>,
        step: impl Fn(Db, Vec<T>) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<(), BoxError>> + Send + 'static,
    {
        self.steps.push(Step::batched(self.db, name, self.db.prepare(rows), step));
        self
    }
}

impl<'a> IntoFuture for Release<'a> {
    type Output = Result<()>;
    type IntoFuture = BoxFuture<'a, Result<()>>;

    fn into_future(self) -> Self::IntoFuture {
        let Self { db, tables, service, version, steps } = self;
        Box::pin(async move {
            if service.is_empty() {
                return Err(Error::Config("`release` needs the name of the service".into()));
            }
            Step::check_names(&steps)?;

            let sync = db.new_sync(tables, Some(VersionNames { service, version }));
            let finished = db.start(sync, steps).await?;
            running::keep_running(db, finished);
            Ok(())
        })
    }
}

impl fmt::Debug for Release<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { service, version, .. } = self;
        f.debug_struct("Release")
            .field("service", service)
            .field("version", version)
            .finish_non_exhaustive()
    }
}
