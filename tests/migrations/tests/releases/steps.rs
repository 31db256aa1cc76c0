//! Values for existing rows: `fill`, and the steps of a program's own.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use doudou_db::{BoxError, Db, Error};
use doudou_migration_tests::after_dao::person;
use doudou_migration_tests::{after, before};
use doudou_test_support::fails;
use doudou_test_support::orm::all_urls;

use super::{connect, expire, release, tables};

fn person(at: u32) -> before::Person {
    let team = ["it's", "a\\b", "Z"][at as usize % 3].to_owned();
    before::Person { team, number: at, name: "x".repeat(at as usize % 7), changed: None }
}

/// Starts version 1 with this many rows.
async fn populated(url: &str, rows: u32) -> Db {
    let db = release(url, "1.0.0", tables![before::Person]).await.unwrap();
    for start in (0..rows).step_by(10_000) {
        db.insert_many(&(start..rows.min(start + 10_000)).map(person).collect::<Vec<_>>())
            .await
            .unwrap();
    }
    db
}

async fn count(db: &Db, condition: &str) -> u32 {
    db.query(&format!("SELECT count(*) FROM person WHERE {condition}"), ()).await.unwrap()[0]
}

const FILLED: &str = "letters = length(name) AND room = letters + 1 AND changed IS NULL";

/// Returns the most memory that the process has used, in KiB.
fn peak_memory() -> String {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .unwrap_or_default()
        .trim()
        .to_owned()
}

/// `DOUDOU_ROWS=1000000` makes this a measurement.
#[allow(clippy::print_stdout, reason = "`--nocapture` shows the figures")]
#[tokio::test]
async fn rows_are_filled_in_batches_while_the_old_version_writes() {
    let rows = std::env::var("DOUDOU_ROWS").map_or(2_500, |rows| rows.parse().unwrap());
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db = populated(url, rows).await;
        let start = Instant::now();
        let memory = peak_memory();
        let owned = url.clone();
        let new =
            tokio::spawn(async move { release(&owned, "2.0.0", tables![after::Person]).await });
        let mut all = rows;
        let mut longest = Duration::ZERO;
        // The last insert follows the start, so a trigger must fill it.
        let mut is_last = false;
        while !is_last {
            is_last = new.is_finished();
            let start = Instant::now();
            db.insert(&person(all)).await.unwrap();
            all += 1;
            longest = longest.max(start.elapsed());
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        new.await.unwrap().unwrap();
        println!(
            "{:?}: {:?}, longest insert {longest:?}, memory {memory} to {}",
            db.backend(),
            start.elapsed(),
            peak_memory()
        );
        assert_eq!(count(&db, FILLED).await, all);
    }
}

#[tokio::test]
async fn a_database_that_skips_releases_gets_values_and_no_zeros() {
    let (urls, _guard) = all_urls().await;
    let base = before::Base { id: 0, seed: 0, stamp: 0, origin: 1, writer: 1 };
    for url in &urls {
        let db = connect(url, &[]).await;
        db.sync(tables![before::Split]).await.unwrap();
        db.insert(&before::Split { base, name: "Ada Augustas Lovelace".into() }).await.unwrap();
        // One run fills the new columns from the old one, and only then drops that.
        assert_eq!(super::command::sync(url, &["split".into()]).await, [""; 0]);
        let row = db.get::<after::Split>(1).await.unwrap();
        assert_eq!([row.first, row.last], ["Ada Augustas", "Lovelace"]);
    }
}

#[tokio::test]
async fn a_step_runs_once_among_replicas_and_before_the_constraints() {
    let (urls, _guard) = all_urls().await;
    let base = before::Base { id: 0, seed: 0, stamp: 0, origin: 1, writer: 1 };
    for url in &urls {
        let db = release(url, "1.0.0", tables![before::AddUnique]).await.unwrap();
        db.insert_many(&[1, 1].map(|code| before::AddUnique { base, code })).await.unwrap();
        expire(&db, "1.0.0").await;
        fails!(release(url, "2.0.0", tables![after::AddUnique]), Error::Schema(_), "add_unique");

        let start = async |fails: bool| {
            let renumber = move |db: Db| async move {
                db.execute("UPDATE add_unique SET code = code + id", ()).await?;
                if fails { Err("out of paper".into()) } else { Ok(()) }
            };
            let db = connect(url, &[("DB_POOL_SIZE", "1")]).await;
            db.release(tables![after::AddUnique], "shop", "2.0.0").once("renumber", renumber).await
        };
        fails!(
            start(true),
            Error::Schema(_),
            "`renumber` failed, and runs again at the next start: out of paper"
        );
        tokio::try_join!(start(false), start(false), start(false)).unwrap();
        start(true).await.unwrap();
        assert_eq!(
            db.query::<i64>("SELECT code FROM add_unique ORDER BY id", ()).await.unwrap(),
            [2, 3]
        );
        fails!(db.insert(&before::AddUnique { base, code: 2 }), Error::Duplicate(_));
        let twice =
            db.release(tables![after::AddUnique], "shop", "2.0.0").once("a", async |_| Ok(()));
        fails!(twice.once("a", async |_| Ok(())), Error::Config(_), "used twice");
    }
}

#[tokio::test]
async fn a_step_in_batches_resumes_and_leaves_the_times_alone() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db = populated(url, 1_200).await;
        let batches = Arc::new(AtomicU32::new(0));
        let start = || {
            let batches = Arc::clone(&batches);
            let visit = move |db: Db, rows: Vec<after::Person>| {
                let number = batches.fetch_add(1, Ordering::Relaxed);
                async move {
                    let numbers = person::NUMBER.is_in(rows.iter().map(|row| row.number));
                    db.update_where(numbers, [person::VISITS.increase(1)]).await?;
                    if number == 1 { Err(BoxError::from("killed")) } else { Ok(()) }
                }
            };
            db.release(tables![after::Person], "shop", "2.0.0").once_per_batch(
                "visit",
                person::all(),
                visit,
            )
        };
        fails!(start(), Error::Schema(_), "killed");
        assert_eq!(count(&db, "visits = 1").await, 500);
        for _ in 0..2 {
            start().await.unwrap();
        }
        assert_eq!(count(&db, &format!("visits = 1 AND {FILLED}")).await, 1_200);
        assert_eq!(batches.load(Ordering::Relaxed), 4);
        db.update_where(person::NUMBER.eq(0), [person::VISITS.increase(1)]).await.unwrap();
        assert_eq!(count(&db, "changed IS NOT NULL").await, 1);
    }
}
