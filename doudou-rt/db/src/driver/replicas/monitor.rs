//! The tasks that read the log positions of the primary and of each replica.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::probe::{MIN_QUERY_INTERVAL, PROBE_TIMEOUT, Probe};
use super::{Node, Open, Position, Replication, Sample, Signals, lock};
use crate::driver::pool::Pool;
use crate::error::{Error, Result};

/// The time between two samples, unless a read asks for one.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
/// The longest pause after the primary has refused to tell its position.
const MAX_BACKOFF: Duration = Duration::from_mins(1);
/// The most samples that are kept for a replica that lags.
const MAX_PENDING: usize = 256;
/// The number of times that a replica's position must advance to show that it replicates, after it
/// has lost commits or lagged too long. A restore advances it once.
const MOVES_TO_PROVE_REPLICATION: u8 = 2;

/// Checks that the primary has a log position, and returns the task that samples it.
pub(super) async fn sample_primary(
    pool: Arc<Pool>,
    signals: Arc<Signals>,
) -> Result<impl Future<Output = ()>> {
    let mut probe = Probe::default();
    if let Err(error @ Error::Config(_)) = probe.sample(&pool).await {
        return Err(error);
    }
    Ok(async move {
        let mut failing_since = None;
        loop {
            match probe.sample(&pool).await {
                Ok(sample) => {
                    failing_since = None;
                    signals.latest.send_replace(Some(Arc::new(sample)));
                    sleep(MIN_QUERY_INTERVAL).await;
                    let _ = timeout(SAMPLE_INTERVAL, signals.demand.notified()).await;
                }
                Err(error) => {
                    if failing_since.is_none() {
                        doudou_text::log!(
                            WARN,
                            "cannot read the primary's log position, without which no read \
                             replica is used; check that DATABASE_URL leads to the primary, and \
                             remove DB_REPLICAS if that is Aurora, which has none: {error}"
                        );
                    }
                    let failing = failing_since.get_or_insert_with(Instant::now).elapsed();
                    let is_outage = matches!(error, Error::Connection(_) | Error::ReadOnly);
                    sleep(if is_outage {
                        SAMPLE_INTERVAL
                    } else {
                        (failing / 2).clamp(SAMPLE_INTERVAL, MAX_BACKOFF)
                    })
                    .await;
                }
            }
        }
    })
}

/// A position of the replica itself.
struct Reading {
    position: Position,
    /// The time just after it was read.
    time: Instant,
}

/// The comparison of one replica with the primary.
#[derive(Default)]
struct Comparison {
    /// The samples that the replica has not reached, the oldest first.
    pending: Vec<Arc<Sample>>,
    /// The replica's latest position.
    reading: Option<Reading>,
    /// Whether the replica had commits before the primary had them; `None` until that is known.
    ///
    /// Its numbers then prove nothing: it follows another server, or the primary was restored.
    is_ahead: Option<bool>,
    /// Whether it was seen to follow another server. Its own later commits, such as `FLUSH
    /// PRIVILEGES`, are then not taken for commits that a failover has lost.
    has_followed: bool,
    /// The state of its replication, with [`Replication::Unknown`] decided.
    replication: Replication,
    /// The number of times that its position must still advance to show that it replicates.
    missing_moves: u8,
}

impl Comparison {
    /// Adds a sample of the primary to the pending ones.
    fn add_sample(&mut self, sample: Arc<Sample>) {
        // Only a sample that began after the replica's answer shows whether the replica is ahead.
        if let Some(Reading { position, time }) = &self.reading
            && *time < sample.time
        {
            let ignored_log = if self.has_followed { position.own_log.as_ref() } else { None };
            let is_ahead = position.exceeds(&sample.position, ignored_log);
            self.has_followed = !is_ahead && position.own_log != sample.position.own_log;
            self.is_ahead = Some(is_ahead);
        }

        if self.pending.len() == MAX_PENDING {
            // Dropping the sample with the closest neighbours keeps the rest evenly spread.
            let gap = |at: &usize| self.pending[at + 1].time - self.pending[at - 1].time;
            self.pending.remove((1..MAX_PENDING - 1).min_by_key(gap).unwrap_or(1));
        }
        self.pending.push(sample);
    }

