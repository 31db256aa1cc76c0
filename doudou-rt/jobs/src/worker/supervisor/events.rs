//! Updates the state of a worker after a signal, an attempt or a statement.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use doudou_db::{Error, Result};
use tokio::sync::broadcast::error::RecvError;
use tokio::time::Instant;

use super::{Activity, Clocks, Event, Held, RETRY_DELAY, Serial, Supervisor, later};
use crate::signals::Signal;
use crate::store::{Change, ClaimOutcome, NextDue, duration};

impl Supervisor {
    pub(super) fn on_signal(&mut self, signal: Result<Signal, RecvError>) {
        let now = Instant::now();
        let Ok((name, delay)) = signal else {
            // Signals were lost.
            self.next_poll = now;
            return;
        };
        if let Some(at) = self.worker.kinds().iter().position(|kind| *kind.name == *name) {
            self.expect(at, later(now, delay));
        }
    }

    /// Records that the lane with the index `at` has a job that is due at `time`.
    fn expect(&mut self, at: usize, time: Instant) {
        self.lanes[at].is_current = false;
        hasten(&mut self.lanes[at].due, time);
    }

    /// Queues the result of an ended attempt for the next write, if there is anything to write.
    pub(super) fn on_end(&mut self, (serial, change): (Serial, Option<Change>)) {
        match (change, self.held.get_mut(&serial)) {
            (Some(change), Some(held)) => {
                held.change = Some(change);
                self.ended.push(serial);
            }
            _ => self.forget(serial),
        }
    }

    /// Frees the concurrency slot of a job whose attempt has ended.
    fn vacate(&mut self, serial: Serial) {
        let Some(held) = self.held.get_mut(&serial) else { return };
        if held.has_slot {
            held.has_slot = false;
            self.lanes[held.lane].held -= 1;
        }
        if self.suspect == Some(serial) {
            // Poll at once, because another suspect may now be claimed.
            self.suspect = None;
            self.next_poll = Instant::now();
        }
    }

    /// Drops a job that needs no further write. Plans a claim for its next attempt, and an upkeep
    /// for the next job of its key.
    fn forget(&mut self, serial: Serial) {
        self.vacate(serial);
        let Some(Held { lane, change, job_key, .. }) = self.held.remove(&serial) else { return };
        if let Some(Change::Record(record)) = change
            && let Some(next) = record.next
        {
            self.expect(lane, later(Instant::now(), duration(next.delay() + 1)));
        }
        if let Some(job_key) = job_key {
            self.lanes[lane].freed.push(job_key);
            hasten(&mut self.lanes[lane].upkeep_due, Instant::now());
        }
    }

    pub(super) fn on_event(&mut self, event: Event) {
        let now = Instant::now();
        // A failed poll or write pauses all reads or writes. The failure of a claim or an upkeep
        // delays only its own lane.
        match event {
            Event::Peeked(Ok(outlooks)) => {
                self.reading = Activity::default();
                self.on_peek(&outlooks, now);
            }
            Event::Peeked(Err(error)) => {
                self.reading = Activity::after_error(now);
                self.warn(&error);
            }
            Event::Claimed { at, cursor, limit, result } => {
                self.reading = Activity::default();
                self.lanes[at].cursor = *cursor;
                self.lanes[at].has_backlog =
                    result.as_ref().is_ok_and(|claim| claim.jobs.len() == limit);
                match result {
                    Ok(claim) => self.on_claim(at, claim, now),
                    Err(error) => self.warn(&error),
                }
            }
            Event::KeptUp { at, upkeep, result } => {
                self.keeping_up = Activity::default();
                self.lanes[at].upkeep = upkeep;
                match result {
                    Ok(next) => self.on_upkeep(at, next, now),
                    Err(error) => {
                        hasten(&mut self.lanes[at].upkeep_due, now + RETRY_DELAY);
                        self.warn(&error);
                    }
                }
            }
            Event::Written { serials, renewed_at, result: Ok(unwritten) } => {
                self.writing = Activity::default();
                self.on_write(serials, renewed_at, &unwritten, now);
            }
            Event::Written { serials, result: Err(error), .. } => {
                self.writing = Activity::after_error(now);
                self.ended.extend(serials);
                self.warn(&error);
            }
        }
    }

