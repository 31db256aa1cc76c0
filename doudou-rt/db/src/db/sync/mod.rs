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
    DEVELOPMENT, Difference, Entry, Locking, MigrationLock, Mode, Release, Role, Survey, Verdict,
    Version, protection,
};
use doudou_schema::{Connection, Fill};

use self::additions::numbered_enums;
use self::messages::{Log, Restraint};
use self::readable::Doubt;
use self::steps::Step;
use super::handle::Db;
use crate::backend;
use crate::db::operation::Operation;
use crate::driver::errors::warn_once;
use crate::error::{Error, Result};
use crate::options::{SyncMode, Target};
use crate::table::Tables;

/// The longest time between two looks at the tables while a change is unfinished.
const WATCH: Duration = Duration::from_hours(1);

/// The time after which a postponed change that has failed is tried again.
const RETRY: Duration = Duration::from_mins(10);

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
    /// The numbers of the changes that are postponed, left to a person, and failed.
    unfinished: [usize; 3],
}

impl Sync {
    /// Takes note of the changes that remain.
    fn conclude(&mut self, survey: &Survey, has_failed: bool, window: Duration) {
        let count = |test: fn(&Verdict) -> bool| {
            let own = survey
                .differences()
                .iter()
                .filter(|difference| !self.release.is_external(&difference.table));
            own.filter(|change| test(&change.verdict)).count()
        };
        self.unfinished = [
            count(|verdict| matches!(verdict, Verdict::Waits { .. })),
            count(|verdict| !matches!(verdict, Verdict::Waits { .. })),
            usize::from(has_failed),
        ];
        let watch =
            survey.differences().iter().any(Difference::is_pending).then_some(WATCH.min(window));
        self.next_due =
            [survey.next_due(), watch, has_failed.then_some(RETRY)].into_iter().flatten().min();
    }
}

impl Db {
    /// Compares the tables with the structs and acts as [`Options::sync`](crate::Options::sync) says.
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
    #[doc(alias("migration", "migrate", "schema migration"))]
    pub async fn sync(&self, tables: Tables) -> Result<()> {
        self.start(self.new_sync(tables, None), Vec::new()).await.map(drop)
    }

    /// Prepares a sync. `names` are those of the service and its version, if it is to be recorded.
    fn new_sync(&self, tables: Tables, names: Option<(&str, &str)>) -> Sync {
        let settings = &self.0.shared.options;
        self.0.shared.tenant_tables.learn(tables);
        let (declared, _) = tables.declared(&settings.prefix);
        let mut options = plan::Options::default();
        options.prefix.clone_from(&settings.prefix);
        options.ignore_order = true;
        options.keep_undeclared = true;
        let (service, name) = names.unwrap_or_default();
        let (role, name, window) = match names {
            _ if settings.is_development => {
                (Role::Development, format!("{name}{DEVELOPMENT}"), Duration::ZERO)
            }
            Some(_) => (Role::Recorded, name.to_owned(), settings.window()),
            None => (Role::Unrecorded, String::new(), Duration::ZERO),
        };
        let version = Version::new(service, &name, settings.target.kind(), &declared, window);
        let numbered_enums = numbered_enums(tables, &declared);
        let mut release = Release::new(declared, options, role, version);
        release.has_edition = tables.has_edition();
        release.numbered_enums = numbered_enums;
        release.mode = match settings.sync {
            _ if names.is_some() && settings.is_sync_unset => Mode::Apply,
            SyncMode::Apply => Mode::Apply,
            SyncMode::Check => Mode::Check,
            SyncMode::Off => Mode::Off,
        };
        release.replicas = settings.backfill_replicas.clone();
        release.finishes_renames |= settings.finish_renames;
        release.finishes_renames &= settings.doubt.is_none();
        if !settings.is_scratch {
            release.external_tables = tables.2.iter().map(|&pattern| pattern.into()).collect();
        }
        release.blocking_rows = (role == Role::Recorded).then_some(settings.blocking_rows);
        Sync {
            tables,
            release,
            restraint: None,
            heartbeat: None,
            next_due: None,
            unfinished: [0; 3],
        }
    }

    /// Runs a sync with the steps of the program's own.
    async fn start(&self, mut sync: Sync, steps: Vec<Step>) -> Result<Sync> {
        if self.0.pinned.is_some() || self.joined().is_some() {
            return Err(Error::Unsupported(
                "call `sync` on the pool, outside any transaction".into(),
            ));
        }
        if let Some(doubt) =
            self.0.shared.options.doubt.as_ref().filter(|_| sync.tables.has_edition())
        {
            return Err(Error::Config(doubt.clone()));
        }
        if sync.release.mode == Mode::Off && !sync.release.is_recorded() {
            if self.0.shared.options.tenant_role.is_some() || self.is_distributed() {
                let mut connection = self.admin().await?;
                self.check_placement(&mut connection, sync.release.tables()).await?;
                Box::pin(self.limit_role(&mut connection, &sync)).await?;
                connection.close().await.map_err(failed)?;
            }
            return Box::pin(self.report_views()).await.map(|()| sync);
        }
        let db = self.clone();
        // A task of its own cannot be cancelled halfway, with a connection's settings changed.
        let task =
            tokio::spawn(
                async move { Box::pin(db.run_sync(&mut sync, steps)).await.map(|()| sync) },
            );
        let result = task.await;
        self.0.shared.pool.source.forget_statements();
        #[cfg(any(feature = "mysql", feature = "postgres"))]
        if let Some(replicas) = self.0.shared.replicas.get() {
            replicas.note_migration();
        }
        let sync = result.map_err(failed)??;
        Box::pin(self.report_views()).await.map(|()| sync)
    }

