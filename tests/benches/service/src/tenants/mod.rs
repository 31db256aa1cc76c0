//! Counts the instructions of a request with a tenant's handle, and with a handwritten filter.

pub mod svc;

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use doudou_rt::client::reqwest;
use doudou_rt::db::{Db, Options, SyncMode};
use doudou_rt::{Config, Server};
use doudou_test_support::postgres_server;
use doudou_test_support::table::{grouped, table};

use crate::{Result, dao};

doudou_rt::include_service!(pub mod api, "tenants/svc");

const REQUESTS: [u32; 2] = [100, 1100];

/// Serves until the standard input is closed. With one thread, no work depends on a race.
#[tokio::main(flavor = "current_thread")]
pub async fn serve() -> Result<()> {
    let config = Config { host: "127.0.0.1".to_owned(), port: 0, ..Config::from_env()? };
    let service = api::DeskServer::new(svc::App(Db::from_env().await?));
    let bound = Server::new(service).config(config).bind().await?;
    println!("{}", bound.local_addr());
    std::thread::spawn(|| {
        let _ = std::io::stdin().read_line(&mut String::new());
        std::process::exit(0);
    });
    Ok(bound.serve(std::future::pending()).await?)
}

/// Returns the instructions of a whole process that answers a number of requests.
async fn total(url: &str, target: &str, requests: u32) -> Result<f64> {
    let file = tempfile::NamedTempFile::new()?;
    let mut process = Command::new("valgrind")
        .args(["--quiet", "--tool=callgrind"])
        .arg(format!("--callgrind-out-file={}", file.path().display()))
        .arg(std::env::current_exe()?)
        .args(["--serve", "tenants"])
        // Large caches make the cost of malloc independent of the heap's layout.
        .envs([("DATABASE_URL", url), ("GLIBC_TUNABLES", "glibc.malloc.tcache_count=100")])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| format!("cannot run valgrind: {error}"))?;
    let mut address = String::new();
    BufReader::new(process.stdout.as_mut().ok_or("no output")?).read_line(&mut address)?;
    let client = reqwest::Client::new();
    for _ in 0..requests {
        let response = client.get(format!("http://{}{target}", address.trim())).send().await?;
        response.error_for_status()?.bytes().await?;
    }
    process.wait()?;
    let profile = std::fs::read_to_string(file.path())?;
    let total = profile.lines().find_map(|line| line.strip_prefix("summary: "));
    Ok(total.ok_or("no total")?.parse()?)
}

/// With one thread, the client always reuses its connection.
#[tokio::main(flavor = "current_thread")]
pub async fn compare() -> Result<()> {
    let server = Box::leak(Box::new(postgres_server::private("", &[])));
    let database = server.database("tenants").await;
    let mut options = Options::new(&database.url)?;
    options.sync = SyncMode::Apply;
    Db::connect_with(options).await?.sync(dao::TABLES).await?;
    for table in ["ticket", "plain"] {
        let rows = "SELECT 7, 'The printer is on fire' FROM generate_series(1, 20)";
        database.run(&format!("INSERT INTO {table} (org, subject) {rows}")).await?;
    }
    let mut rows = Vec::new();
    for operation in ["one", "list", "update", "insert"] {
        let mut counts = Vec::new();
        for by_hand in [1, 0] {
            let target = format!("/{operation}?org=7&byHand={by_hand}");
            let few = total(&database.url, &target, REQUESTS[0]).await?;
            let many = total(&database.url, &target, REQUESTS[1]).await?;
            counts.push((many - few) / f64::from(REQUESTS[1] - REQUESTS[0]));
        }
        let ratio = format!("{:.3}", counts[1] / counts[0]);
        rows.push(vec![operation.to_owned(), grouped(counts[0]), grouped(counts[1]), ratio]);
    }
    let head = ["instructions per request", "handwritten filter", "`db.tenant`", "ratio"];
    println!("{}", table(&head, &rows));
    Ok(())
}
