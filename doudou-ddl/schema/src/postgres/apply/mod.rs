//! Runs the steps of a plan, one transaction after another.
//!
//! A statement that waits for a lock makes all later requests wait behind it. So each transaction
//! takes its locks first, gives up after [`LOCK_ATTEMPT_TIMEOUT`], lets the requests pass, and
//! tries again.
//!
//! No progress is stored: after a failure, the next run plans from the catalogue.

pub(super) mod lock;
mod monitor;
pub(super) mod vacuum;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use doudou_connect::postgres;

use super::diff::Step;
use super::inspect::list;
use super::names::string;
use super::session::{Fault, Session};
use crate::plan::{
    Allow, AtStake, Cause, Change, Done, Error, Failed, Progress, RefusedChange, Report, TableLock,
    cancel_on,
};

/// The longest time for which a waiting statement blocks requests. It is below the default of
/// `deadlock_timeout`, so that a request never fails as the victim of a deadlock.
const LOCK_ATTEMPT_TIMEOUT: Duration = Duration::from_millis(500);

/// The SQLSTATE for a name that a table or an index has already.
const DUPLICATE_RELATION: &str = "42P07";

/// The execution of one plan.
pub(super) struct Run<'a> {
    pub(super) session: &'a mut Session,
    pub(super) server: &'a postgres::Options,
    /// Whether the plan is one transaction, which the session has begun. Another stays open after it.
    pub(super) is_begun: bool,
    pub(super) allowed: &'a [Allow],
    /// The time for which a transaction keeps trying to get its locks.
    pub(super) lock_wait_timeout: Duration,
    pub(super) progress: &'a mut dyn Progress,
}

/// The reason why a group of steps has not run.
enum Stop {
    Interrupted,
    /// The step at this position in its group has failed.
    Failed(usize, Fault),
    /// Rows that would lose values have been written since the plan was made.
    Outdated(Box<RefusedChange>),
}

/// Splits the steps into transactions and single statements.
pub(super) fn groups(steps: &[Step]) -> impl Iterator<Item = &[Step]> {
    steps.chunk_by(|a, b| a.cost.transaction.is_some() && a.cost.transaction == b.cost.transaction)
}

/// Returns the statement that limits each wait for a lock. The server takes 0 for no limit.
pub(super) fn lock_timeout(wait: Duration) -> String {
    format!("SET LOCAL lock_timeout = {}", wait.as_millis().clamp(1, i32::MAX as u128))
}

