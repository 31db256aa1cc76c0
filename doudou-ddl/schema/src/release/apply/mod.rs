//! The sequence of a sync, both at a service's startup and in `doudou ddl sync`.
//!
//! 1. [`Release::enrol`] prepares a service to record its version. The command skips this.
//! 2. [`Release::prepare`] plans the first pass. If there is work, it takes the migration lock and
//!    plans again.
//! 3. The caller reviews that pass, and may stop. None of the program's tables has changed so far.
//! 4. [`Release::run`] checks the pass, records the version, and runs passes until one is empty.
//!
//! A version that still counts as running does step 1 without the lock, so that another version's
//! long backfill doesn't delay a rollback. Nor does it delay a new version with the same structs.

mod adoption;
mod entry;
mod recording;
mod sources;

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

pub use self::entry::Entry;
use crate::Connection;
use crate::connection::Guard;
use crate::plan::{
    AdvisoryLock, Allow, ApplyOptions, Blocking, Change, Conflict, Error, Object, Progress, Report,
    Statement, Work, admit,
};
use crate::release::facts::Facts;
use crate::release::model::transition::Action;
use crate::release::records::protection;
use crate::release::records::store;
use crate::release::{Finding, Learned, Mode, Pass, Recording, Release, Role, checks};

/// The limit on passes in one sync. It is more than any sync needs: renaming a table and a column,
/// and finishing both renames in the same sync, takes eight.
const MAX_PASSES: usize = 24;

/// The interval between log messages while a sync waits for another sync's lock.
const LOCK_LOG_INTERVAL: Duration = Duration::from_secs(10);

/// The wait for the lock by a version that can start without it.
const OPTIONAL_LOCK_TIMEOUT: Duration = Duration::from_secs(2);

/// The way in which a sync waits for the migration lock while another sync holds it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Locking {
    /// Waits for the lock without a time limit.
    Patient,
    /// Fails if the lock isn't free within this time.
    Within(Duration),
    /// Takes no lock. The caller must ensure that no other sync runs at the same time.
    Never,
}

/// The migration lock, which lets one sync run at a time. It is acquired only when needed, and then
/// held until this value is dropped.
#[derive(Debug)]
pub struct MigrationLock {
    locking: Locking,
    /// The lock's guard, once acquired. The mutex exists only to make this type `Sync`.
    guard: Option<Mutex<Guard>>,
}

impl MigrationLock {
    /// Creates the handle without acquiring the lock yet.
    #[must_use]
    pub fn new(locking: Locking) -> Self {
        Self { locking, guard: None }
    }

    /// Whether the lock is held.
    #[must_use]
    pub fn is_taken(&self) -> bool {
        self.guard.is_some()
    }

    fn is_wanted(&self) -> bool {
        !self.is_taken() && self.locking != Locking::Never
    }

    async fn take(
        &mut self,
        connection: &mut Connection,
        progress: &mut dyn Progress,
    ) -> Result<(), Error> {
        while self.is_wanted() {
            let wait =
                if let Locking::Within(wait) = self.locking { wait } else { LOCK_LOG_INTERVAL };
            match (connection.lock(wait).await, self.locking) {
                (Err(Error::LockUnavailable(_)), Locking::Patient) => break,
                (Err(Error::Locked { holder, .. }), Locking::Patient) => {
                    progress.noted(&format!("waiting for {holder}, which is changing the tables"));
                }
                (guard, _) => self.guard = Some(Mutex::new(guard?)),
            }
        }
        Ok(())
    }
}

impl Release {
    /// Begins a service's sync by creating the tables in which versions are recorded.
    ///
    /// If the database account can't write them, a warning is reported, and the sync assumes that
    /// another version needs the existing tables as they are.
    ///
    /// # Errors
    /// A query fails.
    pub async fn enrol(
        &mut self,
        connection: &mut Connection,
        migration_lock: &mut MigrationLock,
        progress: &mut dyn Progress,
    ) -> Result<(), Error> {
        self.learned = Learned::default();
        if !self.is_recorded() {
            return Ok(());
        }
        // A version that doesn't count as running yet needs the lock. Otherwise another sync could
        // drop a column after this one has compared the tables, but before it has recorded its
        // version.
        let records = store::read(connection).await?;
        if !records.version(&self.version.id).is_some_and(|own| self.is_protected(own)) {
            // A running version with the same structs protects all that this one uses.
            let has_twin = records
                .versions
                .iter()
                .any(|other| self.is_protected(other) && other.has_structs_of(&self.version));
            if !has_twin {
                migration_lock.take(connection, progress).await?;
            } else if migration_lock.is_wanted() {
                migration_lock.guard =
                    connection.lock(OPTIONAL_LOCK_TIMEOUT).await.ok().map(Mutex::new);
            }
        }
        if let Err(error) = store::prepare(connection, true).await {
            progress.warned(&format!(
                "this version is not recorded, so it changes nothing that an older one may need, and \
                 newer ones do not wait for it: {error}; run `doudou ddl sync --records`, which creates \
                 the tables `doudou_versions` and `doudou_steps`, and let the account write to them"
            ));
            self.recording = Recording::Off;
            if self.role == Role::Recorded {
                self.role = Role::Unrecorded;
                self.recording = Recording::Denied;
            }
        }
        Ok(())
    }

