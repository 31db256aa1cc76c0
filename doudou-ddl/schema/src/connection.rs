//! One connection over all databases: the place that selects one.

use std::collections::BTreeSet;
use std::fmt;
use std::hash::{BuildHasher as _, RandomState};
use std::time::{Duration, Instant};

use doudou_connect::Target;

use crate::Kind;
use crate::declared::names::is_ours;
use crate::declared::{Column, Described, Table, TableName};
use crate::dialect::{Dialect, Rows};
pub(crate) use crate::mysql::model::Mapping;
use crate::mysql::model::{Flavor, Schema};
pub use crate::plan::Waits;
use crate::plan::{
    AdvisoryLock, ApplyOptions, Blocking, Cost, Error, Holder, Kept, Options, Plan, Progress,
    Report, Statement, Wrapper,
};
use crate::storage::Storage as _;

/// A connection that reads and changes the tables of one database.
#[derive(Debug)]
pub enum Connection {
    /// MySQL or MariaDB.
    #[cfg(feature = "mysql")]
    MySql(crate::mysql::Connection),
    /// PostgreSQL.
    #[cfg(feature = "postgres")]
    Postgres(Box<crate::postgres::Connection>),
    /// SQLite.
    #[cfg(feature = "sqlite")]
    Sqlite(crate::sqlite::Connection),
}

/// Evaluates a call on the database's own connection. Each has the methods of [`Connection`].
macro_rules! each {
    ($connection:expr, $own:ident => $call:expr) => {
        match $connection {
            #[cfg(feature = "mysql")]
            Connection::MySql($own) => $call,
            #[cfg(feature = "postgres")]
            Connection::Postgres($own) => $call,
            #[cfg(feature = "sqlite")]
            Connection::Sqlite($own) => $call,
        }
    };
}

/// Keeps other runs away from a database until it is dropped.
#[must_use]
pub struct Guard {
    _holder: Box<dyn Send>,
}

impl fmt::Debug for Guard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Guard").finish_non_exhaustive()
    }
}

/// The properties of a server. It is displayed as its product and version.
#[derive(Debug, Clone)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(untagged))]
pub enum Server {
    /// MySQL or MariaDB.
    MySql(Box<crate::mysql::model::Server>),
    /// PostgreSQL.
    Postgres {
        /// The major and the minor version.
        version: (u32, u32),
    },
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::MySql(server) => {
                let name = match server.flavor {
                    Flavor::MySql => "MySQL",
                    Flavor::MariaDb => "MariaDB",
                };
                let (major, minor, patch) = server.version;
                write!(f, "{name} {major}.{minor}.{patch}")
            }
            Self::Postgres { version: (major, minor) } => write!(f, "PostgreSQL {major}.{minor}"),
        }
    }
}

impl Connection {
    /// Connects.
    ///
    /// # Errors
    /// The database can't be reached or opened, rejects the login, or is too old.
    pub async fn open(target: &Target, waits: Waits) -> Result<Self, Error> {
        Ok(match target {
            #[cfg(feature = "mysql")]
            Target::MySql(options) => {
                Self::MySql(crate::mysql::Connection::open(options, waits).await?)
            }
            #[cfg(feature = "postgres")]
            Target::Postgres(options) => {
                let mut own = crate::postgres::Connection::open(options).await?;
                own.lock_wait_timeout = waits.table.unwrap_or(own.lock_wait_timeout);
                Self::Postgres(Box::new(own))
            }
            #[cfg(feature = "sqlite")]
            Target::Sqlite(url) => Self::Sqlite(crate::sqlite::Connection::open(url, waits).await?),
        })
    }

    /// Connects to `direct`, which is `DB_DIRECT_URL`, in place of `target`. It takes the time zone of
    /// `target`.
    ///
    /// # Errors
    /// As [`open`](Self::open) for either URL, or they lead to different databases.
    pub async fn open_direct(
        target: &Target,
        direct: &Target,
        waits: Waits,
    ) -> Result<Self, Error> {
        let mut direct = direct.clone();
        direct.adopt_zone(target);
        let opened = Self::open(&direct, waits).await;
        let mut connection =
            opened.map_err(|error| Error::Options(format!("DB_DIRECT_URL: {error}")))?;
        if !connection.is_reached_by(target).await? {
            return Err(Error::Options(format!(
                "DB_DIRECT_URL is {}, but {} is another database; both must lead to the same \
                 database on the same server, or DB_DIRECT_URL must be empty",
                direct.place(),
                target.place()
            )));
        }
        Ok(connection)
    }

