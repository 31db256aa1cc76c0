//! The server's flavor, version and defaults.

use std::collections::BTreeMap;

/// The server product.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "lowercase"))]
pub enum Flavor {
    /// MySQL and compatible servers other than MariaDB.
    MySql,
    /// MariaDB.
    MariaDb,
}

/// The server properties that affect the meaning of a table definition.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Server {
    /// MySQL or MariaDB.
    pub flavor: Flavor,
    /// The version: `(8, 0, 46)`.
    pub version: (u16, u16, u16),
    /// The database's default charset.
    pub charset: String,
    /// The database's default collation.
    pub collation: String,
    /// The default storage engine.
    pub engine: String,
    /// Whether `TIMESTAMP` columns get no implicit default (`explicit_defaults_for_timestamp`).
    pub explicit_timestamps: bool,
    /// Whether table names are case-insensitive (`lower_case_table_names` is 1 or 2).
    pub lower_case_tables: bool,
    /// The supported charsets.
    #[cfg_attr(feature = "serde", serde(skip))]
    pub charsets: Charsets,
}

impl Server {
    /// Returns MySQL 8.4 with its defaults, but for the collation.
    #[doc(hidden)]
    pub fn with_collation(collation: &str) -> Self {
        Self {
            flavor: Flavor::MySql,
            version: (8, 4, 0),
            charset: "utf8mb4".into(),
            collation: collation.into(),
            engine: "InnoDB".into(),
            explicit_timestamps: true,
            lower_case_tables: false,
            charsets: Charsets::default(),
        }
    }

    /// Returns the form in which this server compares a table name.
    #[doc(hidden)]
    pub fn table_key(&self, name: &str) -> String {
        if self.lower_case_tables { name.to_lowercase() } else { name.to_owned() }
    }

    /// Whether a table name starts with `prefix`, ignoring case if the server does.
    #[must_use]
    pub fn has_prefix(&self, table: &str, prefix: &str) -> bool {
        self.table_key(table).starts_with(&self.table_key(prefix))
    }

    /// Whether the server is MariaDB.
    #[must_use]
    pub fn is_mariadb(&self) -> bool {
        self.flavor == Flavor::MariaDb
    }

    /// Whether the server is MySQL in this version or later.
    #[must_use]
    pub fn mysql(&self, major: u16, minor: u16, patch: u16) -> bool {
        self.flavor == Flavor::MySql && self.version >= (major, minor, patch)
    }

    /// Whether the server is MariaDB in this version or later.
    #[must_use]
    pub fn mariadb(&self, major: u16, minor: u16, patch: u16) -> bool {
        self.flavor == Flavor::MariaDb && self.version >= (major, minor, patch)
    }
}

/// The charsets of a server and their collations.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Charsets {
    /// The default collation of each charset.
    pub defaults: BTreeMap<String, String>,
    /// The charset of each collation. `utf8_general_ci` maps to `utf8mb4` on a server where `utf8`
    /// is an alias of that charset.
    pub collations: BTreeMap<String, String>,
    /// The maximum bytes per character of each charset.
    pub widths: BTreeMap<String, u32>,
}
