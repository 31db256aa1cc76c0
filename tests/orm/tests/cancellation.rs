//! A cancellation reaches its own statement and no other, whatever lies before the server.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_db::{Db, Error, Options};
use doudou_schema::mysql::database::{Connection, Progress, apply, inspect};
use doudou_test_support::selection::Server;
use doudou_test_support::{counter, mysql_server, postgres_server};
use futures_util::future::join_all;
use sqlx::{Executor as _, Row as _};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::proxy::address;

/// More than the second after which MySQL Router offers an idle session to other clients.
const SHARING_DELAY: Duration = Duration::from_secs(2);

/// A proxy's handling of MySQL's `KILL`.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Kills {
    Pass,
    /// It takes every id for one of its own, and reports a success.
    MaxScale,
    /// The same for ids of 31 bits. It also names itself in `version_comment`.
    ProxySql,
    /// The same without a name, so that it can't be detected.
    Unknown,
}

/// A proxy that keeps its connection to the server when its client leaves.
struct Proxy {
    kills: Kills,
    /// The servers of the next connections, from last to first. The first stays.
    targets: Mutex<Vec<String>>,
    /// The possible session ids that it has taken for its own.
    killed: Mutex<Vec<i32>>,
}

impl Proxy {
    /// Returns a proxy, and a pool of one connection behind it.
    async fn start(url: &str, kills: Kills) -> (Arc<Self>, Db) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let own = url.replace(address(url), &listener.local_addr().unwrap().to_string());
        let targets = Mutex::new(vec![address(url).to_owned()]);
        let proxy = Arc::new(Self { kills, targets, killed: Mutex::default() });
        let shared = Arc::clone(&proxy);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let mut targets = shared.targets.lock().unwrap();
                let target =
                    if targets.len() > 1 { targets.pop() } else { targets.first().cloned() };
                tokio::spawn(Arc::clone(&shared).relay(client, target.unwrap()));
            }
        });
        let mut options = Options::new(&own).unwrap();
        options.pool_size = 1;
        options.wait = Duration::from_mins(3);
        (proxy, Db::connect_with(options).await.unwrap())
    }

    async fn relay(self: Arc<Self>, mut client: TcpStream, target: String) -> Option<()> {
        let mut server = TcpStream::connect(target).await.ok()?;
        client.set_nodelay(true).and(server.set_nodelay(true)).ok()?;
        let [mut request, mut answer] = [(); 2].map(|()| vec![0; 1 << 16]);
        loop {
            tokio::select! {
                Ok(count @ 1..) = client.read(&mut request) => {
                    if self.intercepts(&mut request[..count]) {
                        client.write_all(&[7, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0]).await.ok()?;
                    } else {
                        server.write_all(&request[..count]).await.ok()?;
                    }
                }
                count = server.read(&mut answer) => {
                    client.write_all(&answer[..count.ok().filter(|count| *count > 0)?]).await.ok()?;
                }
            }
        }
    }

    fn intercepts(&self, packet: &mut [u8]) -> bool {
        let sql = packet.get_mut(5..).unwrap_or_default();
        if self.kills == Kills::ProxySql && sql == b"select @@version_comment limit 1" {
            sql.copy_from_slice(format!("{:32}", "select '(ProxySQL)'").as_bytes());
        }
        if self.kills == Kills::Pass || !sql.starts_with(b"KILL ") {
            return false;
        }
        let id = str::from_utf8(sql).unwrap().rsplit(' ').next().unwrap().parse::<i32>().ok();
        self.killed.lock().unwrap().extend(id);
        id.is_some() || self.kills == Kills::MaxScale
    }
}

