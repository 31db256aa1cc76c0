//! Chooses the writer among the hosts of a URL, and sets up a session on it.

use sqlx::Connection as _;
use sqlx::mysql::{MySqlConnectOptions, MySqlConnection};

use super::ConnectOptions;
use super::batch::Batcher;
use super::session::{self, Session};
use crate::Error;
use crate::topology::{self, Rank};

/// An open connection.
#[derive(Debug)]
pub struct Opened {
    /// The connection.
    pub batcher: Batcher,
    /// The properties of the server and the session.
    pub session: Session,
    /// The options that name only the chosen host.
    pub options: ConnectOptions,
    /// Warnings about TLS, and about settings that the server has rejected.
    pub warnings: Vec<String>,
    /// Whether the server was chosen from a host list.
    pub is_listed: bool,
}

impl Opened {
    /// Returns the driver's connection, and the options that opened it.
    #[must_use]
    pub fn into_driver(self) -> (MySqlConnection, MySqlConnectOptions) {
        (self.batcher.inner, self.batcher.driver)
    }
}

/// Connects, configures the session and reads the server's properties.
///
/// # Errors
/// Fails if the options are invalid, or with the cause for each host if none can be used.
pub async fn open(options: &ConnectOptions) -> Result<Opened, Error> {
    let hosts = options.hosts()?;
    let is_listed = hosts.len() > 1;
    let hosts = Vec::from_iter(hosts.into_iter().map(|options| Candidate { options, is_listed }));
    let failures = match Box::pin(topology::choose(&hosts)).await {
        Ok((connection, _)) => return Ok(connection),
        Err(failures) => failures,
    };
    let mut causes = Vec::new();
    for (host, error) in failures {
        let cause = match error {
            Error::Connect { message, .. } => message,
            error if !is_listed || matches!(error, Error::Options(_)) => return Err(error),
            error => error.to_string(),
        };
        causes.push((host.options.address(), cause));
    }
    Err(Error::Connect { to: options.to_string(), message: topology::list_causes(&causes) })
}

#[derive(Clone)]
struct Candidate {
    options: ConnectOptions,
    is_listed: bool,
}

impl topology::Host for Candidate {
    type Connection = Opened;
    type Failure = Error;

    fn key(&self) -> String {
        self.options.address()
    }

    async fn open(&self) -> Result<(Opened, Rank), Error> {
        let Self { options, is_listed } = self.clone();
        let mut warnings = Vec::new();
        let mut batcher = Batcher::open(&options, &mut warnings).await?;
        let mut session =
            session::configure(&mut batcher, options.lock_wait_timeout, &mut warnings).await?;
        session.clock = super::zone::apply(&mut batcher, &options).await?;
        let connection = Opened { batcher, session, options, warnings, is_listed };
        match connection.session.node.rank(is_listed) {
            Ok(rank) => Ok((connection, rank)),
            Err(cause) => {
                Self::close(connection).await;
                Err(self.unfit(cause))
            }
        }
    }

    async fn close(connection: Opened) {
        let _ = connection.batcher.inner.close().await;
    }

    fn unfit(&self, cause: &str) -> Error {
        Error::Connect { to: self.options.to_string(), message: cause.to_owned() }
    }
}
