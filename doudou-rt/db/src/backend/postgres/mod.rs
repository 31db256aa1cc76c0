//! PostgreSQL.

mod admin;
mod arguments;
mod casts;
mod dialect;
mod errors;
mod execute;
mod forms;
mod handwritten;
mod link;
mod listen;
mod local;
mod multiranges;
mod rows;
mod search;
mod server;
mod settings;
mod state;
mod stored;
mod syntax;
mod tenant_role;
mod wire;

use std::sync::Arc;

use doudou_schema::postgres::connect;
use sqlx::Connection as _;

use self::dialect::PostgresDialect;
use self::server::Server;
use crate::driver::Pool;
use crate::driver::remote::Remote;
use crate::error::{Error, Result};
use crate::options::Options;
use crate::sql::Builder;

pub(super) fn offline_builder() -> Arc<Builder> {
    Builder::new(PostgresDialect, "")
}

/// Opens a pool. A first connection shows whether the server is reachable, and its role.
pub(super) async fn open(target: &connect::Options, options: &Options) -> Result<Arc<Pool>> {
    let mut first =
        connect::open(target).await.map_err(|error| Error::Connection(error.to_string()))?;
    let doubts = settings::check(&mut first.connection, target).await;
    let doubts = doubts.map_err(|error| Error::Connection(connect::describe(&error)))?;
    for warning in first.warnings.iter().chain(&doubts) {
        doudou_text::log!(WARN, "{warning}");
    }
    let _ = first.connection.close().await;
    let builder = Builder::new(PostgresDialect, &options.prefix);
    let remote = Remote::new(target.to_string(), builder, !first.is_read_only);
    let mut target = target.clone();
    target.may_tunnel = options.keepalives;
    let server = Server::new(remote, target, first.is_pooled, options.wait);
    Ok(Pool::new(Box::new(Arc::new(server)), options.pool_size, options))
}
