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

/// The comparison of one replica with the primary.
#[derive(Default)]
struct Comparison {
    /// The samples that the replica has not reached, the oldest first.
    pending: Vec<Arc<Sample>>,
    /// The replica's own latest position, with the time just after it was read.
    own: Option<(Position, Instant)>,
    /// Whether the replica had commits before the primary had them; `None` until that is known.
    ///
    /// Its numbers then prove nothing: it follows another server, or the primary was restored.
    is_ahead: Option<bool>,
    /// Whether it was seen to follow another server. Its own later commits, such as `FLUSH
    /// PRIVILEGES`, are then none that a failover has lost.
    has_followed: bool,
    /// The state of its replication, with [`Replication::Unknown`] decided.
    replication: Replication,
    /// The number of times that its position must move to show that it replicates. A restore moves
    /// it once.
    missing_moves: u8,
}

impl Comparison {
    fn add_sample(&mut self, sample: Arc<Sample>) {
        if let Some((own, _)) = self.own.as_ref().filter(|(_, time)| *time < sample.time) {
            let ignored = own.own_log.as_ref().filter(|_| self.has_followed);
            let is_ahead = own.exceeds(&sample.position, ignored);
            self.has_followed = !is_ahead && own.own_log != sample.position.own_log;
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
    fn judge(&mut self, own: &Position, max_lag: Duration) -> Replication {
        let before = self.own.as_ref().map(|(before, _)| before);
        let has_lost = before.is_some_and(|before| own.lacks(before).is_some());
        let has_gained = before.is_some_and(|before| before.lacks(own).is_some());
        let overdue = self.pending.first().filter(|oldest| oldest.time.elapsed() >= max_lag);
        self.missing_moves =
            if has_lost || overdue.is_some_and(|sample| own.lacks(&sample.position).is_some()) {
                2
            } else {
                self.missing_moves.saturating_sub(has_gained.into())
            };
        match (before.map(|before| before.replication), own.replication) {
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
    fn advance(&mut self, own: Position, max_lag: Duration) -> Option<Arc<Sample>> {
        self.replication = self.judge(&own, max_lag);
        let (own, _) = self.own.insert((own, Instant::now()));
        self.is_ahead.filter(|is_ahead| !is_ahead && self.replication == Replication::Proven)?;
        let latest =
            self.pending.iter().rposition(|sample| own.lacks(&sample.position).is_none())?;
        self.pending.drain(..=latest).next_back()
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
        let missing = self.own.as_ref()?.0.lacks(&self.pending.last()?.position)?;
        Some(format!(
            "it has lacked {missing} for longer than DB_REPLICA_MAX_LAG; check its URL and its \
             replication"
        ))
    }
}

/// Keeps the progress of a replica up to date, and logs when it goes out of use and returns.
pub(super) async fn follow_replica(node: Arc<Node>, signals: Arc<Signals>, open: Open) {
    let mut samples = signals.latest.subscribe();
    samples.mark_changed();
    let mut comparison = Comparison::default();
    let mut is_reported = false;
    let name = &node.name;
    loop {
        // A replica that has only just fallen behind is asked again soon, because reads may wait.
        let pause =
            comparison.pending.first().map_or(PROBE_TIMEOUT, |oldest| oldest.time.elapsed() / 2);
        if timeout(pause.clamp(MIN_QUERY_INTERVAL, PROBE_TIMEOUT), samples.changed()).await.is_ok()
            && let Some(sample) = samples.borrow_and_update().clone()
        {
            comparison.add_sample(sample);
        }
        let answer = async {
            let pool = match node.pool.get() {
                Some(pool) => pool,
                None => open(&node.options).await.map(|pool| node.pool.get_or_init(|| pool))?,
            };
            node.probe.lock().await.sample(pool).await
        };
        let answer = answer.await.map(|Sample { mut position, .. }| {
            if let Some(primary) = &*samples.borrow() {
                position.recognize(&primary.position);
            }
            comparison.advance(position, node.options.replica_max_lag)
        });
        {
            let mut progress = lock(&node.progress);
            progress.behind_since = comparison.pending.first().map(|oldest| oldest.time);
            if !matches!(answer, Ok(None)) || comparison.replication == Replication::Restoring {
                progress.reached = answer.as_ref().ok().cloned().flatten();
            } else if let Some((own, _)) = &comparison.own {
                // The server may have restarted from an earlier state.
                progress.reached.take_if(|reached| own.lacks(&reached.position).is_some());
            }
        }
        signals.progress.notify_waiters();
        let obstacle = match &answer {
            Err(error) => Some(error.to_string()),
            Ok(_) if node.lag() > node.options.replica_max_lag => comparison.obstacle(),
            Ok(_) => None,
        };
        if let Some(obstacle) = obstacle.filter(|_| !is_reported) {
            is_reported = true;
            doudou_text::log!(WARN, "the read replica {name} is not used: {obstacle}");
        } else if is_reported && node.is_usable() {
            is_reported = false;
            doudou_text::log!(INFO, "the read replica {name} is in use again");
        }
        if answer.is_err() {
            comparison.own = None;
            comparison.is_ahead = None;
            comparison.has_followed = false;
            sleep(SAMPLE_INTERVAL).await;
        } else if comparison.is_ahead.is_none() {
            // Only a sample that begins after the replica's answer can decide it.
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
