//! The test servers: the selected private ones, which always end with the test process, and those
//! in `DOUDOU_TEST_URLS` (comma-separated `mysql://user:password@host:port/`).

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::Permissions;
use std::net::{TcpListener, UdpSocket};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::str::FromStr as _;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{LazyLock, Mutex};
use std::time::{Duration, Instant};

use sqlx::mysql::{MySqlConnectOptions, MySqlConnection, MySqlRow, MySqlSslMode};
use sqlx::{AssertSqlSafe, Column as _, Connection as _, Row as _};

use crate::selection::Server;

/// A server under test.
#[derive(Debug)]
pub struct TestServer {
    /// The URL without a database: `mysql://user:password@127.0.0.1:20000/`.
    pub url: String,
    /// The flavor and version: `mariadb-10.11`, `mysql-9.7`.
    pub name: String,
    /// Whether it is MariaDB.
    pub mariadb: bool,
    /// Its version.
    pub version: (u16, u16, u16),
    /// The shell that stops a private server when its stdin closes.
    _guard: Option<Child>,
}

/// Returns every server under test: the private ones, and then the others.
pub fn servers() -> impl Iterator<Item = &'static TestServer> + Clone {
    static OTHERS: LazyLock<Vec<TestServer>> = LazyLock::new(|| {
        other_urls().filter(|url| !url.starts_with("postgres")).map(TestServer::at).collect()
    });
    private_servers().chain(&*OTHERS)
}

/// Returns the shared MariaDB and then the shared MySQL, each if it is selected.
pub fn private_servers() -> impl Iterator<Item = &'static TestServer> + Clone {
    let both =
        [Server::MariaDb.is_selected().then(mariadb), Server::MySql.is_selected().then(mysql)];
    both.into_iter().flatten()
}

/// Returns the MariaDB that the tests of this process share. Starts it at the first call.
pub fn mariadb() -> &'static TestServer {
    static SERVER: LazyLock<TestServer> = LazyLock::new(|| private("", &[], &[]));
    &SERVER
}

/// Like [`mariadb`], for MySQL. With `DOUDOU_ROUTER`, its URL leads through MySQL Router.
pub fn mysql() -> &'static TestServer {
    static SERVER: LazyLock<TestServer> = LazyLock::new(|| private_mysql("-mysql", &[]));
    static ROUTED: LazyLock<Option<TestServer>> = LazyLock::new(|| {
        let (url, guard) = crate::mysql_router::start(&SERVER.url)?;
        Some(TestServer { _guard: Some(guard), ..TestServer::at(url) })
    });
    ROUTED.as_ref().unwrap_or(&SERVER)
}

/// The option with which a server stores the names of tables in lower case, as on Windows.
const LOWER_CASE: &str = "--lower-case-table-names=1";

/// Whether `DOUDOU_LOWER_CASE` gives all private servers `lower_case_table_names=1`.
pub fn all_ignore_case() -> bool {
    std::env::var_os("DOUDOU_LOWER_CASE").is_some_and(|value| !value.is_empty())
}

/// Like [`private_servers`], with `lower_case_table_names=1`.
pub fn servers_ignoring_case() -> Vec<&'static TestServer> {
    static MARIADB: LazyLock<TestServer> = LazyLock::new(|| private("-lower", &[LOWER_CASE], &[]));
    static MYSQL: LazyLock<TestServer> =
        LazyLock::new(|| private_mysql("-mysql-lower", &[LOWER_CASE]));
    if all_ignore_case() {
        return private_servers().collect();
    }
    let both = [(Server::MariaDb, &MARIADB), (Server::MySql, &MYSQL)];
    both.into_iter().filter(|(kind, _)| kind.is_selected()).map(|(_, server)| &**server).collect()
}

/// Returns the URLs in `DOUDOU_TEST_URLS`, each without a database and with a final `/`.
pub fn other_urls() -> impl Iterator<Item = String> {
    let urls = std::env::var("DOUDOU_TEST_URLS").unwrap_or_default();
    let server =
        |url: &str| format!("{}/", url.trim().split('/').take(3).collect::<Vec<_>>().join("/"));
    urls.split(',').filter(|url| !url.trim().is_empty()).map(server).collect::<Vec<_>>().into_iter()
}

/// A port appears free until its server listens, so servers start one at a time.
pub static STARTING: Mutex<()> = Mutex::new(());

