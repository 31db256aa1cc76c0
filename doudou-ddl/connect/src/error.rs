//! The reasons why there is no connection.

/// An error from reading the settings of a database, or from connecting. Messages never contain the
/// password.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The options are invalid or incomplete, or name a file that can't be used.
    #[error("{0}")]
    Options(String),
    /// The settings suggest that another database is meant than the one that they select. The message
    /// has both sources and the cure.
    #[error("{0}")]
    Conflict(String),
    /// The connection could not be established.
    #[error("can't connect to {to}: {message}")]
    Connect {
        /// The connection target, as `user@host:port/schema`.
        to: String,
        /// The cause and a suggested fix.
        message: String,
    },
    /// The server is too old.
    #[error("{0}")]
    TooOld(String),
    /// A query failed.
    #[error("{doing}: {message}")]
    Server {
        /// The operation that failed: `reading the server's settings`.
        doing: String,
        /// The server's error code, if it responded.
        code: Option<u16>,
        /// The cause and a suggested fix.
        message: String,
    },
    /// A guarantee would not hold on this cluster.
    #[error("{0}")]
    Topology(String),
}
