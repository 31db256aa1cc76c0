//! Receives notifications.

use std::time::Duration;

use doudou_schema::postgres::connect::{self, Options};
use sqlx::Connection as _;
use sqlx::postgres::{PgListener, PgPoolOptions};
use tokio::time::timeout;

use crate::error::{Error, Result};

/// The silence after which the connection is replaced. A firewall may have dropped it unnoticed.
const SILENCE: Duration = Duration::from_mins(5);

/// See [`Admin::listen`](crate::backend::Admin::listen).
pub(super) async fn listen(
    target: &Options,
    channel: &str,
    receive: &(dyn Fn(&str) + Sync),
) -> Result<()> {
    let lost = |error: sqlx::Error| Error::Connection(connect::describe(&error));
    loop {
        let opened = connect::open(target).await.map_err(|it| Error::Connection(it.to_string()))?;
        let _ = opened.connection.close().await;
        // A pooler would give the listening session to other clients.
        if opened.is_pooled {
            return Ok(());
        }
        // The driver's listener takes its connection only from a pool.
        let pool = PgPoolOptions::new().max_connections(1).max_lifetime(None).idle_timeout(None);
        let pool = pool.connect_lazy_with(*opened.driver.0);
        let mut listener = PgListener::connect_with(&pool).await.map_err(lost)?;
        listener.eager_reconnect(false);
        listener.listen(channel).await.map_err(lost)?;
        while let Ok(received) = timeout(SILENCE, listener.try_recv()).await {
            let closed = || Error::Connection("the server closed the connection".into());
            receive(received.map_err(lost)?.ok_or_else(closed)?.payload());
        }
    }
}
