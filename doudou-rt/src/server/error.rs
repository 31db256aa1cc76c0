//! Startup and shutdown errors.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::{fmt, io};

use crate::Route;
use crate::config::ConfigError;
use crate::registry::JoinError;

/// A failed start or an incomplete shutdown.
///
/// `Debug` prints the message with its causes, so returning this error from `main` gives a readable
/// line and exit code 1.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum ServeError {
    /// The settings are wrong.
    #[error("invalid configuration")]
    Config(#[from] ConfigError),
    /// The cluster node could not be started.
    #[error("GDD_MODE is `micro`, but the cluster node couldn't start")]
    Cluster(#[from] JoinError),
    /// Routes are shadowed by a service that comes earlier in the tuple.
    #[error("{}", Conflict::list(.0))]
    Conflicts(Vec<Conflict>),
    /// Two services have a tool of the same name, or a route has the path of the tools.
    #[cfg(feature = "mcp")]
    #[error("{0}")]
    Tools(String),
    /// The `.proto` files of two services define the same name.
    #[cfg(feature = "grpc")]
    #[error("{0}")]
    Grpc(String),
    /// Outside development, a method still has `#[undecided_access]`.
    #[error(
        "`{method}` has `#[undecided_access]`, so the service starts only in development; say who \
         may call it: `#[security(bearer)] #[roles(\"ADMIN\")]`, or `#[security(none)]` for anyone"
    )]
    #[non_exhaustive]
    UndecidedAccess {
        /// The name of the first such method.
        method: &'static str,
    },
    /// A route's `timeout` annotation is not a valid duration.
    #[error("{0}")]
    Timeout(WrongAnnotation),
    /// The address could not be bound.
    #[error("couldn't listen on {address}; {}", bind_advice(variable, source))]
    Bind {
        /// The host and the port.
        address: String,
        /// The variable that sets the port.
        variable: &'static str,
        /// The underlying error.
        source: io::Error,
    },
    /// TLS could not be set up.
    #[error("couldn't set up TLS")]
    Tls(#[from] TlsError),
    /// A socket passed by systemd is not a TCP listener.
    #[error("a socket passed in LISTEN_FDS is not a TCP listener")]
    Inherited(#[source] io::Error),
    /// A listener or its worker thread failed.
    #[error("couldn't serve the listener")]
    Listener(#[source] io::Error),
    /// The log file can't be written to.
    #[error("couldn't open {}; set GDD_LOG_PATH to a writable directory", file.display())]
    LogFile {
        /// Path of the log file.
        file: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// The signal handlers could not be installed.
    #[error("couldn't install the signal handlers")]
    Signal(#[source] io::Error),
    /// The metrics can't be set up.
    #[error("couldn't set up the metrics")]
    Metrics(#[from] prometheus::Error),
    /// `GDD_GRACE_TIMEOUT` expired while requests were still open.
    #[error(
        "GDD_GRACE_TIMEOUT expired with requests still open; aborted connections: \
         {connections}"
    )]
    CutOff {
        /// Number of aborted connections.
        connections: usize,
    },
    /// An [`on_shutdown`](super::Server::on_shutdown) hook panicked or timed out.
    #[error("a shutdown hook panicked or exceeded GDD_GRACE_TIMEOUT")]
    NotClosed,
    /// The shutdown was forced by a second signal or by
    /// [`Handle::shutdown_now`](super::Handle::shutdown_now).
    #[error("the shutdown was forced")]
    EndedAtOnce,
    /// The address given to [`listen`](super::Server::listen) is invalid or unavailable.
    #[error("couldn't listen on `{address}`, the address given to `Server::listen`")]
    Listen {
        /// The address as it was given.
        address: String,
        /// The underlying error.
        source: io::Error,
    },
    /// A job is declared wrongly, or the tables of jobs can't be used.
    #[error("couldn't start the jobs")]
    Jobs(#[source] crate::BoxError),
}

fn bind_advice(variable: &str, error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::AddrNotAvailable | io::ErrorKind::InvalidInput => {
            "set GDD_HOST to an address of this machine; a link-local one needs its zone, as in \
             `fe80::1%eth0`"
                .to_owned()
        }
        _ => format!("set GDD_HOST and {variable} to an address that is free"),
    }
}

impl fmt::Debug for ServeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")?;
        let mut cause = self.source();
        while let Some(error) = cause {
            write!(f, ": {error}")?;
            cause = error.source();
        }
        Ok(())
    }
}

/// An error in the TLS settings or files.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TlsError {
    /// The feature `tls` is not enabled.
    #[error(
        "GDD_TLS_CERT and GDD_TLS_KEY are set, but this program was built without TLS; turn on the \
         feature `tls` of doudou-rt"
    )]
    NotBuiltIn,
    /// Only one of `GDD_TLS_CERT` and `GDD_TLS_KEY` is set.
    #[error("{set} is set, but {missing} isn't; https needs both")]
    Incomplete {
        /// The variable that is set.
        set: &'static str,
        /// The variable that is missing.
        missing: &'static str,
    },
    /// A file can't be read.
    #[error("couldn't read {} of {variable}", file.display())]
    Unreadable {
        /// The variable that names the file.
        variable: &'static str,
        /// Path of the unreadable file.
        file: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// A file has invalid content.
    #[error("{} of {variable} {problem}", file.display())]
    Malformed {
        /// The variable that names the file.
        variable: &'static str,
        /// Path of the invalid file.
        file: PathBuf,
        /// The problem, worded to follow the file name.
        problem: String,
    },
    /// The key belongs to another certificate.
    #[error(
        "the key in {} of GDD_TLS_KEY doesn't match the first certificate in {} of GDD_TLS_CERT",
        key.display(),
        cert.display()
    )]
    Mismatch {
        /// The file of the certificates.
        cert: PathBuf,
        /// The file of the key.
        key: PathBuf,
    },
    /// A variable contains a key or certificate instead of a file name. The value is not shown.
    #[error("{variable} contains a key or certificate; it must be the name of a PEM file")]
    NotAFileName {
        /// Name of the variable.
        variable: &'static str,
    },
}

