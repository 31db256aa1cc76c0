//! The keepalives that the client sends, as the kernel reports them.
#![cfg(target_os = "linux")]

use doudou_connect::postgres;
use doudou_db::{Backend, Db};
use doudou_test_support::orm::options;
use doudou_test_support::{mysql_server, needs, postgres_server};
use sqlx::{Executor as _, Row as _};

const POSTGRES_PORTS: &str = "SELECT inet_client_port() || ' ' || inet_server_port()";
const MYSQL_PORTS: &str = "SELECT concat(substring_index(host, ':', -1), ' ', @@port) \
                           FROM information_schema.processlist WHERE id = CONNECTION_ID()";

/// Returns the seconds until the client's next probe. `ports` has its own port and the server's.
fn next_probe(ports: &str) -> Option<u32> {
    let ends: Vec<_> =
        ports.split(' ').map(|port| format!(":{:04X}", port.parse::<u16>().unwrap())).collect();
    // The table can skip a line while other sockets close.
    let timer = (0..100).find_map(|_| {
        let table = std::fs::read_to_string("/proc/net/tcp").unwrap();
        let mut sockets = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let socket = sockets
            .find(|fields| fields[1].ends_with(&ends[0]) && fields[2].ends_with(&ends[1]))?;
        Some(socket[5].to_owned())
    });
    Some(u32::from_str_radix(timer.unwrap().strip_prefix("02:")?, 16).unwrap() / 100)
}

/// Names the same private server by an address that doesn't count as local.
fn remote(url: &str) -> String {
    url.replace("127.0.0.1", "0.0.0.0")
}

async fn next_probe_of_pool(url: &str, setting: &str, pipeline: &str) -> Option<u32> {
    let options =
        options(&[("DATABASE_URL", url), ("DB_KEEPALIVES", setting), ("DB_PIPELINE", pipeline)])
            .unwrap();
    let db = Db::connect_with(options).await.unwrap();
    let long = "x".repeat(1 << 20);
    assert!(db.query::<String>("SELECT ?", (&long,)).await.unwrap() == [long]);
    let sql = if db.backend() == Backend::Postgres { POSTGRES_PORTS } else { MYSQL_PORTS };
    next_probe(&db.query::<String>(sql, ()).await.unwrap()[0])
}

#[tokio::test]
async fn a_pool_sends_them_if_asked_or_pipelined() {
    needs!(MariaDb, Postgres);
    let mysql = mysql_server::mariadb().database("keepalives").await;
    let postgres = postgres_server::servers()[0].database("keepalives").await;
    for url in [remote(&mysql.url), remote(&postgres.url)] {
        assert!(next_probe_of_pool(&url, "true", "false").await.unwrap() <= 60);
        assert_eq!(next_probe_of_pool(&url, "false", "false").await, None);
    }
    assert!(next_probe_of_pool(&remote(&postgres.url), "false", "true").await.unwrap() <= 60);
}

#[tokio::test]
async fn a_sync_sends_them_to_mysql() {
    needs!(MariaDb);
    let database = mysql_server::mariadb().database("keepalives").await;
    let target = remote(&database.url).parse().unwrap();
    let connection = doudou_schema::mysql::database::Connection::open(&target).await.unwrap();
    let (mut connection, _) = connection.into_driver();
    let row = connection.fetch_one(MYSQL_PORTS).await.unwrap();
    assert!(next_probe(row.get_unchecked(0)).is_some());
}

#[tokio::test]
async fn a_sync_sends_them_to_postgres_as_its_url_says() {
    needs!(Postgres);
    let url = remote(&postgres_server::encrypted().url);
    let open = async |query: &str| {
        postgres::open(&format!("{url}postgres?{query}").parse().unwrap()).await
    };
    let ca = concat!(
        "sslrootcert=",
        env!("CARGO_MANIFEST_DIR"),
        "/../../tests/fixtures/tls/authority.pem"
    );
    for tls in ["sslmode=require", ca] {
        for (parameter, hours) in
            [("", Some(0)), ("keepalives_idle=5000", Some(1)), ("keepalives=0", None)]
        {
            let mut opened = open(&format!("{tls}&{parameter}")).await.unwrap();
            let row = opened.connection.fetch_one(POSTGRES_PORTS).await.unwrap();
            assert_eq!(
                next_probe(row.get(0)).map(|seconds| seconds / 3600),
                hours,
                "{tls}&{parameter}"
            );
        }
    }
    assert!(open("sslmode=verify-full").await.unwrap_err().to_string().contains("certificate"));
}
