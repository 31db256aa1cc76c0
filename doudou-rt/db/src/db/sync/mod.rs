//! Schema migration at startup.
//!
//! Indexes and constraints that no struct declares are kept, because this plan runs without a
//! review.
//!
//! Only this folder and each backend's `admin` use doudou-schema.

mod additions;
mod messages;
mod own_tables;
mod readable;
pub(super) mod release;
pub(super) mod running;
mod steps;
mod zone;

use std::time::Duration;

use doudou_model::declared::Table;
use doudou_schema::plan::{self, ApplyOptions, Waits};
use doudou_schema::release::{
    DEVELOPMENT, Difference, Entry, Locking, MigrationLock, Mode, Release, Role, Settings, Survey,
    Verdict, Version, protection,
};
use doudou_schema::{Connection, Fill};

use self::additions::numbered_enums;
use self::messages::{Log, Restraint};
use self::readable::{OnUnreadable, TableColumns};
use self::steps::Step;
use super::handle::Db;
use crate::backend;
use crate::driver::errors::warn_once;
use crate::error::{Error, Result};
use crate::options::{Options, SyncMode, Target};
use crate::table::Tables;

/// The longest time between two looks at the tables while a change is unfinished.
const RECHECK_INTERVAL: Duration = Duration::from_hours(1);

/// The time after which a postponed change that has failed is tried again.
const RETRY_DELAY: Duration = Duration::from_mins(10);

/// Returns the error for a sync that has failed for this reason.
fn failed(error: impl std::fmt::Display) -> Error {
    Error::Schema(format!("cannot sync the tables: {error}"))
}

/// A sync, and what is known after it.
#[derive(Clone)]
pub(super) struct Sync {
    tables: Tables,
    release: Release,
    /// The reason why it changes nothing, whatever `DB_SYNC` says.
    restraint: Option<Restraint>,
    /// The statement that records that the version still runs.
    heartbeat: Option<String>,
    /// The time after which a postponed change may be due.
    next_due: Option<Duration>,
    unfinished: Unfinished,
}

/// The changes that remain after a sync, for the metrics. Those of external tables don't count.
#[derive(Clone, Copy, Default)]
struct Unfinished {
    /// The number of changes that wait until other versions are gone.
    postponed: usize,
    /// The number of other changes, which are left to a person.
    left: usize,
    /// Whether the last attempt at the changes has failed.
    has_failed: bool,
}

/// The names under which [`Db::release`] records a version.
#[derive(Clone, Copy, Default)]
struct VersionNames<'a> {
    service: &'a str,
    version: &'a str,
}

impl Sync {
    /// Counts the changes that remain, and decides when the sync is repeated. `window` is the
    /// rollback window.
    fn conclude(&mut self, survey: &Survey, has_failed: bool, window: Duration) {
        let mut unfinished = Unfinished { postponed: 0, left: 0, has_failed };
        for difference in survey.differences() {
            if difference.is_external {
                continue;
            }
            if matches!(difference.verdict, Verdict::Waits { .. }) {
                unfinished.postponed += 1;
            } else {
                unfinished.left += 1;
            }
        }
        self.unfinished = unfinished;

        let mut delays = Vec::new();
        if let Some(delay) = survey.next_due() {
            delays.push(delay);
        }
        // Not every pending change has a deadline.
        if survey.differences().iter().any(Difference::is_pending) {
            delays.push(RECHECK_INTERVAL.min(window));
        }
        if has_failed {
            delays.push(RETRY_DELAY);
        }
        self.next_due = delays.into_iter().min();
    }

    /// Removes the steps that have run already. Fails if this sync can't run the others.
    fn retain_pending_steps(
        &self,
        steps: &mut Vec<Step>,
        survey: &Survey,
        migration_lock: &MigrationLock,
    ) -> Result<()> {
        messages::log_foreign_steps(steps, survey, &self.release);
        steps.retain(|step| !survey.has_finished(&step.key));

        // Without the record and the lock, a step might run twice.
        let can_run_steps = self.release.is_recorded() && migration_lock.is_taken();
        if let Some(step) = steps.first()
            && !can_run_steps
        {
            return Err(messages::refuse_step(&step.name, self.restraint.as_ref()));
        }
        Ok(())
    }
}

