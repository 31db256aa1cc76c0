//! Pauses a backfill while a read replica lags.
//!
//! The backfill writes a heartbeat row on the primary each second, and continues only once every
//! replica shows the previous heartbeat. Unlike the lag that a server reports, this needs no
//! special privilege, and also detects stopped replication.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use doudou_connect::settings::BACKFILL_REPLICAS;
use doudou_connect::{Replicas, Target};

use super::status::PROGRESS_INTERVAL;
use crate::Connection;
use crate::declared::names::STEPS;
use crate::plan::{Error, Progress, Waits};
use crate::release::records::store;

/// The minimum time between two heartbeats on the primary.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

/// The name of the heartbeat row in the table [`STEPS`], as an SQL string literal.
const ROW: &str = "'doudou_backfill'";

/// Fails unless each replica can be reached.
pub(crate) async fn check(replicas: &Replicas) -> Result<(), Error> {
    let invalid = |error| Error::Options(format!("{}: {error}", BACKFILL_REPLICAS.about.name));
    for target in replicas.targets() {
        let connection =
            Box::pin(Connection::open(target, Waits::default())).await.map_err(invalid)?;
        connection.close().await?;
    }
    Ok(())
}

/// Tracks the replica lag during one backfill, with a connection to each read replica.
pub(crate) struct Throttle<'a> {
    replicas: Vec<(&'a Target, Option<Connection>)>,
    /// When the latest heartbeat was written on the primary, and its value.
    beat: Option<(Instant, u128)>,
}

impl<'a> Throttle<'a> {
    pub(crate) fn new(replicas: &'a Replicas) -> Self {
        let replicas = replicas.targets().iter().map(|target| (target, None)).collect();
        Self { replicas, beat: None }
    }

    /// Waits until the read replicas have caught up enough for the next batch, or the sync is
    /// interrupted.
    pub(crate) async fn wait(
        &mut self,
        primary: &mut Connection,
        doing: &str,
        progress: &mut dyn Progress,
    ) -> Result<(), Error> {
        if self.replicas.is_empty() {
            return Ok(());
        }

        // The replicas must show the previous heartbeat, so they may lag by up to its age.
        let value = match self.beat {
            Some((written_at, _)) if written_at.elapsed() < HEARTBEAT_INTERVAL => return Ok(()),
            Some((_, value)) => value,
            None => beat(primary).await?,
        };
        let query = format!("SELECT 1 FROM {STEPS} WHERE name = {ROW} AND state = '{value}'");

        let mut report_at = Instant::now() + HEARTBEAT_INTERVAL;
        for (target, connection) in &mut self.replicas {
            while !progress.interrupted() {
                let cause = match Box::pin(has_row(target, connection, &query)).await {
                    Ok(true) => break,
                    Ok(false) => String::new(),
                    Err(error) => format!(" ({error})"),
                };

                if Instant::now() >= report_at {
                    progress.noted(&format!(
                        "{doing}: paused until the replica {target} catches up{cause}"
                    ));
                    report_at = Instant::now() + PROGRESS_INTERVAL;
                    // Keep the connection to the primary alive while waiting, because the server
                    // closes idle sessions.
                    primary.query(doing, "SELECT 1").await?;
                }

                // A replica that only lags is polled more often than one that fails.
                let has_failed = !cause.is_empty();
                let delay = if has_failed { HEARTBEAT_INTERVAL } else { HEARTBEAT_INTERVAL / 10 };
                tokio::time::sleep(delay).await;
            }
        }

        self.beat = Some((Instant::now(), beat(primary).await?));
        Ok(())
    }
}

/// Writes a new heartbeat, and returns its value.
async fn beat(primary: &mut Connection) -> Result<u128, Error> {
    let value = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
    let sql = format!(
        "DELETE FROM {STEPS} WHERE name = {ROW}; \
         INSERT INTO {STEPS} (name, kind, state) VALUES ({ROW}, 'heartbeat', '{value}')"
    );
    store::write(primary, sql).await.map(|()| value)
}

/// Returns whether a query finds a row on a replica. The connection is kept in `kept` for the next
/// call; after an error it is dropped, so that the next call reconnects.
async fn has_row(
    target: &Target,
    kept: &mut Option<Connection>,
    query: &str,
) -> Result<bool, Error> {
    let mut connection = match kept.take() {
        Some(connection) => connection,
        None => Connection::open(target, Waits::default()).await?,
    };
    let rows = connection.query("reading the heartbeat", query).await?;
    *kept = Some(connection);
    Ok(!rows.is_empty())
}
