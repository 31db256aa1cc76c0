//! A connection that plans and applies schema migrations.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::time::Duration;

use doudou_connect::postgres;
use doudou_model::postgres::HAS_CITUS;
use sqlx::Connection as _;

use super::apply::{self, Run, lock, vacuum};
use super::citus::{self, Cluster};
use super::describe;
use super::dialect::Postgres;
use super::diff::compare::{self, Compared};
use super::diff::{self, Planned, Step, blocking};
use super::inspect::{Catalog, queries};
use super::model::Oid;
use super::session::{Fault, Row, Session};
use crate::declared::{Described, Table};
use crate::dialect::{Dialect, Rows};
use crate::naming::Naming;
use crate::plan::blocking::COUNTING;
use crate::plan::{
    AdvisoryLock, ApplyOptions, Cost, Error, Holder, Kept, Options, Plan, Progress, Report,
    Statement, Work, admit,
};

/// The wait for a lock. It is below `deadlock_timeout`, so that no request fails as a victim.
const LOCK_ATTEMPT_TIMEOUT: Duration = Duration::from_millis(250);

/// A connection to a PostgreSQL database.
///
/// No method is cancel-safe: drop the connection with the future, which ends its transaction.
#[derive(Debug)]
pub struct Connection {
    /// The time for which a statement keeps trying to lock its table. Default: 30 s.
    pub lock_wait_timeout: Duration,
    session: Session,
    /// The options for a second connection to the same server.
    options: postgres::Options,
    version: u32,
    is_read_only: bool,
    /// The namespace of the tables that state none. It is empty if none of the search path exists.
    home: String,
    /// The cost of each statement of the latest plan, by its SQL.
    costs: HashMap<String, Cost>,
    /// The table of each of those statements that scans or rewrites it while requests wait.
    blocking: HashMap<String, Oid>,
    pub(crate) warnings: Vec<String>,
}

fn reading(fault: Fault) -> Error {
    fault.during("reading the tables")
}

impl Connection {
    /// Connects.
    ///
    /// # Errors
    /// As [`postgres::open`].
    pub async fn open(options: &postgres::Options) -> Result<Self, Error> {
        let opened = postgres::open(options).await?;
        let mut session = Session {
            connection: opened.connection,
            version: opened.version / 10_000,
            is_balanced: opened.is_balanced,
            is_citus: false,
        };
        // The role may not read the catalogue.
        session.is_citus = session.query(HAS_CITUS).await.is_ok_and(|rows| !rows.is_empty());
        let home = session.value("SELECT current_schema()").await.map_err(reading)?;
        Ok(Self {
            home,
            lock_wait_timeout: Duration::from_secs(30),
            session,
            options: opened.server,
            version: opened.version,
            is_read_only: opened.is_read_only,
            costs: HashMap::new(),
            blocking: HashMap::new(),
            warnings: opened.warnings,
        })
    }

    /// Returns the statement that gives a transaction the time zone of the service's own writes.
    pub(crate) fn zone_of_writers(&self) -> String {
        match &self.options.time_zone {
            Some(zone) => format!("SET LOCAL TimeZone = {}; ", super::names::string(zone)),
            None => String::new(),
        }
    }

    pub(crate) async fn zone_mismatch(
        &mut self,
        tables: Option<&[crate::declared::TableName]>,
    ) -> Option<doudou_connect::ZoneMismatch> {
        postgres::zone_mismatch(&mut self.session.connection, &self.options, tables).await
    }

    /// Whether `other` leads to this server, database and schema.
    ///
    /// A pooler may rename a database, and a copy of a server has its ids. But an advisory lock, here
    /// with the key `nonce`, excludes only the sessions of one database.
    pub(crate) async fn is_reached_by(
        &mut self,
        other: &postgres::Options,
        nonce: u64,
    ) -> Result<bool, Error> {
        let mut other = Self::open(other).await?;
        let query = format!(
            "SELECT pg_try_advisory_xact_lock({}) AS is_taken, current_schema() AS schema",
            // The key must fit a signed `bigint`.
            nonce >> 1
        );
        let mut rows = Vec::new();
        for session in [&mut self.session, &mut other.session] {
            let failed = |fault: Fault| fault.during("comparing the two database URLs");
            session.begin("READ COMMITTED").await.map_err(failed)?;
            rows.extend(session.query(&query).await.map_err(failed)?);
        }
        self.end().await;
        other.end().await;
        other.close().await?;

        // In the same database, the second session finds the lock held by the first.
        let [own, other] = &rows[..] else { return Ok(false) };
        Ok(own.flag("is_taken")
            && !other.flag("is_taken")
            && own.text("schema") == other.text("schema"))
    }