    /// Whether `other` leads to the database of this connection.
    #[cfg_attr(
        not(any(feature = "mysql", feature = "postgres")),
        expect(unused_variables, clippy::unused_async)
    )]
    async fn is_reached_by(&mut self, other: &Target) -> Result<bool, Error> {
        let nonce = RandomState::new().hash_one(());
        match (self, other) {
            #[cfg(feature = "mysql")]
            (Self::MySql(own), Target::MySql(other)) => own.0.is_reached_by(other, nonce).await,
            #[cfg(feature = "postgres")]
            (Self::Postgres(own), Target::Postgres(other)) => own.is_reached_by(other, nonce).await,
            #[allow(unreachable_patterns, reason = "there may be only one database")]
            _ => Ok(false),
        }
    }

    /// Returns the server's properties, or `None` for a database without a server.
    #[must_use]
    pub fn server(&self) -> Option<Server> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => Some(Server::MySql(Box::new(own.0.server().clone()))),
            #[cfg(feature = "postgres")]
            Self::Postgres(own) => Some(Server::Postgres { version: own.version() }),
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => None,
        }
    }

    /// Sets whether a change that is unsafe on the server's topology only causes a warning, as with
    /// `DB_ALLOW_UNSAFE_TOPOLOGY`. Default: it is refused.
    #[cfg_attr(not(feature = "mysql"), expect(unused_variables))]
    pub fn allow_unsafe_topology(&mut self, is_allowed: bool) {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            own.0.allows_unsafe_topology = is_allowed;
        }
    }

    /// Returns the kind of database.
    #[must_use]
    pub fn kind(&self) -> Kind {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(_) => Kind::MySql,
            #[cfg(feature = "postgres")]
            Self::Postgres(_) => Kind::Postgres,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => Kind::Sqlite,
        }
    }

    pub(crate) fn dialect(&self) -> &'static dyn Dialect {
        each!(self, own => own.dialect())
    }

    /// Runs statements, and returns the rows of the last. Returns `None` if another session held a
    /// lock for too long. `doing` names the work in an error.
    pub(crate) async fn attempt(&mut self, doing: &str, sql: &str) -> Result<Option<Rows>, Error> {
        each!(self, own => own.attempt(doing, sql).await)
    }

    /// Fails or warns if a proxy denies a migration the session that it needs. On PostgreSQL, all its
    /// state belongs to transactions.
    #[cfg_attr(not(feature = "mysql"), allow(clippy::unused_async))]
    pub(crate) async fn require_own_session(&mut self) -> Result<(), Error> {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return own.0.require_own_session().await;
        }
        Ok(())
    }

    /// Fails or warns if a table lock can't keep all writers away from `work`, as in some clusters.
    #[cfg_attr(
        not(feature = "mysql"),
        allow(unused_variables, clippy::unnecessary_wraps, clippy::unused_self)
    )]
    pub(crate) fn admit_table_lock(&mut self, work: &str) -> Result<(), Error> {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return crate::mysql::diff::live::cluster::admit_lock(&mut own.0, work);
        }
        Ok(())
    }

    /// Returns a warning if the clock of other sessions or the newest rows contradict the time zone.
    #[doc(hidden)]
    pub async fn zone_mismatch(&mut self) -> Option<String> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.zone_mismatch().await,
            #[cfg(feature = "postgres")]
            Self::Postgres(own) => own.zone_mismatch().await,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => None,
        }
    }

    /// Returns SQL with the clock of the declared time zone, if the server's is in another one.
    #[cfg_attr(not(feature = "mysql"), allow(clippy::unused_self))]
    pub(crate) fn with_clock(&self, sql: String) -> String {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return own.0.with_clock(sql);
        }
        sql
    }

    /// Describes a conversion in an expression that [`with_clock`](Self::with_clock) can't correct.
    #[cfg_attr(not(feature = "mysql"), allow(unused_variables, clippy::unused_self))]
    pub(crate) fn wrong_conversion(&self, sql: &str) -> Option<String> {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return own.0.wrong_conversion(sql);
        }
        None
    }

    /// Describes a conversion of the clock that [`with_clock`](Self::with_clock) replaces.
    #[cfg_attr(not(feature = "mysql"), allow(unused_variables, clippy::unused_self))]
    pub(crate) fn double_shift(&self, sql: &str) -> Option<String> {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return own.0.double_shift(sql);
        }
        None
    }

    /// Whether the server converts this session's times to another zone than UTC.
    #[cfg_attr(not(feature = "mysql"), allow(clippy::unused_self))]
    pub(crate) fn converts_times(&self) -> bool {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return !own.0.is_in_utc();
        }
        false
    }

    /// Whether a zone is declared, but a trigger computes a field's time in that of the writer.
    pub(crate) fn follows_writers_zone(&self, is_instant: bool) -> bool {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return own.0.follows_writers_zone();
        }
        !is_instant && !self.like_writers().is_empty()
    }

    /// Returns the statements that make those after them compute values as the service's writes do.
    pub(crate) fn like_writers(&self) -> String {
        #[cfg(feature = "postgres")]
        #[allow(irrefutable_let_patterns, reason = "PostgreSQL may be the only database")]
        if let Self::Postgres(own) = self {
            return own.zone_of_writers();
        }
        String::new()
    }

    /// Runs statements, and returns the rows of the last. They wait only briefly for a lock, and are
    /// then repeated from the first. `doing` names the work in an error.
    ///
    /// # Errors
    /// A statement fails, or another session holds a lock for 30 s. No transaction and no
    /// `LOCK TABLES` stays open.
    pub async fn query(&mut self, doing: &str, sql: &str) -> Result<Rows, Error> {
        const PATIENCE: Duration = Duration::from_secs(30);
        let start = Instant::now();
        while start.elapsed() < PATIENCE {
            if let Some(rows) = self.attempt(doing, sql).await? {
                return Ok(rows);
            }
            tokio::time::sleep(Duration::from_millis(250)).await;
            #[cfg(feature = "postgres")]
            #[allow(irrefutable_let_patterns, reason = "PostgreSQL may be the only database")]
            if let Self::Postgres(own) = self
                && let Some(rows) = own.attempt_after_vacuum(doing, sql).await?
            {
                return Ok(rows);
            }
        }
        let message =
            "another session holds a lock; end its long transaction, and run again".into();
        Err(Error::Server { doing: doing.to_owned(), code: None, message })
    }

    /// Returns the first value of a query as a number, or `None` if it has no row.
    pub(crate) async fn count(&mut self, query: &str) -> Result<Option<u64>, Error> {
        let rows = self.query("counting rows", query).await?;
        Ok(rows.into_iter().flatten().flatten().next().and_then(|count| count.parse().ok()))
    }

    /// Returns the names of the tables that the account can see, as a plan has them, without
    /// doudou's own.
    ///
    /// # Errors
    /// The query fails.
    pub async fn table_names(&mut self) -> Result<BTreeSet<String>, Error> {
        let rows = self.query("reading the tables", self.dialect().columns()).await?;
        let names = rows.into_iter().filter_map(|row| row.into_iter().next()?);
        Ok(names.filter(|name| !is_ours(name)).collect())
    }

    /// Whether a table or a view has this name.
    pub(crate) async fn exists(&mut self, name: &TableName) -> Result<bool, Error> {
        Ok(!self.query("reading the tables", &self.dialect().exists(name)).await?.is_empty())
    }

    /// Takes the lock of [`apply`](Self::apply) for a sync of several plans. On a server, a second
    /// connection holds it.
    ///
    /// # Errors
    /// Another run still holds it after `wait`, or the server has no such lock.
    pub async fn lock(&mut self, wait: Duration) -> Result<Guard, Error> {
        Ok(Guard { _holder: each!(self, own => own.lock(wait).await)? })
    }

    /// Returns the database's name as the server spells it.
    #[must_use]
    pub fn database(&self) -> &str {
        each!(self, own => own.database())
    }

    /// Compares the database with the tables, and counts the rows at stake. Managed tables that
    /// aren't understood are listed in [`Plan::kept`].
    ///
    /// # Errors
    /// The database can't hold a table, a change would break another object, or a query fails.
    pub async fn plan(&mut self, tables: &[Table], options: &Options) -> Result<Plan, Error> {
        each!(self, own => own.plan(tables, &options.with_fields(tables)).await)
    }

    /// Makes later plans try their statements on an empty copy where the server chooses the cost, and
    /// run as tried. `wrapper` then makes the changes of large tables.
    ///
    /// # Errors
    /// The database has no use for a wrapper, or the wrapper couldn't reach it.
    pub fn measure_costs(&mut self, wrapper: Option<Wrapper>) -> Result<(), Error> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.0.measure_costs(wrapper),
            #[allow(unreachable_patterns, reason = "MySQL may be the only database")]
            _ => wrapper.map_or(Ok(()), |_| {
                Err(Error::Unsupported(
                    "`--alter-wrapper` needs MySQL or MariaDB: leave it out".into(),
                ))
            }),
        }
    }

    /// Returns the lock and the work of a statement of the latest plan.
    #[must_use]
    pub fn cost(&self, statement: &Statement) -> Option<Cost> {
        each!(self, own => own.cost(statement))
    }

    /// Like [`cost`](Self::cost), for a run with these options.
    #[must_use]
    #[cfg_attr(not(feature = "mysql"), expect(unused_variables))]
    pub fn cost_with(&self, statement: &Statement, apply: &ApplyOptions) -> Option<Cost> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) if statement.alter => {
                own.0.forced_cost(statement, apply.algorithm, apply.lock)
            }
            _ => self.cost(statement),
        }
    }

    /// Returns the quoted names of the other tables that can't be read while a statement runs.
    #[must_use]
    #[cfg_attr(not(feature = "mysql"), expect(unused_variables))]
    pub fn locked_with(&self, statement: &Statement) -> Vec<String> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.0.steps.locked_with(statement),
            #[allow(unreachable_patterns, reason = "MySQL may be the only database")]
            _ => Vec::new(),
        }
    }

    /// Returns the SQL type of a described column.
    #[must_use]
    pub fn column_type(&self, table: &Table, column: &Column) -> String {
        self.kind().sql_type(table, column)
    }

    /// Returns the statements of the latest plan that would block writes while they scan or copy a
    /// table with more than `rows` rows. It reads at most `rows + 1` rows for each table.
    ///
    /// MySQL and MariaDB try the statements of large tables on an empty copy. SQLite's `ADD COLUMN`
    /// is not listed although it reads the rows once, because there is no cheaper way to add a column.
    ///
    /// # Errors
    /// A query fails.
    pub async fn blocking(&mut self, plan: &Plan, rows: u64) -> Result<Vec<Blocking>, Error> {
        let mut found = Vec::new();
        for statement in &plan.statements {
            let work = each!(self, own => own.blocking_work(statement, rows).await)?;
            found.extend(Blocking::of(statement, work));
        }
        Ok(found)
    }

    /// Takes the lock that serialises runs, plans again, and runs the plan if the
    /// [policy](crate::plan::admit) admits it.
    ///
    /// # Errors
    /// As [`plan`](Self::plan), or the lock can't be taken, or the plan is refused. Nothing has
    /// changed after an error. A failure that leaves earlier statements applied is in
    /// [`Report::failed`] instead.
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
        let options = options.with_fields(tables);
        each!(self, own => own.apply_with(lock, tables, &options, apply, progress).await)
    }

    /// Returns the names of the tables that [`apply`](Self::apply) would convert to a form that the
    /// tool that made them may fail to write.
    ///
    /// # Errors
    /// As [`plan`](Self::plan).
    #[cfg_attr(not(feature = "sqlite"), expect(unused_variables))]
    pub async fn foreign_tables(&mut self, tables: &[Table]) -> Result<Vec<String>, Error> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(_) => Ok(Vec::new()),
            #[cfg(feature = "postgres")]
            Self::Postgres(_) => Ok(Vec::new()),
            #[cfg(feature = "sqlite")]
            Self::Sqlite(own) => own.foreign_tables(tables).await,
        }
    }

    /// Returns the tables with the prefix as declarations, in the spelling of `declared` wherever
    /// that means the same.
    ///
    /// # Errors
    /// A query fails.
    #[cfg_attr(not(any(feature = "mysql", feature = "sqlite")), expect(unused_variables))]
    pub async fn describe(
        &mut self,
        declared: &[Table],
        prefix: &str,
        mapping: Mapping,
    ) -> Result<Described, Error> {
        let mut described = match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.describe(declared, prefix, mapping).await,
            #[cfg(feature = "postgres")]
            Self::Postgres(own) => own.describe(declared, prefix).await,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(own) => own.describe(declared, prefix, mapping).await,
        }?;
        described.tables.retain(|table| !is_ours(&table.name));
        described.approximate.retain(|table| !is_ours(table));
        Ok(described)
    }

    /// Returns the views with the prefix as if they were tables.
    #[cfg_attr(not(any(feature = "mysql", feature = "sqlite")), expect(unused_variables))]
    pub(crate) async fn views(
        &mut self,
        prefix: &str,
        mapping: Mapping,
    ) -> Result<Described, Error> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.views(prefix, mapping).await,
            #[cfg(feature = "postgres")]
            Self::Postgres(own) => own.views(prefix).await,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(own) => own.views(prefix, mapping).await,
        }
    }

    /// Like [`describe`](Self::describe), with the default column types of the declared tables.
    pub(crate) async fn describe_like(
        &mut self,
        declared: &[Table],
        prefix: &str,
    ) -> Result<Described, Error> {
        let is_wide = declared.iter().any(|table| table.has_wide_columns);
        self.describe(declared, prefix, if is_wide { Mapping::Wide } else { Mapping::Narrow }).await
    }

    /// Returns a script that creates the tables with the prefix, and the tables that it omits.
    ///
    /// # Errors
    /// A query fails.
    pub async fn definitions(&mut self, prefix: &str) -> Result<(String, Vec<Kept>), Error> {
        each!(self, own => own.definitions(prefix).await)
    }

    /// Returns the tables with the prefix in the released model, and the tables that it omits.
    ///
    /// # Errors
    /// The model can't describe this kind of database, or a query fails.
    #[cfg_attr(not(feature = "mysql"), expect(unused_variables))]
    pub async fn inspect(&mut self, prefix: &str) -> Result<(Schema, Vec<Kept>), Error> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.inspect(prefix).await,
            #[allow(unreachable_patterns, reason = "MySQL may be the only database")]
            _ => Err(Error::Unsupported(
                "`inspect --format json` needs MySQL or MariaDB: use `sql` or `rust`".into(),
            )),
        }
    }

    /// Returns the session that holds the lock of [`apply`](Self::apply), or `None` if it is free.
    ///
    /// # Errors
    /// The database doesn't show it, or the query fails.
    pub async fn lock_status(&mut self) -> Result<Option<Holder>, Error> {
        each!(self, own => own.lock_status().await)
    }

    /// Returns the id and the statement of each session that is changing a table, as far as the
    /// account may see it. The statement of a killed sync may still run, without the lock.
    ///
    /// # Errors
    /// The query fails.
    pub async fn running_changes(&mut self) -> Result<Vec<(String, String)>, Error> {
        let Some(query) = self.dialect().running_changes() else { return Ok(Vec::new()) };
        let rows = self.query("reading the sessions", query).await?;
        Ok(rows.into_iter().filter_map(|mut row| Some((row.remove(0)?, row.pop()??))).collect())
    }

    /// Returns the statements with which a script warns that it runs in another database than
    /// this one, or stops if it `is_strict`. They are empty for a database without a name.
    #[must_use]
    pub fn expect_database(&self, is_strict: bool) -> String {
        self.dialect().expect_database(self.database(), is_strict)
    }

    /// Makes the checks of [`apply`](Self::apply) that go beyond the plan, for a script of the latest plan.
    ///
    /// # Errors
    /// `apply` would reject the plan with any account and any permissions.
    #[cfg_attr(not(feature = "mysql"), expect(unused_variables))]
    pub async fn vet(&mut self, plan: &Plan, tables: &[Table]) -> Result<(), Error> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.vet(plan, tables).await,
            #[cfg(feature = "postgres")]
            Self::Postgres(_) => Ok(()),
            #[cfg(feature = "sqlite")]
            Self::Sqlite(own) => own.vet(plan).await,
        }
    }

    /// Returns a plan as a script for the database's own client, with the settings and transactions
    /// that it needs. `show` formats a statement with the given form of its SQL, and a semicolon.
    #[must_use]
    pub fn script(&self, plan: &Plan, show: &dyn Fn(&Statement, &str) -> String) -> String {
        each!(self, own => own.script(plan, show))
    }

    /// Removes and returns the warnings collected so far. Show them to the user.
    pub fn take_warnings(&mut self) -> Vec<String> {
        each!(self, own => own.take_warnings())
    }

    /// Replaces the warnings collected so far.
    #[cfg_attr(
        not(any(feature = "mysql", feature = "postgres")),
        expect(unused_variables, clippy::needless_pass_by_value)
    )]
    pub(crate) fn set_warnings(&mut self, warnings: Vec<String>) {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.0.warnings = warnings,
            #[cfg(feature = "postgres")]
            Self::Postgres(own) => own.warnings = warnings,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => {}
        }
    }

    /// Ends the session.
    ///
    /// # Errors
    /// A database file can't be written.
    pub async fn close(self) -> Result<(), Error> {
        each!(self, own => own.close().await)
    }
}
