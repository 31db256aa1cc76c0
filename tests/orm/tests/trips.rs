//! The round trips of each operation, and the connections of a new pool.

use std::time::Duration;

use doudou_db::{Db, Error, children, parent};
use doudou_jobs::{Job, Kind, TestWorker, Worker};
use doudou_test_support::counter::{Counter, assert_as_documented};
use doudou_test_support::orm::options;
use doudou_test_support::{mysql_server, needs, postgres_server};
use doudou_test_tables::dao::{self, team};
use doudou_test_tables::domain::Team;
use futures_util::future::try_join_all;

use crate::start;

async fn open(url: &str, size: &str) -> Db {
    let variables = [("DATABASE_URL", url), ("DB_POOL_SIZE", size), ("GDD_ENV", "test")];
    Db::connect_with(options(&variables).unwrap()).await.unwrap()
}

#[tokio::test]
async fn operations_take_the_round_trips_that_the_manual_lists() {
    assert_as_documented(async |counter, direct| {
        start(direct, &[]).await.unwrap();
        let db = &counter.connect().await;
        let new = |name: &str, run: i64| team::New { name: format!("{name}{run}") };
        let moved = |name, run| new(name, run).with(team::PARENT_ID.set(1));
        let by_name = team::unique::NAME_IDX;
        let change = || team::PARENT_ID.set(1);
        let mut counts = Vec::new();
        macro_rules! count {
            ($run:pat, $operation:literal: $($work:expr),+) => {
                $(counts.push(($operation, counter.lowest(async |$run| $work.await).await));)+
            };
        }
        count!(run, "`insert`": db.insert(new("a", run)));
        count!(_, "`get`, `find`, `list`, `count`, `exists`, `page`, `page_after`":
            db.get::<Team>(1), db.find(team::all()), db.list(team::all()), db.count(team::all()),
            db.exists(team::all()), db.page(team::all(), 1, 2), db.page_after(team::all(), None, 2));
        count!(_, "`list_with` a parent and a list":
            db.list_with(team::all(), (parent(team::PARENT_ID), children(team::PARENT_ID))));
        count!(_, "`patch`": db.patch(2, change()));
        let row = db.get::<Team>(2).await.unwrap();
        count!(run, "`insert_many`, `update`, `update_where`, `delete`, `delete_where`":
            db.insert_many([new("b", run), new("c", run)]),
            db.update(&Team { name: run.to_string(), ..row.clone() }),
            db.update_where(team::ID.eq(run as u32), change()),
            db.delete::<Team>(6 + run as u32),
            db.delete_where(team::ID.eq(12 + run as u32)));
        count!(run, "`insert_returning_key`": db.insert_returning_key(new("k", run)));
        count!(run, "`upsert` of a new row": db.upsert(moved("d", run), by_name));
        count!(run, "`upsert` of an existing row": db.upsert(moved("d", run), by_name));
        count!(run, "`insert_or_ignore` of an existing row": db.insert_or_ignore(new("d", run)));
        count!(run, "`upsert_many` of new and existing rows":
            db.upsert_many([moved("d", run), moved("e", run)], by_name));
        count!(_, "`update_returning`": db.update_returning(team::ID.eq(2), change()));
        count!(run, "`query`": db.query::<String>("SELECT name FROM team WHERE id = ?", (run,)));
        let transfer = async |db: Db, run| {
            db.find(team::ID.eq(2).for_update()).await?;
            db.update_where(team::ID.eq(2), change()).await?;
            db.insert_many([new("f", run)]).await
        };
        count!(run, "a transaction of three statements": db.transaction(|db| transfer(db, run)));
        count!(run, "the same in a nested transaction":
            db.transaction(async |db| db.transaction(|db| transfer(db, -run)).await));
        counts
    })
    .await;
}

#[tokio::test]
async fn jobs_take_the_round_trips_that_the_manual_lists() {
    assert_as_documented(async |counter, direct| {
        let other = open(direct, "1").await;
        other.sync(dao::TABLES.with_jobs()).await.unwrap();
        let db = &counter.connect().await;
        let day = Duration::from_hours(24);
        let stored = counter.lowest(async |run| Job::new("work", &run).later(db).delay(day).await);
        let stored = stored.await;
        let worker = Worker::default().with(Kind::new("work", async |_| Ok(())));
        let worker = TestWorker::new(worker, db).await;
        let run = async |jobs: usize| {
            let store_and_run = async |_| {
                for job in 0..jobs {
                    Job::new("work", &job).later(&other).at(std::time::UNIX_EPOCH).await?;
                }
                assert_eq!(worker.run_due().await.len(), jobs);
                Ok::<_, Error>(())
            };
            counter.lowest(store_and_run).await
        };
        let further = run(2).await - run(1).await;
        vec![("storing a job", stored), ("finding, claiming and finishing a single job", further)]
    })
    .await;
}

#[tokio::test]
async fn timed_a_ready_pool_has_opened_its_connections() {
    needs!(MariaDb, Postgres);
    let mysql = mysql_server::mariadb().database("warm").await;
    let postgres = postgres_server::servers()[0].database("warm").await;
    for url in [&mysql.url, &postgres.url] {
        let counter = Counter::new(url).await;
        let db = open(&counter.url, "3").await;
        db.ready()().await.unwrap();
        // Each connection may get a ping.
        let trips = counter.during(try_join_all((0..3).map(|_| db.connection()))).await;
        assert!(trips <= 3, "requests had to log in to {url}");
    }
}

#[tokio::test]
async fn a_warm_up_leaves_a_small_server_to_other_processes() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("small").await;
    let url = database.account("ALTER ROLE {} CONNECTION LIMIT 4").await;
    let variables = [("DB_SYNC", "off")];
    let [first, second] = [start(&url, &variables).await, start(&url, &variables).await];
    let pools = [first.unwrap(), second.unwrap()];
    for db in &pools {
        db.ready()().await.unwrap();
    }
}