    /// Plans the first pass. If that has work to do, takes the migration lock and plans it again.
    ///
    /// # Errors
    /// As [`Connection::plan`] and [`Connection::lock`].
    pub async fn prepare(
        &mut self,
        connection: &mut Connection,
        migration_lock: &mut MigrationLock,
        allow: &[Allow],
        progress: &mut dyn Progress,
    ) -> Result<Pass, Error> {
        let pass = self.plan(connection, allow).await?;
        self.confirm(connection, migration_lock, pass, allow, progress).await
    }

    /// Takes a pass that was planned without the migration lock. If it has work to do, acquires the
    /// lock and plans it again, as [`prepare`](Self::prepare) does.
    ///
    /// # Errors
    /// As [`prepare`](Self::prepare).
    pub async fn confirm(
        &mut self,
        connection: &mut Connection,
        migration_lock: &mut MigrationLock,
        pass: Pass,
        allow: &[Allow],
        progress: &mut dyn Progress,
    ) -> Result<Pass, Error> {
        let has_steps = self.steps.iter().any(|step| !pass.survey.has_finished(step));
        let has_work = has_steps || self.mode == Mode::Apply && !pass.is_empty();
        if has_work {
            connection.require_own_session().await?;
        }
        // If there are no records and the work is a single plan, applying that plan takes the lock
        // on its own connection. Taking it here would need a second connection.
        let is_single = !pass.survey.has_records() && pass.survey.has_only_statements();
        if !has_work || is_single || !migration_lock.is_wanted() {
            return Ok(pass);
        }
        migration_lock.take(connection, progress).await?;
        self.plan(connection, allow).await
    }

    /// Records the version, then runs `pass` and all further passes that the migration needs.
    ///
    /// Returns the report of the executed statements, and the first pass that wasn't completed.
    /// That pass is empty if the sync has finished.
    ///
    /// # Errors
    /// As [`Connection::apply`], or the work on a trigger, a view or the rows fails. Earlier work
    /// stays, and the next sync continues from it.
    pub async fn run(
        &mut self,
        connection: &mut Connection,
        migration_lock: &MigrationLock,
        mut pass: Pass,
        apply: &ApplyOptions,
        progress: &mut dyn Progress,
    ) -> Result<(Report, Pass), Error> {
        let mut report = Report::default();
        if self.mode != Mode::Apply {
            self.record(connection, &pass.survey).await?;
            return Ok((report, pass));
        }
        // Ignore from now on the tables that the reviewed plan keeps, so that no later pass drops
        // them.
        let kept = pass.plan.kept.iter().filter(|_| self.options.prune);
        self.options.ignored_tables.extend(kept.map(|kept| kept.table.clone()));
        if self.saved.is_none() && !pass.is_empty() && protection::is_on(connection).await? {
            return Err(Error::Unsupported(protection::refusal(&[], &self.options.prefix)));
        }
        // The caller has shown those of the first pass.
        let mut shown: BTreeSet<_> = pass.remarks().map(Finding::to_string).collect();
        for number in 0..MAX_PASSES {
            pass = self.without_blocking(connection, pass, &apply.allow).await?;
            if pass.is_refused() {
                return Ok((report, pass));
            }
            self.keep_to_saved(&pass)?;
            for finding in pass.remarks().filter(|finding| shown.insert(finding.to_string())) {
                finding.report(progress);
            }
            let mut actions = pass.survey.bridge.tasks.iter().map(|task| &task.action);
            if actions.any(|action| matches!(action, Action::Copy | Action::Fill(_))) {
                crate::release::tasks::replicas::check(&self.replicas).await?;
            }
            for task in &pass.survey.bridge.tasks {
                task.check(connection, &pass.survey).await?;
            }
            let mut undo = Vec::new();
            if number == 0 {
                let allowed = ApplyOptions { allow: pass.allow.clone(), ..apply.clone() };
                admit(&pass.plan, &self.options, &allowed)?;
                undo = self.undo_of_record(connection, &pass.survey).await?;
                self.record(connection, &pass.survey).await?;
            }
            if !migration_lock.is_wanted() {
                move_transitions(connection, &pass.survey.facts).await?;
            }
            if pass.is_empty() {
                if number == 0 {
                    self.provide_tenants_after_steps(connection, &pass.survey, progress).await?;
                }
                self.settle(connection, &pass.survey).await?;
                return Ok((report, pass));
            }

            store_transitions(connection, &pass).await?;
            let part =
                self.run_statements(connection, migration_lock, &pass, apply, progress).await;
            // The connection plans again, and may still refuse.
            if !matches!(part, Ok(_) | Err(Error::Server { .. } | Error::Connect { .. })) {
                take_back(connection, migration_lock, &pass, undo).await?;
            }
            let part = part?;
            report = Report { done: [report.done, part.done].concat(), ..part };
            self.learned.has_changed = true;
            if report.failed.is_none() && !report.interrupted {
                self.provide_tenants_after_steps(connection, &pass.survey, progress).await?;
                report.interrupted = !self.run_tasks(connection, &pass, progress).await?;
                if !pass.survey.has_only_statements() {
                    self.provide_tenants_after_steps(connection, &pass.survey, progress).await?;
                }
            }
            if report.failed.is_some() || report.interrupted {
                return Ok((report, pass));
            }

            if pass.survey.has_only_statements() && self.learned.late.is_empty() {
                pass = Pass::new(self.survey(connection).await?, &pass.allow);
                if pass.survey.has_only_statements() {
                    pass.findings = checks::of_verdicts(self, &pass.survey);
                    continue;
                }
            }
            pass = self.plan(connection, &apply.allow).await?;
        }
        Err(Error::Unsupported(
            "the tables still differ after all changes; another program may be changing them"
                .into(),
        ))
    }

