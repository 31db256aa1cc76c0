//! Tells a database from all others, whatever address leads to it.
//!
//! The identity comes from the server, and isn't stored in a table: a plan is saved with an account
//! that can't write, and a restored dump must count as another database.

use serde::{Deserialize, Serialize};

use crate::Connection;
use crate::plan::Error;
use crate::release::model::version::fingerprint;

/// Hashes of a database's name together with its server, its process and its cluster.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Identity {
    /// `None` for a file, or if the server doesn't tell.
    server: Option<String>,
    process: Option<String>,
    cluster: Option<String>,
}

impl Identity {
    /// Asks the server.
    ///
    /// # Errors
    /// The connection is lost.
    pub async fn read(connection: &mut Connection) -> Result<Self, Error> {
        let dialect = connection.dialect();
        Ok(Self {
            server: hash(connection, dialect.server_identity()).await?,
            process: hash(connection, dialect.process_identity()).await?,
            cluster: hash(connection, dialect.cluster_identity()).await?,
        })
    }

    /// Returns a name for the database at `place` that is unique, and survives a restart.
    #[must_use]
    pub fn key(&self, place: &str) -> String {
        fingerprint(&[self.server.as_deref().unwrap_or_default(), place])
    }

    /// Whether both identities belong to the same database.
    ///
    /// Only the address decides if a server reports no identity. Two nodes of a cluster count as one
    /// database only at the same address, because clusters are often set up with the same name.
    #[must_use]
    pub fn is(&self, other: &Self, has_same_address: bool) -> bool {
        let (Some(own), Some(theirs)) = (&self.server, &other.server) else {
            return has_same_address;
        };

        if has_same_address {
            let is_same_cluster = self.cluster.is_some() && self.cluster == other.cluster;
            own == theirs || is_same_cluster
        } else {
            own == theirs && self.process == other.process
        }
    }
}

/// Hashes the results of `queries` together with the database's name. Returns `None` if no query
/// gives a value.
async fn hash(connection: &mut Connection, queries: &[&str]) -> Result<Option<String>, Error> {
    let mut values = Vec::new();
    for query in queries {
        match connection.query("identifying the server", query).await {
            Ok(rows) => values.extend(rows.into_iter().flatten().flatten()),
            // A proxy may not know the statement, or the account may not run it.
            Err(Error::Server { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    if values.is_empty() {
        return Ok(None);
    }

    let mut parts: Vec<&str> = values.iter().map(String::as_str).collect();
    parts.push(connection.database());
    Ok(Some(fingerprint(&parts)))
}
