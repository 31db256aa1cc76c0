//! Counts the logins that dropped statements, timeouts and slow servers cost.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use doudou_db::{Backend, Db, Error};
use doudou_test_support::counter::{self, Counter};
use doudou_test_support::fails;
use doudou_test_support::{needs, postgres_server};
use doudou_test_tables::dao::user;
use futures_util::FutureExt as _;
use futures_util::future::{join_all, try_join_all};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::{sleep, timeout};

use crate::{named, start};

/// Runs a test on each server without a pooler, through a counter.
async fn on_servers(settings: &[(&str, &str)], test: impl AsyncFn(Db, &Counter)) {
    // Starting a server, syncing and removing a database hold up this thread. Beside a test, they
    // would use up the pool's short limits for pings and cancellations.
    let mut mysql = Vec::new();
    for server in counter::mysql_servers() {
        mysql.push(server.database("kept").await);
    }
    let mut postgres = Vec::new();
    for server in postgres_server::servers().iter().take(1) {
        postgres.push(server.database("kept").await);
    }
    let urls = mysql.iter().map(|database| &database.url);
    let urls: Vec<_> = urls.chain(postgres.iter().map(|database| &database.url)).collect();
    join_all(urls.iter().map(async |url| {
        start(url, &[]).await.unwrap().insert(named("a")).await.unwrap();
    }))
    .await;
    join_all(urls.iter().map(async |url| {
        let counter = Counter::new(url).await;
        let db = start(&counter.url, &[settings, &[("DB_SYNC", "off")]].concat()).await.unwrap();
        db.ping().await.unwrap();
        test(db, &counter).await;
    }))
    .await;
}

/// Sleeps on the server, and fails if that is cancelled.
async fn nap(db: &Db, seconds: f64) -> doudou_db::Result<()> {
    let is_postgres = db.backend() == Backend::Postgres;
    let sql = if is_postgres { "SELECT 0 FROM pg_sleep(?)" } else { "SELECT sleep(?)" };
    assert_eq!(db.query::<i64>(sql, (seconds,)).await?, [0]);
    Ok(())
}

/// Asserts that at most the connection for cancellations has logged in since `before`.
#[track_caller]
fn assert_kept(counter: &Counter, before: u64) {
    assert!(counter.logins() <= before + 1, "{}: {}", counter.url, counter.logins() - before);
}

#[tokio::test]
async fn a_dropped_read_keeps_its_connection_and_no_other_is_cancelled() {
    on_servers(&[("DB_POOL_SIZE", "1")], async |db, counter| {
        let before = counter.logins();
        let mut random = StdRng::seed_from_u64(1);
        let soon = Duration::from_millis(10);
        for round in 0..std::env::var("DOUDOU_SOAK").map_or(12, |_| 600) {
            // Most end just when they are cancelled.
            let seconds = if round < 2 { 1000.0 } else { random.random_range(0.105..0.12) };
            let _ = match round % 2 {
                0 => timeout(soon, nap(&db, seconds)).await,
                _ => {
                    timeout(soon, async {
                        let pinned = db.connection().await?;
                        nap(&pinned, seconds).await
                    })
                    .await
                }
            };
            nap(&db, 0.02).await.unwrap();
            db.list(user::all()).now_or_never();
            db.transaction(async |db| db.ping().await).now_or_never();
            let dropped = db.transaction(async |db| {
                db.insert(named("b")).now_or_never();
                Err::<(), _>(Error::Aborted)
            });
            fails!(dropped, Error::Aborted);
            assert_eq!(db.count(user::all()).await.unwrap(), 1);
        }
        // An idle connection is tested first.
        sleep(Duration::from_millis(600)).await;
        db.ping().now_or_never();
        db.ping().await.unwrap();
        assert_kept(counter, before);
    })
    .await;
}

/// Drops work when it waits for the `limit`th time. Returns whether it ended before that.
async fn ends_within(mut limit: u32, work: impl Future) -> bool {
    let mut work = pin!(work);
    poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Ready(_) => Poll::Ready(true),
        Poll::Pending => {
            limit -= 1;
            if limit == 0 { Poll::Ready(false) } else { Poll::Pending }
        }
    })
    .await
}