impl Db {
    /// Compares the tables with the structs and acts as [`Options::sync`] says.
    /// Prefer [`release`](Self::release) for a service whose versions run side by side.
    ///
    /// It accepts any tables that the structs can work with: further columns that need no value in
    /// an insert, wider types, further indexes and tables. Outside development it leaves those as
    /// they are, because a newer version may need them. It never drops a table, a column, an index
    /// or a constraint, and never cuts a value or adds one that its field cannot read. Each change
    /// is logged, and each difference that stays is logged as a warning. The one exception is a key
    /// that is replaced by the same key with the tenant column.
    ///
    /// It changes no table of a protected database, and none that the manifest lists as
    /// `external-tables`.
    ///
    /// Tables that the structs cannot work with are an [`Error::Schema`] that names the cure. So is a
    /// SQLite table that another tool made: `doudou ddl sync` converts it, and [`SyncMode::Off`] uses
    /// it as it is.
    ///
    /// Also with [`SyncMode::Off`], it fails for a narrow time or decimal column if the package has
    /// no `wide-columns` line; see [`Backend`](crate::Backend#narrow-columns).
    #[doc(alias("migration", "migrate", "schema migration"))]
    pub async fn sync(&self, tables: Tables) -> Result<()> {
        let sync = self.new_sync(tables, None);
        self.start(sync, Vec::new()).await?;
        Ok(())
    }

    /// Prepares a sync. [`release`](Self::release) gives it `names`, under which it records the
    /// version, and [`sync`](Self::sync) gives it none.
    fn new_sync(&self, tables: Tables, names: Option<VersionNames<'_>>) -> Sync {
        let options = &self.0.shared.options;
        self.0.shared.tenant_tables.learn(tables);
        let (declared, _views) = tables.declared(&options.prefix);

        let mut plan_options = plan::Options::default();
        plan_options.prefix.clone_from(&options.prefix);
        plan_options.ignore_order = true;
        plan_options.keep_undeclared = true;

        let is_release = names.is_some();
        let role = if options.is_development {
            Role::Development
        } else if is_release {
            Role::Recorded
        } else {
            Role::Unrecorded
        };
        let version = new_version(names.unwrap_or_default(), role, &declared, options);

        let mode = match options.sync {
            // The changes of a release are safe for the running version, so it applies them by
            // default.
            _ if is_release && options.is_sync_unset => Mode::Apply,
            SyncMode::Apply => Mode::Apply,
            SyncMode::Check => Mode::Check,
            SyncMode::Off => Mode::Off,
        };
        // In the database of a test, all tables are the program's own.
        let external_patterns = if options.is_scratch { &[] } else { tables.external_patterns };
        let settings = Settings {
            mode,
            finishes_renames: options.finish_renames,
            blocking_rows: if role == Role::Recorded { Some(options.blocking_rows) } else { None },
            replicas: options.backfill_replicas.clone(),
            external_tables: external_patterns.iter().map(|&pattern| pattern.to_owned()).collect(),
            numbered_enums: numbered_enums(tables, &declared),
            ..Settings::default()
        };
        let release = Release::new(declared, plan_options, role, version).with_settings(settings);

        Sync {
            tables,
            release,
            restraint: None,
            heartbeat: None,
            next_due: None,
            unfinished: Unfinished::default(),
        }
    }

