//! Compares a whole service with axum and a database driver; see `tests/benches/README.md`.

mod delay;
pub mod domain;
mod ours;
mod peers;
mod process;
mod rows;
pub mod svc;
pub mod tenants;

use std::env::var;

use doudou_test_support::mysql_server;
use doudou_test_support::postgres_server;
use doudou_test_support::table::{grouped, median, table};
use process::{Process, Sample};

doudou_rt::include_service!(pub mod api, "svc");
doudou_rt::include_tables!(pub mod dao, "domain");

type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

const DATABASES: [&str; 7] =
    ["sqlite", "mysql", "mysql-distant", "mariadb", "postgres", "distant", "pgbouncer"];
/// The reads come first, so that they always find the same rows.
const LOADS: [&str; 6] = ["get", "page", "articles", "mixed", "writes", "patches"];
const SECONDS: u32 = 3;
const MYSQL_GRANTS: &str = "GRANT SELECT, INSERT, UPDATE, DELETE ON * TO {}";
const POSTGRES_GRANTS: &str =
    "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO {}";

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match arguments[..] {
        ["tenants"] => tenants::compare(),
        ["--serve", "tenants"] => tenants::serve(),
        _ => rates(&arguments),
    }
}

#[tokio::main]
async fn rates(arguments: &[&str]) -> Result<()> {
    match arguments[..] {
        // The program starts itself with these two.
        ["--serve", "doudou"] => ours::serve().await.map_err(|error| format!("{error:?}").into()),
        ["--serve", peer] => {
            peers::serve(peer, &var("DATABASE_URL")?, var("GDD_PORT")?.parse()?).await
        }
        _ if arguments
            .iter()
            .all(|argument| DATABASES.contains(argument) || LOADS.contains(argument)) =>
        {
            run(&chosen(&DATABASES, arguments), &chosen(&LOADS, arguments)).await
        }
        _ => Err(format!(
            "expected `tenants`, or any of: {}",
            [&DATABASES[..], &LOADS].concat().join(", ")
        )
        .into()),
    }
}

/// Returns the names that are among the arguments, or all if none is.
fn chosen(names: &[&'static str], arguments: &[&str]) -> Vec<&'static str> {
    let named: Vec<_> = names.iter().copied().filter(|name| arguments.contains(name)).collect();
    if named.is_empty() { names.to_vec() } else { named }
}

/// Each database flushes every commit to the disk.
async fn run(databases: &[&str], loads: &[&str]) -> Result<()> {
    if databases.contains(&"sqlite") {
        let folder = tempfile::tempdir()?;
        let url = format!("sqlite://{}/bench.db?mode=rwc", folder.path().display());
        rows::fill(&url).await?;
        compare("SQLite", &url, &["doudou", "sqlx"], loads)?;
    }
    let options = ["--innodb-flush-log-at-trx-commit=1", "--innodb-flush-method=O_DIRECT"];
    for way in databases.iter().filter(|name| name.starts_with("mysql")) {
        let options = [&options[..], &["--sync-binlog=1"]].concat();
        let server = mysql_server::private_mysql(way, &options);
        let schema = Box::leak(Box::new(server)).database("bench").await;
        rows::fill(&schema.url).await?;
        let account = schema.account(MYSQL_GRANTS).await;
        let mut name = schema.server.name.clone();
        // MySQL offers TLS by itself, which only some of the drivers would use.
        let mut url = format!("{}?ssl-mode=disabled", account.url);
        if *way == "mysql-distant" {
            let address = schema.url.split(['@', '/']).nth(3).ok_or("the URL has no address")?;
            url = url.replace(address, &delay::before(address)?);
            name += ", distant";
        }
        compare(&name, &url, &["doudou", "sqlx", "mysql_async"], loads)?;
    }
    if databases.contains(&"mariadb") {
        let server = Box::leak(Box::new(mysql_server::private("", &options, &[])));
        let schema = server.database("bench").await;
        rows::fill(&schema.url).await?;
        let account = schema.account(MYSQL_GRANTS).await;
        compare(&schema.server.name, &account.url, &["doudou", "sqlx"], loads)?;
    }
    for way in databases.iter().filter(|name| ["postgres", "distant", "pgbouncer"].contains(name)) {
        let settings = "fsync = on\nsynchronous_commit = on\nfull_page_writes = on";
        let server = Box::leak(Box::new(postgres_server::private(settings, &[])));
        let database = server.database("bench").await;
        rows::fill(&database.url).await?;
        let url = database.account(POSTGRES_GRANTS).await;
        let server = database.server;
        let name = format!("{}, {way}", server.name);
        match *way {
            "distant" => {
                let url = url.replace(server.address(), &delay::before(server.address())?);
                compare(&name, &url, &["doudou", "pipelined"], loads)?;
            }
            "pgbouncer" => {
                let pooler = server.current_pooler("").ok_or("`tests/run` unpacks PgBouncer")?;
                let url = url.replace(server.address(), &format!("127.0.0.1:{}", pooler.port));
                compare(&name, &url, &["doudou", "tokio-postgres"], loads)?;
            }
            _ => compare(&server.name, &url, &["doudou", "sqlx", "pipelined"], loads)?,
        }
    }
    Ok(())
}

/// Prints a table that compares the first service with each of the others.
fn compare(database: &str, url: &str, names: &[&str], loads: &[&str]) -> Result<()> {
    let services =
        names.iter().map(|name| Process::start(name, url)).collect::<Result<Vec<_>>>()?;
    for target in ["/books/7", "/books?after=7", "/articles?offset=20"] {
        for (name, peer) in names.iter().zip(&services).skip(1) {
            assert_eq!(peer.get(target)?, services[0].get(target)?, "{name} differs in {target}");
        }
    }
    let rounds = var("DOUDOU_ROUNDS").map_or(Ok(9), |rounds| rounds.parse())?;
    let mut rows = Vec::new();
    for load in loads.iter().filter(|load| **load != "patches" || names.contains(&"mysql_async")) {
        let mut samples: Vec<_> = names.iter().map(|_| Vec::new()).collect();
        // This opens the connections and prepares the statements.
        services.iter().try_for_each(|service| service.measure(load, 1).map(drop))?;
        // Each round starts with another service.
        for at in (0..rounds * names.len()).map(|turn| (turn + turn / names.len()) % names.len()) {
            samples[at].push(services[at].measure(load, SECONDS)?);
        }
        for (name, own) in names.iter().zip(&samples) {
            let middle = |figure: fn(&Sample) -> f64| median(own.iter().map(figure).collect());
            let ratios =
                samples[0].iter().zip(own).map(|(ours, own)| ours.per_second / own.per_second);
            rows.push(vec![
                format!("{load}, {name}"),
                grouped(middle(|sample| sample.per_second)),
                format!("{:.2}", median(ratios.collect())),
                format!("{:.1}", middle(|sample| sample.p99_millis)),
                grouped(middle(|sample| sample.cpu_micros)),
                grouped(own.iter().map(|sample| sample.failures).sum()),
            ]);
        }
    }
    println!(
        "{}",
        table(&[database, "1/s", "doudou's ratio", "p99, ms", "CPU, µs", "failures"], &rows)
    );
    Ok(())
}
