//! The queue of writes on a SQLite file.
//!
//! Each test has one thread, so the writes of one `join!` all wait before the first one runs.

#[cfg(unix)]
mod proof;

use std::future::poll_fn;
use std::pin::pin;
use std::time::Duration;

use doudou_context::Current;
use doudou_context::recording::{Kind, Origin, Recorder};
use doudou_db::{Db, Error, Result};
use doudou_test_support::fails;
use doudou_test_tables::dao::user::{SCORE, TEAM_ID};
use doudou_test_tables::dao::{log, user};
use doudou_test_tables::domain::User;
use futures_util::future::{join_all, try_join_all};
use futures_util::{FutureExt as _, StreamExt as _, stream};
use tempfile::TempDir;
use tokio::join;

use crate::{named, names, start};

const ENDLESS: &str = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) \
                       INSERT INTO log SELECT count(*) FROM n";

fn url(folder: &TempDir) -> String {
    format!("sqlite://{}/a.db", folder.path().display())
}

async fn file(variables: &[(&str, &str)]) -> (Db, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    (start(&format!("{}?mode=rwc", url(&folder)), variables).await.unwrap(), folder)
}

/// Counts the commits in the write-ahead log: <https://sqlite.org/fileformat.html#wal_file_format>.
fn commits(folder: &TempDir) -> usize {
    let wal = std::fs::read(folder.path().join("a.db-wal")).unwrap();
    let page = u32::from_be_bytes(wal[8..12].try_into().unwrap()) as usize;
    wal[32..].chunks(24 + page).filter(|frame| frame[4..8] != [0; 4]).count()
}

/// Adds a line to a table without a key, where a write that ran twice would show.
async fn note(db: &Db, line: &str) -> Result<u64> {
    db.execute("INSERT INTO log VALUES (?)", (line,)).await
}

async fn lines(db: &Db) -> Vec<String> {
    db.query("SELECT line FROM log ORDER BY line", ()).await.unwrap()
}

/// Runs `middle` between two writes, and checks that each of those takes effect once.
async fn between<T>(db: &Db, middle: impl Future<Output = T>) -> T {
    let (before, result, after) = join!(note(db, "before"), middle, note(db, "later"));
    assert_eq!((before.unwrap(), after.unwrap()), (1, 1));
    assert_eq!(lines(db).await, ["before", "later"]);
    db.delete_where(log::LINE.is_not_null()).await.unwrap();
    result
}

#[tokio::test]
async fn writes_that_arrive_together_share_a_commit_and_keep_their_own_results() {
    let (db, folder) = file(&[]).await;
    db.insert_many(["a", "b"].map(named)).await.unwrap();
    let before = commits(&folder);
    let twice = "INSERT INTO log VALUES ('undone'); INSERT INTO user (name) VALUES ('a')";
    let writes = async {
        join!(
            async { assert_eq!(db.insert(named("c")).await.unwrap().id, 3) },
            async { fails!(db.insert(named("c")), Error::Duplicate(_)) },
            async { assert_eq!(db.insert_or_ignore(named("c")).await.unwrap(), None) },
            async {
                let orphan = named("orphan").with(TEAM_ID.set(9));
                fails!(db.insert(orphan), Error::ForeignKey { constraint: Some(_), .. });
            },
            async {
                // Rows that set different columns take two statements.
                let rows = [named("undone").with(SCORE.set(1)), named("a").with(TEAM_ID.set(None))];
                fails!(db.insert_many(rows), Error::Duplicate(_));
            },
            async { fails!(db.execute(twice, ()), Error::Duplicate(_)) },
            async { fails!(db.patch(9, SCORE.set(1)), Error::NotFound { .. }) },
            async { assert_eq!(db.patch(1, SCORE.set(7)).await.unwrap().score, Some(7)) },
            async { db.delete::<User>(2).await.unwrap() },
            async { db.upsert(named("d"), user::unique::NAME_IDX).await.unwrap() },
        )
    };
    between(&db, writes).await;
    // The second one is the cleanup of `between`.
    assert_eq!(commits(&folder) - before, 2);
    assert_eq!(names(&db).await, ["a", "c", "d"]);
}