/// Starts a server that a test may kill. It restarts while the returned directory contains a file
/// `again`.
pub fn killable() -> (&'static TestServer, PathBuf) {
    (Box::leak(Box::new(private("-mortal", &[], &[]))), home("-mortal"))
}

/// Returns the folder for the files of private servers: `DOUDOU_SERVER_FILES`, or the temporary one.
pub fn files_folder() -> PathBuf {
    std::env::var_os("DOUDOU_SERVER_FILES").map_or_else(std::env::temp_dir, PathBuf::from)
}

fn home(suffix: &str) -> PathBuf {
    files_folder().join(format!("doudou-mariadb-{}{suffix}", std::process::id()))
}

/// Runs the server until stdin closes at the end of the test process, then deletes its files.
const GUARD: &str = r#"
    trap '' INT TERM HUP
    exec 3<&0 </dev/null >"$1/log" 2>&1
    home=$1 installer=$2 options=$3; shift 3
    if "$installer" --no-defaults $options --datadir="$home/data" 3<&-; then
        while
            "$@" 3<&- &
            server=$!
            (cat <&3; touch "$home/over"; kill -9 $server) &
            guard=$!
            wait $server
            kill -9 $guard
            [ -e "$home/again" ] && [ ! -e "$home/over" ]
        do :; done
    fi
    rm -rf "$home"
"#;

/// Starts a MariaDB in a temporary directory, with additional command-line options.
/// `files` lists the options that name a file, each with that file's content.
pub fn private(suffix: &str, options: &[&str], files: &[(&str, &str)]) -> TestServer {
    Server::MariaDb.assert_selected();
    let own = [
        "--skip-log-bin",
        "--sync-frm=0",
        "--performance-schema=0",
        "--innodb-log-file-size=16M",
        "--aria-pagecache-buffer-size=8M",
    ];
    let product = Product {
        server: &mariadbd(),
        installer: (
            "mariadb-install-db",
            "--skip-test-db --auth-root-authentication-method=normal",
        ),
        user: "--user=mysql",
    };
    start(&product, suffix, &[&own, options].concat(), files)
}

/// Starts the MySQL server whose program `DOUDOU_MYSQLD` names, with its binary log.
pub fn private_mysql(suffix: &str, options: &[&str]) -> TestServer {
    Server::MySql.assert_selected();
    let server = &std::env::var("DOUDOU_MYSQLD").unwrap_or_default();
    assert!(
        Path::new(server).is_file(),
        "MySQL is selected, but DOUDOU_MYSQLD names no program; `tests/run` installs one, and \
         DOUDOU_DATABASES selects other databases"
    );
    // Some builds have another default charset.
    let own = [
        "--mysqlx=OFF",
        "--sync-binlog=0",
        "--innodb-log-writer-threads=OFF",
        "--character-set-server=utf8mb4",
        "--collation-server=utf8mb4_0900_ai_ci",
    ];
    // The program may be in root's home folder, which no other user can read.
    let product =
        Product { server, installer: (server, "--initialize-insecure"), user: "--user=root" };
    start(&product, suffix, &[&own, options].concat(), &[])
}

/// The programs of MariaDB or MySQL.
struct Product<'a> {
    server: &'a str,
    /// The program that creates the data directory, and its options.
    installer: (&'a str, &'a str),
    /// The option without which both refuse to be started by root.
    user: &'a str,
}

