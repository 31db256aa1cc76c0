//! Reads the inputs and expected results of the cases in `ddl/`.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use doudou_ddl::model::Schema;
use doudou_ddl::{Allow, Options};
use doudou_test_support::mysql_server::{Database, TestServer};

/// A case.
#[derive(Debug)]
pub(crate) struct Case {
    /// The name of its folder.
    pub(crate) name: String,
    /// Its folder.
    dir: PathBuf,
    /// The parsed structs or their diagnostics, which all runs of the case share.
    pub(crate) structs: OnceLock<Result<Schema, String>>,
    /// The granted permissions.
    pub(crate) allowed: Vec<Allow>,
    /// The comparison options.
    pub(crate) options: Options,
    /// The options of `CREATE DATABASE`, if the case states them.
    database: Option<String>,
    /// The flavor on which definitions may differ in spelling. Empty means all.
    spelling: Option<String>,
    /// The servers that it is for: `mysql`, `mariadb>=10.6`; all when `None`.
    servers: Option<String>,
    /// Whether it needs a server that tells `a` from `A` in the name of a table.
    is_case_sensitive: bool,
}

/// Returns the cases sorted by name, filtered by `DOUDOU_CASE` if it is set.
pub(crate) fn cases() -> Vec<Case> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("cases");
    let part = std::env::var("DOUDOU_CASE").unwrap_or_default();
    let mut cases: Vec<Case> = std::fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.join("domain.rs").is_file())
        .map(Case::read)
        .filter(|case| case.name.contains(&part))
        .collect();
    cases.sort_by(|a, b| a.name.cmp(&b.name));
    cases
}

impl Case {
    fn read(dir: PathBuf) -> Self {
        let name = dir.file_name().unwrap().to_string_lossy().into_owned();
        let said = std::fs::read_to_string(dir.join("options")).unwrap_or_default();
        let mut allowed = Vec::new();
        let mut options = Options::default();
        let mut database = None;
        let mut spelling = None;
        let mut servers = None;
        let mut is_case_sensitive = false;
        for word in said.split_whitespace() {
            match word.split_once('=') {
                None if word == "allow-drop" => allowed.push(Allow::Drop),
                None if word == "allow-data-loss" => allowed.push(Allow::DataLoss),
                None if word == "case-sensitive" => is_case_sensitive = true,
                None if word == "prune" => options.prune = true,
                None if word == "ignore-order" => options.ignore_order = true,
                None if word == "spelling" => spelling = Some(String::new()),
                Some(("spelling", flavor)) => spelling = Some(flavor.to_owned()),
                Some(("database", charset)) => database = Some(format!("CHARACTER SET {charset}")),
                Some(("prefix", prefix)) => prefix.clone_into(&mut options.prefix),
                Some(("servers", which)) => servers = Some(which.to_owned()),
                _ => panic!("{name}: there is no option `{word}`"),
            }
        }
        Self {
            name,
            dir,
            allowed,
            options,
            database,
            spelling,
            servers,
            is_case_sensitive,
            structs: OnceLock::new(),
        }
    }

    /// Creates an empty database. Its default collation is one that new tables inherit, so that
    /// they equal those of `before.sql`.
    pub(crate) async fn create_database(&self, server: &'static TestServer) -> Database {
        let usual = server.inherited_default();
        server.database_with(&self.name, self.database.as_deref().unwrap_or(usual)).await
    }

    /// Whether the case is for this server.
    pub(crate) fn is_for(&self, server: &TestServer) -> bool {
        if self.is_case_sensitive && doudou_test_support::mysql_server::all_ignore_case() {
            return false;
        }
        let Some(which) = &self.servers else {
            return true;
        };
        which.split(',').any(|which| {
            let (flavor, least) = which.split_once(">=").unwrap_or((which, "0"));
            let mut numbers = least.split('.').map(|number| number.parse().unwrap());
            let mut next = || numbers.next().unwrap_or(0);
            flavor == server.flavor() && server.version >= (next(), next(), next())
        })
    }

