//! Measures topics on PostgreSQL; see `tests/benches/README.md`.

mod domain;
mod replica;
mod svc;
mod topics;

doudou_rt::include_service!(pub mod api, "svc");
doudou_rt::include_tables!(pub mod dao, "domain");

use doudou_rt::db::{Db, Options, SyncMode};
use doudou_test_support::postgres_server;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const PARTS: [&str; 3] = ["publish", "latency", "streams"];

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [mode, url] = &*arguments
        && mode == replica::MODE
    {
        return replica::serve(url).await;
    }
    if !arguments.iter().all(|part| PARTS.contains(&&**part)) {
        return Err(format!("expected any of: {}", PARTS.join(", ")).into());
    }
    let settings = "shared_buffers = 256MB\nmax_wal_size = 2GB\nsynchronous_commit = on";
    let server = &*Box::leak(Box::new(postgres_server::private(settings, &[])));
    let is_chosen = |part: &&str| arguments.is_empty() || arguments.iter().any(|own| own == part);
    for part in PARTS.into_iter().filter(is_chosen) {
        let database = server.database(part).await;
        let mut options = Options::new(&database.url)?;
        options.sync = SyncMode::Apply;
        let owner = Db::connect_with(options).await?;
        owner.sync(dao::TABLES).await?;
        owner.close().await;
        let table = match part {
            "publish" => topics::publish(&database).await?,
            "latency" => topics::latency(&database).await?,
            _ => topics::streams(&database).await?,
        };
        println!("{table}");
    }
    Ok(())
}