    async fn report_views(&self) -> Result<()> {
        if !self.has_tenants() {
            return Ok(());
        }
        self.internal().session(Operation::Sync).await?.report_views().await
    }

    /// Returns a connection that reads and changes tables. It may be the pool's only one.
    async fn admin(&self) -> Result<Connection> {
        let options = &self.0.shared.options;
        let mut connection = match &options.direct {
            Some(direct) => Box::pin(connect_directly(&options.target, direct)).await?,
            None => backend::admin(&options.target)?.connect(&self.0.shared.pool).await?,
        };
        connection.allow_unsafe_topology(options.allow_unsafe_topology);
        Ok(connection)
    }

    async fn run_sync(&self, sync: &mut Sync, steps: Vec<Step>) -> Result<()> {
        let settings = &self.0.shared.options;
        let mut connection = self.admin().await?;
        let zone = self.compare_zone(&mut connection, sync).await?;
        sync.restraint = if protection::is_on(&mut connection).await.map_err(failed)? {
            sync.release.stand_back();
            Some(Restraint::Protected { prefix: settings.prefix.clone() })
        } else {
            let production = sync.release.yield_to_production(&mut connection).await;
            production.map_err(failed)?.map(Restraint::Production)
        };
        sync.release.steps = steps.iter().map(|step| step.key.clone()).collect();
        if sync.release.mode != Mode::Off {
            // A step may store a job.
            own_tables::sync(
                &mut connection,
                sync.tables,
                settings,
                sync.release.mode == Mode::Apply,
            )
            .await?;
            let mut foreign =
                connection.foreign_tables(sync.release.tables()).await.map_err(failed)?;
            foreign.retain(|table| !sync.release.is_external(table));
            messages::refuse_foreign(&foreign, settings)?;
        }
        let mut migration_lock = MigrationLock::new(Locking::Patient);
        sync.release.enrol(&mut connection, &mut migration_lock, &mut Log).await.map_err(failed)?;
        let changed = self.change(sync, connection, &mut migration_lock, steps).await;
        let has_failed = changed.is_err();
        let (mut connection, survey) = match changed {
            Ok(changed) => changed,
            Err(error) => match self.restart_despite(error, sync).await {
                Ok(restarted) => restarted,
                Err(error) => return Err(self.with_widening_advice(error, sync).await),
            },
        };
        self.check_placement(&mut connection, sync.release.tables()).await?;
        self.limit_role(&mut connection, sync).await?;
        messages::log_pending(&survey);
        write_own_defaults(sync.tables, &survey);
        sync.conclude(&survey, has_failed, settings.window());
        if sync.release.is_recorded() {
            zone.record(&mut connection).await.map_err(failed)?.into_iter().for_each(warn_once);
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
        let settings = &self.0.shared.options;
        backend::admin(&settings.target)?.check_placement(connection, tables, settings).await
    }

    /// Creates or requires the policies for `DB_TENANT_ROLE`.
    async fn limit_role(&self, connection: &mut Connection, sync: &Sync) -> Result<()> {
        let settings = &self.0.shared.options;
        let Some(role) = &settings.tenant_role else { return Ok(()) };
        let applies = sync.release.mode == Mode::Apply;
        let admin = backend::admin(&settings.target)?;
        let all = sync.release.tables();
        let mut own = all.to_vec();
        own.retain(|table| !sync.release.is_external(&table.full_name().to_string()));
        admin.limit_role(connection, &own, role, applies).await?;
        if own.len() == all.len() {
            return Ok(());
        }
        admin.limit_role(connection, all, role, false).await
    }

    /// Changes the tables, runs the steps, and makes the changes that waited for those. Returns the
    /// final state.
    async fn change(
        &self,
        sync: &mut Sync,
        mut connection: Connection,
        migration_lock: &mut MigrationLock,
        mut steps: Vec<Step>,
    ) -> Result<(Connection, Survey)> {
        let settings = &self.0.shared.options;
        let mut late_doubts = None;
        loop {
            let pass = sync.release.prepare(&mut connection, migration_lock, &[], &mut Log).await;
            for warning in connection.take_warnings() {
                doudou_text::log!(WARN, "{warning}");
            }
            let mut pass = pass.map_err(failed)?;
            if let Some(doubt) =
                settings.doubt.as_ref().filter(|_| sync.release.mode == Mode::Apply)
                && pass.plan.drops_or_renames()
            {
                sync.release.mode = Mode::Check;
                sync.restraint = Some(Restraint::Doubt(doubt.clone()));
            }
            messages::review(&pass, &sync.release, sync.restraint.as_ref(), settings)?;
            messages::log_foreign_steps(&steps, &pass.survey, &sync.release);
            steps.retain(|step| !pass.survey.has_finished(&step.key));
            if let Some(step) =
                steps.first().filter(|_| !sync.release.is_recorded() || !migration_lock.is_taken())
            {
                return Err(messages::refuse_step(&step.name, sync.restraint.as_ref()));
            }
            let applies = sync.release.mode == Mode::Apply;
            let mut doubts = Vec::new();
            if late_doubts.is_none() {
                let [early, late] = self.doubts(sync.tables, &pass.survey, !steps.is_empty());
                doubts = early;
                late_doubts = Some(late);
            }
            let mut fills = doudou_schema::fills(&pass.plan, sync.release.tables());
            fills.retain(|fill| applies && self.is_unreadable(sync.tables, fill));
            if !fills.is_empty() || !doubts.is_empty() {
                connection = self.check_values(sync, connection, &fills, &doubts).await?;
                // Only the connection that made a plan knows its costs.
                if applies && !pass.plan.is_empty() {
                    pass = sync.release.plan(&mut connection, &[]).await.map_err(failed)?;
                    connection.take_warnings();
                }
            }
            let run = sync
                .release
                .run(&mut connection, migration_lock, pass, &ApplyOptions::default(), &mut Log)
                .await;
            let (report, rest) = run.map_err(failed)?;
            if let Some(failure) = report.failed {
                return Err(failed(format!("`{}`: {}", failure.statement.table, failure.message)));
            }
            if applies {
                messages::refuse(&rest, settings)?;
            }
            if steps.is_empty() {
                if let Some(doubts) = late_doubts.filter(|doubts| !doubts.is_empty()) {
                    connection = self.check_values(sync, connection, &[], &doubts).await?;
                }
                return Ok((connection, rest.survey));
            }
            write_own_defaults(sync.tables, &rest.survey);
            for step in std::mem::take(&mut steps) {
                let title = vec![format!("-- the step `{}`", step.name)];
                let entry =
                    Entry::begin(&sync.release, &rest.survey, &mut connection, title, &mut Log)
                        .await;
                connection.close().await.map_err(failed)?;
                let result = step.run(self, &sync.release.version().service).await;
                connection = self.admin().await?;
                entry
                    .end(&mut connection, result.as_ref().map(|()| true).map_err(Error::to_string))
                    .await;
                result?;
            }
            let provided =
                sync.release.provide_tenants(&mut connection, &rest.survey, &mut Log).await;
            provided.map_err(failed)?;
        }
    }

    /// Turns an error into a warning if the version has run here before and still can. A postponed
    /// change that fails must not keep it from restarting.
    async fn restart_despite(&self, error: Error, sync: &Sync) -> Result<(Connection, Survey)> {
        if !sync.release.is_recorded() || self.0.shared.options.is_development {
            return Err(error);
        }
        let Ok(mut connection) = self.admin().await else { return Err(error) };
        let Ok(survey) = sync.release.survey(&mut connection).await else { return Err(error) };
        if !survey.suits_restart()
            || !sync.release.steps.iter().all(|step| survey.has_finished(step))
        {
            return Err(error);
        }
        doudou_text::log!(
            WARN,
            "a change that this version can do without is tried again later: {error}"
        );
        Ok((connection, survey))
    }

    /// Adds to the error of a sync how to do without wider columns, if some are still to be widened.
    async fn with_widening_advice(&self, error: Error, sync: &Sync) -> Error {
        let Error::Schema(text) = error else { return error };
        let advice = async {
            let survey = sync.release.survey(&mut self.admin().await.ok()?).await.ok()?;
            sync.release.widening_advice(&survey, self.0.shared.options.target.kind())
        };
        Error::Schema(match advice.await {
            Some(advice) => format!("{text}\n{advice}"),
            None => text,
        })
    }

    /// Fails if rows have a value that its field cannot read, or would get one in a new column.
    async fn check_values(
        &self,
        sync: &Sync,
        connection: Connection,
        fills: &[Fill<'_>],
        doubts: &[Doubt],
    ) -> Result<Connection> {
        connection.close().await.map_err(failed)?;
        self.require_no_rows(sync.tables, fills).await?;
        // Without a record, a first start can't be told from a restart, which must succeed.
        let refuses = sync.release.is_recorded();
        Box::pin(self.check_rows(doubts, refuses)).await?;
        self.admin().await
    }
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
    for (position, shape) in tables.0.iter().filter(|shape| !shape.table().is_view).enumerate() {
        shape.lose_defaults(survey.foreign_defaults(position));
    }
}
