//! Updates the state of a worker after a signal, an attempt or a statement.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use doudou_db::{Error, Result};
use tokio::sync::broadcast::error::RecvError;
use tokio::time::Instant;

use super::{Event, Held, RETRY_DELAY, Supervisor, Turn, later};
use crate::signals::Signal;
use crate::store::{Change, Claimed, NextDue, duration};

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

    pub(super) fn on_end(&mut self, (key, change): (u64, Option<Change>)) {
        match (change, self.held.get_mut(&key)) {
            (Some(change), Some(held)) => {
                held.change = Some(change);
                self.ended.push(key);
            }
            _ => self.forget(key),
        }
    }

    /// Frees the concurrency slot of a job whose attempt has ended.
    fn vacate(&mut self, key: u64) {
        let Some(held) = self.held.get_mut(&key) else { return };
        self.lanes[held.lane].held -= usize::from(std::mem::take(&mut held.has_place));
        if self.suspect.take_if(|suspect| *suspect == key).is_some() {
            self.next_poll = Instant::now();
        }
    }

    fn forget(&mut self, key: u64) {
        self.vacate(key);
        let Some(Held { lane, change, job_key, .. }) = self.held.remove(&key) else { return };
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
        let turn = |has_failed: bool| Turn {
            is_busy: false,
            resumes: has_failed.then(|| now + RETRY_DELAY),
        };
        // The failure of a claim or an upkeep delays only its own lane.
        let result = match event {
            Event::Peeked(result) => {
                self.reading = turn(result.is_err());
                result.map(|outlooks| self.on_peek(&outlooks, now))
            }
            Event::Claimed(at, search, limit, result) => {
                self.reading = Turn::default();
                self.lanes[at].search = *search;
                self.lanes[at].has_backlog =
                    result.as_ref().is_ok_and(|(jobs, _)| jobs.len() == limit);
                result.map(|(jobs, has_more)| self.on_claim(at, jobs, has_more, now))
            }
            Event::KeptUp(at, upkeep, result) => {
                self.keeping_up = Turn::default();
                self.lanes[at].upkeep = upkeep;
                let next =
                    result.as_ref().map_or(Some(now + RETRY_DELAY), |next| self.local((*next)?));
                if let Some(next) = next {
                    // An upkeep that has left work behind continues at once.
                    self.lanes[at].collects_until.take_if(|_| next <= now);
                    hasten(&mut self.lanes[at].upkeep_due, next.max(now));
                }
                result.map(drop)
            }
            Event::Written(keys, renewal, result) => {
                self.writing = turn(result.is_err());
                match &result {
                    Ok(left) => self.on_write(keys, renewal, left, now),
                    Err(_) => self.ended.extend(keys),
                }
                result.map(drop)
            }
        };
        if let Err(error) = result {
            self.warn(&error);
        }
    }

    fn on_write(
        &mut self,
        keys: Vec<u64>,
        renewal: Option<Instant>,
        left: &HashSet<String>,
        now: Instant,
    ) {
        for key in keys {
            if self.held.get(&key).is_some_and(|held| left.contains(&*held.lease.id)) {
                self.vacate(key);
                self.postponed.push(key);
            } else {
                self.forget(key);
            }
        }
        if let Some(start) = renewal {
            self.next_renewal = start + self.worker.lease() / 3;
        }
        if !left.is_empty() {
            self.next_renewal = self.next_renewal.min(now + RETRY_DELAY);
        }
    }

    fn on_peek(&mut self, outlooks: &[NextDue], now: Instant) {
        self.clock = outlooks.first().map(|outlook| (outlook.now, now));
        self.next_poll = now + self.worker.worker.poll;
        for (at, outlook) in outlooks.iter().enumerate() {
            self.lanes[at].is_current = false;
            self.plan(at, outlook, outlook.claim(), now);
        }
    }

    /// Schedules a lane's next claim and upkeep, if they are due before the next poll. That poll
    /// finds later work again, unless another process has done it by then.
    fn plan(&mut self, at: usize, outlook: &NextDue, claim: Option<i64>, now: Instant) {
        let soon = |time: Option<i64>| self.local(time?).filter(|time| *time <= self.next_poll);
        let upkeep =
            (outlook.has_lines || outlook.has_other_rule).then_some(now).or(soon(outlook.upkeep()));
        if let Some(time) = soon(claim) {
            self.expect(at, time);
        }
        if let Some(time) = upkeep {
            hasten(&mut self.lanes[at].upkeep_due, time.max(now));
        }
    }

    fn on_claim(&mut self, at: usize, jobs: Vec<Claimed>, has_more: bool, now: Instant) {
        let outlook = self.lanes[at].search.outlook;
        self.plan(at, &outlook, outlook.claim().filter(|time| *time > outlook.now), now);
        if has_more {
            hasten(&mut self.lanes[at].due, now);
        }
        if self.held.is_empty() {
            self.next_renewal = now + self.worker.lease() / 3;
        }
        self.lanes[at].held += jobs.len();
        for job in jobs {
            let worker = Arc::clone(&self.worker);
            let key = self.next_key;
            self.next_key += 1;
            if job.is_suspect() {
                self.suspect = Some(key);
            }
            let job_key = job.context.key.clone();
            let lease = job.lease.clone();
            self.held.insert(key, Held { lane: at, lease, job_key, has_place: true, change: None });
            self.attempts.spawn(async move { (key, worker.attempt(at, job).await.change) });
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
