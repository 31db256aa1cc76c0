//! Transactions commit completely or not at all.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use doudou_db::{Db, Error, Isolation, Result, Transaction};
use doudou_test_support::fails;
use doudou_test_tables::dao::user::{self, SCORE};
use tokio::sync::{Barrier, oneshot};

use crate::{all_urls, named, names, production, start};

on_each!(only_success_commits, cancelling_at_any_point_leaves_no_open_transaction);

/// Inserts a row in a transaction, and drops the future. Returns the transaction's handle.
async fn abandon(db: &Db) -> Db {
    let (send, receive) = oneshot::channel();
    let transaction = db.transaction(async |db| -> Result<()> {
        db.insert(named("dropped")).await?;
        send.send(db).unwrap();
        pending().await
    });
    tokio::select! {
        result = transaction => panic!("{result:?}"),
        leaked = receive => leaked.unwrap(),
    }
}

async fn only_success_commits(pool: Db) {
    let leaked = abandon(&pool).await;
    fails!(leaked.insert(named("late")), Error::Aborted);
    let db = pool.clone();
    let panics = async move {
        db.transaction(async |db| -> Result<()> { panic!("{:?}", db.insert(named("panic")).await) })
            .await
    };
    assert!(tokio::spawn(panics).await.is_err());
    let outer = pool.transaction(async |outer| -> Result<()> {
        fails!(pool.ping(), Error::Outside);
        outer.insert(named("a")).await?;
        let failing = outer.transaction(async |db| {
            fails!(outer.ping(), Error::Outside);
            db.insert(named("undone")).await?;
            db.insert(named("a")).await
        });
        let sibling = outer.transaction(async |db| db.insert(named("b")).await);
        assert!(matches!(tokio::join!(failing, sibling), (Err(Error::Duplicate(_)), Ok(_))));
        abandon(&outer).await;
        outer.insert(named("c")).await?;
        abandon(&outer).await;
        Ok(())
    });
    outer.await.unwrap();
    assert_eq!(names(&pool).await, ["a", "b", "c"]);
}

async fn cancelling_at_any_point_leaves_no_open_transaction(db: Db) {
    for polls in 1..20 {
        let mut transaction = Box::pin(db.transaction(async |db| {
            db.insert(named(&format!("+{polls}")).with(SCORE.set(1))).await?;
            db.insert(named(&format!("-{polls}")).with(SCORE.set(-1))).await
        }));
        let mut left = polls;
        std::future::poll_fn(move |context| {
            left -= 1;
            let poll = transaction.as_mut().poll(context).map(|result| drop(result.unwrap()));
            if left == 0 { ().into() } else { poll }
        })
        .await;
        assert_eq!(db.list(user::all().select(SCORE.sum())).await.unwrap(), [0]);
    }
}

#[tokio::test]
async fn sums_are_right_with_64_tasks_on_8_connections() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        // PostgreSQL looks for a deadlock only after a second, unless the server says otherwise.
        let is_direct = url.starts_with("postgres") && !production::is_on();
        let quick = if is_direct { "?options=-c%20deadlock_timeout%3D5" } else { "" };
        let db =
            start(&format!("{url}{quick}"), &[("DB_POOL_SIZE", "8"), ("DB_WAIT_MS", "300000")])
                .await
                .unwrap();
        db.insert_many(["a", "b"].map(|name| named(name).with(SCORE.set(0)))).await.unwrap();
        let attempts = Arc::new(AtomicU32::new(0));
        let mut tasks = tokio::task::JoinSet::new();
        for amount in 0..64 {
            let db = db.clone();
            let attempts = Arc::clone(&attempts);
            // Opposite lock orders provoke deadlocks.
            let (from, to) = if amount % 2 == 0 { (1, 2) } else { (2, 1) };
            tasks.spawn(async move {
                db.transaction_with(Transaction::new().retries(1000), async |db| {
                    attempts.fetch_add(1, Ordering::Relaxed);
                    let seen = db.find(user::ID.eq(from).for_update()).await?.unwrap();
                    db.patch(from, SCORE.set(seen.score.unwrap() - amount)).await?;
                    db.patch(to, SCORE.increase(amount)).await
                })
                .await
                .unwrap()
            });
        }
        tasks.join_all().await;
        assert_eq!(db.list(user::all().select(SCORE)).await.unwrap(), [Some(32), Some(-32)]);
        assert_eq!(attempts.load(Ordering::Relaxed) > 64, !url.starts_with("sqlite"));
    }
}

#[tokio::test]
async fn an_ignored_deadlock_commits_nothing() {
    let (urls, _guard) = all_urls().await;
    for url in &urls[1..] {
        ignore_a_deadlock(url).await;
    }
}

async fn ignore_a_deadlock(url: &str) {
    let db = start(url, &[]).await.unwrap();
    db.insert_many(["a", "b"].map(named)).await.unwrap();
    let barrier = Barrier::new(2);
    let run = async |first: u64| {
        db.transaction(async |db| -> Result<()> {
            db.patch(first, SCORE.set(1)).await?;
            barrier.wait().await;
            let _ = db.patch(3 - first, SCORE.set(1)).await;
            let _ = db.insert(named(&first.to_string())).await;
            Ok(())
        })
        .await
    };
    let (one, other) = tokio::join!(run(1), run(2));
    assert_ne!(one.is_ok(), other.is_ok());
    assert_eq!(names(&db).await.len(), 3);
}

#[tokio::test]
async fn the_isolation_level_decides_what_is_seen() {
    let (urls, _guard) = all_urls().await;
    for url in &urls[1..] {
        read_at_each_level(url).await;
    }
}

async fn read_at_each_level(url: &str) {
    let db = start(url, &[]).await.unwrap();
    let other = Db::connect(url).await.unwrap();
    for (level, expected) in [(Isolation::ReadCommitted, 1), (Isolation::RepeatableRead, 0)] {
        let seen =
            db.transaction_with(Transaction::new().isolation(level), async |db| -> Result<_> {
                let before = db.count(user::all()).await?;
                other.insert(named(&before.to_string())).await?;
                Ok(db.count(user::all()).await? - before)
            });
        assert_eq!(seen.await.unwrap(), expected);
    }
}

#[tokio::test]
async fn a_lock_timeout_rolls_back_and_leaves_the_connection_usable() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let holder = start(&url, &[]).await.unwrap();
        holder.insert(named("a")).await.unwrap();
        let waiter = Db::connect(&url).await.unwrap().connection().await.unwrap();
        let no_wait = if url.starts_with("sqlite") {
            "PRAGMA busy_timeout = 0"
        } else if url.starts_with("postgres") {
            "SET LOCAL lock_timeout = 50"
        } else {
            "SET innodb_lock_wait_timeout = 1"
        };
        if !url.starts_with("postgres") {
            waiter.execute(no_wait, ()).await.unwrap();
        }
        let held = holder.transaction(async |db| -> Result<()> {
            db.patch(1, SCORE.set(1)).await?;
            let blocked = waiter.transaction(async |db| {
                if url.starts_with("postgres") {
                    db.execute(no_wait, ()).await?;
                }
                db.insert(named("undone")).await?;
                db.patch(1, SCORE.set(2)).await
            });
            fails!(blocked, Error::LockTimeout);
            Ok(())
        });
        held.await.unwrap();
        assert_eq!(names(&waiter).await, ["a"]);
    }
}
