//! The trait for work on a database as a whole.

use std::sync::Arc;

use doudou_model::declared::Table;
use doudou_schema::Connection;
use doudou_schema::connection::Waits;
use futures_util::future::BoxFuture;

use crate::driver::Pool;
use crate::error::{Error, Result};
use crate::options::{Options, Target};
use crate::sql::Settings;

/// Migrates the schema of a database, and creates test databases next to it.
pub(crate) trait Admin: Send + Sync {
    /// Returns a connection that reads and changes tables. `pool` is open on this database.
    fn connect<'a>(&'a self, pool: &'a Arc<Pool>) -> BoxFuture<'a, Result<Connection>>;

    /// Creates an empty database, and returns it. `name` needs no quoting.
    fn create<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Target>>;

    /// Removes the database that [`create`](Self::create) made. It may still have connections.
    fn remove<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>>;

    /// Returns each host of the URL as a read replica, with its host and port as its name.
    fn as_replicas(&self) -> Result<Vec<(String, Target)>> {
        Err(Error::Config("this database has no read replicas; remove DB_REPLICAS".into()))
    }

    /// Passes the notifications of a channel to `receive` until the connection fails. Returns `Ok`
    /// if none can be delivered.
    fn listen<'a>(
        &'a self,
        _channel: &'a str,
        _receive: &'a (dyn Fn(&str) + Sync),
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Fails if a database that spreads its tables over servers would break a guarantee with the
    /// present placement of `tables`, or of doudou's own.
    fn check_placement<'a>(
        &self,
        _connection: &'a mut Connection,
        _tables: &'a [Table],
        _options: &'a Options,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Returns the settings under which row-level security limits a statement to a tenant.
    fn tenant_settings(&self, _role: &str, _id: &str) -> Result<Settings> {
        Err(lacks_row_security())
    }

    /// Requires the policies and rights of the role of tenants. It creates them if `applies` is set.
    fn limit_role<'a>(
        &self,
        _connection: &'a mut Connection,
        _tables: &'a [Table],
        _role: &'a str,
        _applies: bool,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Err(lacks_row_security()) })
    }
}

fn lacks_row_security() -> Error {
    Error::Config("this database has no row-level security; remove DB_TENANT_ROLE".into())
}

/// Opens a connection outside the pool, for [`Admin::connect`] on a server.
pub(super) async fn separate(target: Target) -> Result<Connection> {
    let opened = Connection::open(&target, Waits::default()).await;
    let mut connection = opened.map_err(|error| Error::Connection(error.to_string()))?;
    // The pool has logged the warnings about the login.
    connection.take_warnings();
    Ok(connection)
}