#[tokio::test]
async fn a_transaction_that_is_dropped_at_any_step_keeps_its_connection() {
    on_servers(&[("DB_POOL_SIZE", "1")], async |db, counter| {
        let before = counter.logins();
        for commits in [true, false] {
            for waits in 1.. {
                let work = db.transaction(async |db| {
                    db.insert(named("b")).await?;
                    let undone = db.transaction(async |db| {
                        db.insert(named("c")).await?;
                        Err::<(), _>(Error::Aborted)
                    });
                    fails!(undone, Error::Aborted);
                    db.transaction(async |db| db.insert(named("d")).await).await?;
                    if commits { Ok(()) } else { Err(Error::Aborted) }
                });
                let has_ended = ends_within(waits, work).await;
                let added = db.delete_where(user::NAME.ne("a")).await.unwrap();
                assert!(added == 0 || added == 2 && commits, "{added} rows after {waits} waits");
                if has_ended {
                    break;
                }
            }
        }
        assert_kept(counter, before);
    })
    .await;
}

#[tokio::test]
async fn a_read_that_takes_too_long_keeps_its_connection() {
    on_servers(&[("DB_POOL_SIZE", "3"), ("DB_TIMEOUT_MS", "2000")], async |db, counter| {
        // The timeout also limits each login, so these take turns.
        let fill = async || {
            let held = [db.connection().await, db.connection().await, db.connection().await];
            drop(held.map(Result::unwrap));
        };
        fill().await;
        let before = counter.logins();
        join_all((0..3).map(async |_| fails!(nap(&db, 1000.0), Error::Timeout))).await;
        fill().await;
        assert_kept(counter, before);
    })
    .await;
}

#[tokio::test]
async fn a_login_is_finished_although_its_caller_no_longer_needs_it() {
    on_servers(&[("DB_POOL_SIZE", "4")], async |db, counter| {
        let before = counter.logins();
        let stalled = counter.entrance.lock().await;
        try_join_all((0..40).map(|_| db.ping())).await.unwrap();
        drop(stalled);
        try_join_all((0..4).map(|_| db.connection())).await.unwrap();
        assert_eq!(counter.logins() - before, 3);
    })
    .await;
}

#[tokio::test]
async fn a_session_whose_user_cannot_undo_its_setting_is_not_kept() {
    on_servers(&[("DB_POOL_SIZE", "1")], async |db, _| {
        let (set, get) = match db.backend() {
            Backend::Postgres => ("SELECT set_own()", "SELECT current_setting('app.own', true)"),
            _ => ("SELECT 'a' INTO @own", "SELECT CAST(@own AS char)"),
        };
        if db.backend() == Backend::Postgres {
            let sql =
                "CREATE FUNCTION set_own() RETURNS text RETURN set_config('app.own', 'a', false)";
            db.execute(sql, ()).await.unwrap();
        }
        let pinned = db.connection().await.unwrap();
        pinned.execute(set, ()).await.unwrap();
        assert!(nap(&pinned, 1000.0).now_or_never().is_none());
        drop(pinned);
        assert_eq!(db.query::<Option<String>>(get, ()).await.unwrap(), [None]);
    })
    .await;
}

#[tokio::test]
async fn a_dropped_read_keeps_its_connection_to_a_pooler_and_leaves_no_setting() {
    needs!(Postgres);
    let server = &postgres_server::servers()[0];
    let database = server.database("kept").await;
    let pooler = server.pooler("");
    start(&database.url, &[]).await.unwrap();
    let counter = Counter::new(&database.url_behind(&pooler)).await;
    let db = counter.connect().await;
    db.list(user::all()).await.unwrap();
    let before = counter.logins();
    for _ in 0..5 {
        for handle in [db.clone(), db.with_setting("app.own", "a")] {
            handle.list(user::all()).now_or_never();
            let sql = "SELECT coalesce(current_setting('app.own', true), '')";
            assert_eq!(db.query::<String>(sql, ()).await.unwrap(), [""]);
        }
    }
    assert_kept(&counter, before);
}
