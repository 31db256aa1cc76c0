//! Chooses the writer among the hosts of a URL, and sets up a session on it.

use std::marker::PhantomData;

use sqlx::Connection as _;
use sqlx::mysql::{MySqlConnectOptions, MySqlConnection};

use super::batch::Batcher;
use super::{ConnectOptions, Node, product};
use crate::Error;
use crate::topology::{self, Rank};

/// The set-up of a new connection. A migration reads and sets more variables than a pool does.
pub trait SetUp: Sized + Send + 'static {
    /// Prepares a session. Settings that the server rejects are added to `warnings`.
    fn set_up(
        batcher: &mut Batcher,
        options: &ConnectOptions,
        warnings: &mut Vec<String>,
    ) -> impl Future<Output = Result<Self, Error>> + Send;

    /// Returns the server's role, by which the writer is chosen.
    fn node(&self) -> &Node;
}

/// An open connection.
#[derive(Debug)]
pub struct Opened<S> {
    /// The connection.
    pub batcher: Batcher,
    /// The properties of the server and the session.
    pub session: S,
    /// The options that name only the chosen host.
    pub options: ConnectOptions,
    /// Warnings about TLS, and about settings that the server has rejected.
    pub warnings: Vec<String>,
    /// Whether the server was chosen from a host list.
    pub is_listed: bool,
}

impl<S> Opened<S> {
    /// Returns the driver's connection, and the options that opened it.
    #[must_use]
    pub fn into_driver(self) -> (MySqlConnection, MySqlConnectOptions) {
        (self.batcher.inner, self.batcher.driver)
    }
}

/// Connects, and sets up the session.
///
/// # Errors
/// Fails if the options are invalid, or with the cause for each host if none can be used.
pub async fn open<S: SetUp>(options: &ConnectOptions) -> Result<Opened<S>, Error> {
    let hosts = options.hosts()?;
    let is_listed = hosts.len() > 1;
    let candidates: Vec<_> = hosts
        .into_iter()
        .map(|options| Candidate { options, is_listed, purpose: PhantomData })
        .collect();
    let failures = match Box::pin(topology::choose(&candidates)).await {
        Ok((connection, _rank)) => return Ok(connection),
        Err(failures) => failures,
    };

    let mut causes = Vec::new();
    for (candidate, error) in failures {
        let cause = match error {
            Error::Connect { message, .. } => message,
            // A single host's error keeps its kind, and invalid options are no fault of one host.
            error if !is_listed || matches!(error, Error::Options(_)) => return Err(error),
            error => error.to_string(),
        };
        causes.push((candidate.options.address(), cause));
    }
    Err(Error::Connect { to: options.to_string(), message: topology::list_causes(&causes) })
}

/// One host of a URL, on which a session would get the set-up `S`.
struct Candidate<S> {
    options: ConnectOptions,
    /// Whether the URL has other hosts too.
    is_listed: bool,
    purpose: PhantomData<fn() -> S>,
}

impl<S> Clone for Candidate<S> {
    fn clone(&self) -> Self {
        Self { options: self.options.clone(), ..*self }
    }
}

impl<S: SetUp> topology::Host for Candidate<S> {
    type Connection = Opened<S>;
    type Failure = Error;

    fn key(&self) -> String {
        self.options.address()
    }

    async fn open(&self) -> Result<(Opened<S>, Rank), Error> {
        let Self { options, is_listed, .. } = self.clone();
        let mut warnings = Vec::new();
        let mut batcher = Batcher::open(&options, &mut warnings).await?;
        product::refuse_sharding_proxy(&mut batcher).await?;
        let session = S::set_up(&mut batcher, &options, &mut warnings).await?;

        let connection = Opened { batcher, session, options, warnings, is_listed };
        match connection.session.node().rank(is_listed) {
            Ok(rank) => Ok((connection, rank)),
            Err(cause) => {
                Self::close(connection).await;
                Err(self.unfit(cause))
            }
        }
    }

    async fn server_name(connection: &mut Opened<S>) -> Option<String> {
        Node::name(&mut connection.batcher.inner).await
    }

    async fn close(connection: Opened<S>) {
        let _ = connection.batcher.inner.close().await;
    }

    fn unfit(&self, cause: &str) -> Error {
        Error::Connect { to: self.options.to_string(), message: cause.to_owned() }
    }
}
