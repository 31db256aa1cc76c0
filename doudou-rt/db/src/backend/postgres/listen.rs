//! Receives `NOTIFY` messages on a dedicated connection that runs `LISTEN`.

use std::time::Duration;

use doudou_connect::postgres::{self, Options};
use sqlx::Connection as _;
use sqlx::postgres::{PgListener, PgPoolOptions};
use tokio::time::timeout;

use crate::error::{Error, Result};

/// The time without a notification after which the listening connection is reopened, because a
/// firewall may have dropped it silently.
const IDLE_TIMEOUT: Duration = Duration::from_mins(5);

/// Passes the payload of each notification on `channel` to `receive`. See
/// [`Admin::listen`](crate::backend::Admin::listen).
pub(super) async fn listen(
    target: &Options,
    channel: &str,
    receive: &(dyn Fn(&str) + Sync),
) -> Result<()> {
    let lost = |error: sqlx::Error| Error::Connection(postgres::describe(&error));
    loop {
        // `postgres::open` would also probe for Pgpool-II, which a server logs as an error.
        let opened =
            postgres::attempt(target).await.map_err(|(cause, _)| Error::Connection(cause))?;
        let _ = opened.connection.close().await;
        // Don't listen behind a pooler, which would hand the listening session to other clients.
        if opened.is_pooled {
            return Ok(());
        }
        // sqlx's `PgListener` needs a pool to take its connection from, so create a pool of one.
        let pool = PgPoolOptions::new().max_connections(1).max_lifetime(None).idle_timeout(None);
        let pool = pool.connect_lazy_with(*opened.driver.0);
        let mut listener = PgListener::connect_with(&pool).await.map_err(lost)?;
        listener.eager_reconnect(false);
        listener.listen(channel).await.map_err(lost)?;
        while let Ok(received) = timeout(IDLE_TIMEOUT, listener.try_recv()).await {
            let closed = || Error::Connection("the server closed the connection".into());
            receive(received.map_err(lost)?.ok_or_else(closed)?.payload());
        }
    }
}
