//! Waiting inserts that share one statement on MariaDB.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use doudou_context::recording::Kind;
use doudou_db::{Db, Error, Result};
use doudou_orm_tests::clinic::{Doctor, Reading};
use doudou_orm_tests::clinic_dao::{TABLES, doctor, reading};
use doudou_test_support::counter::Counter;
use doudou_test_support::mysql_server::{Database, TestServer, servers};
use doudou_test_support::numbers::Numbers;
use doudou_test_support::orm::connect;
use futures_util::future::join_all;
use sqlx::Executor as _;
use tokio::time::{sleep, timeout};

use crate::recording::recorded;

const DOCTORS: i32 = 20;

async fn clinic(server: &'static TestServer) -> Database {
    let database = server.database("inserts").await;
    let db = connect(&database.url, &[]).await;
    db.sync(TABLES).await.unwrap();
    db.insert_many((0..DOCTORS).map(|id| doctor::New { id })).await.unwrap();
    database
}

/// Runs a test on each MariaDB, with a pool of one connection.
async fn on_mariadb(test: impl AsyncFn(&Database, Db)) {
    for server in servers().filter(|server| server.mariadb) {
        let database = clinic(server).await;
        let db = connect(&database.url, &[("DB_POOL_SIZE", "1")]).await;
        add(&db, 0, "first").await.unwrap();
        test(&database, db).await;
    }
}

/// Inserts a row for the clinic that has the number of its doctor.
async fn add(db: &Db, doctor_id: i32, mark: &str) -> Result<Reading> {
    let clinic_id = i64::from(doctor_id);
    let row = db.tenant(clinic_id).insert(reading::New { doctor_id, mark: mark.into() }).await?;
    assert_eq!((row.clinic_id, row.doctor_id, &*row.mark), (clinic_id, doctor_id, mark));
    Ok(row)
}

/// Runs work whose first steps find the pool's only connection in use.
async fn queued<T>(db: &Db, work: impl Future<Output = T>) -> T {
    let taken = db.connection().await.unwrap();
    tokio::join!(biased; work, async { drop(taken) }).0
}

async fn add_ten(db: &Db) -> Vec<Result<Reading>> {
    queued(db, join_all((0..10).map(|doctor| add(db, doctor, "ten")))).await
}

fn batched_rows() -> f64 {
    let families = doudou_db::gather();
    let family = families.iter().find(|family| family.name() == "db_batch_inserts").unwrap();
    family.get_metric()[0].get_histogram().get_sample_sum()
}

#[tokio::test]
async fn waiting_inserts_share_a_round_trip_and_each_is_traced() {
    on_mariadb(async |database, _| {
        let counter = Counter::new(&database.url).await;
        let db = connect(&counter.url, &[("DB_POOL_SIZE", "1")]).await;
        add(&db, 0, "warm").await.unwrap();
        add_ten(&db).await;

        let before = batched_rows();
        let work = async { assert!(add_ten(&db).await.iter().all(Result::is_ok)) };
        let mut spans = Vec::new();
        assert!(counter.during(async { spans = recorded(work).await.spans }).await <= 2);
        assert_eq!(spans.iter().filter(|span| span.kind == Kind::Statement).count(), 10);
        assert!(batched_rows() >= before + 10.0);
        assert_eq!(database.column("SELECT count(*) FROM reading").await, ["22"]);
    })
    .await;
}

#[tokio::test]
async fn a_table_or_a_server_on_which_a_batch_could_do_harm_has_none() {
    let changes = [
        "CREATE TRIGGER theirs BEFORE INSERT ON reading FOR EACH ROW SET NEW.mark = NEW.mark",
        "CREATE UNIQUE INDEX theirs ON reading (doctor_id, created_at)",
        "CREATE TABLE copy ENGINE = MyISAM SELECT * FROM reading; DROP TABLE reading; \
         ALTER TABLE copy MODIFY id bigint PRIMARY KEY AUTO_INCREMENT, RENAME TO reading",
    ];
    for server in servers() {
        let mut cases = vec![("DO 0", if server.mariadb { "false" } else { "true" })];
        cases.extend(changes.map(|change| (change, "true")).iter().filter(|_| server.mariadb));
        for (change, setting) in cases {
            let database = clinic(server).await;
            database.run(change).await.unwrap();
            let account = database.account("GRANT SELECT, INSERT ON * TO {}").await;
            let counter = Counter::new(&account.url).await;
            let settings = [("DB_POOL_SIZE", "1"), ("DB_BATCH_INSERTS", setting)];
            let db = connect(&counter.url, &settings).await;
            add_ten(&db).await;
            add_ten(&db).await;
            assert!(counter.during(add_ten(&db)).await >= 10, "{}: {change}", server.name);
        }
    }
}