    /// Schedules a lane's next upkeep for `next`, a time on the database's clock.
    fn on_upkeep(&mut self, at: usize, next: Option<i64>, now: Instant) {
        let Some(next) = next.and_then(|time| self.local(time)) else { return };
        let lane = &mut self.lanes[at];
        if next <= now {
            // An upkeep that has left work behind continues at once.
            lane.collects_until = None;
        }
        hasten(&mut lane.upkeep_due, next.max(now));
    }

    fn on_write(
        &mut self,
        serials: Vec<Serial>,
        renewed_at: Option<Instant>,
        unwritten: &HashSet<String>,
        now: Instant,
    ) {
        for serial in serials {
            if self.held.get(&serial).is_some_and(|held| unwritten.contains(&*held.lease.id)) {
                self.vacate(serial);
                self.postponed.push(serial);
            } else {
                self.forget(serial);
            }
        }

        if let Some(start) = renewed_at {
            self.next_renewal = start + self.worker.lease() / 3;
        }
        // The next renewal also writes the skipped jobs again, so bring it forward.
        if !unwritten.is_empty() {
            self.next_renewal = self.next_renewal.min(now + RETRY_DELAY);
        }
    }

    fn on_peek(&mut self, outlooks: &[NextDue], now: Instant) {
        self.clocks = outlooks.first().map(|outlook| Clocks { database: outlook.now, local: now });
        self.next_poll = now + self.worker.worker.poll;
        for (at, outlook) in outlooks.iter().enumerate() {
            self.lanes[at].is_current = false;
            self.plan(at, outlook, outlook.claim(), now);
        }
    }

    /// Schedules a lane's next claim and upkeep, if they are due before the next poll. That poll
    /// finds later work again, unless another process has done it by then.
    fn plan(&mut self, at: usize, outlook: &NextDue, claim: Option<i64>, now: Instant) {
        if let Some(time) = self.by_next_poll(claim) {
            self.expect(at, time);
        }

        let upkeep = if outlook.has_lines || outlook.has_other_rule {
            Some(now)
        } else {
            self.by_next_poll(outlook.upkeep())
        };
        if let Some(time) = upkeep {
            hasten(&mut self.lanes[at].upkeep_due, time.max(now));
        }
    }

    /// Converts a time on the database's clock to a local instant, unless the next poll is earlier.
    fn by_next_poll(&self, time: Option<i64>) -> Option<Instant> {
        self.local(time?).filter(|time| *time <= self.next_poll)
    }

    /// Schedules a lane's next work after a claim, and starts the attempts of the claimed jobs.
    fn on_claim(&mut self, at: usize, claim: ClaimOutcome, now: Instant) {
        let ClaimOutcome { jobs, has_more } = claim;
        let outlook = self.lanes[at].cursor.outlook;
        // For jobs that were already due, `has_more` decides whether another claim follows.
        let later_claim = outlook.claim().filter(|time| *time > outlook.now);
        self.plan(at, &outlook, later_claim, now);
        if has_more {
            hasten(&mut self.lanes[at].due, now);
        }

        if self.held.is_empty() {
            self.next_renewal = now + self.worker.lease() / 3;
        }
        self.lanes[at].held += jobs.len();
        for job in jobs {
            let worker = Arc::clone(&self.worker);
            let serial = self.next_serial;
            self.next_serial += 1;
            if job.is_suspect() {
                self.suspect = Some(serial);
            }
            let job_key = job.context.key.clone();
            let lease = job.lease.clone();
            self.held
                .insert(serial, Held { lane: at, lease, job_key, has_slot: true, change: None });
            self.attempts.spawn(async move { (serial, worker.attempt(at, job).await.change) });
        }
    }

    /// Logs an error of the database, at most twice a minute.
    fn warn(&mut self, error: &Error) {
        if self.warned.is_none_or(|last| last.elapsed() > Duration::from_secs(30)) {
            self.warned = Some(Instant::now());
            tracing::warn!("the worker can't use the job table; will retry: {error}");
        }
    }
}

/// Moves `due` forward to `time`. If `due` is already earlier, it stays.
fn hasten(due: &mut Option<Instant>, time: Instant) {
    *due = Some(due.map_or(time, |due| due.min(time)));
}
