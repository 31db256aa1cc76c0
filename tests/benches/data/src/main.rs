//! Compares the ORM with sqlx, `SeaORM` and Diesel; see `tests/benches/README.md`.

mod build_time;
pub mod domain;
mod libraries;
mod measure;
mod work;

use doudou_db::{Db, Options, SyncMode};
use doudou_test_support::mysql_server;
use doudou_test_support::postgres_server;
use work::{ROWS, Result};

doudou_db::include_tables!(mod dao, "domain");

const PARTS: [&str; 3] = ["time", "instructions", "build"];

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match arguments[..] {
        // The program starts itself with these two.
        ["--profile", url] => measure::profile(url).await?,
        ["--generate"] => doudou_ddl::compile("domain"),
        [] => run(&PARTS).await?,
        _ if arguments.iter().all(|part| PARTS.contains(part)) => run(&arguments).await?,
        _ => return Err(format!("expected any of: {}", PARTS.join(", ")).into()),
    }
    Ok(())
}

async fn run(parts: &[&str]) -> Result<()> {
    if parts != ["build"] {
        // In memory if possible: waiting for a disk would hide the differences.
        let folder = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir())?;
        let url = format!("sqlite://{}/bench.db?mode=rwc", folder.path().display());
        compare("SQLite", &url, parts).await?;
        let server = mysql_server::mariadb();
        let schema = server.database("bench").await;
        compare(&server.name, &schema.url, parts).await?;
        let server = &postgres_server::servers()[0];
        let database = server.database("bench").await;
        compare(&server.name, &database.url, parts).await?;
    }
    if parts.contains(&"build") {
        build_time::print()?;
    }
    Ok(())
}

async fn compare(database: &str, url: &str, parts: &[&str]) -> Result<()> {
    let mut options = Options::new(url)?;
    options.sync = SyncMode::Apply;
    let db = Db::connect_with(options).await?;
    db.sync(dao::TABLES).await?;
    db.insert_many(&work::people(ROWS)).await?;
    if db.backend() == doudou_db::Backend::Postgres {
        // Otherwise the plans would change when the server gets to it.
        db.execute("VACUUM ANALYZE person", ()).await?;
    }
    let mut bench = measure::Bench::connect(url).await?;
    bench.check_answers().await?;
    if parts.contains(&"time") {
        bench.print_times(database).await?;
    }
    if parts.contains(&"instructions") {
        bench.print_instructions(database, url)?;
    }
    Ok(())
}
