//! Pauses a backfill while a replica lags.
//!
//! The backfill writes a heartbeat each second, and goes on once every replica shows the one before.
//! Unlike a server's own figure, that needs no privilege, and is right when replication has stopped.

use std::fmt;
use std::str::FromStr;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use super::backfill::REPORT;
use super::store;
use crate::Connection;
use crate::declared::names::STEPS;
use crate::plan::{Error, Progress, Waits};
use crate::target::Target;

const BEAT: Duration = Duration::from_secs(1);

/// The name of the heartbeat's row in [`STEPS`], as SQL.
const ROW: &str = "'doudou_backfill'";

/// The replicas in `DB_BACKFILL_REPLICAS`. They are displayed without their passwords.
#[derive(Debug, Clone, Default)]
pub struct Replicas(Vec<Target>);

impl FromStr for Replicas {
    type Err = Error;

    /// Parses URLs that are separated by spaces or commas.
    fn from_str(text: &str) -> Result<Self, Error> {
        // A password may have a comma too.
        let text = ["mysql://", "mariadb://", "postgres://", "postgresql://"]
            .iter()
            .fold(text.to_owned(), |text, scheme| {
                text.replace(&format!(",{scheme}"), &format!(" {scheme}"))
            });
        let parse = |url: &str| Ok(Target::parse(url.trim_end_matches(',')).map_err(invalid)?.0);
        text.split_whitespace().map(parse).collect::<Result<_, _>>().map(Self)
    }
}

impl fmt::Display for Replicas {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.0.iter().map(Target::to_string)).join(" "))
    }
}

fn invalid(error: impl fmt::Display) -> Error {
    Error::Options(format!("DB_BACKFILL_REPLICAS: {error}"))
}

impl Replicas {
    /// Fails unless each replica can be reached.
    pub(super) async fn check(&self) -> Result<(), Error> {
        for target in &self.0 {
            Box::pin(Connection::open(target, Waits::default()))
                .await
                .map_err(invalid)?
                .close()
                .await?;
        }
        Ok(())
    }

    pub(super) fn throttle(&self) -> Throttle<'_> {
        Throttle { replicas: self.0.iter().map(|target| (target, None)).collect(), beat: None }
    }
}

/// The state of one backfill's replicas.
pub(super) struct Throttle<'a> {
    replicas: Vec<(&'a Target, Option<Connection>)>,
    /// The time and the value of the latest heartbeat.
    beat: Option<(Instant, u128)>,
}

impl Throttle<'_> {
    /// Returns when the next batch may run, or the sync is interrupted.
    pub(super) async fn wait(
        &mut self,
        primary: &mut Connection,
        doing: &str,
        progress: &mut dyn Progress,
    ) -> Result<(), Error> {
        let value = match self.beat {
            _ if self.replicas.is_empty() => return Ok(()),
            Some((written, _)) if written.elapsed() < BEAT => return Ok(()),
            Some((_, value)) => value,
            None => beat(primary).await?,
        };
        let query = format!("SELECT 1 FROM {STEPS} WHERE name = {ROW} AND state = '{value}'");
        let mut report = Instant::now() + BEAT;
        for (target, connection) in &mut self.replicas {
            while !progress.interrupted() {
                let cause = match Box::pin(has_row(target, connection, &query)).await {
                    Ok(true) => break,
                    Ok(false) => String::new(),
                    Err(error) => format!(" ({error})"),
                };
                if Instant::now() >= report {
                    progress.noted(&format!(
                        "{doing}: paused until the replica {target} catches up{cause}"
                    ));
                    report = Instant::now() + REPORT;
                    // The server ends an idle session.
                    primary.query(doing, "SELECT 1").await?;
                }
                tokio::time::sleep(if cause.is_empty() { BEAT / 10 } else { BEAT }).await;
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

/// Runs a query on a replica. After an error, the next call connects again.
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
