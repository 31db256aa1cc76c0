//! Compares a whole service with axum and a database driver; see `tests/benches/README.md`.

mod delay;
pub mod domain;
mod frameworks;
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

const DATABASES: [&str; 8] = [
    "sqlite",
    "mysql",
    "mysql-distant",
    "mariadb",
    "mariadb-distant",
    "postgres",
    "distant",
    "pgbouncer",
];
/// The reads come first, so that they always find the same rows.
const LOADS: [&str; 8] =
    ["get", "page", "list", "articles", "mixed", "writes", "orders", "patches"];
const SECONDS: u32 = 3;
/// The time for which each load runs on Spring before it counts, so that the JVM compiles its code.
const JVM_WARM_UP: u32 = 20;
/// The further time before the first load, for the code that all loads share.
const JVM_FIRST_WARM_UP: u32 = 60;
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
        ["frameworks", ref loads @ ..] if loads.iter().all(|load| LOADS.contains(load)) => {
            frameworks::build()?;
            run(&["mysql-frameworks"], &chosen(&LOADS, loads)).await
        }
        _ if arguments
            .iter()
            .all(|argument| DATABASES.contains(argument) || LOADS.contains(argument)) =>
        {
            run(&chosen(&DATABASES, arguments), &chosen(&LOADS, arguments)).await
        }
        _ => Err(format!(
            "expected `tenants`, `frameworks`, or any of: {}",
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
    for way in
        databases.iter().filter(|name| name.starts_with("mysql") || name.starts_with("mariadb"))
    {
        let server = if way.starts_with("mysql") {
            mysql_server::private_mysql(way, &[&options[..], &["--sync-binlog=1"]].concat())
        } else {
            mysql_server::private(way, &options, &[])
        };
        let schema = Box::leak(Box::new(server)).database("bench").await;
        rows::fill(&schema.url).await?;
        let account = schema.account(MYSQL_GRANTS).await;
        let mut name = schema.server.name.clone();
        // MySQL offers TLS by itself, which only some of the drivers would use.
        let mut url = format!("{}?ssl-mode=disabled", account.url);
        if way.ends_with("-distant") {
            let address = schema.url.split(['@', '/']).nth(3).ok_or("the URL has no address")?;
            url = url.replace(address, &delay::before(address)?);
            name += ", distant";
        }
        let sides: &[&str] = match *way {
            "mysql-frameworks" => &["doudou", "gin", "spring"],
            _ if schema.server.mariadb => &["doudou", "unbatched", "sqlx", "mysql_async"],
            _ => &["doudou", "sqlx", "mysql_async"],
        };
        compare(&name, &url, sides, loads)?;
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

/// Whether a peer has the endpoint of a load.
fn serves(peer: &str, load: &str, is_on_mysql: bool) -> bool {
    match load {
        _ if peer == "unbatched" => ["writes", "orders"].contains(&load),
        "orders" => peer == "mysql_async",
        "list" => ["mysql_async", "gin", "spring"].contains(&peer),
        "articles" => !["gin", "spring"].contains(&peer),
        "patches" => is_on_mysql,
        _ => true,
    }
}

/// Prints tables that compare the first service with each of the others.
fn compare(database: &str, url: &str, names: &[&str], loads: &[&str]) -> Result<()> {
    let start = |name| Ok((name, Process::start(name, url)?));
    let services = names.iter().copied().map(start).collect::<Result<Vec<_>>>()?;
    let is_on_mysql = names.contains(&"mysql_async") || names.contains(&"gin");
    if let Some((_, spring)) = services.iter().find(|(name, _)| *name == "spring") {
        spring.measure("get", JVM_FIRST_WARM_UP)?;
    }
    let mut rows = Vec::new();
    for load in loads {
        let peers = services[1..].iter().filter(|(name, _)| serves(name, load, is_on_mysql));
        let sides: Vec<_> = services[..1].iter().chain(peers).collect();
        if sides.len() > 1 {
            check_responses(load, &sides)?;
            rows.extend(measure(load, &sides)?);
        }
    }
    let columns = [database, "1/s", "doudou's ratio", "p99, ms", "CPU, µs", "failures"];
    println!("{}", table(&columns, &rows));

    let footprint = |(name, service): &(&str, Process)| {
        let startup = grouped(service.startup.as_secs_f64() * 1e3);
        Ok(vec![(*name).to_owned(), startup, grouped(service.memory()?)])
    };
    let rows = services.iter().map(footprint).collect::<Result<Vec<_>>>()?;
    println!("{}", table(&[database, "startup, ms", "memory at the end, MiB"], &rows));
    Ok(())
}

/// Fails unless all services answer a request of the load alike.
fn check_responses(load: &str, sides: &[&(&str, Process)]) -> Result<()> {
    let target = match load {
        "page" => "/books?after=7",
        "list" => "/purchases?after=7",
        "articles" => "/articles?offset=20",
        _ => "/books/7",
    };
    for (name, peer) in &sides[1..] {
        assert_eq!(peer.get(target)?, sides[0].1.get(target)?, "{name} differs in {target}");
    }
    Ok(())
}

/// Runs a load on the services in turn. Returns a row of figures for each.
fn measure(load: &str, sides: &[&(&str, Process)]) -> Result<Vec<Vec<String>>> {
    // This opens the connections and prepares the statements.
    for (name, service) in sides {
        service.measure(load, if *name == "spring" { JVM_WARM_UP } else { 1 })?;
    }
    let rounds = var("DOUDOU_ROUNDS").map_or(Ok(9), |rounds| rounds.parse())?;
    let mut samples: Vec<_> = sides.iter().map(|_| Vec::new()).collect();
    // Each round starts with another service.
    for at in (0..rounds * sides.len()).map(|turn| (turn + turn / sides.len()) % sides.len()) {
        samples[at].push(sides[at].1.measure(load, SECONDS)?);
    }

    let row = |((name, _), own): (&&(&str, Process), &Vec<Sample>)| {
        let middle = |figure: fn(&Sample) -> f64| median(own.iter().map(figure).collect());
        let ratios = samples[0].iter().zip(own).map(|(ours, own)| ours.per_second / own.per_second);
        vec![
            format!("{load}, {name}"),
            grouped(middle(|sample| sample.per_second)),
            format!("{:.2}", median(ratios.collect())),
            format!("{:.1}", middle(|sample| sample.p99_millis)),
            grouped(middle(|sample| sample.cpu_micros)),
            grouped(own.iter().map(|sample| sample.failures).sum()),
        ]
    };
    Ok(sides.iter().zip(&samples).map(row).collect())
}
