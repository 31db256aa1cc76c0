//! The connection through which a server is monitored.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::time::timeout;

use super::Sample;
use crate::driver::physical::{Damage, PhysicalConnection};
use crate::driver::pool::Pool;
use crate::driver::remote::{Activity, SessionId};
use crate::error::{Error, Result};

/// The shortest pause between two queries to a server.
pub(super) const MIN_QUERY_INTERVAL: Duration = Duration::from_millis(1);
/// The time that a server has for a login, and for each answer.
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// A connection beyond the pool's size, so that a busy pool doesn't look like lag.
#[derive(Default)]
pub(super) struct Probe {
    physical: Option<Box<dyn PhysicalConnection>>,
    latest: Option<Arc<ProcessList>>,
}

pub(super) struct ProcessList {
    time: Instant,
    /// The session that has read the list.
    pub(super) observer: Option<SessionId>,
    /// The result of [`PhysicalConnection::activity`], or `None` if the server refuses to tell.
    pub(super) sessions: Option<Vec<Activity>>,
}

impl Probe {
    /// Returns the position of a server. If the kept connection fails, a new one is tried.
    pub(super) async fn sample(&mut self, pool: &Pool) -> Result<Sample> {
        if let Some(mut physical) = self.physical.take() {
            // After a failover, these checks lead to the same server as the pool's connections.
            let has_role = match physical.test(MIN_QUERY_INTERVAL) {
                Some(test) => test.await,
                None => true,
            };
            // A killed session retires all other connections. But the watchdog of its read needs to
            // see that this one lives, so it is kept while its process list is recent.
            let is_observer =
                self.latest.as_ref().is_some_and(|list| list.time.elapsed() < PROBE_TIMEOUT);
            let may_keep = has_role && (is_observer || physical.is_reusable(MIN_QUERY_INTERVAL));
            if !may_keep {
                physical.close().await;
            } else if let Ok(sample) = self.ask(physical).await {
                return Ok(sample);
            }
        }

        let physical = pool.source.connect(PROBE_TIMEOUT, &Notify::new()).await?;
        self.ask(physical).await
    }

    /// Reads the position through a connection, and keeps that connection if it succeeds.
    async fn ask(&mut self, mut physical: Box<dyn PhysicalConnection>) -> Result<Sample> {
        let time = Instant::now();
        let late = |_| Error::Connection(format!("no answer within {PROBE_TIMEOUT:?}"));
        let answer = timeout(PROBE_TIMEOUT, physical.position()).await.map_err(late)?;
        let position = answer.map_err(|failure| failure.error)?;
        self.physical = Some(physical);
        Ok(Sample { time, position })
    }

    /// Returns a process list that is younger than `max_age`, if the server answers.
    pub(super) async fn list(
        &mut self,
        pool: &Pool,
        max_age: Duration,
    ) -> Option<Arc<ProcessList>> {
        if self.latest.as_ref().is_some_and(|list| list.time.elapsed() < max_age) {
            return self.latest.clone();
        }

        let mut physical = match self.physical.take() {
            Some(physical) => physical,
            None => pool.source.connect(PROBE_TIMEOUT, &Notify::new()).await.ok()?,
        };
        let sessions = match timeout(PROBE_TIMEOUT, physical.activity()).await.ok()? {
            Err(failure) if failure.damage == Damage::Connection => return None,
            answer => answer.ok(),
        };
        let observer = self.physical.insert(physical).tenure()?.session;
        self.latest = Some(Arc::new(ProcessList { time: Instant::now(), observer, sessions }));
        self.latest.clone()
    }
}

impl Drop for Probe {
    fn drop(&mut self) {
        if let Some((physical, runtime)) = self.physical.take().zip(Handle::try_current().ok()) {
            runtime.spawn(physical.close());
        }
    }
}
