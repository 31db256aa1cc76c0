//! State shared by all commands.

use std::cell::OnceCell;
use std::time::Duration;

use doudou_ddl::database::{ConnectOptions, Connection};
use doudou_ddl::model::Flavor;
use doudou_schema::target::Target;

use super::arguments::Common;
use super::outcome::Failure;
use super::output::{DIM, tame, tell, warn};
use super::settings::{self, Variables};

/// The global options, table prefix and variables of a run.
#[derive(Debug)]
pub(crate) struct Session<'a> {
    pub(crate) common: &'a Common,
    pub(crate) prefix: String,
    variables: Variables,
    target: OnceCell<Target>,
}

impl<'a> Session<'a> {
    /// Reads `.env` and resolves the prefix.
    pub(crate) fn begin(common: &'a Common) -> Result<Self, Failure> {
        let variables = Variables::read(common.env.as_deref())?;
        let (prefix, note) = settings::prefix(common.pre.as_ref(), &variables)?;
        let session = Self { common, prefix, variables, target: OnceCell::new() };
        if let Some(note) = note {
            session.note(&note);
        }
        Ok(session)
    }

    /// Resolves the database without connecting.
    pub(crate) fn database(&self) -> Result<&Target, Failure> {
        if let Some(target) = self.target.get() {
            return Ok(target);
        }
        let (target, origin) = settings::target(self.common, &self.variables)?;
        self.detail(&format!("connecting to {target}, from {origin}"));
        Ok(self.target.get_or_init(|| target))
    }

    /// Returns the URL if the database is SQLite.
    pub(crate) fn sqlite_url(&self) -> Result<Option<String>, Failure> {
        Ok(if let Ok(Target::Sqlite(url)) = self.database() { Some(url.clone()) } else { None })
    }

    /// Resolves the connection options without connecting.
    pub(crate) fn target(&self) -> Result<ConnectOptions, Failure> {
        match self.database()? {
            Target::MySql(options) => Ok((**options).clone()),
            other => Err(Failure::new(format!("this command can't use {other} yet"))),
        }
    }

    /// Connects. `lock_wait_timeout`, in seconds, overrides the value in `target`.
    pub(crate) async fn connect(
        &self,
        mut target: ConnectOptions,
        lock_wait_timeout: Option<u32>,
    ) -> Result<Connection, Failure> {
        if let Some(seconds) = lock_wait_timeout {
            target.lock_wait_timeout = Duration::from_secs(seconds.into());
        }
        let connection = Connection::open(&target).await;
        let mut connection = connection.map_err(|error| Failure::new(error.to_string()))?;
        warn(connection.take_warnings());
        let server = connection.server();
        if target.lock_wait_timeout.is_zero() && !server.is_mariadb() {
            return Err(Failure::new("MySQL has no lock wait timeout of 0: use a value from 1 on"));
        }
        let name = match server.flavor {
            Flavor::MySql => "MySQL",
            Flavor::MariaDb => "MariaDB",
        };
        let (major, minor, patch) = server.version;
        self.detail(&format!("the server is {name} {major}.{minor}.{patch}"));
        Ok(connection)
    }

    /// Prints a note unless `--quiet` is set.
    pub(crate) fn note(&self, text: &str) {
        if !self.common.quiet {
            tell(&format!("{DIM}note: {}{DIM:#}", tame(text)));
        }
    }

    /// Prints a note if `--verbose` is set.
    pub(crate) fn detail(&self, text: &str) {
        if self.common.verbose {
            self.note(text);
        }
    }
}