    /// Judges the replica's new position by comparing it with the one before.
    fn judge(&mut self, position: &Position, max_lag: Duration) -> Replication {
        let before = self.reading.as_ref().map(|reading| &reading.position);
        let has_lost = before.is_some_and(|before| position.lacks(before).is_some());
        let has_gained = before.is_some_and(|before| before.lacks(position).is_some());
        let is_overdue = self.pending.first().is_some_and(|oldest| {
            oldest.time.elapsed() >= max_lag && position.lacks(&oldest.position).is_some()
        });

        if has_lost || is_overdue {
            self.missing_moves = MOVES_TO_PROVE_REPLICATION;
        } else if has_gained {
            self.missing_moves = self.missing_moves.saturating_sub(1);
        }

        match (before.map(|before| before.replication), position.replication) {
            (Some(Replication::Stopped(earlier)), Replication::Stopped(now))
                if has_gained || now != earlier =>
            {
                Replication::Restoring
            }
            (_, Replication::Unknown) if self.missing_moves > 0 => Replication::Restoring,
            (_, Replication::Unknown) => Replication::Proven,
            (_, replication) => replication,
        }
    }

    /// Notes the replica's position, and returns the latest pending sample that it has reached.
    fn advance(&mut self, position: Position, max_lag: Duration) -> Option<Arc<Sample>> {
        self.replication = self.judge(&position, max_lag);
        let reading = self.reading.insert(Reading { position, time: Instant::now() });

        let is_comparable = self.is_ahead == Some(false) && self.replication == Replication::Proven;
        if !is_comparable {
            return None;
        }
        let is_reached = |sample: &Arc<Sample>| reading.position.lacks(&sample.position).is_none();
        let latest = self.pending.iter().rposition(is_reached)?;
        self.pending.drain(..=latest).next_back()
    }

    /// Forgets the replica's position, and whether it is ahead, after a query has failed.
    fn forget_reading(&mut self) {
        self.reading = None;
        self.is_ahead = None;
        self.has_followed = false;
    }

    /// Returns the longest wait for a new sample before the replica is asked again.
    fn pause(&self) -> Duration {
        let Some(oldest) = self.pending.first() else { return PROBE_TIMEOUT };
        // A replica that has only just fallen behind is asked again soon, because reads may wait.
        (oldest.time.elapsed() / 2).clamp(MIN_QUERY_INTERVAL, PROBE_TIMEOUT)
    }

    /// Updates the progress by which reads choose a replica. `reached` is the result of
    /// [`Self::advance`], or the error of the query.
    fn publish(&self, node: &Node, reached: &Result<Option<Arc<Sample>>>) {
        let mut progress = lock(&node.progress);
        progress.behind_since = self.pending.first().map(|oldest| oldest.time);
        match reached {
            Ok(Some(sample)) => progress.reached = Some(Arc::clone(sample)),
            Ok(None) if self.replication != Replication::Restoring => {
                // The earlier sample stays, unless the server has restarted from an earlier state.
                if let Some(Reading { position, .. }) = &self.reading {
                    progress.reached.take_if(|sample| position.lacks(&sample.position).is_some());
                }
            }
            Ok(None) | Err(_) => progress.reached = None,
        }
    }

    /// Describes why the replica doesn't reach the pending samples.
    fn obstacle(&self) -> Option<String> {
        if self.is_ahead? {
            return Some(
                "it is ahead of the primary; check which server it replicates, and whether it has \
                 errant transactions"
                    .into(),
            );
        }
        if self.replication != Replication::Proven {
            return Some(
                "it is not seen to replicate, so it may be in a restore; start its replication"
                    .into(),
            );
        }
        let reading = self.reading.as_ref()?;
        let missing = reading.position.lacks(&self.pending.last()?.position)?;
        Some(format!(
            "it has lacked {missing} for longer than DB_REPLICA_MAX_LAG; check its URL and its \
             replication"
        ))
    }
}