    /// Plans the pass again without the changes that would block writes to a table with more than
    /// `blocking_rows` rows. Fails if such a change can't be postponed.
    async fn without_blocking(
        &mut self,
        connection: &mut Connection,
        mut pass: Pass,
        allow: &[Allow],
    ) -> Result<Pass, Error> {
        let Some(rows) = self.blocking_rows else { return Ok(pass) };
        while !pass.is_refused()
            && let Some(Blocking { table, what }) =
                connection.blocking(&pass.plan, rows).await?.pop()
        {
            let message = format!(
                "{what}, which has more than {rows} rows, and blocks its writers; run `doudou ddl sync` \
                 at a quiet time, raise DB_BLOCKING_ROWS, or use a new column with a `fill` and a `down`"
            );
            let known = self.learned.obstacles.len();
            let statements =
                pass.plan.statements.iter().filter(|statement| statement.table == table);
            let changes = statements.flat_map(|statement| &statement.changes);
            for change in
                changes.filter(|change| !matches!(change.object(), Object::Rows | Object::Table))
            {
                self.learn(&pass.survey, &table, change, message.clone());
            }
            if self.learned.obstacles.len() == known {
                return Err(Error::Conflicts(vec![Conflict { table, message }]));
            }
            pass = self.plan(connection, allow).await?;
        }
        Ok(pass)
    }

