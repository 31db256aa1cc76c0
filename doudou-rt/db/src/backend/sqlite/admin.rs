//! Lends a connection to change tables, and makes test databases in memory.

use std::any::Any;
use std::sync::Arc;
use std::time::Instant;

use doudou_schema::sqlite::{self, Lender};
use futures_util::future::BoxFuture;
use sqlx::SqliteConnection;

use super::physical::SqlitePhysical;
use crate::backend::admin::Admin;
use crate::driver::{Connection, Pool};
use crate::error::Result;
use crate::options::Target;

/// The same for every file, because the pool supplies the connection.
pub(in crate::backend) struct SqliteAdmin;

impl Admin for SqliteAdmin {
    /// No other connection would see a database in memory. It takes no turn of the writers, who
    /// must go on between the transactions of a long sync.
    fn connect<'a>(
        &'a self,
        pool: &'a Arc<Pool>,
    ) -> BoxFuture<'a, Result<doudou_schema::Connection>> {
        Box::pin(async move {
            let pooled = Box::new(pool.acquire(Instant::now(), false, None).await?);
            Ok(doudou_schema::Connection::Sqlite(sqlite::Connection::borrow(pooled)))
        })
    }

    fn create<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<Target>> {
        Box::pin(async { Ok(Target::Sqlite("sqlite::memory:".to_owned())) })
    }

    /// A database in memory ends with its connection.
    fn remove<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }
}

impl Lender for Connection {
    fn lend(&mut self) -> Option<&mut SqliteConnection> {
        let physical: &mut dyn Any = self.physical().ok()?;
        Some(physical.downcast_mut::<SqlitePhysical>()?.expose())
    }
}