    /// Runs a sync with the program's data migration steps. Returns it with what it has learned.
    async fn start(&self, mut sync: Sync, steps: Vec<Step>) -> Result<Sync> {
        let options = &self.0.shared.options;
        if self.0.pinned.is_some() || self.joined().is_some() {
            return Err(Error::Unsupported(
                "call `sync` on the pool, outside any transaction".into(),
            ));
        }

        // A version that can't use the tables must not be recorded as running.
        if sync.release.settings().mode == Mode::Off {
            Box::pin(self.check_widths(sync.tables)).await?;
        }

        // There is nothing to compare or to record. Placement and policies are still checked.
        if sync.release.settings().mode == Mode::Off && !sync.release.is_recorded() {
            if options.tenant_role.is_some() || self.is_distributed() {
                let mut connection = self.admin().await?;
                self.check_placement(&mut connection, sync.release.tables()).await?;
                Box::pin(self.limit_role(&mut connection, &sync)).await?;
                connection.close().await.map_err(failed)?;
            }
            return Ok(sync);
        }

        // A task of its own cannot be cancelled halfway, with a connection's settings changed.
        let db = self.clone();
        let task = tokio::spawn(async move {
            Box::pin(db.run_sync(&mut sync, steps)).await?;
            Ok::<_, Error>(sync)
        });
        let result = task.await;

        // Even a sync that has failed may have changed some tables.
        self.0.shared.pool.source.forget_statements();
        #[cfg(any(feature = "mysql", feature = "postgres"))]
        if let Some(replicas) = self.0.shared.replicas.get() {
            replicas.note_migration();
        }

        let sync = result.map_err(failed)??;
        Box::pin(self.check_widths(sync.tables)).await?;
        Ok(sync)
    }

    /// Returns a connection that reads and changes tables. It may be the pool's only one.
    async fn admin(&self) -> Result<Connection> {
        let options = &self.0.shared.options;
        let mut connection = match &options.direct {
            Some(direct) => Box::pin(connect_directly(&options.target, direct)).await?,
            None => backend::admin(&options.target)?.connect(&self.0.shared.pool).await?,
        };
        connection.allow_unsafe_topology(options.allow_unsafe_topology);
        connection.remember_tables();
        Ok(connection)
    }

    /// Does the work of a sync: decides whether it may change tables, migrates them, and records
    /// that the version runs.
    async fn run_sync(&self, sync: &mut Sync, steps: Vec<Step>) -> Result<()> {
        let options = &self.0.shared.options;
        let mut connection = self.admin().await?;
        // The time zone is checked first, so a mismatch fails before any table is changed.
        let zone = self.compare_zone(&mut connection, sync).await?;

        // No table is changed in a protected database, nor by a development run in production.
        sync.restraint = if protection::is_on(&mut connection).await.map_err(failed)? {
            sync.release.stand_back();
            Some(Restraint::Protected { prefix: options.prefix.clone() })
        } else {
            let production_version =
                sync.release.yield_to_production(&mut connection).await.map_err(failed)?;
            production_version.map(Restraint::Production)
        };
        sync.release.set_steps(steps.iter().map(|step| step.key.clone()).collect());

        if sync.release.settings().mode != Mode::Off {
            // doudou's own tables come first, because a step may store a job.
            own_tables::sync(&mut connection, sync.tables, options, sync.release.settings().mode)
                .await?;

            let mut foreign =
                connection.foreign_tables(sync.release.tables()).await.map_err(failed)?;
            let naming = connection.naming();
            foreign.retain(|table| !sync.release.is_external(&naming, &naming.parse(table)));
            messages::refuse_foreign(&foreign, options)?;
        }

        let mut migration_lock = MigrationLock::new(Locking::Patient);
        sync.release.enrol(&mut connection, &mut migration_lock, &mut Log).await.map_err(failed)?;
        let result = self.migrate(sync, connection, &mut migration_lock, steps).await;
        let has_failed = result.is_err();
        let (mut connection, survey) = match result {
            Ok(migrated) => migrated,
            Err(error) => self.restart_despite(error, sync).await?,
        };

        self.check_placement(&mut connection, sync.release.tables()).await?;
        self.limit_role(&mut connection, sync).await?;
        messages::log_pending(&survey);
        write_own_defaults(sync.tables, &survey);
        sync.conclude(&survey, has_failed, options.window());

        if sync.release.is_recorded() {
            // Record the time zone before the version counts as started. Otherwise another instance
            // could conclude that the service has stored times in an unknown zone.
            let recorded = zone.record(&mut connection, sync.release.tables()).await;
            recorded.map_err(failed)?.into_iter().for_each(warn_once);
            sync.release.mark_running(&mut connection).await.map_err(failed)?;
            sync.heartbeat = Some(sync.release.heartbeat(&connection));
        }
        connection.close().await.map_err(failed)
    }