/// Reads the position of a replica. It first opens the replica's pool, unless that is open.
async fn query_replica(node: &Node, open: Open) -> Result<Position> {
    let pool = match node.pool.get() {
        Some(pool) => pool,
        None => {
            let opened = open(&node.options).await?;
            node.pool.get_or_init(|| opened)
        }
    };
    let sample = node.probe.lock().await.sample(pool).await?;
    Ok(sample.position)
}

/// Keeps the progress of a replica up to date, and logs when it goes out of use and returns.
pub(super) async fn follow_replica(node: Arc<Node>, signals: Arc<Signals>, open: Open) {
    let mut samples = signals.latest.subscribe();
    samples.mark_changed();
    let mut comparison = Comparison::default();
    let mut is_reported = false;
    let name = &node.name;
    loop {
        if timeout(comparison.pause(), samples.changed()).await.is_ok()
            && let Some(sample) = samples.borrow_and_update().clone()
        {
            comparison.add_sample(sample);
        }

        let reached = query_replica(&node, open).await.map(|mut position| {
            if let Some(primary) = &*samples.borrow() {
                position.recognize(&primary.position);
            }
            comparison.advance(position, node.options.replica_max_lag)
        });
        comparison.publish(&node, &reached);
        signals.progress.notify_waiters();

        let obstacle = match &reached {
            Err(error) => Some(error.to_string()),
            Ok(_) if node.lag() > node.options.replica_max_lag => comparison.obstacle(),
            Ok(_) => None,
        };
        if !is_reported && let Some(obstacle) = obstacle {
            is_reported = true;
            doudou_text::log!(WARN, "the read replica {name} is not used: {obstacle}");
        } else if is_reported && node.is_usable() {
            is_reported = false;
            doudou_text::log!(INFO, "the read replica {name} is in use again");
        }

        if reached.is_err() {
            comparison.forget_reading();
            sleep(SAMPLE_INTERVAL).await;
        } else if comparison.is_ahead.is_none() {
            // Only a sample that begins after the replica's answer can decide whether it is ahead.
            let answered = Instant::now();
            signals.demand.notify_one();
            let is_later = |sample: &Option<Arc<Sample>>| {
                sample.as_ref().is_some_and(|sample| sample.time > answered)
            };
            let _ = timeout(PROBE_TIMEOUT, samples.clone().wait_for(is_later)).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a position of `server` in the logs of the servers `a` and `b`.
    fn position(server: &str, [a, b]: [u64; 2], replication: Replication) -> Position {
        let mut position = Position::default();
        position.add("a".into(), 0..=a);
        position.add("b".into(), 0..=b);
        position.own_log = Some(server.into());
        position.replication = replication;
        position
    }

    /// Returns after which steps the replica `b` has reached the primary `a`.
    fn reaches(replication: Replication, steps: &[([u64; 2], [u64; 2])]) -> Vec<bool> {
        let mut comparison = Comparison::default();
        steps
            .iter()
            .map(|(primary, own)| {
                std::thread::sleep(MIN_QUERY_INTERVAL);
                let primary = position("a", *primary, Replication::Proven);
                comparison.add_sample(Arc::new(Sample { time: Instant::now(), position: primary }));
                comparison.advance(position("b", *own, replication), Duration::ZERO).is_some()
            })
            .collect()
    }

    #[test]
    fn one_jump_does_not_show_that_a_replica_replicates() {
        let steps = [(1, 1), (1, 1), (5, 1), (5, 5), (6, 5), (6, 6)].map(|(a, b)| ([a, 0], [b, 0]));
        assert_eq!(reaches(Replication::Unknown, &steps), [false, true, false, false, false, true]);
        assert_eq!(reaches(Replication::Proven, &steps), [false, true, false, true, false, true]);
    }

    #[test]
    fn a_former_primary_may_have_own_commits_only_from_after_the_switchover() {
        let steps = [7, 7, 8, 8, 8].map(|own| ([1, 7], [1, own]));
        assert_eq!(reaches(Replication::Proven, &steps), [false, true, true, true, true]);
        assert_eq!(reaches(Replication::Proven, &steps[2..]), [false; 3]);
    }
}