/// Starts an endless statement, and drops it once `direct` shows it. Returns whether it is still
/// running when the pool has its connection back.
pub(crate) async fn survives_its_drop(
    db: &Db,
    direct: &str,
    mark: &str,
    before_drop: impl Fn(),
) -> bool {
    let (sql, sessions) = if direct.starts_with("mysql") {
        (format!("SELECT sleep(999) AS {mark}"), "information_schema.processlist WHERE info")
    } else {
        (
            format!("SELECT pg_sleep(999) AS {mark}"),
            "pg_stat_activity WHERE wait_event = 'PgSleep' AND query",
        )
    };
    let state = if direct.starts_with("mysql") { "AND state = 'User sleep'" } else { "" };
    let count = format!("SELECT count(*) FROM {sessions} = ? {state}");
    // This handle sends arguments also to a server that has no prepared statement left.
    let direct = Db::connect(direct).await.unwrap().internal();
    let is_running = async || direct.query::<i64>(&count, (&*sql,)).await.unwrap() != [0];
    tokio::select! {
        end = db.execute(&sql, ()) => panic!("{end:?}"),
        () = async {
            while !is_running().await {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            before_drop();
        } => {}
    }
    db.ping().await.unwrap();
    is_running().await
}

#[tokio::test]
async fn a_sql_proxy_gets_no_id_to_kill_and_blocks_no_connection() {
    let modes = [Kills::Pass, Kills::MaxScale, Kills::ProxySql, Kills::Unknown];
    let cases = mysql_server::servers().flat_map(|server| modes.map(|kills| (server, kills)));
    join_all(cases.map(async |(server, kills)| {
        let database = server.database("proxied").await;
        let (proxy, db) = Proxy::start(&format!("{}?ssl-mode=disabled", database.url), kills).await;
        let survives = survives_its_drop(&db, &database.url, &format!("by_{kills:?}"), || {}).await;
        assert_eq!(survives, kills != Kills::Pass, "{kills:?}");
        assert_eq!(proxy.killed.lock().unwrap().is_empty(), kills != Kills::Unknown, "{kills:?}");
        // Its removal blocks this thread, and so must wait for the other cancellations.
        database
    }))
    .await;
}

/// This can fail only behind MySQL Router, which `tests/run --soak router` starts.
#[tokio::test]
async fn a_session_that_a_router_could_share_is_not_mistaken() {
    for server in mysql_server::servers() {
        let database = server.database("shared").await;
        let connect = async || {
            let mut options = Options::new(&database.url).unwrap();
            options.pool_size = 1;
            let db = Db::connect_with(options).await.unwrap();
            // This logs in without a prepared statement, after which the router shares no session.
            db.transaction(async |_| Ok::<_, Error>(())).await.unwrap();
            db
        };
        let cancelling = connect().await;
        tokio::time::sleep(SHARING_DELAY).await;
        let bystander = connect().await;

        tokio::select! {
            end = bystander.execute("SELECT sleep(999) AS bystander", ()) => panic!("{end:?}"),
            survives = survives_its_drop(&cancelling, &database.url, "shared", || {}) => {
                assert!(!survives);
            }
        }
        // The database is removed only after this pool has stopped its statement.
        bystander.ping().await.unwrap();
    }
}

/// Like the test above, for a migration whose connection has been idle.
#[tokio::test]
async fn an_aborted_migration_cancels_only_its_own_statement() {
    struct Aborted;
    impl Progress for Aborted {
        fn abort_flag(&self) -> Option<Arc<AtomicBool>> {
            Some(Arc::new(true.into()))
        }
    }

    for server in mysql_server::servers() {
        let database = server.database("aborted").await;
        database.run("CREATE TABLE note (id int PRIMARY KEY, rating int)").await.unwrap();
        let target = database.url.parse().unwrap();
        let mut migration = Connection::open(&target).await.unwrap();
        let desired = inspect(&mut migration).await.unwrap().schema;
        database.run("ALTER TABLE note DROP rating").await.unwrap();
        tokio::time::sleep(SHARING_DELAY).await;

        // Its transaction makes the migration wait for the table.
        let (mut bystander, _) = Connection::open(&target).await.unwrap().into_driver();
        bystander.execute("START TRANSACTION").await.unwrap();
        let read = "SELECT CONNECTION_ID(), count(*) FROM note";
        let session: u64 = bystander.fetch_one(read).await.unwrap().get(0);

        let (options, applying) = Default::default();
        let mut progress = Aborted;
        let report = tokio::select! {
            end = bystander.execute("SELECT sleep(999)") => panic!("{end:?}"),
            report = apply(&mut migration, &desired, &options, &applying, &mut progress) => report,
        };
        let failed = report.unwrap().failed.unwrap();
        assert!(failed.message.contains("interrupted"), "{}", failed.message);
        database.run(&format!("KILL {session}")).await.unwrap();
    }
}

#[tokio::test]
async fn a_statement_is_found_behind_a_load_balancer() {
    let other = Server::Postgres.is_selected().then(|| postgres_server::private("", &[]));
    let postgres = other.as_ref().map(|other| {
        [&postgres_server::servers()[0], other].map(|server| format!("{}postgres", server.url))
    });
    let mysql = Server::MySql.is_selected().then(|| {
        [mysql_server::mysql(), counter::mysql()].map(|server| format!("{}mysql", server.url))
    });
    for [own, other] in mysql.into_iter().chain(postgres) {
        let (proxy, db) = Proxy::start(&own, Kills::Pass).await;
        let mislead = || proxy.targets.lock().unwrap().extend(vec![address(&other).to_owned(); 2]);
        assert!(!survives_its_drop(&db, &own, "balanced", mislead).await, "{own}");
    }
}
