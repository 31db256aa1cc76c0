//! The reads after `for_update` see what was committed before the lock was granted.

mod pairs;

use doudou_db::{Backend, Condition, Db, Error, Isolation, Transaction, children};
use doudou_orm_tests::clinic_dao::{TABLES, doctor, visit};
use doudou_orm_tests::reception::App;
use doudou_orm_tests::reception::api::{ReceptionClient, ReceptionServer};
use doudou_rt::testing;
use doudou_test_support::orm::connect;
use doudou_test_support::{fails, mysql_server};
use futures_util::future::join_all;
use tokio::sync::Barrier;

use crate::all_urls;

async fn with_doctors(url: &str, variables: &[(&str, &str)]) -> Db {
    let db = connect(url, variables).await;
    db.sync(TABLES).await.unwrap();
    let ids = (1..=pairs::DOCTORS).chain(pairs::OWN_DOCTORS);
    db.insert_many(ids.map(|id| doctor::New { id })).await.unwrap();
    db
}

/// Runs a test on each MySQL and MariaDB server. Its second pool stands for another instance.
async fn on_mysql(test: impl AsyncFn(&Db, &Db)) {
    for server in mysql_server::servers() {
        let database = server.database("locks").await;
        test(&with_doctors(&database.url, &[]).await, &connect(&database.url, &[]).await).await;
    }
}

/// Reads, and then lets `other` commit a visit that the snapshot lacks.
async fn take_snapshot(db: &Db, other: &Db) -> doudou_db::Result<()> {
    assert_eq!(db.count(visit::all()).await?, 0);
    let other = other.clone();
    tokio::spawn(async move { other.insert(visit::New { doctor_id: 1 }).await })
        .await
        .unwrap()
        .map(drop)
}

async fn lock(db: &Db, id: i32) -> doudou_db::Result<()> {
    db.one(doctor::ID.eq(id).for_update()).await.map(drop)
}

#[tokio::test]
async fn random_pairs_end_as_a_serial_order_of_their_locked_sections_would() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let tally = pairs::run(&with_doctors(&url, &[]).await, 1, 200).await;
        assert!(tally.impossible.is_empty() && tally.deadlocks == 0, "{url}: {tally:#?}");
        assert!(tally.contested > 20, "{url}: {tally:?}");
    }
}

#[tokio::test]
async fn a_method_with_an_idempotency_key_books_once_although_the_pool_is_exhausted() {
    const CALLS: usize = 3;
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = with_doctors(&url, &[("DB_POOL_SIZE", "3")]).await;
        let barrier = Barrier::new(if db.backend() == Backend::Sqlite { 1 } else { CALLS });
        let client: ReceptionClient =
            testing::client(ReceptionServer::new(App(db, barrier))).into();
        let calls = (0..CALLS).map(async |_| client.book(1).await.unwrap());
        let booked = join_all(calls).await;
        assert_eq!(booked.iter().filter(|is_booked| **is_booked).count(), 1, "{url}");
    }
}

#[tokio::test]
async fn a_lock_outside_a_transaction_fails() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = with_doctors(&url, &[]).await;
        for handle in [db.connection().await.unwrap(), db] {
            fails!(lock(&handle, 1), Error::Unsupported(_), "Db::transaction");
            fails!(handle.count(doctor::all().skip_locked()), Error::Unsupported(_));
        }
    }
}

#[tokio::test]
async fn after_a_write_only_the_plain_reads_fail() {
    on_mysql(async |db, other| {
        db.transaction(async |db| {
            take_snapshot(&db, other).await?;
            db.patch(2, doctor::CALLS.set(1)).await?;
            lock(&db, 1).await?;
            fails!(db.count(visit::all()), Error::Unsupported(_), "take all locks first");
            fails!(db.query::<i64>("SELECT id FROM visit", ()), Error::Unsupported(_));

            assert_eq!(db.count(visit::all().for_update()).await?, 1);
            assert_eq!(db.query::<i64>("SELECT id FROM visit LOCK IN SHARE MODE", ()).await?, [1]);
            db.execute("UPDATE doctor SET calls = (SELECT count(*) FROM visit) WHERE id = 1", ())
                .await?;
            db.upsert(doctor::New { id: 3 }, doctor::unique::PRIMARY).await?;
            db.ping().await
        })
        .await
        .unwrap();
        assert_eq!(db.count(doctor::CALLS.eq(1)).await.unwrap(), 2);
    })
    .await;
}

