//! The measurements. Each returns a table.

use std::time::{Duration, Instant};

use doudou_test_support::postgres_server::{Database, TestServer};
use doudou_test_support::table::{grouped, median, table};
use sqlx::Row as _;
use tokio::time::{sleep, timeout};

use crate::Result;
use crate::engines::{ALL, Empty, Engine, KIND, Name, Working};

const ROUNDS: usize = 5;

async fn open(server: &'static TestServer, name: Name) -> Result<(Database, Engine)> {
    let database = server.database("jobs").await;
    let engine = Engine::open(name, &database.url).await?;
    Ok((database, engine))
}

async fn next_start(working: &mut Working) -> Result<Instant> {
    Ok(timeout(Duration::from_secs(120), working.starts.recv())
        .await?
        .ok_or("the worker has ended")?)
}

/// Formats the median with the range.
fn spread(samples: &[f64]) -> String {
    let (least, most) =
        samples.iter().fold((f64::MAX, 0.0_f64), |(a, b), sample| (a.min(*sample), b.max(*sample)));
    format!("{} ({} to {})", grouped(median(samples.to_vec())), grouped(least), grouped(most))
}

/// Measures stored jobs per second, from the first start until the last completion is recorded.
pub async fn rate(server: &'static TestServer) -> Result<String> {
    const JOBS: usize = 20_000;
    let mut rows: Vec<Vec<String>> = ALL.iter().map(|name| vec![name.text()]).collect();
    for concurrency in [100, 2000] {
        let mut samples = [const { Vec::new() }; ALL.len()];
        // Each round starts with another engine.
        for at in (0..ROUNDS * ALL.len()).map(|turn| (turn + turn / ALL.len()) % ALL.len()) {
            let (database, engine) = open(server, ALL[at]).await?;
            engine.store(JOBS).await?;
            database.run("VACUUM ANALYZE").await?;
            let mut connection = database.connect().await;
            let mut working = engine.work(concurrency).await?;
            let first = next_start(&mut working).await?;
            for _ in 1..JOBS {
                next_start(&mut working).await?;
            }
            while sqlx::query(ALL[at].unfinished()).fetch_one(&mut connection).await?.get(0) {
                sleep(Duration::from_millis(5)).await;
            }
            samples[at].push(JOBS as f64 / first.elapsed().as_secs_f64());
            assert!(working.starts.is_empty(), "a job ran twice");
            working.stop().await?;
            drop(engine);
            server.run(&format!("DROP DATABASE \"{}\" WITH (FORCE)", database.name)).await?;
        }
        rows.iter_mut().zip(samples).for_each(|(row, samples)| row.push(spread(&samples)));
    }
    Ok(table(&["empty jobs per second", "100 at a time", "2,000 at a time"], &rows))
}

/// Measures the time from just before a commit until an idle worker starts the job.
pub async fn latency(server: &'static TestServer) -> Result<String> {
    const JOBS: usize = 100;
    let mut engines = Vec::new();
    for name in ALL {
        let (database, own) = open(server, name).await?;
        let other = Engine::open(name, &database.url).await?;
        let working = own.work(100).await?;
        engines.push((database, [own, other], working, [Vec::new(), Vec::new()]));
    }
    sleep(Duration::from_secs(2)).await;
    for turn in 0..2 * JOBS {
        for (_, pools, working, samples) in &mut engines {
            let commit = pools[turn % 2].store(1).await?;
            samples[turn % 2].push((next_start(working).await? - commit).as_secs_f64() * 1e3);
            sleep(Duration::from_millis(40)).await;
        }
    }
    let mut rows = Vec::new();
    for (name, (_database, _, working, samples)) in ALL.into_iter().zip(engines) {
        working.stop().await?;
        let cells = samples.map(|mut samples| {
            samples.sort_by(f64::total_cmp);
            format!("{:.1} / {:.1}", samples[JOBS / 2], samples[JOBS * 95 / 100])
        });
        rows.push([name.text()].into_iter().chain(cells).collect());
    }
    Ok(table(
        &["ms to the start, median / p95", "stored by the worker's pool", "by another pool"],
        &rows,
    ))
}

/// Measures the rate of the next 10,000 jobs, with few and with many that are due.
pub async fn backlog(server: &'static TestServer) -> Result<String> {
    const JOBS: usize = 10_000;
    let mut cases = Vec::new();
    for waiting in [JOBS, 1_000_000] {
        let (database, engine) = open(server, Name::Doudou).await?;
        engine.store(1).await?;
        database
            .run("CREATE TABLE model AS SELECT * FROM doudou_jobs; TRUNCATE doudou_jobs")
            .await?;
        cases.push((waiting, database, engine, Vec::new()));
    }
    for round in 0..2 * ROUNDS {
        for (waiting, database, engine, samples) in &mut cases {
            // Storing a million one by one would take minutes.
            let refill = format!(
                "INSERT INTO doudou_jobs SELECT copy.* FROM model, \
                 generate_series(1, {waiting} - (SELECT count(*) FROM doudou_jobs)) AS n, \
                 jsonb_populate_record(model, jsonb_build_object('due_at', model.due_at - 1000000 + n, \
                 'id', lpad(({round} * 1000000 + n)::text, 36, '0'))) AS copy"
            );
            database.run(&refill).await?;
            database.run("VACUUM ANALYZE doudou_jobs").await?;
            let mut working = engine.work(100).await?;
            let first = next_start(&mut working).await?;
            let mut last = first;
            for _ in 1..JOBS {
                last = next_start(&mut working).await?;
            }
            samples.push(JOBS as f64 / (last - first).as_secs_f64());
            working.stop().await?;
        }
    }
    let ratios = |samples: &[f64]| {
        median(samples.iter().zip(&cases[0].3).map(|(own, few)| own / few).collect())
    };
    let rows = cases.iter().map(|(waiting, _, _, samples)| {
        vec![grouped(*waiting as f64), spread(samples), format!("{:.2}", ratios(samples))]
    });
    Ok(table(&["waiting jobs", "jobs per second", "ratio"], &rows.collect::<Vec<_>>()))
}

