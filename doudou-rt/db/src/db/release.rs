//! Starts a version of a service on tables that other versions use too.
//!
//! Unlike `Db::sync`, a release applies its changes by default: they are safe for the running
//! version, and a new project then needs no setting in production. Options that code may have
//! changed keep their own `sync`.

use std::fmt;

use futures_util::future::BoxFuture;

use super::handle::Db;
use super::running;
use super::steps::Step;
use crate::error::{BoxError, Error, Result};
use crate::query::IntoQuery;
use crate::table::{Keyed, Tables};

/// The start of a version; see [`Db::release`]. Add its steps, and then await it.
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
    /// The version is recorded in the database, and seen again once a minute until the pool is
    /// closed. Changes that suit every recorded version are made now. The others wait until the
    /// versions that need the old form have been gone for
    /// [`rollback_window`](crate::Options::rollback_window), and are then made in the background.
    /// An older version never undoes a newer one's changes. The old name of a renamed column or table
    /// stays until `doudou ddl sync` runs; see [`finish_renames`](crate::Options::finish_renames).
    ///
    /// On a handle from [`from_env`](Self::from_env), it changes the tables unless `DB_SYNC` says
    /// otherwise. On any other, it acts as [`Options::sync`](crate::Options::sync) says.
    ///
    /// `service` must stay the same in all versions. Two versions with the same `version` and other
    /// tables count as different versions.
    ///
    /// A change that cannot be made safe is an [`Error::Schema`] that names the safe steps. An account
    /// that cannot write the record gets a warning, and changes nothing that another version may need.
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
    /// Steps run in order, after new tables and columns are added and filled, and before any table
    /// gets stricter. Updates through `db` leave `on_update` columns as they are. An error undoes the
    /// step and fails the start; the next start tries it again.
    ///
    /// `name` identifies the step for good, among all services with the same table prefix.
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
            let sync = db.start(db.new_sync(tables, Some((service, version))), steps).await?;
            running::keep_running(db, sync);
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
