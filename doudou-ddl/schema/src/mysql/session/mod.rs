//! A configured connection to one database.

mod proxy;
mod queries;
mod waits;
mod zone;

use std::fmt;
use std::sync::Weak;

use doudou_connect::mysql::batch::{Answer, Batcher, Each};
use doudou_connect::mysql::session::Session;
use doudou_connect::mysql::{self, ConnectOptions};

use super::remembered::Remembered;
use super::steps::Steps;
use super::steps::trials::Trials;
use crate::mysql::model::Server;
use crate::plan::Error;

impl Error {
    pub(super) fn server(doing: impl Into<String>, error: &sqlx::Error) -> Self {
        doudou_connect::Error::server(doing, error).into()
    }
}

/// A connection to one database.
///
/// The session is strict regardless of the server's defaults. Dropping the connection closes it and
/// releases the lock of [`apply`](super::database::apply()).
pub struct Connection {
    batcher: Batcher,
    pub(super) session: Session,
    /// The steps of the latest plan that had statements.
    pub(crate) steps: Steps,
    pub(super) trials: Trials,
    /// The tables that needn't be read again. `None` unless the connection serves one sync.
    pub(crate) remembered: Option<Remembered>,
    /// The options that name the chosen host.
    pub(super) options: ConnectOptions,
    pub(crate) warnings: Vec<String>,
    /// Whether the server was chosen from a host list.
    pub(super) is_listed: bool,
    pub(crate) allows_unsafe_topology: bool,
    /// Whether a proxy gives its statements to different sessions. `None` until that matters.
    is_pooled: Option<bool>,
    /// The holder of the lease under which this session works, while there is one.
    pub(super) lease: Weak<String>,
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection")
            .field("server", self.server())
            .field("database", &self.database())
            .finish_non_exhaustive()
    }
}

impl Connection {
    /// Connects, configures the session and reads the server's properties. Of several hosts, it
    /// takes the writer.
    ///
    /// # Errors
    /// Fails if the options are invalid, the server is unreachable or rejects the login, the
    /// database does not exist, or the server is older than MySQL 5.7 or MariaDB 10.3.
    pub async fn open(options: &ConnectOptions) -> Result<Self, Error> {
        let mysql::Opened { batcher, session, options, warnings, is_listed } =
            mysql::open(options).await?;
        Ok(Self {
            batcher,
            session,
            steps: Steps::default(),
            trials: Trials::default(),
            remembered: None,
            options,
            warnings,
            is_listed,
            allows_unsafe_topology: false,
            is_pooled: None,
            lease: Weak::new(),
        })
    }

    /// Returns the server's properties.
    #[must_use]
    pub fn server(&self) -> &Server {
        &self.session.server
    }

    /// Returns the database name as the server spells it.
    #[must_use]
    pub fn database(&self) -> &str {
        &self.session.database
    }

    /// Returns the options that the connection was opened with. They name only the chosen host.
    #[must_use]
    pub fn options(&self) -> &ConnectOptions {
        &self.options
    }

    /// Returns the number of round trips since the login.
    #[must_use]
    pub fn round_trips(&self) -> u64 {
        self.batcher.round_trips
    }

    /// Removes and returns the warnings collected so far, such as missing privileges or values
    /// that the server does not show. Show them to the user.
    pub fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.warnings)
    }

    /// Returns the driver's connection and the options that opened it.
    #[doc(hidden)]
    #[must_use]
    pub fn into_driver(self) -> (sqlx::MySqlConnection, sqlx::mysql::MySqlConnectOptions) {
        (self.batcher.inner, self.batcher.driver)
    }

    pub(crate) fn forget_tables(&mut self) {
        if let Some(remembered) = &mut self.remembered {
            remembered.forget();
        }
    }

    pub(super) fn warn(&mut self, warning: String) {
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    /// Sends statements as one packet and reads all results. See [`Batcher::query`].
    pub(super) async fn query(&mut self, statements: String) -> Answer {
        self.batcher.query(statements).await
    }

    /// Runs all statements, even after one fails, and returns a result for each. `doing` names the
    /// operation in the error for a lost connection.
    pub(super) async fn query_each(
        &mut self,
        doing: &str,
        statements: &[String],
    ) -> Result<Each, Error> {
        self.batcher.query_each(statements).await.map_err(|error| Error::server(doing, &error))
    }
}