#[tokio::test]
async fn a_write_that_ends_the_shared_transaction_fails_alone() {
    let (db, _folder) = file(&[("DB_POOL_SIZE", "1")]).await;
    db.insert(named("a")).await.unwrap();
    let conflict = db.execute("INSERT OR ROLLBACK INTO user (name) VALUES ('a')", ());
    fails!(between(&db, conflict), Error::Duplicate(_));
    let trigger =
        "CREATE TRIGGER refuse BEFORE INSERT ON user BEGIN SELECT RAISE(ROLLBACK, 'refused'); END";
    db.execute(trigger, ()).await.unwrap();
    fails!(between(&db, db.insert(named("b"))), Error::Raised { .. }, "refused");
    db.execute("PRAGMA max_page_count = 200", ()).await.unwrap();
    fails!(between(&db, note(&db, &"x".repeat(2 << 20))), Error::Other(_), "full");
}

#[tokio::test]
async fn a_write_that_takes_too_long_fails_alone() {
    let (db, _folder) = file(&[("DB_TIMEOUT_MS", "3000")]).await;
    fails!(between(&db, db.execute(ENDLESS, ())), Error::Timeout);
}

#[tokio::test]
async fn a_cancelled_write_is_stopped_and_spares_the_others() {
    let (db, _folder) = file(&[]).await;
    let running = tokio::time::timeout(Duration::from_millis(300), db.execute(ENDLESS, ()));
    between(&db, running).await.unwrap_err();
    // This one is dropped while it waits.
    assert!(between(&db, async { note(&db, "dropped").now_or_never() }).await.is_none());
}

#[tokio::test]
async fn a_future_that_is_not_polled_holds_up_no_other_write() {
    let (db, _folder) = file(&[]).await;
    let mut notes = stream::iter(["a", "b", "c"]).map(|line| note(&db, line)).buffered(2);
    while let Some(result) = notes.next().await {
        result.and(note(&db, "d").await).unwrap();
    }
    assert_eq!(lines(&db).await, ["a", "b", "c", "d", "d", "d"]);
}

#[tokio::test]
async fn no_write_hides_the_violation_of_a_deferred_key() {
    let (db, _folder) = file(&[]).await;
    let table =
        "CREATE TABLE child (id INTEGER REFERENCES team (id) DEFERRABLE INITIALLY DEFERRED)";
    db.execute(table, ()).await.unwrap();
    let both = async {
        join!(db.execute("INSERT INTO child VALUES (9)", ()), db.execute("DELETE FROM child", ()))
    };
    let results = between(&db, both).await;
    assert!(matches!(results, (Err(Error::ForeignKey { .. }), Ok(0))), "{results:?}");
}

#[tokio::test]
async fn readers_and_backups_do_not_wait_for_writers() {
    let (db, folder) = file(&[("DB_POOL_SIZE", "2")]).await;
    let backup = folder.path().join("backup.db").display().to_string();
    let pool = db.clone();
    let reader = db.clone();
    let held = db.transaction(async |db| -> Result<_> {
        note(&db, "first").await?;
        let writes = (0..20).map(|number| {
            let db = pool.clone();
            tokio::spawn(async move {
                match number % 2 {
                    0 => note(&db, "later").await,
                    _ => db.transaction(async |db| note(&db, "later").await).await,
                }
            })
        });
        let writes: Vec<_> = writes.collect();
        let reads = tokio::spawn(async move {
            assert_eq!(reader.count(log::all()).await.unwrap(), 0);
            assert!(lines(&reader).await.is_empty());
            reader.execute("VACUUM INTO ?", (backup,)).await.unwrap();
        });
        reads.await.unwrap();
        Ok(writes)
    });
    assert!(try_join_all(held.await.unwrap()).await.unwrap().iter().all(Result::is_ok));
    assert_eq!(lines(&db).await.len(), 21);
}

#[tokio::test]
async fn a_write_on_the_pool_that_a_transaction_waits_for_fails_with_advice() {
    let (pool, _folder) = file(&[("DB_WAIT_MS", "1500")]).await;
    let held = pool.transaction(async |db| {
        fails!(pool.insert(named("outside")), Error::Outside);
        let pool = pool.clone();
        let task = tokio::spawn(async move {
            join!(
                async { fails!(note(&pool, "first"), Error::LockTimeout, "transaction's `db`") },
                async { fails!(note(&pool, "second"), Error::LockTimeout) },
                async { fails!(pool.transaction(async |db| db.ping().await), Error::LockTimeout) },
            )
        });
        task.await.unwrap();
        note(&db, "inside").await
    });
    held.await.unwrap();
    assert_eq!(lines(&pool).await, ["inside"]);
}