#[tokio::test]
async fn after_a_late_lock_a_subquery_is_right_in_a_write_and_fails_in_a_read() {
    on_mysql(async |db, other| {
        db.transaction(async |db| {
            take_snapshot(&db, other).await?;
            db.patch(2, doctor::CALLS.set(1)).await?;
            lock(&db, 1).await?;

            let visited = children(visit::DOCTOR_ID).any(visit::ID.gt(0));
            let idle = doctor::ID.eq(1).and(visited.clone().not());
            let listed = doctor::ID.in_query(visit::ID.gt(0).select(visit::DOCTOR_ID));
            for (filter, rows) in [(visited, 1), (listed, 1), (idle, 0)] {
                fails!(db.list(filter.clone().for_update()), Error::Unsupported(_));
                fails!(db.count(filter.clone().for_update()), Error::Unsupported(_));
                assert_eq!(db.update_returning(filter, doctor::CALLS.set(2)).await?.len(), rows);
            }
            fails!(db.page(visit::all().for_update(), 1, 1), Error::Unsupported(_));

            let raw = doctor::all().and(Condition::raw("id IN (SELECT doctor_id FROM visit)", ()));
            fails!(db.list(raw.for_update()), Error::Unsupported(_));
            let count = |lock| {
                format!("SELECT (SELECT count(*) FROM visit {lock}) FROM doctor LIMIT 1 FOR UPDATE")
            };
            fails!(db.query::<i64>(&count(""), ()), Error::Unsupported(_));
            for sql in [
                &count("LOCK IN SHARE MODE"),
                "SELECT count(*) FROM (SELECT id FROM visit FOR UPDATE) AS visits",
                "SELECT EXISTS (SELECT 1 FROM visit FOR UPDATE)",
            ] {
                assert_eq!(db.query::<i64>(sql, ()).await?, [1]);
            }
            Ok::<_, Error>(())
        })
        .await
        .unwrap();
    })
    .await;
}

#[tokio::test]
async fn a_row_may_be_locked_again_unless_a_rollback_has_released_it() {
    on_mysql(async |db, other| {
        db.transaction(async |db| {
            db.list(doctor::ID.is_in([1, 2]).for_update()).await?;
            for id in [1, 2, 1] {
                lock(&db, id).await?;
                db.count(visit::all()).await?;
                db.patch(id, doctor::CALLS.increase(1)).await?;
            }
            lock(&db, 3).await?;
            fails!(db.count(visit::all()), Error::Unsupported(_));
            Ok::<_, Error>(())
        })
        .await
        .unwrap();

        db.transaction(async |db| {
            let inner = db.transaction(async |db| lock(&db, 1).await.and(lock(&db, 99).await));
            fails!(inner, Error::NotFound { .. });
            take_snapshot(&db, other).await?;
            lock(&db, 1).await?;
            assert_eq!(db.count(visit::all()).await?, 1);
            Ok::<_, Error>(())
        })
        .await
        .unwrap();

        let count = db.transaction(async |db| {
            db.execute("SAVEPOINT unlocked", ()).await?;
            lock(&db, 1).await?;
            db.execute("ROLLBACK TO unlocked", ()).await?;
            db.count(visit::all()).await?;
            lock(&db, 1).await?;
            db.count(visit::all()).await
        });
        fails!(count, Error::Unsupported(_));
    })
    .await;
}

#[tokio::test]
async fn no_raw_read_takes_or_uses_the_snapshot_unnoticed() {
    on_mysql(async |db, other| {
        let function = "CREATE FUNCTION visits() RETURNS int READS SQL DATA \
                        RETURN (SELECT count(*) FROM visit)";
        db.execute(function, ()).await.unwrap();
        for (sql, is_plain) in [
            ("SELECT visits()", true),
            ("SELECT n FROM (SELECT count(*) AS n FROM visit) AS a FOR UPDATE", true),
            ("SELECT count(*) FROM (SELECT id FROM doctor LIMIT 1 FOR UPDATE) AS a, visit", true),
            ("SELECT count(*) FROM visit UNION (SELECT id FROM doctor LIMIT 1 FOR UPDATE)", true),
            ("EXPLAIN SELECT * FROM doctor WHERE id = 2", true),
            ("SELECT EXTRACT(YEAR FROM now()) FROM DUAL", false),
        ] {
            for reads_first in [true, false] {
                let last = db.transaction(async |db| {
                    db.patch(2, doctor::CALLS.increase(1)).await?;
                    if reads_first {
                        db.execute(sql, ()).await?;
                        lock(&db, 1).await?;
                        db.count(visit::all()).await
                    } else {
                        db.count(visit::all()).await?;
                        lock(&db, 1).await?;
                        db.execute(sql, ()).await
                    }
                });
                let is_refused = matches!(last.await, Err(Error::Unsupported(_)));
                assert_eq!(is_refused, is_plain, "{sql}, first: {reads_first}");
            }
        }

        let count = db.transaction(async |db| {
            lock(&db, 2).await?;
            take_snapshot(&db, other).await?;
            lock(&db, 1).await?;
            db.execute("SELECT SQL_CALC_FOUND_ROWS id FROM visit LIMIT 0", ()).await
        });
        fails!(count, Error::Unsupported(_));
    })
    .await;
}