    async fn run_statements(
        &self,
        connection: &mut Connection,
        migration_lock: &MigrationLock,
        pass: &Pass,
        given: &ApplyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Report, Error> {
        if pass.plan.is_empty() {
            return Ok(Report::default());
        }
        let mut apply = ApplyOptions { allow: pass.allow.clone(), ..given.clone() };
        // The connection plans again, and knows no single permissions. `confirmed` excludes other drops.
        let is_named = |change: &Change| change.is_permitted && change.allow == Some(Allow::Drop);
        if pass.plan.changes().any(is_named) && !apply.allow.contains(&Allow::Drop) {
            apply.allow.push(Allow::Drop);
        }
        if self.learned.has_changed || apply.allow != given.allow && given.confirmed.is_none() {
            apply.confirmed = (!apply.allow.is_empty()).then(|| pass.plan.render());
        }
        let tables = &pass.survey.bridge.tables;
        let mut options = self.options(&pass.survey.bridge, &pass.survey.facts);
        let sql = pass.plan.statements.iter().map(|statement| statement.sql.clone());
        options.reviewed_sql = self.saved.as_ref().map(|_| sql.collect());
        let mut wrapped = BTreeSet::new();
        for statement @ Statement { table, sql, estimate, .. } in &pass.plan.statements {
            let cost = connection.cost(statement);
            let is_large =
                estimate.zip(self.blocking_rows).is_some_and(|(size, most)| size.rows > most);
            if is_large
                && cost.is_some_and(|cost| cost.work == Work::Rewrite && !cost.blocks_writes())
            {
                progress.warned(&format!("`{table}` has more than DB_BLOCKING_ROWS rows and is rebuilt; writes continue, \
                     but replicas fall behind; `doudou ddl sync --alter-wrapper` avoids that"));
            }
            wrapped.extend(cost.filter(|cost| cost.is_wrapped).map(|_| sql));
        }
        let show = |sql: &String| {
            if wrapped.contains(sql) {
                format!("/* through --alter-wrapper */ {sql}")
            } else {
                sql.clone()
            }
        };
        let statements = pass.plan.statements.iter().map(|one| show(&one.sql)).collect();
        let entry = Entry::begin(self, &pass.survey, connection, statements, progress).await;
        let lock = if migration_lock.is_wanted() { AdvisoryLock::Take } else { AdvisoryLock::Skip };
        let report = connection.apply_with(lock, tables, &options, &apply, progress).await;
        entry.end_plan(connection, &report, show).await;
        report.inspect(|report| progress.applied(report))
    }

    /// Runs the pass's work on triggers, views and backfills. Returns `false` if it was
    /// interrupted.
    async fn run_tasks(
        &mut self,
        connection: &mut Connection,
        pass: &Pass,
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let tasks = pass.survey.bridge.due_tasks();
        // A write during one backfill may outdate an earlier one too, so they are confirmed
        // together, before their table is renamed.
        for group in tasks.chunk_by(|_, (next, _)| !matches!(next.action, Action::ReplaceAlias)) {
            let mut finished = 0;
            let mut result = Ok(true);
            for (task, table) in group {
                if let Some(text) = task.describe() {
                    progress.noted(&text);
                }
                let statements = task.statements(connection.dialect(), table);
                let entry =
                    Entry::begin(self, &pass.survey, connection, statements, progress).await;
                let mut started = Vec::new();
                result = task.run(connection, table, &self.replicas, progress, &mut started).await;
                let outcome = result.as_ref().copied().map_err(Error::to_string);
                entry.end_with(connection, &started, outcome).await;
                if !matches!(result, Ok(true)) {
                    break;
                }
                finished += 1;
            }
            for (task, table) in &group[..finished] {
                let confirmed =
                    Box::pin(self.confirm_backfill(connection, task, table, &pass.allow, progress))
                        .await;
                if let (Ok(true), Action::Fill(_)) = (&confirmed, &task.action) {
                    self.learned
                        .filled
                        .insert((task.table.name.clone(), task.transition.target.clone()));
                }
                result = result.and_then(|is_complete| Ok(confirmed? && is_complete));
            }
            if !result? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Records the transitions (triggers, views and backfills) that a pass begins, before its statements run.
///
/// After a crash, a new column without such a record would be mistaken for one that is already
/// backfilled.
async fn store_transitions(connection: &mut Connection, pass: &Pass) -> Result<(), Error> {
    for task in &pass.survey.bridge.tasks {
        if !pass.survey.facts.records.has_transition(&task.transition) {
            store::prepare(connection, false).await?;
            store::add_transition(connection, &task.transition).await?;
        }
    }
    Ok(())
}

/// Removes the records of a pass none of whose statements has run. `undo` restores the versions.
async fn take_back(
    connection: &mut Connection,
    migration_lock: &MigrationLock,
    Pass { survey, .. }: &Pass,
    undo: Vec<String>,
) -> Result<(), Error> {
    for task in &survey.bridge.tasks {
        if !survey.facts.records.has_transition(&task.transition) {
            store::remove_transition(connection, &task.transition).await?;
        }
    }
    for sql in undo {
        store::write(connection, sql).await?;
    }
    let has_created = !survey.facts.records.has_steps_table && !survey.bridge.tasks.is_empty();
    if has_created && !migration_lock.is_wanted() {
        // An account that may not drop the table must still learn why its sync was refused.
        let _ = store::drop_unused(connection).await;
    }
    Ok(())
}

/// Updates the transition records of renamed tables to the new table names, because later versions'
/// structs may no longer mention the old names.
async fn move_transitions(connection: &mut Connection, facts: &Facts) -> Result<(), Error> {
    for transition in facts
        .records
        .transitions
        .iter()
        .filter(|transition| facts.moved.contains(&transition.number))
    {
        store::update_transition(connection, transition).await?;
    }
    Ok(())
}
