//! Assigns positions to the committed events of a topic, in rounds. Each process runs one round at
//! a time per topic.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use doudou_db::Result;
use tokio::time::sleep;

use crate::signals::Signals;
use crate::store::events::{Log, NumberingOutcome};

/// The pause after a round. Events that are committed meanwhile are numbered together in the next
/// round.
const ROUND_INTERVAL: Duration = Duration::from_millis(8);
/// Maximum number of rounds in one call of `Numbering::run`, which limits how long a reader waits.
const MOST_ROUNDS: usize = 64;

pub(super) struct Numbering {
    signals: Arc<Signals>,
    /// The number of commits whose events may still need numbering. A background task runs while it
    /// is above zero.
    requests: AtomicUsize,
    /// The lock that each round holds. Its value records whether `require_committed_reads` has
    /// already accepted the database server.
    turn: tokio::sync::Mutex<bool>,
}

impl Numbering {
    pub(super) fn new(signals: Arc<Signals>) -> Self {
        Self { signals, requests: AtomicUsize::new(0), turn: tokio::sync::Mutex::default() }
    }

    /// Numbers the events in the background. If that fails, the next reader or publisher does it.
    pub(super) fn request(self: Arc<Self>, log: &Log) {
        if log.numbers_at_once() {
            log.store.expire_events();
            return log.announce(&self.signals);
        }
        if self.requests.fetch_add(1, Ordering::AcqRel) > 0 {
            return;
        }
        let log = log.clone();
        tokio::spawn(async move {
            loop {
                let served = self.requests.load(Ordering::Acquire);
                match self.run(&log).await {
                    Ok(true) => log.store.expire_events(),
                    Ok(false) => continue,
                    Err(error) => tracing::warn!(log.topic, "cannot number the events: {error}"),
                }
                sleep(ROUND_INTERVAL).await;
                let has_new_requests = self.requests.fetch_sub(served, Ordering::AcqRel) != served;
                if !has_new_requests {
                    return;
                }
            }
        });
    }

    /// Numbers the events that were committed before the call. Returns `false` if some are left.
    pub(super) async fn run(&self, log: &Log) -> Result<bool> {
        if log.numbers_at_once() {
            return Ok(true);
        }
        let mut is_checked = self.turn.lock().await;
        if !*is_checked {
            log.require_committed_reads().await?;
            *is_checked = true;
        }
        for _ in 0..MOST_ROUNDS {
            match log.number().await? {
                NumberingOutcome::Idle => return Ok(true),
                NumberingOutcome::Lost => sleep(ROUND_INTERVAL / 4).await,
                NumberingOutcome::Numbered { has_more } => {
                    log.announce(&self.signals);
                    if !has_more {
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    }
}
