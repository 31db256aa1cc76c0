//! One connection over all databases: the place that selects one.
//!
//! This file opens it, and plans and applies changes. `describe` reads the existing tables, `memory`
//! spares it repeated reads, `query` runs other SQL, and `zone` deals with time zones.

use std::fmt;
use std::time::Duration;

use doudou_connect::Target;

use crate::Kind;
use crate::declared::Table;
use crate::dialect::Dialect;
pub(crate) use crate::mysql::model::Mapping;
use crate::naming::Naming;
pub use crate::plan::Waits;
use crate::plan::{
    AdvisoryLock, ApplyOptions, Blocking, Cost, Error, Holder, Options, Plan, Progress, Report,
    Statement, Wrapper,
};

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

// A macro is visible only in the modules that are declared after it.
mod describe;
mod memory;
mod query;
mod server;
mod zone;

pub use server::Server;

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
        // This session takes a lock with a random name, and a session through `other` looks for it.
        let nonce = doudou_text::random::number();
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

    /// Returns the rules by which names mean the same table here.
    #[must_use]
    pub fn naming(&self) -> Naming {
        each!(self, own => own.naming())
    }

    /// Returns the database's SQL for zero-downtime migrations.
    pub(crate) fn dialect(&self) -> &'static dyn Dialect {
        each!(self, own => own.dialect())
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

    /// Takes the lock of [`apply`](Self::apply) for a sync of several plans. On a server, a second
    /// connection holds it.
    ///
    /// # Errors
    /// Another run still holds it after `wait`, or the server has no such lock.
    pub async fn lock(&mut self, wait: Duration) -> Result<Guard, Error> {
        self.forget_tables();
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
        let options = options.with_fields(&self.naming(), tables);
        each!(self, own => own.plan(tables, &options).await)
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
            _ => match wrapper {
                Some(_wrapper) => Err(Error::Unsupported(
                    "`--alter-wrapper` needs MySQL or MariaDB: leave it out".into(),
                )),
                None => Ok(()),
            },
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

    /// Like [`apply`](Self::apply). `lock` says whether to take the lock, which the caller may hold
    /// already.
    pub(crate) async fn apply_with(
        &mut self,
        lock: AdvisoryLock,
        tables: &[Table],
        options: &Options,
        apply: &ApplyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Report, Error> {
        let options = options.with_fields(&self.naming(), tables);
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

    /// Returns the session that holds the lock of [`apply`](Self::apply), or `None` if it is free.
    ///
    /// # Errors
    /// The database doesn't show it, or the query fails.
    pub async fn lock_status(&mut self) -> Result<Option<Holder>, Error> {
        each!(self, own => own.lock_status().await)
    }

    /// Returns the statements with which a script stops in another database than this one. They are
    /// empty for a database without a name.
    #[must_use]
    pub fn expect_database(&self) -> String {
        self.dialect().expect_database(self.database())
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