impl Run<'_> {
    /// Runs the steps until one fails.
    ///
    /// # Errors
    /// The rows or other objects forbid a change, and nothing has been committed.
    pub(super) async fn all(&mut self, steps: &[Step]) -> Result<Report, Error> {
        let mut report = Report::default();
        for group in groups(steps) {
            let first = report.done.len();
            match self.with_retries(group, first).await {
                Ok(times) => self.report_done(&mut report, group, times),
                Err(stop) => {
                    report
                        .not_tried
                        .extend(steps[first..].iter().map(|step| step.statement.clone()));
                    return self.report_stop(report, group, stop);
                }
            }
        }
        Ok(report)
    }

    /// Adds the steps of a committed group to the report, and to the progress.
    fn report_done(&mut self, report: &mut Report, group: &[Step], times: Vec<Duration>) {
        for (step, took) in group.iter().zip(times) {
            self.progress.done(report.done.len(), &step.statement, took);
            report.done.push(Done { statement: step.statement.clone(), took });
        }
    }

    /// Completes the report of a run that has stopped at `group`, with which `not_tried` begins.
    ///
    /// A refusal is an error only while nothing is committed. Later it is a failed statement, so
    /// that the caller learns what was done.
    fn report_stop(&self, mut report: Report, group: &[Step], stop: Stop) -> Result<Report, Error> {
        let is_unchanged = report.done.is_empty();
        let (at, mut message) = match stop {
            Stop::Interrupted => return Ok(Report { interrupted: true, ..report }),
            Stop::Outdated(change) => {
                let error = if self.allowed.contains(&Allow::DataLoss) {
                    Error::Graver(vec![*change])
                } else {
                    Error::Refused(vec![*change])
                };
                if is_unchanged {
                    return Err(error);
                }
                (0, error.to_string())
            }
            Stop::Failed(at, fault) if is_unchanged && fault.is_refusal() => {
                return Err(Error::Refused(vec![refused(&group[at], &fault)]));
            }
            Stop::Failed(at, fault) => (at, fault.message),
        };

        if group.len() > 1 {
            message += "; its whole transaction was rolled back";
        }
        report.failed = Some(Failed { statement: report.not_tried.remove(at), message });
        Ok(report)
    }

    /// Runs a group whose first step has the number `first`. Returns the time of each step.
    async fn with_retries(&mut self, group: &[Step], first: usize) -> Result<Vec<Duration>, Stop> {
        let deadline = Instant::now() + self.lock_wait_timeout;
        let mut attempts = 0;
        loop {
            let result = match group {
                [step] if step.cost.transaction.is_none() => self.concurrently(step, first).await,
                _ => self.transaction(group, first, attempts).await,
            };
            match result {
                Err(Stop::Failed(_, fault))
                    if fault.is_about_locks() && Instant::now() < deadline =>
                {
                    // The pause lets the waiting requests pass, and grows with each attempt.
                    attempts += 1;
                    tokio::time::sleep(LOCK_ATTEMPT_TIMEOUT / 2 * attempts.min(8)).await;
                }
                result => return result,
            }
        }
    }

    /// Runs the step at position `at` of a group whose first step has the number `first`. Returns
    /// its time.
    async fn step(&mut self, step: &Step, first: usize, at: usize) -> Result<Duration, Stop> {
        if self.progress.interrupted() {
            return Err(Stop::Interrupted);
        }
        self.progress.started(first + at, &step.statement);
        let start = Instant::now();

        // Two helpers run beside the statement, and never finish. One cancels it when the run is
        // aborted. The other reports the progress of a concurrent build: a step with a cleanup.
        let interval = self.progress.poll_interval().filter(|_| step.cleanup.is_some());
        let server = self.server;
        let sql = &step.statement.sql;
        let cancel =
            cancel_on(self.progress.abort_flag(), || Box::pin(monitor::cancel(server, sql)));
        let watch = monitor::watch(self.server, interval, &step.tables, |stage| {
            self.progress.advanced(first + at, &step.statement, stage);
        });
        let result = tokio::select! {
            result = self.session.query(&step.statement.sql) => result,
            never = watch => match never {},
            never = cancel => match never {},
        };
        result.map_err(|fault| Stop::Failed(at, fault))?;
        Ok(start.elapsed())
    }

    /// Runs a step outside a transaction. No rollback undoes its failure, so its cleanup must.
    async fn concurrently(&mut self, step: &Step, number: usize) -> Result<Vec<Duration>, Stop> {
        let result = self.step(step, number, 0).await;
        if let (Err(Stop::Failed(_, fault)), Some(cleanup)) = (&result, &step.cleanup) {
            // An object that had the name before isn't this step's. The next run drops leftovers.
            if fault.code != DUPLICATE_RELATION {
                let _ = self.session.query(cleanup).await;
            }
        }
        result.map(|took| vec![took])
    }

    /// Runs a group as one transaction, and rolls it back if it stops. `attempts` is the number of
    /// earlier ones that didn't get their locks.
    async fn transaction(
        &mut self,
        group: &[Step],
        first: usize,
        attempts: u32,
    ) -> Result<Vec<Duration>, Stop> {
        let result = self.run_and_commit(group, first, attempts).await;
        if result.is_err() {
            let rollback = if self.is_begun { "ROLLBACK TO run" } else { "ROLLBACK" };
            // If this fails too, the connection is lost, which rolls back as well.
            let _ = self.session.query(rollback).await;
        }
        result
    }

    /// Does the work of [`transaction`](Self::transaction), apart from the rollback.
    async fn run_and_commit(
        &mut self,
        group: &[Step],
        first: usize,
        attempts: u32,
    ) -> Result<Vec<Duration>, Stop> {
        // A failure outside a step is reported for the first one.
        let failed = |fault| Stop::Failed(0, fault);
        if self.is_begun {
            // The open transaction may hold the advisory lock, which must outlast a failed attempt.
            self.session.query("SAVEPOINT run").await.map_err(failed)?;
        } else {
            self.session.begin("READ COMMITTED").await.map_err(failed)?;
        }
        if self.progress.interrupted() {
            return Err(Stop::Interrupted);
        }

        self.lock_tables(group, attempts).await.map_err(failed)?;
        self.count_again(group).await?;
        let mut times = Vec::with_capacity(group.len());
        for (at, step) in group.iter().enumerate() {
            times.push(self.step(step, first, at).await?);
        }

        let commit = if self.is_begun { "COMMIT AND CHAIN" } else { "COMMIT" };
        self.session.query(commit).await.map_err(failed)?;
        Ok(times)
    }

    /// Takes the locks of a transaction within one [`LOCK_ATTEMPT_TIMEOUT`].
    async fn lock_tables(&mut self, group: &[Step], attempts: u32) -> Result<(), Fault> {
        // Each table gets the strongest lock that one of the steps needs.
        let mut wanted = BTreeMap::new();
        for step in group {
            for table in &step.tables {
                let lock = wanted.entry(*table).or_insert(None);
                *lock = step.cost.lock.max(*lock);
            }
        }

        // A table that the role doesn't own, such as a referenced one, is left to its statement.
        let query = format!(
            "SELECT oid::regclass AS name, oid FROM pg_class \
             WHERE oid IN {} AND pg_has_role(relowner, 'USAGE') ORDER BY oid",
            list(wanted.keys())
        );
        let rows = self.session.query(&query).await?;
        let locks = rows.iter().filter_map(|row| Some((row.value(), wanted[&row.number("oid")]?)));
        let mut locks: Vec<_> = locks.collect();
        // Requests may take the same locks in the other order.
        if attempts % 2 == 1 {
            locks.reverse();
        }

        // This lock blocks no request, and only a long wait for it cancels an autovacuum.
        for (name, _) in &locks {
            self.lock_table(name, TableLock::ShareUpdateExclusive, self.lock_wait_timeout).await?;
        }

        // The stronger locks block requests, so all of them share one short wait.
        let timeout = LOCK_ATTEMPT_TIMEOUT.min(self.lock_wait_timeout);
        let deadline = Instant::now() + timeout;
        for (name, lock) in locks {
            if lock > TableLock::ShareUpdateExclusive {
                let remaining = deadline.saturating_duration_since(Instant::now());
                self.lock_table(name, lock, remaining).await?;
            }
        }

        // The statements wait no longer for any lock that they take themselves.
        self.session.query(&lock_timeout(timeout)).await.map(drop)
    }

    async fn lock_table(
        &mut self,
        name: &str,
        lock: TableLock,
        wait: Duration,
    ) -> Result<(), Fault> {
        let sql = format!("{}; LOCK {name} IN {} MODE", lock_timeout(wait), lock.as_sql());
        let named = |fault: Fault| Fault {
            message: format!("can't lock {name}: {}", fault.message),
            ..fault
        };
        self.session.query(&sql).await.map(drop).map_err(named)
    }

    /// Repeats, under the locks, each count that admitted a lossy change.
    async fn count_again(&mut self, group: &[Step]) -> Result<(), Stop> {
        for (at, Step { statement, .. }) in group.iter().enumerate() {
            for change in &statement.changes {
                let (Some(Allow::DataLoss), Some(stake)) = (change.allow, &change.at_stake) else {
                    continue;
                };
                let count = self.session.value(&stake.query).await;
                let rows = count.map_err(|fault| Stop::Failed(at, fault))?.parse().ok();
                // The permission covers only the rows that the plan has counted.
                if rows > stake.rows {
                    let change = Change {
                        at_stake: Some(AtStake { rows, ..stake.clone() }),
                        ..change.clone()
                    };
                    return Err(Stop::Outdated(Box::new(RefusedChange {
                        table: statement.table.clone(),
                        change,
                    })));
                }
            }
        }
        Ok(())
    }
}

/// Returns the statement with which a script repeats the count of a lossy change.
pub(super) fn recount(change: &Change) -> Option<String> {
    let stake = change.limited_loss()?;
    let block = format!(
        "BEGIN IF ({}) > {} THEN RAISE 'more rows lose values than were counted'; END IF; END",
        stake.query, stake.rows?
    );
    Some(format!("\nDO {};\n", string(&block)))
}

/// Describes a refusal that no count has foreseen.
fn refused(step: &Step, fault: &Fault) -> RefusedChange {
    let what = if fault.is_about_rows() {
        format!("rows that the server refuses ({}), at least", fault.message).into()
    } else {
        Cause::Dependents(vec![fault.message.clone()])
    };
    let change = step.statement.changes[0].clone().forbidden(what, 1);
    RefusedChange { table: step.statement.table.clone(), change }
}