    /// Fails if the placement of the tables on several servers would break a guarantee.
    async fn check_placement(&self, connection: &mut Connection, tables: &[Table]) -> Result<()> {
        if !self.is_distributed() {
            return Ok(());
        }
        let options = &self.0.shared.options;
        backend::admin(&options.target)?.check_placement(connection, tables, options).await
    }

    /// Creates or requires the policies for `DB_TENANT_ROLE`.
    async fn limit_role(&self, connection: &mut Connection, sync: &Sync) -> Result<()> {
        let options = &self.0.shared.options;
        let Some(role) = &options.tenant_role else { return Ok(()) };
        let admin = backend::admin(&options.target)?;

        let all_tables = sync.release.tables();
        let mut owned_tables = all_tables.to_vec();
        let naming = connection.naming();
        owned_tables.retain(|table| !sync.release.is_external(&naming, &naming.of(table)));
        let creates_policies = sync.release.settings().mode == Mode::Apply;
        admin.limit_role(connection, &owned_tables, role, creates_policies).await?;
        if owned_tables.len() == all_tables.len() {
            return Ok(());
        }

        // External tables need the policies too, but a sync never changes them.
        let creates_external_policies = false;
        admin.limit_role(connection, all_tables, role, creates_external_policies).await
    }

    /// Changes the tables, runs the steps, and makes the changes that waited for those. Returns the
    /// final state, and the connection, which may be a new one.
    async fn migrate(
        &self,
        sync: &mut Sync,
        mut connection: Connection,
        migration_lock: &mut MigrationLock,
        mut steps: Vec<Step>,
    ) -> Result<(Connection, Survey)> {
        let options = &self.0.shared.options;
        let mut is_first_round = true;
        let mut validate_at_end = Vec::new();

        // There is a second round if steps have run in the first.
        loop {
            let prepared =
                sync.release.prepare(&mut connection, migration_lock, &[], &mut Log).await;
            for warning in connection.take_warnings() {
                doudou_text::log!(WARN, "{warning}");
            }
            let mut pass = prepared.map_err(failed)?;
            messages::review(&pass, &sync.release, sync.restraint.as_ref(), options)?;
            sync.retain_pending_steps(&mut steps, &pass.survey, migration_lock)?;
            let applies = sync.release.settings().mode == Mode::Apply;

            // Only the first survey shows the columns as they are before any change.
            let mut validate_now = Vec::new();
            if is_first_round {
                let has_steps = !steps.is_empty();
                let columns = self.columns_to_validate(sync.tables, &pass.survey, has_steps);
                validate_now = columns.before_migration;
                validate_at_end = columns.after_migration;
                is_first_round = false;
            }
            // Existing rows get a value in a new column only if the plan runs.
            let mut fills =
                doudou_schema::fills(pass.survey.naming(), &pass.plan, sync.release.tables());
            fills.retain(|fill| applies && self.is_unreadable(sync.tables, fill));
            if !fills.is_empty() || !validate_now.is_empty() {
                connection = self.validate_values(sync, connection, &fills, &validate_now).await?;
                // Only the connection that made a plan knows its costs, so the new one plans again.
                // The warnings were logged above.
                if applies && !pass.plan.is_empty() {
                    pass = sync.release.plan(&mut connection, &[]).await.map_err(failed)?;
                    connection.take_warnings();
                }
            }

            let (report, remaining) = sync
                .release
                .run(&mut connection, migration_lock, pass, &ApplyOptions::default(), &mut Log)
                .await
                .map_err(failed)?;
            if let Some(failure) = report.failed {
                return Err(failed(format!("`{}`: {}", failure.statement.table, failure.message)));
            }
            if applies {
                messages::refuse(&remaining, options)?;
            }

            let survey = remaining.survey;
            if steps.is_empty() {
                if !validate_at_end.is_empty() {
                    connection =
                        self.validate_values(sync, connection, &[], &validate_at_end).await?;
                }
                return Ok((connection, survey));
            }

            // The steps may insert rows.
            write_own_defaults(sync.tables, &survey);
            for step in std::mem::take(&mut steps) {
                connection = self.run_step(step, &sync.release, &survey, connection).await?;
            }
            sync.release
                .provide_tenants(&mut connection, &survey, &mut Log)
                .await
                .map_err(failed)?;
        }
    }

