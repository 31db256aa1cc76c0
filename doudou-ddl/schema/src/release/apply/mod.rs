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
use crate::release::tasks::replicas;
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

    /// Whether this sync uses the lock, but doesn't hold it so far.
    fn is_yet_to_take(&self) -> bool {
        !self.is_taken() && self.locking != Locking::Never
    }

    /// Acquires the lock, unless it is held already or this sync uses none.
    ///
    /// With [`Locking::Patient`], it logs who holds the lock while it waits, and continues without
    /// the lock if the server can't provide one.
    async fn take(
        &mut self,
        connection: &mut Connection,
        progress: &mut dyn Progress,
    ) -> Result<(), Error> {
        let is_patient = self.locking == Locking::Patient;
        let timeout = match self.locking {
            Locking::Within(timeout) => timeout,
            Locking::Patient | Locking::Never => LOCK_LOG_INTERVAL,
        };

        while self.is_yet_to_take() {
            match connection.lock(timeout).await {
                Ok(guard) => self.guard = Some(Mutex::new(guard)),
                Err(Error::LockUnavailable(_)) if is_patient => break,
                Err(Error::Locked { holder, .. }) if is_patient => {
                    progress.noted(&format!("waiting for {holder}, which is changing the tables"));
                }
                Err(error) => return Err(error),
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
        let counts_as_running =
            records.version(&self.version.id).is_some_and(|own| self.is_protected(own));
        if !counts_as_running {
            // A running version with the same structs protects all that this one uses.
            let is_protected_by_other = records
                .versions
                .iter()
                .any(|other| self.is_protected(other) && other.has_structs_of(&self.version));
            if !is_protected_by_other {
                migration_lock.take(connection, progress).await?;
            } else if migration_lock.is_yet_to_take() {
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
        let has_changes = self.settings.mode == Mode::Apply && !pass.is_empty();
        if !has_steps && !has_changes {
            return Ok(pass);
        }
        connection.require_own_session().await?;
        // A person may have taken long to review the pass.
        connection.forget_tables();

        // If there are no records and the work is a single plan, applying that plan takes the lock
        // on its own connection. Taking it here would need a second connection.
        let is_single_plan = !pass.survey.has_records() && pass.survey.has_only_statements();
        if is_single_plan || !migration_lock.is_yet_to_take() {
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
        if self.settings.mode != Mode::Apply {
            self.record(connection, &pass.survey).await?;
            return Ok((report, pass));
        }

        // Ignore from now on the tables that the reviewed plan keeps, so that no later pass drops
        // them.
        if self.options.prune {
            for kept in &pass.plan.kept {
                self.options.ignored_tables.push(kept.table.clone());
            }
        }

        // A protected database may be changed only by a saved plan.
        if self.saved.is_none() && !pass.is_empty() && protection::is_on(connection).await? {
            return Err(Error::Unsupported(protection::refusal(&[], &self.options.prefix)));
        }

        // The caller has already shown the remarks of the first pass.
        let mut shown_remarks: BTreeSet<_> = pass.remarks().map(Finding::to_string).collect();

        for number in 0..MAX_PASSES {
            let is_first_pass = number == 0;

            // Review the pass before it changes anything.
            pass = self.without_blocking(connection, pass, &apply.allow).await?;
            if pass.is_refused() {
                return Ok((report, pass));
            }
            self.keep_to_saved(&pass)?;
            report_new_remarks(&pass, &mut shown_remarks, progress);
            if has_backfill(&pass) {
                replicas::check(&self.settings.replicas).await?;
            }
            for task in &pass.survey.bridge.tasks {
                task.check(connection, &pass.survey).await?;
            }

            // Record the version only if the policy accepts its first plan.
            let mut restore_versions = Vec::new();
            if is_first_pass {
                let allowed = ApplyOptions { allow: pass.allow.clone(), ..apply.clone() };
                admit(&pass.plan, &self.options, &allowed)?;
                restore_versions = self.undo_of_record(connection, &pass.survey).await?;
                self.record(connection, &pass.survey).await?;
            }
            if !migration_lock.is_yet_to_take() {
                move_transitions(connection, &pass.survey.facts).await?;
            }

            // An empty pass ends the sync.
            if pass.is_empty() {
                if is_first_pass {
                    self.provide_tenants_after_steps(connection, &pass.survey, progress).await?;
                }
                self.settle(connection, &pass.survey).await?;
                return Ok((report, pass));
            }

            store_transitions(connection, &pass).await?;
            let result =
                self.run_statements(connection, migration_lock, &pass, apply, progress).await;
            // The connection plans again before it runs anything, and may still refuse. A refused
            // pass must leave none of its own records behind.
            let is_refused =
                !matches!(result, Ok(_) | Err(Error::Server { .. } | Error::Connect { .. }));
            if is_refused {
                undo_records(connection, migration_lock, &pass, restore_versions).await?;
            }
            let pass_report = result?;
            report = Report { done: [report.done, pass_report.done].concat(), ..pass_report };
            self.learned.has_changed = true;
            if report.failed.is_some() || report.interrupted {
                return Ok((report, pass));
            }

            // Both the statements and the backfills may give existing rows their tenant ids.
            self.provide_tenants_after_steps(connection, &pass.survey, progress).await?;
            let has_finished = self.run_tasks(connection, &pass, progress).await?;
            if !pass.survey.has_only_statements() {
                self.provide_tenants_after_steps(connection, &pass.survey, progress).await?;
            }
            if !has_finished {
                report.interrupted = true;
                return Ok((report, pass));
            }

            // If this pass had no tasks and left nothing to a later one, its statements were the
            // last. Unless a new survey finds tasks, the next pass is then empty without planning.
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
        let Some(rows) = self.settings.blocking_rows else { return Ok(pass) };
        while !pass.is_refused()
            && let Some(Blocking { table, what }) =
                connection.blocking(&pass.plan, rows).await?.pop()
        {
            let message = format!(
                "{what}, which has more than {rows} rows, and blocks its writers; run `doudou ddl sync` \
                 at a quiet time, raise DB_BLOCKING_ROWS, or use a new column with a `fill` and a `down`"
            );

            // Ask the next plan to leave out the changes of this table's columns and rules. If none
            // of them may be left out, that plan would be the same.
            let obstacles_before = self.learned.obstacles.len();
            let naming = pass.survey.naming();
            let key = naming.parse(&table);
            for (changed_table, change) in pass.plan.changes_by_table() {
                let is_whole_table = matches!(change.object(), Object::Rows | Object::Table);
                if naming.parse(changed_table) == key && !is_whole_table {
                    self.postpone_change(&pass.survey, &key, change, message.clone());
                }
            }
            self.postpone_constraints(&pass.survey, &key, &message);
            if self.learned.obstacles.len() == obstacles_before {
                return Err(Error::Conflicts(vec![Conflict { table, message }]));
            }
            pass = self.plan(connection, allow).await?;
        }
        Ok(pass)
    }

    /// Runs the statements of a pass, and writes them to the migration history. `given` has the
    /// caller's options.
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

        let apply = self.apply_options(pass, given);
        let mut options = self.options(&pass.survey.bridge, &pass.survey.facts);
        // The connection plans again. With a saved plan, it may run only the statements of this
        // pass.
        options.reviewed_sql = if self.saved.is_some() {
            Some(pass.plan.statements.iter().map(|statement| statement.sql.clone()).collect())
        } else {
            None
        };

        let mut wrapped = BTreeSet::new();
        for statement in &pass.plan.statements {
            let Some(cost) = connection.cost(statement) else { continue };
            let is_online_rebuild = cost.work == Work::Rewrite && !cost.blocks_writes();
            if is_online_rebuild && self.exceeds_blocking_rows(statement) {
                let table = &statement.table;
                progress.warned(&format!("`{table}` has more than DB_BLOCKING_ROWS rows and is rebuilt; writes continue, \
                     but replicas fall behind; `doudou ddl sync --alter-wrapper` avoids that"));
            }
            if cost.is_wrapped {
                wrapped.insert(&statement.sql);
            }
        }

        let history_text = |sql: &String| {
            if wrapped.contains(sql) {
                format!("/* through --alter-wrapper */ {sql}")
            } else {
                sql.clone()
            }
        };
        let statements =
            pass.plan.statements.iter().map(|statement| history_text(&statement.sql)).collect();
        let entry = Entry::begin(self, &pass.survey, connection, statements, progress).await;

        let tables = &pass.survey.bridge.tables;
        let lock =
            if migration_lock.is_yet_to_take() { AdvisoryLock::Take } else { AdvisoryLock::Skip };
        let report = connection.apply_with(lock, tables, &options, &apply, progress).await;

        // The entry keeps only the statements that have run or failed. It is removed if there are
        // none, as after an `Err`.
        entry.end_plan(connection, &report, history_text).await;
        report.inspect(|report| progress.applied(report))
    }

    /// Returns the caller's options `given`, with the permissions and the confirmed plan for
    /// `pass`.
    fn apply_options(&self, pass: &Pass, given: &ApplyOptions) -> ApplyOptions {
        let mut apply = ApplyOptions { allow: pass.allow.clone(), ..given.clone() };

        // The connection plans again, and knows no permissions for single objects. So all drops are
        // allowed, and `confirmed` excludes those that this pass doesn't have.
        let is_permitted_drop =
            |change: &Change| change.is_permitted && change.allow == Some(Allow::Drop);
        if pass.plan.changes().any(is_permitted_drop) && !apply.allow.contains(&Allow::Drop) {
            apply.allow.push(Allow::Drop);
        }

        // A plan that the caller has confirmed is that of the first pass, so it can't limit later
        // ones.
        let is_later_pass = self.learned.has_changed;
        let has_unconfirmed_permissions = apply.allow != given.allow && given.confirmed.is_none();
        if is_later_pass || has_unconfirmed_permissions {
            apply.confirmed = if apply.allow.is_empty() { None } else { Some(pass.plan.clone()) };
        }
        apply
    }

    /// Whether the server estimates that a statement's table has more than `blocking_rows` rows.
    fn exceeds_blocking_rows(&self, statement: &Statement) -> bool {
        match (statement.estimate, self.settings.blocking_rows) {
            (Some(estimate), Some(limit)) => estimate.rows > limit,
            _ => false,
        }
    }

    /// Runs the pass's work on triggers, views and backfills. Returns `false` if it was
    /// interrupted.
    async fn run_tasks(
        &mut self,
        connection: &mut Connection,
        pass: &Pass,
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let tasks = pass.survey.bridge.due_tasks(pass.survey.naming());
        // A write during one backfill may outdate an earlier one too, so they are confirmed
        // together, before their table is renamed. Only such a rename begins a new group.
        for group in tasks.chunk_by(|_, (next, _)| !matches!(next.action, Action::ReplaceAlias)) {
            let mut finished_count = 0;
            let mut result = Ok(true);
            for (task, table) in group {
                if let Some(text) = task.describe() {
                    progress.noted(&text);
                }
                let statements = task.statements(connection.dialect(), table);
                let entry =
                    Entry::begin(self, &pass.survey, connection, statements, progress).await;

                let mut started = Vec::new();
                result = task
                    .run(connection, table, &self.settings.replicas, progress, &mut started)
                    .await;

                let outcome = result.as_ref().copied().map_err(Error::to_string);
                entry.end_with(connection, &started, outcome).await;
                if !matches!(result, Ok(true)) {
                    break;
                }
                finished_count += 1;
            }

            // Confirm the finished backfills even if a later task has failed or was interrupted.
            for (task, table) in &group[..finished_count] {
                let confirmed =
                    Box::pin(self.confirm_backfill(connection, task, table, &pass.allow, progress))
                        .await;
                if matches!(confirmed, Ok(true)) && matches!(task.action, Action::Fill(_)) {
                    let column = (task.key.clone(), task.transition.target.clone());
                    self.learned.filled.insert(column);
                }
                // The earliest error is the one to report.
                result = match (result, confirmed) {
                    (Ok(is_finished), Ok(is_confirmed)) => Ok(is_finished && is_confirmed),
                    (Err(error), _) | (Ok(_), Err(error)) => Err(error),
                };
            }

            let is_complete = result?;
            if !is_complete {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Reports the remarks of a pass whose text isn't in `shown` yet, and adds their texts to it.
fn report_new_remarks(pass: &Pass, shown: &mut BTreeSet<String>, progress: &mut dyn Progress) {
    for remark in pass.remarks() {
        let is_new = shown.insert(remark.to_string());
        if is_new {
            remark.report(progress);
        }
    }
}

/// Whether a task of the pass backfills a column, from a `fill` or from the old column of a rename.
fn has_backfill(pass: &Pass) -> bool {
    let tasks = &pass.survey.bridge.tasks;
    tasks.iter().any(|task| matches!(task.action, Action::Copy | Action::Fill(_)))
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

/// Removes the records of a pass none of whose statements has run. `restore_versions` is the SQL
/// that gives the version records their earlier state.
async fn undo_records(
    connection: &mut Connection,
    migration_lock: &MigrationLock,
    Pass { survey, .. }: &Pass,
    restore_versions: Vec<String>,
) -> Result<(), Error> {
    for task in &survey.bridge.tasks {
        if !survey.facts.records.has_transition(&task.transition) {
            store::remove_transition(connection, &task.transition).await?;
        }
    }

    for sql in restore_versions {
        store::write(connection, sql).await?;
    }

    // `store_transitions` has created the table of steps if that was missing. It may be dropped
    // only while no other sync can run.
    let has_created_table =
        !survey.facts.records.has_steps_table && !survey.bridge.tasks.is_empty();
    if has_created_table && !migration_lock.is_yet_to_take() {
        // An account that may not drop the table must still learn why its sync was refused.
        let _ = store::drop_unused(connection).await;
    }
    Ok(())
}

/// Updates the transition records of renamed tables to the new table names, because later versions'
/// structs may no longer mention the old names.
async fn move_transitions(connection: &mut Connection, facts: &Facts) -> Result<(), Error> {
    for transition in &facts.records.transitions {
        if facts.moved.contains(&transition.number) {
            store::update_transition(connection, transition).await?;
        }
    }
    Ok(())
}
