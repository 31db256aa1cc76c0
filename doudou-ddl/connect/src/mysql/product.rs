//! Recognises the server's product and version, and refuses those that are not supported.

use doudou_model::mysql::model::Flavor;

use super::batch::Batcher;
use super::error;
use crate::Error;

/// The product that a server claims to be.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Product {
    /// MySQL, which includes all servers that imitate it, or MariaDB.
    pub flavor: Flavor,
    /// The major, minor and patch version.
    pub version: (u16, u16, u16),
    /// Whether it is Vitess, or a service that runs it.
    pub is_vitess: bool,
    /// Whether it is TiDB.
    pub is_tidb: bool,
}

impl Product {
    /// Reads the variables `version` and `version_comment`.
    #[must_use]
    pub fn new(version: &str, comment: &str) -> Self {
        let is_mariadb =
            [version, comment].iter().any(|text| text.to_lowercase().contains("mariadb"));
        Self {
            flavor: if is_mariadb { Flavor::MariaDb } else { Flavor::MySql },
            version: read_version(version),
            is_vitess: version.contains("Vitess") || version.contains("PlanetScale"),
            is_tidb: version.contains("TiDB"),
        }
    }

    /// Like [`new`](Self::new), but fails if the server is too old.
    pub(super) fn supported(version: &str, comment: &str) -> Result<Self, Error> {
        let product = Self::new(version, comment);
        let oldest = match product.flavor {
            Flavor::MySql => (5, 7, 0),
            Flavor::MariaDb => (10, 3, 0),
        };
        if product.version < oldest {
            return Err(Error::TooOld(format!(
                "server version {version} is not supported: use at least MySQL 5.7 or MariaDB 10.3"
            )));
        }
        Ok(product)
    }

    /// Whether it is MariaDB of this version or later.
    #[must_use]
    pub fn is_mariadb_from(self, major: u16, minor: u16) -> bool {
        self.flavor == Flavor::MariaDb && self.version >= (major, minor, 0)
    }

    /// Whether the server is a distributed database. Its sessions and settings are its own, so the
    /// probes for a proxy don't apply.
    #[must_use]
    pub fn is_distributed(self) -> bool {
        self.is_vitess || self.is_tidb
    }
}

/// Refuses a proxy that names itself as one that shards tables.
pub(super) async fn refuse_sharding_proxy(batcher: &mut Batcher) -> Result<(), Error> {
    // The proxy answers only this exact query itself, and passes others to one of its servers.
    let answer = batcher.query("SELECT VERSION()".to_owned()).await;
    if let Some(error) = answer.error.filter(error::is_lost) {
        return Err(Error::server("reading the server's version", &error));
    }
    if answer.sets.iter().flatten().any(|row| row.text(0).contains("ShardingSphere")) {
        return Err(Error::Topology(
            "ShardingSphere-Proxy is not supported, because totals, migrations and exactly-once \
             delivery don't work across its shards; connect to a MySQL server directly"
                .to_owned(),
        ));
    }
    Ok(())
}

/// Parses a version: `10.11.19-MariaDB-0+deb12u1` → 10, 11, 19.
fn read_version(text: &str) -> (u16, u16, u16) {
    let mut numbers =
        text.split(|c: char| !c.is_ascii_digit()).map(|number| number.parse().unwrap_or(0));
    let mut next = || numbers.next().unwrap_or(0);
    (next(), next(), next())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_read() {
        assert_eq!(read_version("10.11.19-MariaDB-0+deb12u1"), (10, 11, 19));
        assert_eq!(read_version("8.0.46"), (8, 0, 46));
        assert_eq!(read_version("9.7"), (9, 7, 0));
    }
}