    /// Returns the major and the minor version of the server.
    #[must_use]
    pub fn version(&self) -> (u32, u32) {
        (self.version / 10_000, self.version % 10_000)
    }

    /// Returns the options, with only the host that was chosen.
    #[must_use]
    pub fn options(&self) -> &postgres::Options {
        &self.options
    }

    /// Returns the warnings since the last call.
    pub fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.warnings)
    }

    pub(crate) fn database(&self) -> &str {
        &self.options.database
    }

    pub(crate) fn naming(&self) -> Naming {
        Naming::in_namespace(&self.home, super::names::LONGEST)
    }

    pub(crate) fn dialect(&self) -> &'static dyn Dialect {
        if self.session.is_citus { &Postgres::Citus } else { &Postgres::Plain }
    }

    /// Runs `sql` in a transaction of its own. Returns `None` if it doesn't get its locks in time.
    pub(crate) async fn attempt(&mut self, doing: &str, sql: &str) -> Result<Option<Rows>, Error> {
        self.session.begin("READ COMMITTED").await.map_err(|fault| fault.during(doing))?;
        let triggers = if self.session.is_citus { citus::sql::ALLOW_TRIGGERS } else { "" };
        let sql = format!("{triggers}{}; {sql}; COMMIT", apply::lock_timeout(LOCK_ATTEMPT_TIMEOUT));
        match self.session.query(&sql).await {
            Ok(rows) => Ok(Some(rows.iter().map(Row::texts).collect())),
            Err(fault) => {
                self.end().await;
                if fault.is_about_locks() { Ok(None) } else { Err(fault.during(doing)) }
            }
        }
    }

    /// Makes an attempt for which autovacuum yields. Returns `None` at once if no vacuum is in the way.
    pub(crate) async fn attempt_after_vacuum(
        &mut self,
        doing: &str,
        sql: &str,
    ) -> Result<Option<Rows>, Error> {
        let locks = self.attempt(doing, &vacuum::locks(sql)).await?;
        // Each value of the result is SQL that takes one lock.
        let locks: String = locks.into_iter().flatten().flatten().flatten().collect();
        if locks.is_empty() {
            return Ok(None);
        }
        let set_timeout = apply::lock_timeout(LOCK_ATTEMPT_TIMEOUT);
        self.attempt(doing, &format!("{locks} {set_timeout}; {sql}")).await
    }

    /// Returns the work for which a statement of the latest plan makes requests wait, or none if its
    /// table has at most `rows` rows. An unknown statement counts as a rewrite.
    pub(crate) async fn blocking_work(
        &mut self,
        statement: &Statement,
        rows: u64,
    ) -> Result<Work, Error> {
        let Some(cost) = self.cost(statement) else { return Ok(Work::Rewrite) };
        let Some(&table) = self.blocking.get(&statement.sql) else { return Ok(Work::None) };
        self.begin_reading().await?;
        let is_large = async {
            self.session.query(&apply::lock_timeout(self.lock_wait_timeout)).await?;
            blocking::is_larger(&mut self.session, table, rows).await
        };
        let is_large = is_large.await.map_err(|fault| fault.during(COUNTING));
        self.end().await;
        Ok(if is_large? { cost.work } else { Work::None })
    }

    /// Takes the advisory lock on a connection of its own, which holds it until the result is dropped.
    pub(crate) async fn lock(&mut self, wait: Duration) -> Result<Box<dyn Send>, Error> {
        let connection = postgres::open(&self.options).await?.connection;
        let mut holder = Session { connection, ..self.session };
        lock::begin(&mut holder, wait).await?;
        Ok(Box::new(holder))
    }

    /// Ends the session.
    ///
    /// # Errors
    /// Never: the server ends the session of a lost connection too.
    pub async fn close(self) -> Result<(), Error> {
        let _ = self.session.connection.close().await;
        Ok(())
    }

    /// Compares the database with the tables, and counts the rows at stake. It only reads.
    ///
    /// # Errors
    /// The tables can't be read, or PostgreSQL can't hold a declared one.
    pub async fn plan(&mut self, tables: &[Table], options: &Options) -> Result<Plan, Error> {
        self.begin_reading().await?;
        let planned = self.planned(tables, options).await;
        self.end().await;
        Ok(planned?.plan)
    }

    /// Returns the lock and the work of a statement of the latest plan.
    #[must_use]
    pub fn cost(&self, statement: &Statement) -> Option<Cost> {
        self.costs.get(&statement.sql).copied()
    }

    /// Returns the latest plan as a script with its settings and transactions. `write` returns the
    /// text of one statement.
    #[must_use]
    pub fn script(&self, plan: &Plan, write: &dyn Fn(&Statement, &str) -> String) -> String {
        let mut script = String::new();
        let mut begin = "BEGIN;\n".to_owned();
        let timeout = format!("'{}ms'", self.lock_wait_timeout.as_millis().max(1));
        for (name, value) in [self.session.settings(), vec![("lock_timeout", &*timeout)]].concat() {
            let _ = writeln!(script, "SET {name} = {value};");
            // Only local settings reach the workers.
            if self.session.is_citus {
                let _ = writeln!(begin, "SET LOCAL {name} = {value};");
            }
        }

        let transaction = |statement: &Statement| self.cost(statement)?.transaction;
        for group in plan.statements.chunk_by(|a, b| transaction(a) == transaction(b)) {
            // The counts come first, because they read the tables as they are before the changes.
            let changes = group.iter().flat_map(|statement| &statement.changes);
            let mut statements: String = changes.filter_map(apply::recount).collect();
            statements.extend(group.iter().map(|statement| write(statement, &statement.sql)));
            script += &match transaction(&group[0]) {
                Some(_) => format!("\n{begin}{statements}\nCOMMIT;\n"),
                None => statements,
            };
        }
        script
    }

    /// Makes the database match the tables: takes the advisory lock, plans, and runs the statements
    /// until one fails. A failed or killed run can be repeated.
    ///
    /// # Errors
    /// As [`plan`](Self::plan), or the lock is held, or a change is refused. Nothing has changed in
    /// these cases. A failing statement is returned in [`Report::failed`] instead.
    pub async fn apply(
        &mut self,
        tables: &[Table],
        options: &Options,
        apply: &ApplyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Report, Error> {
        self.apply_with(AdvisoryLock::Take, tables, options, apply, progress).await
    }

    pub(crate) async fn apply_with(
        &mut self,
        lock: AdvisoryLock,
        tables: &[Table],
        options: &Options,
        apply: &ApplyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Report, Error> {
        if lock == AdvisoryLock::Skip {
            self.session.begin("READ COMMITTED").await.map_err(reading)?;
        } else if let Err(error) = lock::begin(&mut self.session, apply.wait).await {
            self.end().await;
            return Err(error);
        }
        let result = self.plan_and_run(tables, options, apply, progress).await;
        self.end().await;
        result
    }

    /// Returns the holder of the lock that [`apply`](Self::apply) takes, or `None` if it is free.
    ///
    /// # Errors
    /// The server doesn't answer.
    pub async fn lock_status(&mut self) -> Result<Option<Holder>, Error> {
        lock::holder(&mut self.session)
            .await
            .map_err(|fault| fault.during("reading the advisory lock"))
    }

    /// Returns the existing tables whose names start with `prefix`, and what no struct can declare.
    /// Whatever already means the same in `declared` has the spelling that it has there.
    ///
    /// # Errors
    /// The tables can't be read.
    pub async fn describe(&mut self, declared: &[Table], prefix: &str) -> Result<Described, Error> {
        self.describe_kind(declared, prefix, queries::IS_TABLE).await
    }

    pub(crate) async fn views(&mut self, prefix: &str) -> Result<Described, Error> {
        self.describe_kind(&[], prefix, queries::IS_VIEW).await
    }

    async fn describe_kind(
        &mut self,
        declared: &[Table],
        prefix: &str,
        kind: &str,
    ) -> Result<Described, Error> {
        self.begin_reading().await?;
        let described = async {
            let home = self.home().await?;
            describe::describe(&mut self.session, declared, prefix, kind, home, &mut self.warnings)
                .await
                .map_err(reading)
        };
        let described = described.await;
        self.end().await;
        described
    }

    /// Returns a script that creates the existing tables whose names start with `prefix`, and what
    /// the script leaves out.
    ///
    /// # Errors
    /// The tables can't be read.
    pub async fn definitions(&mut self, prefix: &str) -> Result<(String, Vec<Kept>), Error> {
        let Described { mut tables, omitted, .. } = self.describe(&[], prefix).await?;
        tables.retain(|table| !crate::declared::names::is_of_migrations(&table.name));
        self.begin_reading().await?;
        let planned = async {
            let home = self.home().await?;
            let options = Options::default();
            // The plan for an empty database creates all tables.
            let empty = Catalog { namespaces: [home.clone()].into(), ..Catalog::default() };
            let compared =
                compare::compare(&mut self.session, empty, &tables, &options, home).await;
            diff::plan(&mut self.session, &compared.map_err(reading)?, &options).await
        };
        let planned = planned.await;
        self.end().await;
        let statements =
            planned?.plan.statements.into_iter().map(|statement| statement.sql + ";\n");
        Ok((statements.collect::<Vec<_>>().join("\n"), omitted))
    }

    /// Describes each guarantee that the placement of the tables on Citus breaks, with its cure.
    /// `has_role` is set with `DB_TENANT_ROLE`.
    ///
    /// # Errors
    /// The tables can't be read.
    pub async fn hazards(
        &mut self,
        tables: &[Table],
        prefix: &str,
        has_role: bool,
    ) -> Result<Vec<(String, String)>, Error> {
        self.begin_reading().await?;
        let hazards = async {
            let home = self.home().await?;
            let cluster = Cluster::read(&mut self.session).await.map_err(reading)?;
            Ok(cluster.hazards(tables, (&home, prefix), has_role))
        };
        let hazards = hazards.await;
        self.end().await;
        hazards
    }

    async fn begin_reading(&mut self) -> Result<(), Error> {
        self.session.begin("REPEATABLE READ READ ONLY").await.map_err(reading)
    }

    /// Ends the open transaction, if there is one. A lost connection has ended it already.
    async fn end(&mut self) {
        let _ = self.session.query("ROLLBACK").await;
    }

    /// Limits the wait for locks, and returns the namespace of tables that state none.
    async fn home(&mut self) -> Result<String, Error> {
        let query = apply::lock_timeout(self.lock_wait_timeout) + "; SELECT current_schema()";
        let home = self.session.value(&query).await.map_err(reading)?;
        if home.is_empty() {
            return Err(Error::Options(
                "no schema of the search path exists, or the role lacks USAGE on it: create one, \
                 or set `search_path`"
                    .to_owned(),
            ));
        }
        // A sync may have created a namespace that comes earlier in the search path.
        self.home.clone_from(&home);
        Ok(home)
    }

    /// Reads the catalogue, and pairs its tables with the declared ones.
    async fn compared(&mut self, tables: &[Table], options: &Options) -> Result<Compared, Error> {
        let home = self.home().await?;
        let mut scope = compare::scope(tables, &options.prefix, &home);
        scope.include(&options.dropped_tables);
        let mut catalog = Catalog::read(&mut self.session, &scope).await.map_err(reading)?;
        catalog.cluster.is_managed =
            self.session.is_citus && tables.iter().any(|table| table.distributes_tenants);
        compare::compare(&mut self.session, catalog, tables, options, home).await.map_err(reading)
    }

    /// Plans in the open transaction, and remembers the costs of the statements.
    async fn planned(&mut self, tables: &[Table], options: &Options) -> Result<Planned, Error> {
        let compared = self.compared(tables, options).await?;
        // The session is in UTC, so only another zone needs conversions.
        let is_utc = self.options.zone().is_some_and(|zone| zone.is_utc());
        let declared_zone = if is_utc { None } else { self.options.time_zone.clone() };
        let options = &Options { declared_zone, ..options.clone() };
        let mut planned = diff::plan(&mut self.session, &compared, options).await?;
        self.costs =
            planned.steps.iter().map(|step| (step.statement.sql.clone(), step.cost)).collect();
        self.blocking = blocking::tables(&planned.steps);
        self.warnings.append(&mut planned.warnings);
        Ok(planned)
    }

    /// Plans and runs in the open transaction.
    async fn plan_and_run(
        &mut self,
        tables: &[Table],
        options: &Options,
        apply: &ApplyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Report, Error> {
        if apply.algorithm.is_some() || apply.lock.is_some() {
            return Err(Error::Unsupported(
                "PostgreSQL has no `ALGORITHM` or `LOCK`: leave them out; the plan shows the locks"
                    .into(),
            ));
        }

        // Rolling back to the savepoint releases the tables, and keeps the advisory lock.
        self.session
            .query("SAVEPOINT plan; SET LOCAL transaction_read_only = on")
            .await
            .map_err(reading)?;
        let Planned { plan, steps, .. } = self.planned(tables, options).await?;
        self.session.query("ROLLBACK TO plan; RELEASE plan").await.map_err(reading)?;

        admit(&plan, options, apply)?;
        if self.is_read_only && !plan.is_empty() {
            return Err(Error::Options(
                "the tables must change, but the server is read-only: connect to the primary"
                    .into(),
            ));
        }
        progress.planned(&plan);

        let report = self.run_steps(&steps, apply, progress).await?;
        progress.committed(&plan.statements[..report.done.len()]);
        Ok(report)
    }

    /// Runs the steps of an admitted plan: in the open transaction if they need no other, or else
    /// on a second connection.
    async fn run_steps(
        &mut self,
        steps: &[Step],
        apply: &ApplyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Report, Error> {
        let is_one_transaction = apply::groups(steps).count() <= 1
            && steps.iter().all(|step| step.cost.transaction.is_some());
        // This session's transaction must stay open to hold the advisory lock.
        let mut second = if is_one_transaction { None } else { Some(self.second_session().await?) };

        let mut run = Run {
            session: second.as_mut().unwrap_or(&mut self.session),
            server: &self.options,
            is_begun: is_one_transaction,
            allowed: &apply.allow,
            lock_wait_timeout: self.lock_wait_timeout,
            progress,
        };
        let report = run.all(steps).await;

        if let Some(second) = second {
            let _ = second.connection.close().await;
        }
        report
    }

    /// Opens the session for a plan of several transactions.
    async fn second_session(&self) -> Result<Session, Error> {
        let opened = postgres::open(&self.options).await.map_err(|error| match error.into() {
            Error::Connect { to, message } => Error::Connect {
                to,
                message: format!(
                    "{message}; changing tables that have rows needs two connections: raise the \
                     limit or the pool's size, or connect directly"
                ),
            },
            other => other,
        })?;
        let mut session = Session { connection: opened.connection, ..self.session };
        // Behind a pooler, settings would stay with the server's session and reach other clients.
        if !opened.is_pooled {
            let timeout = self.lock_wait_timeout.as_millis().max(1).to_string();
            let settings = [self.session.settings(), vec![("lock_timeout", &*timeout)]].concat();
            let sql: String =
                settings.iter().map(|(name, value)| format!("SET {name} = {value};")).collect();
            session.query(&sql).await.map_err(|fault| fault.during("setting up the session"))?;
            // The build of a killed run then ends too. Some systems lack the setting.
            let _ = session.query("SET client_connection_check_interval = 1000").await;
        }
        Ok(session)
    }
}
