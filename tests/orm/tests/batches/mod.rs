//! Reads by key, and inserts, that share one statement on MySQL and MariaDB.

mod history;
mod inserts;
mod odd_keys;

use std::time::Duration;

use doudou_context::recording::Kind;
use doudou_db::{Db, Error};
use doudou_orm_tests::keyed::Page;
use doudou_orm_tests::keyed_dao;
use doudou_rt::logins::Sessions;
use doudou_test_support::counter::Counter;
use doudou_test_support::fails;
use doudou_test_support::mysql_server::{Database, TestServer, servers};
use doudou_test_tables::dao::{self, team};
use doudou_test_tables::domain::{Team, User};
use futures_util::future::join_all;
use sqlx::{Connection as _, Executor as _, MySqlConnection};

use crate::recording::recorded;
use crate::{named, start};

/// Batches grow only while reads are fast, so a loaded machine may need many rounds.
pub(crate) const ROUNDS: usize = 500;

/// Reads the teams 1 to 20 at once. The name of each must be its id.
pub(crate) async fn read_many(db: &Db) {
    let read = async |id| assert_eq!(db.get::<Team>(id).await.unwrap().name, id.to_string());
    join_all((1..=20).map(read)).await;
}

pub(crate) async fn until_shared(counter: &Counter, twenty_reads: impl AsyncFn()) {
    for _ in 0..ROUNDS {
        if counter.during(twenty_reads()).await < 10 {
            return;
        }
    }
    panic!("no round trip was shared");
}

/// Twenty teams, and a pool of one connection whose round trips are counted.
pub(crate) struct Teams {
    pub(crate) db: Db,
    pub(crate) counter: Counter,
    database: Database,
}