#[tokio::test]
async fn a_bad_row_fails_alone() {
    on_mariadb(async |database, db| {
        let rows = [add(&db, 1, "a"), add(&db, DOCTORS, "b"), add(&db, 2, "c")];
        let results = queued(&db, join_all(rows)).await;
        assert!(
            matches!(&results[..], [Ok(_), Err(Error::ForeignKey { field: Some(_), .. }), Ok(_)]),
            "{results:?}"
        );
        let marks = database.column("SELECT mark FROM reading ORDER BY mark").await;
        assert_eq!(marks, ["a", "c", "first"]);
    })
    .await;
}

#[tokio::test]
async fn a_blocked_row_holds_no_lock_of_its_neighbours() {
    on_mariadb(async |database, db| {
        let mut other = database.connect().await;
        other.execute("BEGIN; SELECT * FROM doctor WHERE id = 9 FOR UPDATE").await.unwrap();
        let transaction = async {
            while database.column("SELECT count(*) FROM reading").await != ["10"] {
                sleep(Duration::from_millis(10)).await;
            }
            other.execute("UPDATE doctor SET calls = 1 WHERE id = 1; COMMIT").await.unwrap();
        };
        let both =
            timeout(Duration::from_secs(40), async { tokio::join!(add_ten(&db), transaction) });
        assert!(both.await.unwrap().0.iter().all(Result::is_ok));
    })
    .await;
}

#[tokio::test]
async fn an_insert_that_is_dropped_behind_a_locked_table_is_never_stored() {
    on_mariadb(async |database, db| {
        add_ten(&db).await;
        let mut other = database.connect().await;
        other.execute("LOCK TABLES reading WRITE").await.unwrap();
        let dropped = async {
            timeout(Duration::from_millis(300), add(&db, 2, "dropped")).await.unwrap_err();
            other.execute("UNLOCK TABLES").await.unwrap();
        };
        let both = async { tokio::join!(biased; add(&db, 1, "kept"), dropped) };
        queued(&db, both).await.0.unwrap();
        db.close().await;
        let marks = "SELECT mark FROM reading WHERE mark IN ('kept', 'dropped')";
        assert_eq!(database.column(marks).await, ["kept"]);
    })
    .await;
}

#[tokio::test]
async fn a_lost_answer_is_unconfirmed_for_all_and_repeats_nothing() {
    on_mariadb(async |database, db| {
        add_ten(&db).await;
        let session = db.query::<(u64,)>("SELECT connection_id()", ()).await.unwrap()[0].0;
        let taken = db.connection().await.unwrap();
        database.run(&format!("KILL {session}")).await.unwrap();
        let rows = join_all((0..10).map(|doctor| add(&db, doctor, "lost")));
        let (results, ()) = tokio::join!(biased; rows, async { drop(taken) });
        assert!(results.iter().all(|result| matches!(result, Err(Error::Unconfirmed))));
        assert!(database.column("SELECT id FROM reading WHERE mark = 'lost'").await.is_empty());
    })
    .await;
}

/// Locks the newest row, or two parents and the children of the first. Alone, no insert deadlocks
/// with either.
async fn lock_some(db: &Db, numbers: &mut Numbers) -> Result<()> {
    let first = numbers.next(8) as i32;
    let locks_newest = numbers.next(2) == 0;
    let work = async |db: Db| {
        if locks_newest {
            return db
                .execute("SELECT id FROM reading ORDER BY id DESC LIMIT 1 FOR UPDATE", ())
                .await;
        }
        db.patch::<Doctor>(first, doctor::CALLS.increase(1)).await?;
        let children =
            "SELECT id FROM reading FORCE INDEX (doctor_id_idx) WHERE doctor_id = ? FOR UPDATE";
        db.execute(children, (first,)).await?;
        db.update_where(doctor::ID.eq(first + 10), doctor::CALLS.increase(1)).await
    };
    db.transaction(work).await.map(drop)
}

