//! The measurements of topics. Each returns a table.

use std::time::{Duration, Instant};

use doudou_rt::db::{Db, Error};
use doudou_test_support::postgres_server::Database;
use doudou_test_support::table::{grouped, median, table};
use futures_util::StreamExt as _;
use sqlx::postgres::PgListener;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::dao::plain;
use crate::replica::Replica;
use crate::svc::UPDATES;
use crate::{Result, api};

const SUBJECT: &str = "The printer on the second floor is on fire again, and nobody has the key";

/// Returns the transactions per second of eight writers, until the last event is numbered.
async fn rate(db: &Db, publishes: bool) -> Result<f64> {
    const WRITERS: i64 = 8;
    const EACH: i64 = 1500;
    let start = Instant::now();
    let writers = (0..WRITERS).map(|org| {
        let db = db.clone();
        let work = async move |db: Db| {
            if publishes {
                UPDATES.publish(&db, org, &SUBJECT.to_owned()).await
            } else {
                db.insert(plain::New { org, subject: SUBJECT.to_owned() }).await.map(drop)
            }
        };
        async move {
            for _ in 0..EACH {
                db.transaction(work).await?;
            }
            Ok::<_, Error>(())
        }
    });
    writers
        .collect::<JoinSet<_>>()
        .join_all()
        .await
        .into_iter()
        .collect::<std::result::Result<(), _>>()?;
    let waiting = "SELECT id FROM doudou_events WHERE place IS NULL LIMIT 1";
    while !db.query::<i64>(waiting, ()).await?.is_empty() {
        sleep(Duration::from_millis(1)).await;
    }
    Ok((WRITERS * EACH) as f64 / start.elapsed().as_secs_f64())
}

/// Compares transactions that publish with those that insert a row, also while vacuum is held up.
pub async fn publish(database: &Database) -> Result<String> {
    let db = Db::connect(&database.url).await?;
    let mut holder = database.connect().await;
    let mut rows = Vec::new();
    for label in ["alone", "beside an old snapshot"] {
        let mut samples = [Vec::new(), Vec::new(), Vec::new()];
        for _ in 0..5 {
            let inserts = rate(&db, false).await?;
            let events = rate(&db, true).await?;
            samples
                .iter_mut()
                .zip([inserts, events, events / inserts])
                .for_each(|(all, new)| all.push(new));
        }
        let [inserts, events, ratio] = samples.map(median);
        rows.push(vec![label.to_owned(), grouped(inserts), grouped(events), format!("{ratio:.2}")]);
        sqlx::raw_sql("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            .execute(&mut holder)
            .await?;
    }
    Ok(table(&["transactions per second", "insert a row", "publish", "ratio"], &rows))
}

/// Measures the time until a reader on another replica has an event, and a listener a notification.
pub async fn latency(database: &Database) -> Result<String> {
    const SAMPLES: usize = 200;
    let db = Db::connect(&database.url).await?;
    let replica = Replica::start(&database.url)?;
    let client = api::DeskClient::new(&format!("http://{}", replica.address))?;
    let mut events = client.watch(1, None).await?;
    let mut listener = PgListener::connect(&database.url).await?;
    listener.listen("bare").await?;
    sleep(Duration::from_secs(1)).await;
    let mut samples = [Vec::new(), Vec::new()];
    for turn in 0..2 * SAMPLES {
        sleep(Duration::from_millis(20)).await;
        let start = Instant::now();
        if turn % 2 == 0 {
            db.execute("SELECT pg_notify('bare', ?)", (SUBJECT,)).await?;
            listener.recv().await?;
        } else {
            UPDATES.publish(&db, 1, &SUBJECT.to_owned()).await?;
            events.next().await.ok_or("the stream has ended")??;
        }
        samples[turn % 2].push(start.elapsed().as_secs_f64() * 1e3);
    }
    let rows = ["a bare `NOTIFY`", "an event, over HTTP"].into_iter().zip(samples).map(
        |(label, mut samples)| {
            samples.sort_by(f64::total_cmp);
            let [middle, slow] =
                [50, 95].map(|percent| format!("{:.1}", samples[SAMPLES * percent / 100]));
            vec![label.to_owned(), middle, slow]
        },
    );
    Ok(table(&["ms to another process", "median", "p95"], &rows.collect::<Vec<_>>()))
}

/// Reads from a stream until it has a text.
async fn read_until(stream: &mut TcpStream, text: &str) -> Result<()> {
    let mut seen = Vec::new();
    while !String::from_utf8_lossy(&seen).contains(text) {
        if stream.read_buf(&mut seen).await? == 0 {
            return Err(format!("a stream has ended: {}", String::from_utf8_lossy(&seen)).into());
        }
    }
    Ok(())
}

/// Measures the memory and the statements of a replica with few and with many open streams.
pub async fn streams(database: &Database) -> Result<String> {
    const KEYS: usize = 100;
    let db = Db::connect(&database.url).await?;
    let url = format!("{}?options=-clog_statement%3Dall", database.url);
    let replica = Replica::start(&url)?;
    let log = database.server.process.as_ref().ok_or("the server isn't private")?.home.join("log");
    let statements =
        || Ok::<_, std::io::Error>(std::fs::read_to_string(&log)?.matches("LOG:").count());
    // This fills the record of the last requests, whose size doesn't depend on the streams.
    let client = doudou_rt::client::reqwest::Client::new();
    for _ in 0..30_000 {
        client.get(format!("http://{}/missing", replica.address)).send().await?.bytes().await?;
    }
    let mut streams = Vec::new();
    let mut rows = Vec::new();
    let mut base = None;
    for count in [KEYS, 10_000] {
        while streams.len() < count {
            let mut stream = TcpStream::connect(&replica.address).await?;
            let request =
                format!("GET /updates/{} HTTP/1.1\r\nhost: a\r\n\r\n", streams.len() % KEYS);
            stream.write_all(request.as_bytes()).await?;
            read_until(&mut stream, "id: ").await?;
            streams.push(stream);
        }
        let before = statements()?;
        let text = format!("{SUBJECT} {count}");
        for key in 0..KEYS {
            UPDATES.publish(&db, key, &text).await?;
            sleep(Duration::from_millis(100)).await;
        }
        let sent = statements()? - before;
        for stream in &mut streams {
            read_until(stream, &text).await?;
        }
        let memory = replica.memory()?;
        let each = base.replace(memory).map(|few| (memory - few) / (count - KEYS) as f64 / 1024.0);
        let each = each.map(|size| format!("{size:.1}")).unwrap_or_default();
        rows.push(vec![grouped(count as f64), each, sent.to_string()]);
    }
    Ok(table(&["open streams", "KiB per stream", "statements for 100 events in 10 s"], &rows))
}
