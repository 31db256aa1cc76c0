//! A project on any database.

use std::collections::BTreeMap;
use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use doudou_schema::Kind;
use doudou_schema::declared::Table;
use doudou_test_support::{mysql_server, postgres_server};
use sqlx::{AssertSqlSafe, Connection as _, Row as _};

use super::engine::Engine;
use crate::cli::{Run, executable};

pub(super) const PREFIX: &str = "north_";

/// The same prefix for the program, if all servers ignore letter case. SQL and the expected
/// messages keep theirs.
const CAPITAL_PREFIX: &str = "North_";

/// The values of each table's columns in the order of `id`, by their names in lower case.
pub(super) type Values = BTreeMap<(String, String), Vec<Option<String>>>;

enum Client {
    MySql(sqlx::MySqlConnection),
    Postgres(sqlx::PgConnection),
    Sqlite(sqlx::SqliteConnection),
}

pub(super) struct Project {
    pub(super) engine: Engine,
    pub(super) url: String,
    /// Whether the database takes `Item` and `item` for one table.
    pub(super) ignores_case: bool,
    /// The statements and commands so far, for the message of a failure.
    pub(super) log: String,
    client: Client,
    folder: tempfile::TempDir,
    _database: Box<dyn Send>,
}

impl Project {
    /// Returns an empty project on each available database of these engines.
    pub(super) async fn on(engines: &[Engine]) -> Vec<Self> {
        let mut all = Vec::new();
        for server in mysql_server::servers() {
            all.push(Self::on_mysql(server).await);
        }
        let has_postgres = engines.contains(&Engine::Postgres);
        for server in postgres_server::servers().iter().filter(|_| has_postgres) {
            all.push(Self::on_postgres(server).await);
        }
        let folder = tempfile::tempdir().unwrap();
        let url = format!("sqlite://{}/a.db?mode=rwc", folder.path().display());
        let client = Client::Sqlite(sqlx::SqliteConnection::connect(&url).await.unwrap());
        all.push(Self::new(Engine::Sqlite, url, client, folder, ()));
        all.retain(|project| engines.contains(&project.engine));
        if all.is_empty() {
            doudou_test_support::skip("DOUDOU_DATABASES omits its databases");
        }
        all
    }

    /// Returns an empty project on each server with `lower_case_table_names=1`.
    pub(super) async fn ignoring_case() -> Vec<Self> {
        let mut all = Vec::new();
        for server in mysql_server::servers_ignoring_case() {
            all.push(Self::on_mysql(server).await);
        }
        all
    }

    pub(super) async fn on_mysql(server: &'static mysql_server::TestServer) -> Self {
        let database = server.database("edits").await;
        let client = Client::MySql(database.connect().await);
        let engine = if server.mariadb { Engine::MariaDb } else { Engine::MySql };
        let mut project =
            Self::new(engine, database.url.clone(), client, tempfile::tempdir().unwrap(), database);
        project.sql("SET sql_mode = 'ANSI_QUOTES'").await.unwrap();
        project.ignores_case = project.value("SELECT @@lower_case_table_names").await != "0";
        project
    }

    pub(super) async fn on_postgres(server: &'static postgres_server::TestServer) -> Self {
        let database = server.database("edits").await;
        let client = Client::Postgres(database.connect().await);
        Self::new(
            Engine::Postgres,
            database.url.clone(),
            client,
            tempfile::tempdir().unwrap(),
            database,
        )
    }

    fn new(
        engine: Engine,
        url: String,
        client: Client,
        folder: tempfile::TempDir,
        database: impl Send + 'static,
    ) -> Self {
        fs::create_dir_all(folder.path().join("src/domain")).unwrap();
        fs::write(folder.path().join("Cargo.toml"), super::package::manifest()).unwrap();
        let ignores_case = engine == Engine::Sqlite;
        Self {
            engine,
            url,
            ignores_case,
            log: String::new(),
            client,
            folder,
            _database: Box::new(database),
        }
    }

    pub(super) fn root(&self) -> &Path {
        self.folder.path()
    }

    fn domain(&self) -> PathBuf {
        self.folder.path().join("src/domain")
    }

    pub(super) fn write(&self, file: &str, text: &str) {
        fs::write(self.domain().join(file), text).unwrap();
    }

    /// Replaces the lines of `[package.metadata.doudou]`.
    pub(super) fn set_metadata(&self, lines: &str) {
        let manifest =
            format!("{}[package.metadata.doudou]\n{lines}\n", super::package::manifest());
        fs::write(self.root().join("Cargo.toml"), manifest).unwrap();
    }

