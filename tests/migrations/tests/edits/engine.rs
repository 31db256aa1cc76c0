//! The database engines on which a test runs.

use std::fmt;

use self::Engine::{MariaDb, MySql, Postgres, Sqlite};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Engine {
    MySql,
    MariaDb,
    Postgres,
    Sqlite,
}

pub(super) const ALL_ENGINES: &[Engine] = &[MySql, MariaDb, Postgres, Sqlite];
pub(super) const SERVERS: &[Engine] = &[MySql, MariaDb, Postgres];
pub(super) const ALL_BUT_POSTGRES: &[Engine] = &[MySql, MariaDb, Sqlite];
pub(super) const MYSQL_FAMILY: &[Engine] = &[MySql, MariaDb];
pub(super) const POSTGRES_AND_SQLITE: &[Engine] = &[Postgres, Sqlite];
pub(super) const ONLY_MYSQL: &[Engine] = &[MySql];
pub(super) const ONLY_MARIADB: &[Engine] = &[MariaDb];
pub(super) const ONLY_POSTGRES: &[Engine] = &[Postgres];
pub(super) const ONLY_SQLITE: &[Engine] = &[Sqlite];
pub(super) const NO_ENGINE: &[Engine] = &[];

impl Engine {
    pub(super) fn is_mysql_family(self) -> bool {
        MYSQL_FAMILY.contains(&self)
    }

    /// Returns the abbreviation that the text files of cases use.
    pub(super) fn letter(self) -> char {
        match self {
            Self::MySql => 'm',
            Self::MariaDb => 'a',
            Self::Postgres => 'p',
            Self::Sqlite => 's',
        }
    }

    /// Returns whether `letters`, from a text file of cases, include this engine.
    pub(super) fn is_listed_in(self, letters: &str) -> bool {
        letters.contains(self.letter())
    }
}

impl fmt::Display for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::MySql => "MySQL",
            Self::MariaDb => "MariaDB",
            Self::Postgres => "PostgreSQL",
            Self::Sqlite => "SQLite",
        })
    }
}