/// Measures the rate of jobs under 10,000 keys, one of which has a million waiting.
pub async fn keys(server: &'static TestServer) -> Result<String> {
    const KEYS: usize = 10_000;
    const JOBS: usize = 3 * (KEYS - 1);
    /// Copies each job and its turn 99 times, which is faster than storing them.
    const HUNDREDFOLD: &str = "\
        INSERT INTO doudou_jobs (id, kind, format, payload, context, created_at, due_at, attempts) \
        SELECT id || n, kind, format, payload, context, created_at, due_at, attempts \
        FROM doudou_jobs, generate_series(1, 99) AS n; \
        INSERT INTO doudou_turns (id, kind, line, job, format, state) \
        SELECT id || n, kind, line, job || n, format, state \
        FROM doudou_turns, generate_series(1, 99) AS n";
    async fn store(engine: &Engine, keys: impl Iterator<Item = usize>) -> Result<()> {
        let Engine::Doudou(db) = engine else { return Err("only doudou has keys".into()) };
        let jobs = keys.map(|key| doudou_jobs::Job::new(KIND, &Empty {}).later(db).key(key));
        Ok(doudou_jobs::store_all(jobs).await.map(drop)?)
    }
    let mut cases = Vec::new();
    for (name, has_keys) in [(Name::River, false), (Name::Doudou, false), (Name::Doudou, true)] {
        let (database, engine) = open(server, name).await?;
        if has_keys {
            store(&engine, std::iter::repeat_n(0, 10_000)).await?;
            database.run(HUNDREDFOLD).await?;
        }
        cases.push((has_keys, database, engine, Vec::new()));
    }
    for _ in 0..ROUNDS {
        for (has_keys, database, engine, samples) in &mut cases {
            if *has_keys {
                store(engine, (1..KEYS).cycle().take(JOBS)).await?
            } else {
                engine.store(JOBS).await.map(drop)?
            }
            database.run("VACUUM ANALYZE").await?;
            let mut working = engine.work(100).await?;
            let first = next_start(&mut working).await?;
            let mut last = first;
            // The flood gets one turn in each round of the keys, so a few of these are its own.
            for _ in 1..JOBS {
                last = next_start(&mut working).await?;
            }
            samples.push(JOBS as f64 / (last - first).as_secs_f64());
            working.stop().await?;
        }
    }
    let rates: Vec<f64> = cases.iter().map(|(.., samples)| median(samples.clone())).collect();
    let labels = ["River", "doudou", "doudou, 10,000 keys and a flood"];
    let rows = labels.iter().zip(&cases).zip(&rates).map(|((label, (.., samples)), rate)| {
        let [river, plain] = [0, 1].map(|other| format!("{:.2}", rate / rates[other]));
        vec![label.to_string(), spread(samples), river, plain]
    });
    Ok(table(
        &["100 at a time", "jobs per second", "to River", "to plain jobs"],
        &rows.collect::<Vec<_>>(),
    ))
}

/// Counts the statements of idle workers in the server's log.
pub async fn idle(server: &'static TestServer) -> Result<String> {
    const IDLE_PERIOD: Duration = Duration::from_secs(30);
    server.run("ALTER SYSTEM SET log_line_prefix = '%d '").await?;
    server.run("SELECT pg_reload_conf()").await?;
    let mut workers = Vec::new();
    for name in ALL {
        let database = server.database("idle").await;
        server
            .run(&format!("ALTER DATABASE \"{}\" SET log_statement = 'all'", database.name))
            .await?;
        workers.push((name, Engine::open(name, &database.url).await?.work(100).await?, database));
    }
    let log = server.process.as_ref().ok_or("the server isn't private")?.home.join("log");
    sleep(Duration::from_secs(5)).await;
    let before = std::fs::read_to_string(&log)?.len();
    sleep(IDLE_PERIOD).await;
    let log = std::fs::read_to_string(&log)?;
    let mut rows = Vec::new();
    for (name, working, database) in workers {
        let start = format!("{} LOG:", database.name);
        assert!(log[..before].contains(&start), "statements aren't logged");
        let count = log[before..].lines().filter(|line| line.starts_with(&start)).count();
        rows.push(vec![name.text(), format!("{:.2}", count as f64 / IDLE_PERIOD.as_secs_f64())]);
        working.stop().await?;
    }
    Ok(table(&["an idle worker", "statements per second"], &rows))
}
