//! Compares the job engine with apalis and River; see `tests/benches/README.md`.

mod engines;
mod measure;

use doudou_test_support::postgres_server;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const PARTS: [&str; 5] = ["rate", "latency", "backlog", "keys", "idle"];

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if !arguments.iter().all(|part| PARTS.contains(&&**part)) {
        return Err(format!("expected any of: {}", PARTS.join(", ")).into());
    }
    let server = postgres_server::private("shared_buffers = 256MB\nmax_wal_size = 2GB", &[]);
    let server = &*Box::leak(Box::new(server));
    for part in PARTS
        .into_iter()
        .filter(|part| arguments.is_empty() || arguments.iter().any(|argument| argument == part))
    {
        let table = match part {
            "rate" => measure::rate(server).await?,
            "latency" => measure::latency(server).await?,
            "backlog" => measure::backlog(server).await?,
            "keys" => measure::keys(server).await?,
            _ => measure::idle(server).await?,
        };
        println!("{table}");
    }
    Ok(())
}