#[tokio::test]
async fn no_write_is_acknowledged_if_the_commit_cannot_get_its_lock() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("{}?mode=rwc&journal_mode=delete", url(&folder));
    let other = start(&url, &[]).await.unwrap();
    let db = start(&url, &[("DB_WAIT_MS", "1000")]).await.unwrap();
    // Without a write-ahead log, a commit waits for the readers.
    let mut reader = other.sqlx::<sqlx::SqliteConnection>().await.unwrap();
    sqlx::raw_sql("BEGIN; SELECT * FROM log").execute(reader.connection()).await.unwrap();
    let results = join_all(["a", "b", "c"].map(|line| note(&db, line))).await;
    assert!(results.iter().all(|result| matches!(result, Err(Error::LockTimeout))), "{results:?}");
    drop(reader);
    other.close().await;
    between(&db, async {}).await;
}

#[tokio::test]
async fn each_write_to_a_read_only_file_is_refused() {
    let (_writer, folder) = file(&[]).await;
    let db = Db::connect(&format!("{}?mode=ro", url(&folder))).await.unwrap();
    let results = join_all(["a", "b", "c"].map(|line| note(&db, line))).await;
    assert!(results.iter().all(|result| matches!(result, Err(Error::ReadOnly))), "{results:?}");
}

#[tokio::test]
async fn a_second_pool_and_rebuilds_of_the_table_lose_no_write() {
    let (db, folder) = file(&[]).await;
    let other = start(&url(&folder), &[]).await.unwrap();
    let write = async |db: &Db, prefix: &str| {
        for round in 0..10 {
            let names = (0..8).map(|at| format!("{prefix}{round}.{at}"));
            let insert =
                async |name| db.execute("INSERT INTO user (name) VALUES (?)", (name,)).await;
            try_join_all(names.map(insert)).await.unwrap();
        }
    };
    let rebuild = async {
        for _ in 0..3 {
            db.execute("ALTER TABLE user DROP score", ()).await.unwrap();
            db.execute("ALTER TABLE user ADD score INTEGER", ()).await.unwrap();
            db.sync(crate::dao::TABLES).await.unwrap();
        }
    };
    join!(write(&db, "a"), write(&other, "b"), rebuild);
    assert_eq!(names(&db).await.len(), 160);
}

#[tokio::test]
async fn a_statement_is_logged_and_recorded_for_its_own_request() {
    // With a single subscriber, tracing asks the thread that first reaches an event for all threads.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    let (db, _folder) = file(&[("DB_SLOW_MS", "0")]).await;
    let output = tempfile::NamedTempFile::new().unwrap();
    let logger = tracing_subscriber::fmt().with_ansi(false).with_writer(output.reopen().unwrap());
    let _logger = tracing::subscriber::set_default(logger.finish());
    let recorder = Recorder::new("test", 1 << 20);
    let sql = |id: &str| format!("INSERT INTO log VALUES ('{id}')");
    let request = async |id: &'static str| {
        let mut current = Current { id: id.try_into().ok(), ..Current::NOTHING };
        let origin = Origin::Job { attempt: 1 };
        let sql = sql(id);
        let mut root = recorder.request(origin, &mut current, id, "", std::iter::empty());
        let mut write = pin!(db.execute(&sql, ()));
        poll_fn(|task| current.during(|| root.during(|| write.as_mut().poll(task)))).await.unwrap();
    };
    let held = db.transaction(|_| tokio::time::sleep(Duration::from_millis(5)).map(Ok::<_, Error>));
    join!(held, request("one"), request("two")).0.unwrap();
    let logged = std::fs::read_to_string(&output).unwrap();
    let recordings = recorder.recordings();
    for id in ["one", "two"] {
        let field = format!("request_id=\"{id}\"");
        assert!(
            logged.lines().any(|line| line.contains(&sql(id)) && line.contains(&field)),
            "{logged}"
        );
        let entry = recordings
            .iter()
            .map(|recording| recording.entry())
            .find(|entry| entry.text(entry.name) == id)
            .unwrap();
        assert_eq!(entry.spans[0].kind, Kind::Wait);
        let spans = entry.spans[1..].iter();
        assert_eq!(
            spans.map(|span| entry.text(span.text)).collect::<Vec<_>>(),
            [&*sql(id), "COMMIT"]
        );
    }
}