    /// Runs a step, and adds it to the history with its outcome. Returns a new connection.
    async fn run_step(
        &self,
        step: Step,
        release: &Release,
        survey: &Survey,
        mut connection: Connection,
    ) -> Result<Connection> {
        let title = vec![format!("-- the step `{}`", step.name)];
        let entry = Entry::begin(release, survey, &mut connection, title, &mut Log).await;

        // The step uses the pool, and this may be the pool's only connection.
        connection.close().await.map_err(failed)?;
        let result = step.run(self, &release.version().service).await;
        let mut connection = self.admin().await?;

        // The history has `Ok(true)` for "done".
        let outcome = match &result {
            Ok(()) => Ok(true),
            Err(error) => Err(error.to_string()),
        };
        entry.end(&mut connection, outcome).await;
        result?;
        Ok(connection)
    }

    /// Turns an error into a warning if the version has run here before and still can. A postponed
    /// change that fails must not keep it from restarting.
    async fn restart_despite(&self, error: Error, sync: &Sync) -> Result<(Connection, Survey)> {
        if !sync.release.is_recorded() || self.0.shared.options.is_development {
            return Err(error);
        }
        let Some((connection, survey)) = self.survey_again(sync).await else { return Err(error) };

        let can_restart = survey.suits_restart()
            && sync.release.steps().iter().all(|step| survey.has_finished(step));
        if !can_restart {
            return Err(error);
        }
        doudou_text::log!(
            WARN,
            "a change that this version can do without is tried again later: {error}"
        );
        Ok((connection, survey))
    }

    /// Compares the tables on a new connection, after a migration has failed. Returns `None` if
    /// that fails too, because the migration's error is the one to report.
    async fn survey_again(&self, sync: &Sync) -> Option<(Connection, Survey)> {
        let mut connection = self.admin().await.ok()?;
        let survey = sync.release.survey(&mut connection).await.ok()?;
        Some((connection, survey))
    }

    /// Fails if rows have a value in `columns` that its field cannot read, or would get one in a
    /// new column of `fills`. Returns a new connection.
    async fn validate_values(
        &self,
        sync: &Sync,
        connection: Connection,
        fills: &[Fill<'_>],
        columns: &[TableColumns],
    ) -> Result<Connection> {
        // The rows are read through the pool, and this may be the pool's only connection.
        connection.close().await.map_err(failed)?;
        self.require_no_rows(sync.tables, fills).await?;

        // Without a record, a first start can't be told from a restart, which must succeed.
        let on_unreadable =
            if sync.release.is_recorded() { OnUnreadable::Fail } else { OnUnreadable::Warn };
        Box::pin(self.validate_rows(columns, on_unreadable)).await?;
        self.admin().await
    }
}

/// Describes the version of this program, whose structs declare these tables.
fn new_version(
    names: VersionNames<'_>,
    role: Role,
    tables: &[Table],
    options: &Options,
) -> Version {
    let name = if role == Role::Development {
        format!("{}{DEVELOPMENT}", names.version)
    } else {
        names.version.to_owned()
    };
    // Other syncs wait only for a version that is recorded in production.
    let window = if role == Role::Recorded { options.window() } else { Duration::ZERO };
    Version::new(names.service, &name, options.target.kind(), tables, window)
}

/// Opens a connection to `DB_DIRECT_URL`.
async fn connect_directly(target: &Target, direct: &Target) -> Result<Connection> {
    tracing::debug!(database = %direct.place(), "migrations connect to DB_DIRECT_URL");
    let opened = Connection::open_direct(target, direct, Waits::default()).await;
    let mut connection = opened.map_err(|error| Error::Connection(error.to_string()))?;
    connection.take_warnings().into_iter().for_each(warn_once);
    Ok(connection)
}

/// Makes inserts write the defaults that the tables don't have for this version.
fn write_own_defaults(tables: Tables, survey: &Survey) {
    // A survey numbers the tables without the views.
    let shapes = tables.shapes.iter().filter(|shape| !shape.table().is_view);
    for (position, shape) in shapes.enumerate() {
        shape.lose_defaults(survey.foreign_defaults(position));
    }
}