    /// Returns the text of each file of the domain.
    pub(super) fn files(&self) -> BTreeMap<String, String> {
        let entries = fs::read_dir(self.domain()).unwrap().map(Result::unwrap);
        let read = |entry: fs::DirEntry| {
            (entry.file_name().into_string().unwrap(), fs::read_to_string(entry.path()).unwrap())
        };
        entries.map(read).collect()
    }

    pub(super) fn text(&self) -> String {
        self.files().into_values().collect()
    }

    pub(super) fn declared(&self) -> Vec<Table> {
        doudou_ddl::parse::declare(&self.domain(), PREFIX, Kind::Postgres).unwrap().schema.tables
    }

    fn has_capital_prefix(&self) -> bool {
        mysql_server::all_ignore_case() && self.engine.is_mysql_family()
    }

    /// Returns the program, with [`PREFIX`] unless the arguments have another.
    pub(super) fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(executable());
        if !arguments.contains("--pre=") {
            let prefix = if self.has_capital_prefix() { CAPITAL_PREFIX } else { PREFIX };
            command.arg(format!("--pre={prefix}"));
        }
        command.args(arguments.split(' ')).current_dir(self.root());
        command.env_clear().env("DATABASE_URL", &self.url).stdin(Stdio::null());
        command
    }

    pub(super) fn start(&self, arguments: &str) -> Child {
        self.command(arguments).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    }

    /// Starts a sync. Returns when it has printed its plan and, on a server, waits for a table.
    pub(super) async fn start_blocked(&mut self, arguments: &str) -> Child {
        let mut sync = self.start(arguments);
        sync.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        let waiting = match self.engine {
            Engine::Sqlite => "SELECT 'planned'",
            Engine::Postgres => {
                "SELECT 1 FROM pg_locks WHERE pg_backend_pid() = ANY (pg_blocking_pids(pid))"
            }
            _ => {
                "SELECT 1 FROM information_schema.processlist WHERE db = DATABASE() AND state LIKE 'Waiting for table%'"
            }
        };
        while self.query(waiting).await.unwrap().is_empty() && sync.try_wait().unwrap().is_none() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        sync
    }

    pub(super) fn run(&mut self, arguments: &str) -> Run {
        let mut run = Run::from(self.command(arguments).output().unwrap());
        if self.has_capital_prefix() && !arguments.contains("--pre=") {
            run.out = run.out.replace(CAPITAL_PREFIX, PREFIX);
            run.err = run.err.replace(CAPITAL_PREFIX, PREFIX);
        }
        self.log += &format!("$ {arguments}\n{}{}", run.out, run.err);
        run
    }

    /// Runs the program on a terminal, and types `answer`.
    pub(super) fn answer(&self, arguments: &str, answer: &str) -> Run {
        let line = format!("'{}' --pre={PREFIX} {arguments}", executable().display());
        let mut command = Command::new("sh");
        command.args(["-c", r#"echo "$1" | script -qec "$0" /dev/null"#, &line, answer]);
        Run::from(command.current_dir(self.root()).env("DATABASE_URL", &self.url).output().unwrap())
    }

    /// Writes the structs, deriving `Table` for each.
    pub(super) fn declare(&self, structs: &str) {
        let start = "struct ";
        let derive = "#[derive(Table)] ";
        let lines = structs.lines().map(|line| {
            if line.contains(start) { derive.to_owned() + line } else { line.to_owned() }
        });
        self.write("mod.rs", &lines.collect::<Vec<_>>().join("\n"));
    }

    /// Runs a sync. Fails if it is refused, but has changed a definition, a row or a record.
    pub(super) async fn refusable(&mut self, arguments: &str) -> Result<Run, String> {
        self.refusable_unless(arguments, |_| false).await
    }

    /// Like [`refusable`](Self::refusable), but a sync may fail and change things if `may_change`
    /// accepts it.
    pub(super) async fn refusable_unless(
        &mut self,
        arguments: &str,
        may_change: fn(&Run) -> bool,
    ) -> Result<Run, String> {
        let before = self.dump().await;
        let run = self.run(arguments);
        if run.code != Some(1) || may_change(&run) || self.dump().await == before {
            Ok(run)
        } else {
            Err("a refusal changes nothing".to_owned())
        }
    }

    pub(super) async fn sql(&mut self, sql: &str) -> sqlx::Result<()> {
        self.log += &format!("> {sql}\n");
        // SQLite reloads definitions that another process has changed when it reads a table.
        if self.engine == Engine::Sqlite {
            self.query("SELECT name FROM sqlite_schema").await?;
        }
        self.query(sql).await.map(drop)
    }

    /// Runs a script until its first error, as the database's own client does.
    pub(super) async fn script(&mut self, script: &str) -> sqlx::Result<()> {
        let script: String =
            script.split_inclusive('\n').filter(|line| !line.starts_with('.')).collect();
        // PostgreSQL would run one text as one transaction.
        let parts =
            script.splitn(if self.engine == Engine::Postgres { usize::MAX } else { 1 }, ";\n");
        let mut result = Ok(());
        for part in parts {
            if result.is_ok() {
                result = self.sql(part).await;
            }
        }
        let reset = match self.engine {
            Engine::Postgres => "ROLLBACK; RESET ALL",
            Engine::Sqlite => "ROLLBACK",
            _ => "UNLOCK TABLES; SET sql_mode = 'ANSI_QUOTES', time_zone = DEFAULT",
        };
        // SQLite reports an error if no transaction is open.
        let _ = self.sql(reset).await;
        result
    }

    /// Creates `north_item` with these fields after its key, and runs some SQL.
    pub(super) async fn begin(&mut self, fields: &str, sql: &str) {
        super::consent::declare(self, fields);
        self.run("sync").ended(0);
        self.sql(sql).await.expect(sql);
    }

    pub(super) async fn query(&mut self, sql: &str) -> sqlx::Result<Vec<Vec<Option<String>>>> {
        macro_rules! rows {
            ($client:expr, $cell:ty) => {{
                let rows = sqlx::raw_sql(AssertSqlSafe(sql)).fetch_all($client).await?;
                let text = |cell: $cell| Vec::<u8>::from(cell).escape_ascii().to_string();
                let rows = rows.iter().map(|row| {
                    (0..row.len())
                        .map(|at| row.get_unchecked::<Option<$cell>, _>(at).map(text))
                        .collect()
                });
                Ok(rows.collect())
            }};
        }
        match &mut self.client {
            Client::MySql(client) => rows!(client, &[u8]),
            Client::Postgres(client) => rows!(client, &str),
            Client::Sqlite(client) => rows!(client, &[u8]),
        }
    }

    /// Returns the first value of a query.
    pub(super) async fn value(&mut self, sql: &str) -> String {
        self.query(sql).await.expect(sql).remove(0).remove(0).unwrap()
    }

    /// Returns the rows of doudou's own tables, or `None` for each that is missing.
    pub(super) async fn records(&mut self) -> String {
        let mut all = Vec::new();
        for table in ["versions", "steps", "history"] {
            all.push(self.query(&format!("SELECT * FROM doudou_{table} ORDER BY 1")).await.ok());
        }
        format!("{all:?}")
    }

    /// Returns all definitions and rows.
    pub(super) async fn dump(&mut self) -> (String, Values, String) {
        let definitions = self.command("--pre= inspect").output().unwrap().stdout;
        (String::from_utf8(definitions).unwrap(), self.values().await, self.records().await)
    }

    pub(super) async fn values(&mut self) -> Values {
        let columns =
            "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema =";
        let columns = match self.engine {
            Engine::Sqlite => "SELECT t.name, c.name FROM sqlite_schema t, pragma_table_xinfo(t.name) c WHERE t.type = 'table'".to_owned(),
            Engine::Postgres => format!("{columns} 'public'"),
            _ => format!("{columns} DATABASE()"),
        };
        let mut tables = BTreeMap::<_, Vec<_>>::new();
        for row in self.query(&columns).await.unwrap() {
            let [Some(table), Some(column)] = &*row else { panic!("{row:?}") };
            // On MariaDB, such a column is part of a partial index.
            if !column.starts_with("doudou_where_") {
                tables.entry(table.clone()).or_default().push(column.clone());
            }
        }
        let mut values = Values::new();
        for (table, columns) in tables.iter().filter(|(table, _)| table.starts_with(PREFIX)) {
            let query = format!(r#"SELECT "{}" FROM {table} ORDER BY id"#, columns.join(r#"", ""#));
            let rows = self.query(&query).await.unwrap();
            for (at, column) in columns.iter().enumerate() {
                let cells = rows.iter().map(|row| row[at].clone());
                values.insert((table.clone(), column.to_lowercase()), cells.collect());
            }
        }
        values
    }
}

/// Whether a sync has postponed a drop that an unmanaged object holds up, and has run the rest. It
/// does so beside a `fill`.
pub(super) fn is_postponed(run: &Run) -> bool {
    run.err.contains("not done:") && run.err.contains("is used by")
}
