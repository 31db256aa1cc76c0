//! The PostgreSQL test servers: a private one that always ends with the test process, and the
//! `postgres://user:password@host:port/` URLs in `DOUDOU_TEST_URLS`, whose roles are superusers.
//!
//! `DOUDOU_POSTGRES` names another folder with the programs of the private server.
//! `DOUDOU_CURRENT_POOLER` makes every pooler the one that `tests/run` unpacks.

use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use sqlx::postgres::{PgConnectOptions, PgConnection};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, Row as _};

use crate::mysql_server::{STARTING, files_folder, free_port, on_a_thread, other_urls};
use crate::selection::Server;

/// A server under test.
#[derive(Debug)]
pub struct TestServer {
    /// The URL without a database: `postgres://doudou:secret@127.0.0.1:20000/`.
    pub url: String,
    /// The name and major version: `postgres-15`.
    pub name: String,
    /// The major version.
    pub version: u32,
    /// The process of a private server.
    pub process: Option<Process>,
}

/// Every server under test, the private one first if it is selected. Starts it at the first call.
pub fn servers() -> &'static [TestServer] {
    static SERVERS: OnceLock<Vec<TestServer>> = OnceLock::new();
    SERVERS.get_or_init(|| {
        let others = other_urls().filter(|url| url.starts_with("postgres"));
        let own = Server::Postgres.is_selected().then(|| private("", &[]));
        own.into_iter().chain(others.map(TestServer::at)).collect()
    })
}

/// Returns a server with TLS. The role `client` needs a certificate, `plain` must not use TLS, and
/// all others must.
pub fn encrypted() -> &'static TestServer {
    static SERVER: OnceLock<TestServer> = OnceLock::new();
    SERVER.get_or_init(|| {
        let rules = "hostssl all client all cert\nhostnossl all plain all scram-sha-256\n\
                     host all client,plain all reject\nhostssl all all all scram-sha-256\n";
        let files = [
            ("server.crt", include_str!("../../fixtures/tls/first.cert.pem")),
            ("server.key", include_str!("../../fixtures/tls/first.key.pem")),
            ("clients.crt", include_str!("../../fixtures/tls/client.cert.pem")),
            ("pg_hba.conf", rules),
        ];
        private("ssl = on\nssl_ca_file = 'clients.crt'", &files)
    })
}

/// Starts a server with lines for `postgresql.conf`, and with files in its data directory.
pub fn private(settings: &str, files: &[(&str, &str)]) -> TestServer {
    // The password `secret` with one round of SCRAM. The usual 4,096 are slow without optimisation.
    let password = "SCRAM-SHA-256$1:ZG91ZG91$MPXw5MuN9MqVVUA1u6cCOtUmbKUsJ6yPBRCj4pUEs+g=:\
                    N2Y89SB0LMIwOMgKkrULvhX6NBXLC/fsPqdmEZCeX6U=";
    let create = format!(
        "echo '{password}' >password && initdb -D data -U doudou --pwfile=password \
         -A scram-sha-256 -E UTF8 --locale=C.UTF-8 --no-sync"
    );
    start(&create, settings, files)
}

