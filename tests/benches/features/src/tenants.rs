//! Counts the instructions of a request with a tenant's handle, and with a handwritten filter.

use doudou_rt::client::reqwest;

use crate::Result;
use crate::postgres_server::Database;
use crate::replica::Replica;
use crate::table::{grouped, table};

const REQUESTS: [u32; 2] = [100, 1100];

/// Returns the instructions of a whole process that answers a number of requests.
async fn total(database: &Database, target: &str, requests: u32) -> Result<f64> {
    let file = tempfile::NamedTempFile::new()?;
    let output = format!("--callgrind-out-file={}", file.path().display());
    let wrapper = ["TOKIO_WORKER_THREADS=1", "valgrind", "--quiet", "--tool=callgrind", &output];
    let replica = Replica::start(&database.url, &wrapper)?;
    let client = reqwest::Client::new();
    for _ in 0..requests {
        let response = client.get(format!("http://{}{target}", replica.address)).send().await?;
        response.error_for_status()?.bytes().await?;
    }
    drop(replica);
    let profile = std::fs::read_to_string(file.path())?;
    Ok(profile
        .lines()
        .find_map(|line| line.strip_prefix("summary: "))
        .ok_or("no total")?
        .parse()?)
}

pub async fn instructions(database: &Database) -> Result<String> {
    for table in ["ticket", "plain"] {
        let rows = "SELECT 7, 'The printer is on fire' FROM generate_series(1, 20)";
        database.run(&format!("INSERT INTO {table} (org, subject) {rows}")).await?;
    }
    let mut rows = Vec::new();
    for operation in ["get", "list", "update", "insert"] {
        let mut counts = Vec::new();
        for by_hand in [true, false] {
            let target = format!("/{operation}?org=7&byHand={by_hand}");
            let few = total(database, &target, REQUESTS[0]).await?;
            let many = total(database, &target, REQUESTS[1]).await?;
            counts.push((many - few) / f64::from(REQUESTS[1] - REQUESTS[0]));
        }
        let ratio = format!("{:.3}", counts[1] / counts[0]);
        rows.push(vec![operation.to_owned(), grouped(counts[0]), grouped(counts[1]), ratio]);
    }
    Ok(table(&["instructions per request", "handwritten filter", "`db.tenant`", "ratio"], &rows))
}