#[tokio::test]
async fn a_read_beside_its_transaction_gives_way_to_a_change_of_the_table() {
    on_mysql(async |db, other| {
        let (has_locks, may_alter) = tokio::sync::oneshot::channel();
        let other_pool = other.clone();
        let alter = tokio::spawn(async move {
            may_alter.await.unwrap();
            other_pool.execute("ALTER TABLE visit ADD note int", ()).await
        });
        let check = db.transaction(async |db| {
            lock(&db, 2).await?;
            db.count(visit::all()).await?;
            lock(&db, 1).await?;
            has_locks.send(()).unwrap();
            // The reads succeed until the change has reached the server.
            loop {
                db.count(visit::all()).await?;
            }
        });
        let check: doudou_db::Result<()> = check.await;
        assert!(matches!(check, Err(Error::LockTimeout)), "{check:?}");
        alter.await.unwrap().unwrap();
    })
    .await;
}

#[tokio::test]
async fn the_write_of_a_stored_function_is_not_rolled_back_for_a_new_snapshot() {
    on_mysql(async |db, other| {
        let function = "CREATE FUNCTION ring_doctor() RETURNS int DETERMINISTIC MODIFIES SQL DATA \
                        BEGIN UPDATE doctor SET calls = 7 WHERE id = 2; RETURN 1; END";
        db.execute(function, ()).await.unwrap();
        db.transaction(async |db| {
            take_snapshot(&db, other).await?;
            db.query::<i64>("SELECT ring_doctor()", ()).await?;
            lock(&db, 1).await?;
            fails!(db.count(visit::all()), Error::Unsupported(_));
            Ok::<_, Error>(())
        })
        .await
        .unwrap();
        assert_eq!(db.one(doctor::ID.eq(2)).await.unwrap().calls, 7);

        db.patch(2, doctor::CALLS.set(0)).await.unwrap();
        db.execute("CREATE VIEW ring AS SELECT ring_doctor() AS rung", ()).await.unwrap();
        db.transaction(async |db| {
            db.query::<i64>("SELECT rung FROM ring", ()).await?;
            lock(&db, 1).await
        })
        .await
        .unwrap();
        assert_eq!(db.one(doctor::ID.eq(2)).await.unwrap().calls, 7);
    })
    .await;
}

#[tokio::test]
async fn a_transaction_that_has_begun_anew_still_rolls_back_its_savepoints_and_itself() {
    on_mysql(async |db, other| {
        let outer = db.transaction(async |db| {
            take_snapshot(&db, other).await?;
            let inner = db.transaction(async |db| {
                lock(&db, 1).await?;
                db.insert(visit::New { doctor_id: 1 }).await?;
                assert_eq!(db.count(visit::all()).await?, 2);
                db.delete::<doudou_orm_tests::clinic::Doctor>(99).await
            });
            fails!(inner, Error::NotFound { .. });
            assert_eq!(db.count(visit::all()).await?, 1);
            db.insert(visit::New { doctor_id: 1 }).await?;
            lock(&db, 99).await
        });
        fails!(outer, Error::NotFound { .. });
        assert_eq!(db.count(visit::all()).await.unwrap(), 1);
    })
    .await;
}

#[tokio::test]
async fn a_transaction_without_a_lock_or_with_a_stated_level_keeps_its_snapshot() {
    on_mysql(async |db, other| {
        let stated = Transaction::new().isolation(Isolation::RepeatableRead);
        for (settings, locks) in [(Transaction::new(), false), (stated, true)] {
            let report = settings.run(db, async |db| {
                take_snapshot(&db, other).await?;
                if locks {
                    lock(&db, 1).await?;
                }
                db.count(visit::all()).await
            });
            assert_eq!(report.await.unwrap(), 0);
            db.purge_where(visit::ID.gt(0)).await.unwrap();
        }
    })
    .await;
}
