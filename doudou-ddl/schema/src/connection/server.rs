//! The product and the version of a server.

use std::fmt;

use crate::mysql::model::Flavor;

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