impl Teams {
    pub(crate) async fn on(server: &'static TestServer) -> Self {
        let database = server.database("batches").await;
        let counter = Counter::new(&database.url).await;
        let db = start(&counter.url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
        db.insert_many((1..=20).map(|id| team::New { name: id.to_string() })).await.unwrap();
        Self { db, counter, database }
    }
}

#[tokio::test]
async fn only_reads_of_one_row_by_a_key_are_merged() {
    for server in servers() {
        let Teams { db, counter, .. } = &Teams::on(server).await;
        for (query, expected, is_merged) in [
            (team::ID.eq(7).limit(5), &[7][..], true),
            (team::NAME.eq("7").and(team::ID.gt(6)).limit(5), &[7], true),
            (team::NAME.eq("7").and(team::ID.gt(7)).limit(5), &[], false),
            (team::ID.eq(7).limit(0), &[], false),
            (team::ID.eq(7).limit(5).offset(1), &[], false),
            (team::ID.gt(18).limit(5), &[19, 20], false),
        ] {
            let query = query.select(team::ID);
            let list = async |_| assert_eq!(db.list(query.clone()).await.unwrap(), expected);
            let twenty = async || _ = join_all((0..20).map(&list)).await;
            if is_merged {
                until_shared(counter, twenty).await;
                continue;
            }
            for _ in 0..8 {
                assert!(counter.during(twenty()).await >= 20, "{query:?}");
            }
        }
    }
}

#[tokio::test]
async fn a_key_that_fails_or_has_several_rows_harms_no_other_read() {
    for server in servers() {
        let Teams { db, counter, database } = &Teams::on(server).await;
        let index = "SELECT index_name FROM information_schema.statistics \
                     WHERE table_schema = DATABASE() AND table_name = 'team' AND column_name = 'name'";
        let index = database.column(index).await.remove(0);
        let drift = format!(
            "ALTER TABLE team DROP INDEX {index}, MODIFY name varchar(9) CHARACTER SET latin1; \
             INSERT INTO team (id, name) VALUES (21, 'twin'), (22, 'twin')"
        );
        database.run(&drift).await.unwrap();
        let id_of = async |name: &str| db.one(team::NAME.eq(name).select(team::ID)).await;
        let read = async |id: u32| assert_eq!(id_of(&id.to_string()).await.unwrap(), id);
        let twenty = async || _ = join_all((1..=20).map(&read)).await;

        until_shared(counter, twenty).await;
        let ((), twin, ()) = tokio::join!(twenty(), id_of("twin"), twenty());
        assert_eq!(twin.unwrap(), 21);

        until_shared(counter, twenty).await;
        let refused = async { fails!(id_of("🙂"), Error::Invalid { .. }) };
        tokio::join!(twenty(), refused, twenty());
    }
}

/// Some ORMs mark a live row with a zero date, which `IS NULL` matches only in a `WHERE`.
#[tokio::test]
async fn a_zero_date_is_no_soft_delete() {
    for server in servers() {
        let Teams { db, counter, database } = &Teams::on(server).await;
        db.insert(named("ada")).await.unwrap();
        let legacy = "SET sql_mode = ''; ALTER TABLE user MODIFY deleted_at datetime NOT NULL";
        database.run(legacy).await.unwrap();
        let missing = async |_| fails!(db.get::<User>(2), Error::NotFound { .. });
        until_shared(counter, async || _ = join_all((0..20).map(&missing)).await).await;
        join_all((0..20).map(async |_| db.get::<User>(1).await.unwrap())).await;
    }
}

#[tokio::test]
async fn a_batch_scans_no_index_of_a_large_tenant() {
    for server in servers() {
        let Teams { db, counter, database } = &Teams::on(server).await;
        db.sync(keyed_dao::TABLES).await.unwrap();
        let fill = "ALTER TABLE page ADD INDEX (site), ADD INDEX (gone); \
                    INSERT INTO page (id, site, slug, token, version, level, gone) \
                    SELECT n, if(n % 2, 'large', n % 100), n, unhex(lpad(n, 32, '0')), 0, 0, false \
                    FROM (SELECT row_number() OVER () AS n FROM team a, team b, team c) AS numbers; \
                    ANALYZE TABLE page";
        database.run(fill).await.unwrap();
        let examined = async || {
            let sql =
                "SHOW STATUS WHERE Variable_name IN ('Handler_read_next', 'Handler_icp_attempts')";
            let counts = db.query::<(String, u64)>(sql, ()).await.unwrap();
            counts.iter().map(|(_, count)| count).sum::<u64>()
        };
        let large = db.tenant("large".to_owned());
        let by_id = async |id: u64| large.get::<Page>(id).await.unwrap();
        let by_slug =
            async |id: u64| large.one(keyed_dao::page::SLUG.eq(id.to_string())).await.unwrap();
        until_shared(counter, async || {
            let before = examined().await;
            join_all((1..20).step_by(2).map(&by_id)).await;
            join_all((1..20).step_by(2).map(&by_slug)).await;
            assert!(examined().await < before + 200, "{}", server.name);
        })
        .await;
    }
}

#[tokio::test]
async fn batches_of_any_size_need_four_prepared_statements() {
    for server in servers() {
        let Teams { db, counter, .. } = &Teams::on(server).await;
        let prepared = async || {
            let sql =
                "SHOW STATUS WHERE Variable_name IN ('Com_stmt_prepare', 'Com_stmt_reprepare')";
            let counts = db.query::<(String, u64)>(sql, ()).await.unwrap();
            // The server prepares a statement again once it knows the signs of its arguments.
            counts[0].1 - counts[1].1
        };
        db.get::<Team>(1).await.unwrap();
        let before = prepared().await;
        until_shared(counter, async || read_many(db).await).await;
        for reads in 2..80 {
            join_all((0..reads).map(async |_| db.get::<Team>(1).await.unwrap())).await;
        }
        assert!(prepared().await <= before + 4);
    }
}

#[tokio::test]
async fn each_merged_read_is_recorded_with_its_own_sql() {
    for server in servers() {
        let Teams { db, counter, .. } = &Teams::on(server).await;
        until_shared(counter, async || {
            let entry = recorded(read_many(db)).await;
            let statements = entry.spans.iter().filter(|span| span.kind == Kind::Statement);
            let own = statements.filter(|span| entry.text(span.text).ends_with("WHERE `id` = ?"));
            // A read that leaves a slow batch has two.
            assert!(own.count() >= 20);
        })
        .await;
    }
}

#[tokio::test]
async fn tokens_are_looked_up_together() {
    for server in servers() {
        let Teams { db, counter, .. } = &Teams::on(server).await;
        db.sync(dao::TABLES.with_logins()).await.unwrap();
        let sessions = Sessions::from_values(db, "shop", |team: &Team| (team.id, ""), []).unwrap();
        let issue = async |id, lifetime| sessions.single_use(id, "reset", lifetime).await.unwrap();
        let valid = join_all((1..=20).map(|id| issue(id, Duration::from_hours(1)))).await;
        let expired = issue(1, Duration::ZERO).await;

        let refuse = async |token: &str| {
            assert_eq!(sessions.redeem(token, "reset").await.unwrap_err().status(), 401);
        };
        until_shared(counter, async || _ = join_all(["unknown"; 20].map(&refuse)).await).await;
        join_all([expired.as_str(); 20].map(&refuse)).await;
        let accounts = join_all(valid.iter().map(|token| sessions.redeem(token, "reset"))).await;
        assert!(accounts.into_iter().map(|account| account.unwrap().id).eq(1..=20));
    }
}

/// Returns the numbers of the reads and of the round trips in the metric of batches.
fn batch_metric() -> (f64, u64) {
    let families = doudou_db::gather();
    let family = families.iter().find(|family| family.name() == "db_batch_reads").unwrap();
    let histogram = family.get_metric()[0].get_histogram();
    (histogram.get_sample_sum(), histogram.get_sample_count())
}

/// Keeps the whole pool busy for longer than a batch may take, while a crowd of reads arrives.
/// Then they must share their round trips.
pub(crate) async fn check_crowd_after_a_stall(db: &Db, counter: &Counter, pool_size: usize) {
    const READS: u64 = 3000;
    let taken = join_all((0..pool_size).map(async |_| db.connection().await.unwrap())).await;
    let stall = async {
        tokio::time::sleep(Duration::from_millis(200)).await;
        drop(taken);
    };
    let crowd = join_all((0..READS / 20).map(|_| read_many(db)));
    let trips = counter.during(async { tokio::join!(crowd, stall) }).await;
    assert!(trips < READS / 2, "{trips}");
}

/// Batches grow only while reads are fast. On a busy machine, the crowd outlasts `DB_WAIT_MS`.
#[tokio::test]
async fn timed_batching_begins_and_resumes_in_a_pool_that_stays_busy() {
    for server in servers() {
        let Teams { db, counter, .. } = &Teams::on(server).await;
        for _ in 0..2 {
            check_crowd_after_a_stall(db, counter, 1).await;
        }
        let (reads, trips) = batch_metric();
        assert!(reads >= trips as f64 + 3000.0);
    }
}

/// A batch ends by itself after a second, so only the time shows that it was cancelled.
#[tokio::test]
async fn timed_a_slow_batch_gives_way_to_its_repeated_reads() {
    for server in servers() {
        let Teams { counter, database, .. } = &Teams::on(server).await;
        let db = &start(&counter.url, &[("DB_POOL_SIZE", "3")]).await.unwrap();
        until_shared(counter, async || read_many(db).await).await;
        let mut locker = MySqlConnection::connect(&database.url).await.unwrap();
        locker.execute("LOCK TABLES team WRITE").await.unwrap();

        let taken = join_all((0..3).map(async |_| db.connection().await.unwrap())).await;
        let blocked = join_all([1, 2].map(async |id| db.get::<Team>(id).await.unwrap()));
        let bystander = async {
            drop(taken);
            tokio::time::sleep(Duration::from_millis(250)).await;
            let read = db.count(dao::user::all());
            let outcome = tokio::time::timeout(Duration::from_millis(500), read).await;
            locker.execute("UNLOCK TABLES").await.unwrap();
            outcome
        };
        let (_, outcome) = tokio::join!(biased; blocked, bystander);
        assert!(outcome.is_ok(), "{}", server.name);
    }
}