fn start(
    product: &Product<'_>,
    suffix: &str,
    options: &[&str],
    files: &[(&str, &str)],
) -> TestServer {
    let _starting = STARTING.lock();
    let home = home(suffix);
    std::fs::create_dir(&home).unwrap();
    // A starting server empties its temporary directory, so it must not be shared.
    let temporary = home.join("tmp");
    std::fs::create_dir(&temporary).unwrap();
    std::fs::set_permissions(&temporary, Permissions::from_mode(0o777)).unwrap();
    let user = if home.metadata().unwrap().uid() == 0 { product.user } else { "" };
    let account = "CREATE USER doudou@'127.0.0.1' IDENTIFIED BY 'secret';\n\
                   GRANT ALL ON *.* TO doudou@'127.0.0.1' WITH GRANT OPTION;\n";
    std::fs::write(home.join("init.sql"), account).unwrap();

    for (option, content) in files {
        std::fs::write(home.join(option), content).unwrap();
    }
    // The installer needs this option too.
    let case = if all_ignore_case() || options.contains(&LOWER_CASE) { LOWER_CASE } else { "" };
    let port = free_port();
    let path = |option: &str, file: &str| format!("--{option}={}", home.join(file).display());
    let mut guard = Command::new("sh")
        .args(["-c", GUARD, "guard"])
        .arg(&home)
        .args([product.installer.0, &format!("{} {user} {case}", product.installer.1)])
        .args([product.server, "--no-defaults", "--bind-address=127.0.0.1"])
        .args([user, case].into_iter().filter(|option| !option.is_empty()))
        .arg(path("datadir", "data"))
        .arg(path("socket", "data/sock"))
        .arg(path("pid-file", "data/pid"))
        .arg(path("init-file", "init.sql"))
        .arg(format!("--port={port}"))
        .args(["--skip-name-resolve", "--key-buffer-size=1M", "--max-allowed-packet=16M"])
        // A test's thread may be blocked in the middle of a login.
        .arg("--connect-timeout=300")
        .args(["--innodb-flush-log-at-trx-commit=0", "--innodb-flush-method=nosync"])
        .args([
            "--innodb-doublewrite=0",
            "--innodb-buffer-pool-size=64M",
            "--default-time-zone=+00:00",
        ])
        .args(options)
        .args(files.iter().map(|(option, _)| path(option, option)))
        .env("TMPDIR", &temporary)
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();

    let url = format!("mysql://doudou:secret@127.0.0.1:{port}/");
    let started = Instant::now();
    let mut log = String::new();
    while on_a_thread(MySqlConnection::connect(&url)).is_err() {
        log = std::fs::read_to_string(home.join("log")).unwrap_or(log);
        let gone = guard.try_wait().unwrap().is_some();
        let late = started.elapsed() > Duration::from_secs(300);
        assert!(!gone && !late, "{} doesn't start; `tests/run` installs it: {log}", product.server);
        std::thread::sleep(Duration::from_millis(50));
    }
    TestServer { _guard: Some(guard), ..TestServer::at(url) }
}

/// Locates the server. Debian installs it outside an ordinary user's PATH.
fn mariadbd() -> String {
    let places = ["/usr/sbin/mariadbd", "/usr/local/sbin/mariadbd"];
    let place = places.into_iter().find(|place| Path::new(place).is_file());
    place.unwrap_or("mariadbd").to_owned()
}

/// Returns a free port below the ephemeral range, so that no outgoing connection takes it.
///
/// A server that a test has killed needs its port again. So the same port of UDP stays bound until
/// the process ends, which tells all test programs that it is taken.
pub fn free_port() -> u16 {
    let first = 20_000 + u16::try_from(std::process::id() % 10_000).unwrap();
    let reserve = |port: &u16| {
        let address = ("127.0.0.1", *port);
        let mark = UdpSocket::bind(address);
        mark.and_then(|mark| TcpListener::bind(address).map(|_| std::mem::forget(mark))).is_ok()
    };
    (first..32_000).find(reserve).expect("a free port below 32000")
}

impl TestServer {
    fn at(url: String) -> Self {
        let said = on_a_thread(async {
            let mut connection = MySqlConnection::connect(&url).await?;
            let row = sqlx::raw_sql("SELECT VERSION()").fetch_one(&mut connection).await?;
            Ok::<_, sqlx::Error>(text(&row, 0))
        });
        let said = said.unwrap_or_else(|error| panic!("{url}: {error}"));
        let numbers = said.split('-').next().unwrap_or_default();
        let mut numbers = numbers.split('.').map(|number| number.parse::<u16>().unwrap_or(0));
        let mut number = || numbers.next().unwrap_or(0);
        let version = (number(), number(), number());
        let mariadb = said.contains("MariaDB");
        let flavor = if mariadb { "mariadb" } else { "mysql" };
        let name = format!("{flavor}-{}.{}", version.0, version.1);
        Self { url, name, mariadb, version, _guard: None }
    }