fn start(create: &str, settings: &str, files: &[(&str, &str)]) -> TestServer {
    // Each `DROP DATABASE` makes a checkpoint, which must keep the log that a new standby needs.
    let settings = format!(
        "fsync = off\nsynchronous_commit = off\nfull_page_writes = off\nshared_buffers = 32MB\n\
         wal_keep_size = 48MB\nmax_connections = 200\njit = off\n\
         listen_addresses = '127.0.0.1'\n{settings}\n"
    );
    let prepare = format!("{create} && cat settings >>data/postgresql.conf && cp files/* data/");
    let mut all = vec![("settings".to_owned(), &*settings), ("files/README".to_owned(), "")];
    all.extend(files.iter().map(|(name, content)| (format!("files/{name}"), *content)));
    let process = Process::start(&prepare, r#"postgres -D data -p $PORT -k "$PWD""#, &all);
    let url = format!("postgres://doudou:secret@127.0.0.1:{}/", process.port);
    TestServer { process: Some(process), ..TestServer::at(url) }
}

/// A server process in a temporary directory, which also has its Unix socket.
#[derive(Debug)]
pub struct Process {
    pub home: PathBuf,
    pub port: u16,
    /// The shell that stops the process when its stdin closes.
    guard: Mutex<Child>,
}

/// Runs `$2` and then the server `$3` until stdin closes, and deletes the directory `$1`.
const GUARD: &str = r#"
    trap '' INT TERM HUP
    cd "$1" && umask 077 && exec 3<&0 </dev/null >log 2>&1 || exit
    if (eval "$2") 3<&-; then
        (eval "exec $3") 3<&- &
        server=$!
        (cat <&3; kill -$SIGNAL $server) &
        guard=$!
        wait $server
        kill -9 $guard
    fi
    sleep 0.2
    rm -rf "$1"
"#;

impl Process {
    /// Runs two shell commands, and waits until the second accepts the superuser on `$PORT`.
    pub fn start(prepare: &str, serve: &str, files: &[(String, &str)]) -> Self {
        Server::Postgres.assert_selected();
        let _starting = STARTING.lock();
        let home = files_folder().join(unique("doudou-postgres-"));
        std::fs::create_dir_all(home.join("files")).unwrap();
        let port = free_port();
        for (name, content) in files {
            std::fs::write(home.join(name), content.replace("$PORT", &port.to_string())).unwrap();
        }
        let mut command = Command::new("sh");
        // The servers refuse to run as root.
        let is_root = home.metadata().unwrap().uid() == 0;
        // Only root may reach a pooler in its home, so that one changes the user itself.
        let serve = &serve.replace("$AS_USER", if is_root { "-u postgres" } else { "" });
        if is_root && !serve.contains("-u postgres") {
            let [user, group] = ["-u", "-g"].map(|flag| {
                let id = Command::new("id").args([flag, "postgres"]).output().unwrap().stdout;
                String::from_utf8_lossy(&id).trim().parse().expect(MISSING)
            });
            for folder in [&home, &home.join("files")] {
                std::os::unix::fs::chown(folder, Some(user), Some(group)).unwrap();
            }
            command.uid(user).gid(group);
        }
        std::fs::set_permissions(&home, std::fs::Permissions::from_mode(0o755)).unwrap();
        // PostgreSQL stops its sessions and frees its shared memory on SIGQUIT.
        let signal = match serve.split(' ').next() {
            Some("postgres") => "QUIT",
            // These have children to stop.
            Some("pgpool") => "INT",
            _ if serve.contains("patroni") => "TERM",
            _ => "KILL",
        };
        let mut guard = command
            .args(["-c", GUARD, "guard"])
            .arg(&home)
            .args([prepare, serve])
            .envs([("PATH", &*path()), ("PORT", &port.to_string()), ("SIGNAL", signal)])
            .current_dir(&home)
            .stdin(Stdio::piped())
            .spawn()
            .unwrap();
        let url = format!("postgres://doudou:secret@127.0.0.1:{port}/postgres");
        let started = Instant::now();
        let mut log = String::new();
        while let Err(error) = on_a_thread(execute(&url, "")) {
            log = std::fs::read_to_string(home.join("log")).unwrap_or(log);
            let gone = guard.try_wait().unwrap().is_some();
            let late = started.elapsed() > Duration::from_secs(300);
            assert!(!gone && !late, "{MISSING}: {error}\n{log}");
            std::thread::sleep(Duration::from_millis(50));
        }
        Self { home, port, guard: Mutex::new(guard) }
    }

    /// Stops the process at once, as a crash would, and waits for its end.
    pub fn stop(&self) {
        self.guard.lock().unwrap().wait().unwrap();
    }
}

const MISSING: &str = "no server (on Debian: apt-get install postgresql pgbouncer)";

/// Returns the search path with Debian's folders, which are outside an ordinary user's.
fn path() -> String {
    let versions = Path::new("/usr/lib/postgresql").read_dir().into_iter().flatten().flatten();
    let folders = versions.map(|version| version.path().join("bin"));
    let newest = folders.filter(|folder| folder.join("initdb").exists()).max();
    let newest = std::env::var_os("DOUDOU_POSTGRES").map(PathBuf::from).or(newest);
    let newest = newest.map_or_default(|folder| format!("{}:", folder.display()));
    format!("{newest}{}:/usr/sbin", std::env::var("PATH").unwrap())
}

fn unique(prefix: &str) -> String {
    static NUMBER: AtomicUsize = AtomicUsize::new(0);
    format!("{prefix}{}_{}", std::process::id(), NUMBER.fetch_add(1, Ordering::Relaxed))
}

impl TestServer {
    fn at(url: String) -> Self {
        let connection = on_a_thread(connect(&format!("{url}postgres")));
        let connection = connection.unwrap_or_else(|error| panic!("{url}: {error}"));
        let version = connection.server_version_num().unwrap() / 10_000;
        Self { url, name: format!("postgres-{version}"), version, process: None }
    }

    /// Returns `host:port`.
    pub fn address(&self) -> &str {
        self.url.rsplit_once('@').unwrap().1.trim_end_matches('/')
    }

    /// Runs statements as the superuser, in the database `postgres`.
    pub async fn run(&self, sql: &str) -> Result<(), sqlx::Error> {
        execute(&format!("{}postgres", self.url), sql).await
    }

    /// Creates an empty database.
    pub async fn database(&'static self, name: &str) -> Database {
        self.database_with(name, "").await
    }

    /// Creates a database; `options` as `CREATE DATABASE` takes them.
    pub async fn database_with(&'static self, name: &str, options: &str) -> Database {
        let name = format!("{}_{}", unique("t"), name.chars().take(40).collect::<String>());
        self.run(&format!("CREATE DATABASE \"{name}\" {options}")).await.unwrap();
        Database { url: format!("{}{name}", self.url), name, server: self }
    }

    /// Starts a hot standby of this private server.
    pub fn standby(&self) -> Self {
        start(&format!("pg_basebackup -D data -R -c fast --no-sync -d {}", self.url), "", &[])
    }

    /// Starts a `PgBouncer` in transaction mode in front of this private server, with further lines
    /// for its settings. It admits the superuser and every other role with a password.
    pub fn pooler(&self, settings: &str) -> Process {
        if std::env::var_os("DOUDOU_CURRENT_POOLER").is_some() {
            return self.current_pooler(settings).expect("`tests/run` unpacks a current PgBouncer");
        }
        self.start_pooler("pgbouncer ini", settings)
    }

    /// Like [`Self::pooler`], with a version that keeps prepared statements, if that is unpacked.
    pub fn current_pooler(&self, settings: &str) -> Option<Process> {
        let cache = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
        let cache = cache.or_else(|| Some(std::env::home_dir()?.join(".cache")))?;
        let program = cache.join("doudou/pgbouncer/bin/pgbouncer");
        let command = format!("'{}' $AS_USER ini", program.display());
        program.exists().then(|| self.start_pooler(&command, settings))
    }

    fn start_pooler(&self, command: &str, settings: &str) -> Process {
        let port = self.process.as_ref().unwrap().port;
        // With SCRAM, the pooler would ask the superuser for 4,096 rounds. `md5` still uses SCRAM
        // for the other roles, with the rounds of their stored passwords.
        let settings = format!(
            "[databases]\n* = host=127.0.0.1 port={port} auth_user=doudou\n[pgbouncer]\n\
             listen_addr = 127.0.0.1\nlisten_port = $PORT\nunix_socket_dir =\n\
             pool_mode = transaction\nauth_type = md5\nauth_file = users\n{settings}\n"
        );
        let files =
            [("ini".to_owned(), &*settings), ("users".to_owned(), "\"doudou\" \"secret\"\n")];
        Process::start("true", command, &files)
    }
}

/// A database that is deleted on drop.
#[derive(Debug)]
pub struct Database {
    /// Its name.
    pub name: String,
    /// The URL, for the superuser.
    pub url: String,
    /// The server that hosts it.
    pub server: &'static TestServer,
}

impl Drop for Database {
    fn drop(&mut self) {
        let server = self.server;
        let name = self.name.clone();
        let remove = move || {
            // A panic here would hide the cause of a test failure.
            let _ = on_a_thread(async {
                server.run(&format!("DROP DATABASE \"{name}\" WITH (FORCE)")).await?;
                server.run(&format!("DROP ROLE IF EXISTS \"{name}\"")).await
            });
        };
        // `DROP DATABASE` waits for all logins to the server, which may need this thread. Only
        // another server would keep a database that the end of the process interrupts.
        let removal = std::thread::spawn(remove);
        if server.process.is_none() {
            let _ = removal.join();
        }
    }
}

impl Database {
    /// Returns the URL that leads to it through a pooler.
    pub fn url_behind(&self, pooler: &Process) -> String {
        self.url.replace(self.server.address(), &format!("127.0.0.1:{}", pooler.port))
    }

    /// Connects as the superuser, with times in UTC.
    pub async fn connect(&self) -> PgConnection {
        connect(&self.url).await.unwrap()
    }

    /// Creates an ordinary role with the database's name and the password `p@ss w/rd`, and returns
    /// its URL. `grants` has `{}` where that name belongs.
    pub async fn account(&self, grants: &str) -> String {
        // One round of SCRAM, as for the superuser.
        let password = "SCRAM-SHA-256$1:ZG91ZG91$EiDsVoRUkWoDnbrT2q5z0LMPwYQWZ7pnTeyLZFtaCeU=:\
                        65AySF5FCxFTBOAzNuul3TW7z+HeM0tkgon0/N4KXAM=";
        let sql = format!("CREATE ROLE {{}} LOGIN PASSWORD '{password}'; {grants}");
        self.run(&sql.replace("{}", &format!("\"{}\"", self.name))).await.unwrap();
        format!("postgres://{0}:p%40ss%20w%2Frd@{1}/{0}", self.name, self.server.address())
    }

    /// Runs zero or more statements in one transaction and returns the first error.
    pub async fn run(&self, sql: &str) -> Result<(), sqlx::Error> {
        execute(&self.url, sql).await
    }

    /// Returns the first column of a query as text, with NULL as `"NULL"`.
    pub async fn column(&self, sql: &str) -> Vec<String> {
        let rows = self.connect().await.fetch_all(AssertSqlSafe(sql)).await;
        let rows = rows.unwrap_or_else(|error| panic!("{sql}: {error}"));
        let values = rows.iter().map(|row| row.get_unchecked::<Option<String>, _>(0));
        values.map(|value| value.unwrap_or("NULL".to_owned())).collect()
    }
}

async fn connect(url: &str) -> Result<PgConnection, sqlx::Error> {
    PgConnection::connect_with(&url.parse::<PgConnectOptions>()?.extra_float_digits(None)).await
}

async fn execute(url: &str, sql: &str) -> Result<(), sqlx::Error> {
    let mut connection = connect(url).await?;
    connection.execute(AssertSqlSafe(sql)).await?;
    connection.close().await
}