    /// Whether definitions must exactly equal those created in an empty database.
    pub(crate) fn is_literal(&self, server: &TestServer) -> bool {
        let free = |flavor: &String| flavor.is_empty() || flavor == server.flavor();
        !self.spelling.as_ref().is_some_and(free)
    }

    /// Reads a file of the case, preferring `before.mysql-9.sql` and `before.mysql.sql` to
    /// `before.sql`. A missing file is empty.
    pub(crate) fn text(&self, file: &str, server: &TestServer) -> String {
        let found = variants(file, server).into_iter().map(|name| self.dir.join(name));
        let found = found.map(std::fs::read_to_string).find_map(Result::ok);
        found.unwrap_or_default()
    }

    /// Returns the difference from the expected text, if any. With `DOUDOU_BLESS`, updates the file
    /// instead. The `first` server writes the default file.
    pub(crate) fn compare(
        &self,
        file: &str,
        server: &TestServer,
        first: bool,
        found: &str,
    ) -> Option<String> {
        let expected = self.text(file, server);
        if expected == found {
            return None;
        }
        if std::env::var_os("DOUDOU_BLESS").is_some() {
            self.bless(file, server, first, found);
            return None;
        }
        Some(format!("{file}\n--- expected\n{expected}--- found\n{found}"))
    }

    fn bless(&self, file: &str, server: &TestServer, first: bool, found: &str) {
        let [special, flavor, rule] = variants(file, server).map(|name| self.dir.join(name));
        let say = |path: &Path, text: &str| std::fs::write(path, text).unwrap();
        let forget = |path: &Path| {
            if path.exists() {
                std::fs::remove_file(path).unwrap();
            }
        };
        forget(&special);
        if first {
            match found {
                "" => forget(&rule),
                text => say(&rule, text),
            }
        } else if std::fs::read_to_string(&rule).unwrap_or_default() == found {
            forget(&flavor);
        } else if server.mariadb {
            // Its flavour is that of the first server.
            say(&special, found);
        } else {
            say(&flavor, found);
        }
    }

    /// The structs.
    pub(crate) fn domain(&self) -> PathBuf {
        self.dir.join("domain.rs")
    }
}

impl Case {
    /// Removes the parts of a definition that structs don't control: the order of keys, the order
    /// of columns with `ignore-order`, and partitions that `other` lacks.
    pub(crate) fn comparable(&self, create: &str, other: &str) -> String {
        let create = match partitions(other) {
            Some(_) => create,
            None => partitions(create).map_or(create, |start| &create[..start]),
        };
        let mut columns = Vec::new();
        let mut keys = Vec::new();
        let mut lines = create.trim_end().lines();
        let head = lines.next().unwrap_or_default();
        for line in lines {
            let line = line.trim_end_matches(',');
            let is_column = line.starts_with("  `");
            let is_key = line.starts_with("  ") && !is_column;
            if is_key { keys.push(line) } else { columns.push(line) }
        }
        keys.sort_unstable();
        if self.options.ignore_order {
            columns.sort_unstable();
        }
        [vec![head], columns, keys].concat().join("\n")
    }
}

/// Returns the offset of the partition clause.
fn partitions(create: &str) -> Option<usize> {
    create.find("\n PARTITION BY").or_else(|| create.find("\n/*!50100 PARTITION BY"))
}

/// Returns the candidate file names, most specific first.
fn variants(file: &str, server: &TestServer) -> [String; 3] {
    let (stem, extension) = file.split_at(file.find('.').unwrap_or(file.len()));
    let flavor = server.flavor();
    let major = server.version.0;
    [
        format!("{stem}.{flavor}-{major}{extension}"),
        format!("{stem}.{flavor}{extension}"),
        file.to_owned(),
    ]
}
