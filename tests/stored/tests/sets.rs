//! Finds the sets, and connects to their restored databases.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use doudou_rt::Result;
use doudou_rt::db::Db;
use doudou_test_support::ddl_program::{self, Folder, Run};
use doudou_test_support::{needs, orm};

use crate::restore::restore;

/// The numbers of a version.
pub(crate) type Release = (u32, u32, u32);

/// The first release that has each program's sets. Every later one has them too.
const FIRST_RELEASES: [(&str, Release); 5] = [
    ("invoices", (0, 1, 1)),
    ("shop", (0, 1, 7)),
    ("desk", (0, 1, 8)),
    ("forum", (0, 1, 9)),
    ("library", (0, 1, 10)),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Database {
    Sqlite,
    Postgres,
    MariaDb,
    MySql,
}

impl Database {
    /// Returns its name in the names of files.
    fn name(self) -> &'static str {
        match self {
            Self::Sqlite => "sqlite",
            Self::Postgres => "postgres",
            Self::MariaDb => "mariadb",
            Self::MySql => "mysql",
        }
    }
}

/// The data that one program stored with one release on one database.
#[derive(Debug)]
pub(crate) struct Set {
    pub(crate) release: Release,
    pub(crate) database: Database,
    program: &'static str,
    /// The folder of the release.
    pub(crate) folder: PathBuf,
}

impl Set {
    /// Returns the path of the set's file with this extension.
    pub(crate) fn file(&self, extension: &str) -> PathBuf {
        self.folder.join(format!("{}.{}.{extension}", self.program, self.database.name()))
    }
}

/// A new database with the contents of a set.
pub(crate) struct Restored {
    pub(crate) url: String,
    /// The working directory of `doudou-ddl`.
    pub(crate) folder: Folder,
    /// Drops the database of a server.
    pub(crate) _guard: Box<dyn std::any::Any>,
}

impl Restored {
    /// Connects as a service does in production, with these further variables.
    pub(crate) async fn connect(&self, variables: &[(&str, &str)]) -> Result<Db> {
        let own = [("DATABASE_URL", self.url.as_str()), ("GDD_ENV", "prod")];
        let variables = [variables, &own[..]].concat();
        Ok(Db::connect_with(orm::options(&variables)?).await?)
    }

    /// Runs `doudou-ddl` with the structs of this file. The test's runtime goes on meanwhile.
    pub(crate) async fn ddl(&self, domain: &Path, arguments: &str) -> Run {
        let mut ddl = Command::new(ddl_program::executable());
        ddl.arg("--domain").arg(domain).args(arguments.split(' ')).current_dir(&self.folder.0);
        ddl.env_clear().env("DATABASE_URL", &self.url);
        tokio::task::spawn_blocking(move || ddl.output().unwrap().into()).await.unwrap()
    }
}

/// Returns a path in this package.
pub(crate) fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(relative)
}

pub(crate) fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns the sets that a program must have on a database, the oldest first.
pub(crate) fn sets(program: &'static str, database: Database) -> Vec<Set> {
    let (_, first) = FIRST_RELEASES.iter().find(|(name, _)| *name == program).unwrap();
    let mut sets = Vec::new();
    for entry in path("sets").read_dir().unwrap() {
        let folder = entry.unwrap().path();
        let name = folder.file_name().unwrap().to_str().unwrap();
        let numbers: Vec<u32> = name.split('.').map(|number| number.parse().unwrap()).collect();
        let release = (numbers[0], numbers[1], numbers[2]);
        if release >= *first {
            sets.push(Set { release, database, program, folder });
        }
    }
    sets.sort_by_key(|set| set.release);
    assert_eq!(sets[0].release, *first);
    sets
}

/// Restores each set of a program on a database, and checks it.
#[allow(clippy::print_stderr, reason = "the output of a failed test names its set")]
pub(crate) async fn check_each(
    program: &'static str,
    database: Database,
    check: impl AsyncFn(&Set, &Restored) -> Result<()>,
) {
    match database {
        Database::Sqlite => {}
        Database::Postgres => needs!(Postgres),
        Database::MariaDb => needs!(MariaDb),
        Database::MySql => needs!(MySql),
    }
    for set in sets(program, database) {
        let dump = set.file("sql");
        eprintln!("{}", dump.display());
        let restored = restore(database, &read(&dump)).await;
        Box::pin(check(&set, &restored)).await.unwrap();
    }
}

#[test]
fn no_set_is_missing() {
    let mut missing = Vec::new();
    for (program, _) in FIRST_RELEASES {
        for database in [Database::Sqlite, Database::Postgres, Database::MariaDb, Database::MySql] {
            // Its columns have types of MySQL.
            if program == "invoices" && database == Database::Postgres {
                continue;
            }
            missing.extend(sets(program, database).iter().map(|set| set.file("sql")));
        }
    }
    missing.retain(|dump| !dump.exists());
    assert!(missing.is_empty(), "{missing:#?}");
}