/// Mixes inserts with bad rows, cancellations, killed connections and locks. Returns the number of
/// deadlocks.
async fn run_mix(server: &'static TestServer, batches: &str) -> usize {
    const CALLERS: u64 = 16;
    let database = clinic(server).await;
    let account = database.account("GRANT SELECT, INSERT ON * TO {}").await;
    let db = connect(&account.url, &[("DB_POOL_SIZE", "3"), ("DB_BATCH_INSERTS", batches)]).await;
    // The id of each mark: `Some(None)` if it must not be stored, and `None` if that is unknown.
    let outcomes = Mutex::new(BTreeMap::new());
    let deadlocks = Mutex::new(0);
    let is_over = AtomicBool::new(false);

    let call = async |caller: u64| {
        let mut numbers = Numbers(caller + 1);
        for round in 0..600 {
            let mark = format!("{caller}.{round}");
            let is_bad = numbers.next(2000) == 0;
            let doctor = if is_bad { DOCTORS } else { numbers.next(DOCTORS as usize) as i32 };
            let patience = if numbers.next(100) == 0 { 1 } else { 60_000 };
            let outcome =
                match timeout(Duration::from_millis(patience), add(&db, doctor, &mark)).await {
                    Ok(Ok(row)) => Some(Some(row.id.to_string())),
                    Err(_) | Ok(Err(Error::Unconfirmed)) => None,
                    Ok(Err(Error::ForeignKey { .. })) if is_bad => Some(None),
                    Ok(Err(Error::Connection(_))) => Some(None),
                    Ok(Err(error)) => {
                        assert!(matches!(error, Error::Deadlock), "{error:?}");
                        *deadlocks.lock().unwrap() += 1;
                        Some(None)
                    }
                };
            outcomes.lock().unwrap().insert(mark, outcome);
        }
    };
    let disturb = async {
        let other = connect(&database.url, &[]).await;
        let mut numbers = Numbers(CALLERS + 1);
        while !is_over.load(Ordering::Relaxed) {
            sleep(Duration::from_millis(numbers.next(40) as u64)).await;
            if let Err(error) = lock_some(&other, &mut numbers).await {
                assert!(matches!(error, Error::Deadlock), "{error:?}");
                *deadlocks.lock().unwrap() += 1;
            }
            if numbers.next(10) == 0 {
                let victim = "SELECT id FROM information_schema.processlist WHERE db = DATABASE() \
                              AND user <> substring_index(current_user(), '@', 1) LIMIT 1";
                for id in database.column(victim).await {
                    let _ = database.run(&format!("KILL {id}")).await;
                }
            }
        }
    };
    let callers = async {
        join_all((0..CALLERS).map(call)).await;
        is_over.store(true, Ordering::Relaxed);
    };
    tokio::join!(callers, disturb);
    db.close().await;

    let mut stored = BTreeMap::new();
    for row in database.column("SELECT concat(mark, ' ', id) FROM reading").await {
        let (mark, id) = row.split_once(' ').unwrap();
        assert!(stored.insert(mark.to_owned(), id.to_owned()).is_none(), "{mark} is there twice");
    }
    for (mark, outcome) in outcomes.into_inner().unwrap() {
        assert!(outcome.is_none_or(|id| id.as_ref() == stored.get(&mark)), "{mark}");
    }
    deadlocks.into_inner().unwrap()
}

#[tokio::test]
async fn a_random_mix_stores_each_acknowledged_row_once_and_has_no_further_deadlock() {
    for server in servers().filter(|server| server.mariadb) {
        let alone = run_mix(server, "false").await;
        let before = batched_rows();
        let batched = run_mix(server, "true").await;
        assert!(batched_rows() > before, "nothing was batched");
        assert!(batched <= alone, "{batched} deadlocks instead of {alone}");
    }
}