impl TlsError {
    /// Validates the two file names and returns whether TLS is configured.
    pub(super) fn check_both(cert: &Path, key: &Path) -> Result<bool, Self> {
        let cert_name = "GDD_TLS_CERT";
        let key_name = "GDD_TLS_KEY";
        for (variable, file) in [(cert_name, cert), (key_name, key)] {
            if doudou_text::secret::looks_like_a_key(&file.to_string_lossy()) && !file.exists() {
                return Err(Self::NotAFileName { variable });
            }
        }
        match (cert.as_os_str().is_empty(), key.as_os_str().is_empty()) {
            (true, true) => Ok(false),
            (false, false) => Ok(true),
            (false, true) => Err(Self::Incomplete { set: cert_name, missing: key_name }),
            (true, false) => Err(Self::Incomplete { set: key_name, missing: cert_name }),
        }
    }
}

/// A route with an invalid `timeout` annotation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct WrongAnnotation {
    /// The route that has the invalid annotation.
    pub route: &'static Route,
    /// The value of the annotation.
    pub value: &'static str,
}

impl fmt::Display for WrongAnnotation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { route: Route { name, .. }, value } = self;
        write!(
            f,
            "the annotation `timeout` of `{name}` is `{value}`, but must be a duration above zero \
             like `2s` or `500ms`"
        )
    }
}

/// A route that is unreachable because an earlier service matches all its requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Conflict {
    /// The name of the service that the route belongs to.
    pub service: &'static str,
    /// The unreachable route.
    pub route: Route,
    /// The name of the earlier service, which hides the route.
    pub winner: &'static str,
    /// The earlier service's route that matches the same requests.
    pub taken_by: Route,
}

impl Conflict {
    fn list(conflicts: &[Self]) -> String {
        let lines: Vec<String> = conflicts.iter().map(ToString::to_string).collect();
        lines.join("\n")
    }

    /// Whether the paths have parameters in the same places, so reordering the services can't
    /// resolve the conflict.
    fn is_same_path(&self) -> bool {
        use crate::path::template::unnamed;
        unnamed(self.route.path) == unnamed(self.taken_by.path)
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { service, route, winner, taken_by } = self;
        write!(
            f,
            "`{} {}` of {service} is unreachable, because `{} {}` of {winner} takes its \
             requests; ",
            route.method, route.path, taken_by.method, taken_by.path
        )?;
        if self.is_same_path() {
            f.write_str("give one of them another path")
        } else {
            write!(f, "serve {service} before {winner}, or give one of them another path")
        }
    }
}
