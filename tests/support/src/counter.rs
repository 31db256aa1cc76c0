//! Counts the logins and the round trips to a server, and compares the latter with the manual.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::selection::Server;
use crate::{mysql_server, postgres_server};

const MANUAL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/performance.md");

/// A proxy that counts how often a client begins to send.
pub struct Counter {
    /// The URL of the server, with the address of the proxy.
    pub url: String,
    /// Whether the pool under test is to use a pipeline.
    pipeline: bool,
    trips: Arc<AtomicU64>,
    logins: Arc<AtomicU64>,
    /// New connections wait while it is locked, and are closed if it is `true`.
    pub entrance: Arc<tokio::sync::Mutex<bool>>,
}

async fn forward(mut client: TcpStream, target: String, trips: Arc<AtomicU64>) -> Option<()> {
    let mut server = TcpStream::connect(target).await.ok()?;
    client.set_nodelay(true).and(server.set_nodelay(true)).ok()?;
    let [mut request, mut answer] = [(); 2].map(|()| vec![0; 1 << 16]);
    let mut is_answered = true;
    loop {
        tokio::select! {
            biased;
            count = client.read(&mut request) => {
                let count = count.ok().filter(|count| *count > 0)?;
                trips.fetch_add(std::mem::take(&mut is_answered).into(), Ordering::Relaxed);
                server.write_all(&request[..count]).await.ok()?;
            }
            count = server.read(&mut answer) => {
                is_answered = true;
                client.write_all(&answer[..count.ok().filter(|count| *count > 0)?]).await.ok()?;
            }
        }
    }
}

impl Counter {
    pub async fn new(url: &str) -> Self {
        let target = url.rsplit('@').next().unwrap().split('/').next().unwrap().to_owned();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = url.replace(&target, &listener.local_addr().unwrap().to_string());
        let counter = Self {
            url,
            pipeline: true,
            trips: Arc::default(),
            logins: Arc::default(),
            entrance: Arc::default(),
        };
        let logins = Arc::clone(&counter.logins);
        let entrance = Arc::clone(&counter.entrance);
        let trips = Arc::clone(&counter.trips);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                logins.fetch_add(1, Ordering::Relaxed);
                if *entrance.lock().await {
                    continue;
                }
                tokio::spawn(forward(client, target.clone(), Arc::clone(&trips)));
            }
        });
        counter
    }

    /// Opens a pool of one connection.
    pub async fn connect(&self) -> doudou_db::Db {
        let mut options = doudou_db::Options::new(&self.url).unwrap();
        options.pool_size = 1;
        options.pipeline = self.pipeline;
        doudou_db::Db::connect_with(options).await.unwrap()
    }

    pub fn logins(&self) -> u64 {
        self.logins.load(Ordering::Relaxed)
    }

    pub async fn during(&self, work: impl Future) -> u64 {
        let before = self.trips.load(Ordering::Relaxed);
        Box::pin(work).await;
        self.trips.load(Ordering::Relaxed) - before
    }

    /// Returns the lowest count of six runs, so that preparing and the pool's tests don't count.
    pub async fn lowest<T, E: std::fmt::Debug>(
        &self,
        work: impl AsyncFn(i64) -> Result<T, E>,
    ) -> u64 {
        let mut lowest = u64::MAX;
        for run in 1..=6 {
            lowest = lowest.min(self.during(async { work(run).await.unwrap() }).await);
        }
        lowest
    }
}

/// Runs `count` with an empty database on each selected server, and with its direct URL. It returns
/// rows of the manual's table.
pub async fn assert_as_documented(count: impl AsyncFn(&Counter, &str) -> Vec<(&'static str, u64)>) {
    let manual = std::fs::read_to_string(MANUAL).unwrap();
    let mut differences = Vec::new();
    let mut compare = async |column: usize, url: &str, direct: &str| {
        let counter = Counter { pipeline: column < 2, ..Counter::new(url).await };
        for (operation, trips) in count(&counter, direct).await {
            let row = manual.lines().find(|line| line.starts_with(&format!("| {operation} |")));
            let cell = row.and_then(|row| row.split('|').nth(2 + column)?.trim().parse().ok());
            if cell != Some(trips) {
                differences.push(format!("{operation}, column {column}: {trips}, not {cell:?}"));
            }
        }
    };
    if Server::Postgres.is_selected() {
        let postgres = &postgres_server::servers()[0];
        let old = postgres.pooler("");
        let current = postgres.current_pooler("");
        let ways = [(0, None), (1, Some(&old)), (2, None), (3, Some(&old))];
        for (column, pooler) in
            ways.into_iter().chain(current.iter().map(|pooler| (1, Some(pooler))))
        {
            let database = postgres.database("trips").await;
            let url = pooler.map_or(database.url.clone(), |pooler| database.url_behind(pooler));
            compare(column, &url, &database.url).await;
        }
    }
    for server in mysql_servers() {
        let column = if server.mariadb { 4 } else { 5 };
        let database = server.database("trips").await;
        compare(column, &database.url, &database.url).await;
    }
    assert!(differences.is_empty(), "{differences:#?}");
}

/// Returns a MySQL server that only the tests of round trips use.
pub fn mysql() -> &'static mysql_server::TestServer {
    static MYSQL: OnceLock<mysql_server::TestServer> = OnceLock::new();
    MYSQL.get_or_init(|| mysql_server::private_mysql("-trips", &[]))
}

/// Returns the shared MariaDB and then [`mysql`], each if it is selected.
pub fn mysql_servers() -> impl Iterator<Item = &'static mysql_server::TestServer> {
    let mariadb = Server::MariaDb.is_selected().then(mysql_server::mariadb);
    mariadb.into_iter().chain(Server::MySql.is_selected().then(mysql))
}
