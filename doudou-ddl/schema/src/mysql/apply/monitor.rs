//! Polls the progress of a running statement, or cancels it, over a second connection.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use doudou_connect::mysql::batch::{Answer, Batcher};
use doudou_connect::mysql::{ConnectOptions, error};

use crate::mysql::session::Connection;
use crate::plan::Stage;

/// Observes the statements of one session.
pub(super) struct Monitor {
    options: ConnectOptions,
    query: String,
    /// The polling connection. It is opened on the first poll, so short statements don't need it.
    batcher: Option<Batcher>,
}

impl Monitor {
    pub(crate) fn new(connection: &Connection) -> Self {
        let id = connection.session.id;
        let query = if connection.server().is_mariadb() {
            format!(
                "SELECT IF(max_stage > 1, CONCAT(state, ', stage ', stage, ' of ', max_stage), \
                 state), progress / 100 FROM information_schema.processlist WHERE id = {id}"
            )
        } else {
            format!(
                "SELECT SUBSTRING_INDEX(event_name, '/', -1), work_completed / work_estimated \
                 FROM performance_schema.events_stages_current \
                 JOIN performance_schema.threads USING (thread_id) WHERE processlist_id = {id} \
                 UNION ALL SELECT 'to see progress, enable events_stages_current in \
                 performance_schema.setup_consumers', NULL FROM DUAL WHERE NOT EXISTS (SELECT 1 \
                 FROM performance_schema.setup_consumers \
                 WHERE name = 'events_stages_current' AND enabled = 'YES')"
            )
        };
        Self { options: connection.options.clone(), query, batcher: None }
    }

    /// Reports the current stage once per `interval` until the future is dropped. An error is
    /// reported once and stops the polling; it never affects the statement.
    pub(crate) async fn watch(
        &mut self,
        interval: Option<Duration>,
        mut report: impl FnMut(&Stage),
    ) -> Infallible {
        let start = Instant::now();
        let mut rate = Rate::default();
        while let Some(interval) = interval {
            tokio::time::sleep(interval).await;
            match self.poll().await {
                Ok(Some((name, fraction))) => {
                    let remaining = rate.remaining(start.elapsed(), fraction);
                    report(&Stage { name, fraction, remaining });
                }
                Ok(None) => {}
                Err(cause) => {
                    let name = format!("progress is unavailable: {cause}");
                    report(&Stage { name, fraction: None, remaining: None });
                    break;
                }
            }
        }
        std::future::pending().await
    }

    /// Returns the name of the current stage and its completed share, if the server reports one.
    async fn poll(&mut self) -> Result<Option<(String, Option<f64>)>, String> {
        // Taken out, so that a cancelled poll closes the connection instead of leaving unread results.
        let mut batcher = match self.batcher.take() {
            Some(batcher) => batcher,
            None => Batcher::open(&self.options, &mut Vec::new())
                .await
                .map_err(|error| error.to_string())?,
        };
        let answer = batcher.query(self.query.clone()).await;
        if let Some(error) = &answer.error {
            return Err(error::describe(error));
        }
        self.batcher = Some(batcher);

        let Some(row) = answer.sets.iter().flatten().next() else { return Ok(None) };
        let fraction = row.text(1).parse::<f64>().ok().filter(|fraction| *fraction > 0.0);
        Ok(Some((row.text(0), fraction.map(|fraction| fraction.min(1.0)))))
    }
}

/// A session, and the node behind a load balancer that has it.
struct Location {
    node: String,
    session: u64,
}

impl Location {
    const QUERY: &str = "SELECT CONCAT_WS(' ', @@hostname, @@port, @@server_id), CONNECTION_ID()";

    fn from_answer(answer: &Answer) -> Option<Self> {
        let row = answer.sets.iter().flatten().next()?;
        Some(Self { node: row.text(0), session: row.text(1).parse().ok()? })
    }
}

/// Cancels the statements of one session.
pub(super) struct Canceller {
    options: ConnectOptions,
    target: Option<Location>,
}

impl Canceller {
    /// Returns a canceller for the session of `connection`. Unless it `is_wanted`, this costs no
    /// query, and [`Self::cancel`] does nothing.
    pub(super) async fn new(connection: &mut Connection, is_wanted: bool) -> Self {
        // The id from the login may be another client's by now: MySQL Router passes an idle session
        // on until it has a lock or a temporary table.
        let target = if is_wanted {
            Location::from_answer(&connection.query(Location::QUERY.to_owned()).await)
        } else {
            None
        };
        Self { options: connection.options.clone(), target }
    }

    /// Cancels the running statement. If that fails, `lock-status` still names it.
    pub(super) async fn cancel(&self) {
        let Some(target) = &self.target else { return };
        let Ok(mut batcher) = Batcher::open(&self.options, &mut Vec::new()).await else { return };
        let own = Location::from_answer(&batcher.query(Location::QUERY.to_owned()).await);
        // On another node, the id is that of someone else's session.
        if own.is_some_and(|own| own.node == target.node) {
            batcher.query(format!("KILL QUERY {}", target.session)).await;
        }
    }
}

/// Extrapolates the remaining time from samples of the completed share.
#[derive(Default)]
struct Rate {
    first: Option<(Duration, f64)>,
    last: Option<f64>,
}

impl Rate {
    fn remaining(&mut self, now: Duration, fraction: Option<f64>) -> Option<Duration> {
        // A share that falls belongs to a new stage.
        if fraction < std::mem::replace(&mut self.last, fraction) {
            self.first = None;
        }
        let fraction = fraction?;
        let (since, from) = *self.first.get_or_insert((now, fraction));
        let seconds =
            now.saturating_sub(since).as_secs_f64() * (1.0 - fraction) / (fraction - from);
        Duration::try_from_secs_f64(seconds).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_estimate_follows_the_rate_of_the_current_stage() {
        let mut rate = Rate::default();
        for (second, fraction, expected) in [
            (5, None, None),
            (10, Some(0.25), None),
            (11, Some(0.25), None),
            (20, Some(0.5), Some(20)),
            (50, Some(0.125), None),
            (51, Some(0.25), Some(6)),
        ] {
            let remaining = rate.remaining(Duration::from_secs(second), fraction);
            assert_eq!(remaining, expected.map(Duration::from_secs), "at {second} s");
        }
    }
}