    /// `mariadb` or `mysql`.
    pub fn flavor(&self) -> &'static str {
        if self.mariadb { "mariadb" } else { "mysql" }
    }

    /// Returns options of `CREATE DATABASE` for a utf8mb4 default that new tables inherit. That of
    /// MariaDB 10 is replaced, because all emoji are equal in it.
    pub fn inherited_default(&self) -> &'static str {
        if self.mariadb && self.version < (11, 5, 0) {
            "COLLATE utf8mb4_unicode_520_ci"
        } else {
            "CHARACTER SET utf8mb4"
        }
    }

    /// A fresh database in utf8mb4, with the server's usual collation of it.
    pub async fn database(&'static self, name: &str) -> Database {
        self.database_with(name, "CHARACTER SET utf8mb4").await
    }

    /// A fresh database; `options` as `CREATE DATABASE` takes them.
    pub async fn database_with(&'static self, name: &str, options: &str) -> Database {
        static NUMBER: AtomicUsize = AtomicUsize::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let short: String = name.chars().take(40).collect();
        let name = format!("t{}_{number}_{short}", std::process::id());
        execute(&self.url, &format!("CREATE DATABASE `{name}` {options}")).await.unwrap();
        Database { url: format!("{}{name}", self.url), name, server: self }
    }
}

/// An account that is deleted on drop.
#[derive(Debug)]
pub struct Account {
    /// The URL with the account's credentials.
    pub url: String,
    name: String,
    server: &'static TestServer,
}

impl Drop for Account {
    fn drop(&mut self) {
        let sql = format!("DROP USER IF EXISTS {}", self.name);
        let _ = on_a_thread(execute(&self.server.url, &sql));
    }
}

/// A database that is deleted on drop.
#[derive(Debug)]
pub struct Database {
    /// Its name.
    pub name: String,
    /// The URL.
    pub url: String,
    /// The server that hosts it.
    pub server: &'static TestServer,
}

impl Drop for Database {
    fn drop(&mut self) {
        // A task of the test may be in a transaction, which it can't end while this thread waits.
        let sql = format!("SET lock_wait_timeout = 2; DROP DATABASE IF EXISTS `{}`", self.name);
        // A panic here would hide the cause of a test failure.
        let _ = on_a_thread(execute(&self.server.url, &sql));
    }
}

impl Database {
    /// A connection to it, with the server's own `sql_mode` and times in UTC.
    pub async fn connect(&self) -> MySqlConnection {
        connect(&self.url).await.unwrap()
    }

    /// A new account of the server's default kind with the password `p@ss w/rd`; `grants` has
    /// `{}` where its name belongs.
    pub async fn account(&self, grants: &str) -> Account {
        let (_, place) = self.url.rsplit_once('@').unwrap();
        let user = self.name.split('_').take(2).collect::<Vec<_>>().join("_");
        let name = format!("{user}@'{}'", place.split(':').next().unwrap());
        let create = format!("CREATE USER {name} IDENTIFIED BY 'p@ss w/rd'; ");
        self.run(&(create + &grants.replace("{}", &name))).await.unwrap();
        Account {
            url: format!("mysql://{user}:p%40ss%20w%2Frd@{place}"),
            name,
            server: self.server,
        }
    }

    /// Runs zero or more statements and returns the first error.
    pub async fn run(&self, sql: &str) -> Result<(), sqlx::Error> {
        if sql.trim().is_empty() {
            return Ok(());
        }
        execute(&self.url, sql).await
    }

    /// Returns the first column of a query, with NULL as `"NULL"`.
    pub async fn column(&self, sql: &str) -> Vec<String> {
        let mut connection = self.connect().await;
        let rows = sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).fetch_all(&mut connection).await;
        let rows = rows.unwrap_or_else(|error| panic!("{sql}: {error}"));
        rows.iter().map(|row| value(row, 0).map_or("NULL".to_owned(), lossy)).collect()
    }

    /// `SHOW CREATE` of every table and view, by name, without the counter of `AUTO_INCREMENT`.
    pub async fn definitions(&self) -> BTreeMap<String, String> {
        let mut connection = self.connect().await;
        let tables = sqlx::raw_sql("SHOW FULL TABLES").fetch_all(&mut connection).await.unwrap();
        let mut definitions = BTreeMap::new();
        for row in &tables {
            let name = text(row, 0);
            let kind = if text(row, 1) == "VIEW" { "VIEW" } else { "TABLE" };
            let sql = format!("SHOW CREATE {kind} {}", quoted(&name));
            let row = sqlx::raw_sql(AssertSqlSafe(sql)).fetch_one(&mut connection).await.unwrap();
            definitions.insert(name, without_counter(&text(&row, 1)));
        }
        definitions
    }

    /// The rows of every table, sorted: `users: id=1, name="Ann", note=NULL`.
    pub async fn rows(&self) -> String {
        let mut connection = self.connect().await;
        let mut all = String::new();
        let sql = "SELECT TABLE_NAME, COLUMN_NAME FROM information_schema.COLUMNS \
                   JOIN information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME) \
                   WHERE TABLE_SCHEMA = DATABASE() AND TABLE_TYPE = 'BASE TABLE' \
                   ORDER BY TABLE_NAME, ORDINAL_POSITION";
        let mut tables: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for row in sqlx::raw_sql(sql).fetch_all(&mut connection).await.unwrap() {
            tables.entry(text(&row, 0)).or_default().push(quoted(&text(&row, 1)));
        }
        for (table, columns) in tables {
            // Named one by one: `*` leaves the invisible ones out.
            let sql = format!("SELECT {} FROM {}", columns.join(", "), quoted(&table));
            let rows = sqlx::raw_sql(AssertSqlSafe(sql)).fetch_all(&mut connection).await.unwrap();
            let mut lines: Vec<String> = rows.iter().map(line).collect();
            lines.sort();
            for line in lines {
                writeln!(all, "{table}: {line}").unwrap();
            }
        }
        all
    }

    /// Returns all definitions, triggers and rows as text.
    pub async fn dump(&self) -> String {
        let mut dump = String::new();
        for definition in self.definitions().await.values() {
            writeln!(dump, "{definition};").unwrap();
        }
        for trigger in self.triggers().await {
            writeln!(dump, "{trigger}").unwrap();
        }
        dump + &self.rows().await
    }

    /// The triggers, sorted: `users: BEFORE INSERT trim_name SET …`.
    pub async fn triggers(&self) -> Vec<String> {
        let sql = "SELECT CONCAT(EVENT_OBJECT_TABLE, ': ', ACTION_TIMING, ' ', \
                   EVENT_MANIPULATION, ' ', TRIGGER_NAME, ' ', ACTION_STATEMENT) \
                   FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = DATABASE() ORDER BY 1";
        self.column(sql).await
    }
}

/// Removes `AUTO_INCREMENT=n` from a definition.
pub fn without_counter(create: &str) -> String {
    let Some((before, after)) = create.split_once(" AUTO_INCREMENT=") else {
        return create.to_owned();
    };
    format!("{before}{}", after.trim_start_matches(|c: char| c.is_ascii_digit()))
}

fn line(row: &MySqlRow) -> String {
    let columns = row.columns().iter().enumerate();
    let values = columns.map(|(i, column)| format!("{}={}", column.name(), shown(value(row, i))));
    values.collect::<Vec<_>>().join(", ")
}

/// Formats a value: numbers bare, text quoted, other bytes in hexadecimal.
fn shown(value: Option<&[u8]>) -> String {
    let Some(bytes) = value else {
        return "NULL".to_owned();
    };
    match std::str::from_utf8(bytes) {
        Ok(text) if text.parse::<f64>().is_ok_and(f64::is_finite) => text.to_owned(),
        Ok(text) if text.chars().all(|c| !c.is_control() || "\n\r\t".contains(c)) => {
            format!("{text:?}")
        }
        _ => {
            let digits = bytes.iter().fold(String::new(), |mut digits, byte| {
                write!(digits, "{byte:02x}").unwrap();
                digits
            });
            format!("x'{digits}'")
        }
    }
}

fn value(row: &MySqlRow, column: usize) -> Option<&[u8]> {
    row.try_get_unchecked(column).unwrap()
}

fn text(row: &MySqlRow, column: usize) -> String {
    value(row, column).map_or_default(lossy)
}

fn lossy(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn quoted(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

async fn connect(url: &str) -> Result<MySqlConnection, sqlx::Error> {
    let options = MySqlConnectOptions::from_str(url)?;
    let options = options.pipes_as_concat(false).no_engine_substitution(false);
    // Without optimisation, a TLS handshake costs more than most tests.
    match MySqlConnection::connect_with(&options.clone().ssl_mode(MySqlSslMode::Disabled)).await {
        Err(_) => MySqlConnection::connect_with(&options).await,
        plain => plain,
    }
}

/// Runs statements on a new connection.
pub async fn execute(url: &str, sql: &str) -> Result<(), sqlx::Error> {
    let mut connection = connect(&crate::mysql_router::bypassed(url)).await?;
    sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).execute(&mut connection).await?;
    connection.close().await
}

/// Blocks on a future, even inside another runtime.
pub fn on_a_thread<T: Send>(future: impl Future<Output = T> + Send) -> T {
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.unwrap().block_on(future)
        });
        thread.join().unwrap()
    })
}
