//! Reads that share a round trip.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

use doudou_context::overload::{self, Resource, Verdict};
use doudou_context::recording::{Kind, Outcome};
use doudou_db::{Db, Error, Filter, Result};
use doudou_test_support::counter::Counter;
use doudou_test_support::postgres_server::{Database, servers};
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::team;
use doudou_test_tables::domain::Team;
use doudou_test_tables::tenants::{dao as desk, desk::Ticket};
use futures_util::future::join_all;

use super::{entrances, until_waiting};
use crate::batches::{ROUNDS, check_crowd_after_a_stall, read_many, until_shared};
use crate::recording::recorded;
use crate::start;

const SMALL: &[(&str, &str)] = &[
    ("DB_POOL_SIZE", "2"),
    ("DB_PIPELINE", "true"),
    ("DB_SHARE_READS", "true"),
    ("DB_SYNC", "off"),
    ("DB_WAIT_MS", "300000"),
];
const FAILING: u32 = 98;
const SLOW: u32 = 99;

/// A table whose reads are counted. One row fails, and one waits for a lock.
const TEAMS: &str = "
    CREATE SEQUENCE reads; SELECT nextval('reads');
    CREATE FUNCTION name_of(id int8) RETURNS text STABLE LANGUAGE plpgsql AS $$ BEGIN
        PERFORM nextval('reads');
        IF id = 98 THEN RAISE 'unlucky'; END IF;
        IF id = 99 THEN PERFORM pg_advisory_xact_lock_shared(1); END IF;
        RETURN id || coalesce(current_setting('app.suffix', true), '');
    END $$;
    CREATE VIEW team AS SELECT id, name_of(id) AS name, NULL::int8 AS parent_id
    FROM generate_series(1, 99::int8) AS id";

async fn reads(database: &Database) -> u64 {
    database.column("SELECT last_value::text FROM reads").await[0].parse().unwrap()
}

/// Repeats 41 reads until some of them were sent twice, and so were in a round trip that failed.
async fn until_repeated(work: impl AsyncFn(&Db, &Database)) {
    let database = servers()[0].database("sharing").await;
    database.run(TEAMS).await.unwrap();
    let (urls, _poolers) = entrances(&database, "");
    'urls: for url in urls {
        let counter = Counter::new(&url).await;
        let db = start(&counter.url, SMALL).await.unwrap();
        for _ in 0..ROUNDS {
            until_shared(&counter, async || read_many(&db).await).await;
            let before = reads(&database).await;
            work(&db, &database).await;
            if reads(&database).await - before > 41 {
                continue 'urls;
            }
        }
        panic!("no read was repeated");
    }
}

#[tokio::test]
async fn each_read_has_its_own_error() {
    needs!(Postgres);
    until_repeated(async |db, _| {
        let failing = async { fails!(db.get::<Team>(FAILING), Error::Raised { .. }, "unlucky") };
        let missing = async { fails!(db.get::<Team>(100), Error::NotFound { .. }) };
        tokio::join!(read_many(db), failing, missing, read_many(db));
    })
    .await;
}

#[tokio::test]
async fn a_slow_read_holds_up_no_other_and_is_stopped_when_it_is_dropped() {
    needs!(Postgres);
    until_repeated(async |db, database| {
        let holder = Db::connect(&database.url).await.unwrap();
        let held = holder.transaction(async |holder| -> Result<()> {
            holder.execute("SELECT pg_advisory_xact_lock(1)", ()).await?;
            let beside_slow = async {
                tokio::select! {
                    biased;
                    slow = db.get::<Team>(SLOW) => panic!("{slow:?}"),
                    () = read_many(db) => {}
                }
            };
            tokio::join!(read_many(db), beside_slow);
            until_waiting(database, 0).await;
            Ok(())
        });
        held.await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn sharing_goes_on_beside_free_connections_until_reads_come_alone() {
    needs!(Postgres);
    let database = servers()[0].database("rush").await;
    database.run(TEAMS).await.unwrap();
    let counter = Counter::new(&database.url).await;
    let db = start(&counter.url, SMALL).await.unwrap();
    let pair = async || _ = tokio::try_join!(db.get::<Team>(1), db.get::<Team>(2)).unwrap();
    for _ in 0..ROUNDS {
        tokio::join!(pair(), pair());
        if counter.during(pair()).await == 1 {
            for id in 1..=64 {
                db.get::<Team>(id).await.unwrap();
            }
            return assert!(counter.during(pair()).await >= 2);
        }
    }
    panic!("no pair was shared");
}

#[tokio::test]
async fn a_shared_read_that_hangs_is_recorded() {
    needs!(Postgres);
    let database = servers()[0].database("recorded").await;
    database.run(TEAMS).await.unwrap();
    let counter = Counter::new(&database.url).await;
    let db = start(&counter.url, SMALL).await.unwrap();
    let holder = Db::connect(&database.url).await.unwrap().connection().await.unwrap();
    holder.execute("SELECT pg_advisory_lock(1)", ()).await.unwrap();
    for _ in 0..20 {
        until_shared(&counter, async || read_many(&db).await).await;
        let taken = tokio::try_join!(db.connection(), db.connection()).unwrap();
        let entry = recorded(async {
            tokio::select! {
                biased;
                slow = join_all([SLOW; 3].map(|id| db.get::<Team>(id))) => panic!("{slow:?}"),
                () = async { drop(taken); until_waiting(&database, 2).await; } => {}
            }
        });
        let entry = entry.await;
        until_waiting(&database, 0).await;
        let statements = entry.spans.iter().filter(|span| span.kind == Kind::Statement);
        // Two connections can run only two reads alone.
        if statements.filter(|span| span.outcome == Outcome::Unfinished).count() > 2 {
            return;
        }
    }
    panic!("only the reads that ran alone were recorded");
}

#[tokio::test]
async fn waiting_reads_time_out_and_keep_no_connection() {
    needs!(Postgres);
    let database = servers()[0].database("waiting").await;
    database.run(TEAMS).await.unwrap();
    let db =
        start(&database.url, &[&SMALL[..4], &[("DB_WAIT_MS", "2000")]].concat()).await.unwrap();
    let taken = tokio::try_join!(db.connection(), db.connection()).unwrap();
    join_all((1..=5).map(async |id| fails!(db.get::<Team>(id), Error::PoolTimeout))).await;
    drop(taken);
    db.get::<Team>(1).await.unwrap();
    db.close().await;
}

#[tokio::test]
async fn reads_with_settings_or_calls_run_alone() {
    needs!(Postgres);
    let database = servers()[0].database("alone").await;
    database.run(TEAMS).await.unwrap();
    let counter = Counter::new(&database.url).await;
    let db = start(&counter.url, SMALL).await.unwrap();
    let marked = db.with_setting("app.suffix", "!");
    for _ in 0..5 {
        until_shared(&counter, async || read_many(&db).await).await;
        let ((), own) = tokio::join!(read_many(&db), marked.get::<Team>(1));
        assert_eq!(own.unwrap().name, "1!");
        let call =
            |_| db.count(team::ID.eq(1).and(Filter::<Team>::raw("nextval('reads') > 0", ())));
        assert!(counter.during(join_all((0..20).map(call))).await >= 20);
    }
}

#[tokio::test]
async fn tenants_in_one_round_trip_get_only_their_own_rows() {
    needs!(Postgres);
    let database = servers()[0].database("tenants").await;
    let owner = Db::connect_with(
        doudou_test_support::orm::options(&[("DATABASE_URL", &database.url), ("GDD_ENV", "test")])
            .unwrap(),
    );
    owner.await.unwrap().sync(desk::TABLES).await.unwrap();
    let fill = "INSERT INTO ticket (id, org, number, score, gone) \
                SELECT n, n, n, 0, false FROM generate_series(1, 20) AS n";
    database.run(fill).await.unwrap();
    let (urls, _poolers) = entrances(&database, "");
    for url in urls {
        let counter = Counter::new(&url).await;
        let db = start(&counter.url, SMALL).await.unwrap();
        let read = async |org: i64| {
            let rows: Vec<Ticket> = db.tenant(org).list(desk::ticket::all()).await.unwrap();
            assert_eq!(rows.iter().map(|row| row.org).collect::<Vec<_>>(), [org]);
        };
        until_shared(&counter, async || _ = join_all((1..=20).map(&read)).await).await;
    }
}

#[tokio::test]
async fn by_default_each_unbounded_read_runs_once_in_a_round_trip_of_its_own() {
    needs!(Postgres);
    let database = servers()[0].database("unshared").await;
    database.run(TEAMS).await.unwrap();
    let counter = Counter::new(&database.url).await;
    let db = start(&counter.url, &[&SMALL[..2], &SMALL[3..]].concat()).await.unwrap();
    for _ in 0..20 {
        let before = reads(&database).await;
        let work = join_all((1..=20).chain([FAILING]).map(|id| db.list(team::ID.between(id, id))));
        assert!(counter.during(work).await >= 21);
        assert_eq!(reads(&database).await - before, 21);
    }
}

/// Returns a pool of two connections without `DB_SHARE_READS`, on real tables.
async fn with_defaults(database: &Database) -> (Db, Counter) {
    let owner = start(&database.url, &[]).await.unwrap();
    owner.insert_many((1..=20).map(|id| team::New { name: format!("{id}") })).await.unwrap();
    let counter = Counter::new(&database.url).await;
    (start(&counter.url, &[&SMALL[..2], &SMALL[3..]].concat()).await.unwrap(), counter)
}

/// Runs work as the server runs a handler. Returns whether it was shed.
async fn is_shed(writes: bool, work: impl Future) -> bool {
    let mut ticket = overload::Ticket::new(Some(0), writes, true);
    let mut work = pin!(work);
    poll_fn(|context| {
        ticket.waits_harmlessly = false;
        let poll = ticket.during(|| work.as_mut().poll(context));
        assert!(poll.is_ready() || ticket.waits_harmlessly);
        match ticket.overload {
            Some((Resource::Pool, Verdict::Refused)) => Poll::Ready(true),
            _ => poll.map(|_| false),
        }
    })
    .await
}

#[tokio::test]
async fn by_default_only_reads_of_a_bounded_cost_are_shared() {
    needs!(Postgres);
    let database = servers()[0].database("bounded").await;
    let (db, counter) = with_defaults(&database).await;
    until_shared(&counter, async || read_many(&db).await).await;
    let page = async |_| db.page_after(team::all(), None, 100).await.unwrap();
    until_shared(&counter, async || _ = join_all((0..20).map(&page)).await).await;
    for (query, is_bounded) in [
        (team::NAME.eq("7").and(team::PARENT_ID.ne(1)).limit(5000), true),
        (team::ID.lt(7).sort(team::ID.desc()).limit(20), true),
        (team::ID.gt(7).limit(5000), false),
        (team::ID.gt(7).limit(20).offset(5000), false),
        (team::PARENT_ID.gt(7).limit(20), false),
        (team::ID.gt(7).sort(team::PARENT_ID.asc()).limit(20), false),
        (team::ID.eq(7).or(team::PARENT_ID.gt(7)).limit(20), false),
    ] {
        let list = async |_| db.list(query.clone()).await.unwrap();
        let twenty = async || _ = join_all((0..20).map(&list)).await;
        if is_bounded {
            until_shared(&counter, twenty).await;
        } else {
            for _ in 0..8 {
                assert!(counter.during(twenty()).await >= 20, "{query:?}");
            }
        }
    }
    until_shared(&counter, async || read_many(&db).await).await;
    assert!(counter.during(is_shed(true, read_many(&db))).await >= 20);
}

#[tokio::test]
async fn one_setting_turns_batches_off() {
    needs!(Postgres);
    let database = servers()[0].database("off").await;
    let (_, counter) = with_defaults(&database).await;
    let db = start(&counter.url, &[SMALL, &[("DB_BATCH_READS", "false")]].concat()).await.unwrap();
    for _ in 0..8 {
        assert!(counter.during(read_many(&db)).await >= 20);
    }
}

#[tokio::test]
async fn reads_that_wait_for_a_batch_are_shed() {
    needs!(Postgres);
    let database = servers()[0].database("shed").await;
    let (db, counter) = with_defaults(&database).await;
    until_shared(&counter, async || read_many(&db).await).await;
    let taken = tokio::try_join!(db.connection(), db.connection()).unwrap();
    assert_eq!(join_all((1..=5).map(|id| is_shed(false, db.get::<Team>(id)))).await, [true; 5]);
    drop(taken);
    until_shared(&counter, async || read_many(&db).await).await;
}

#[tokio::test]
async fn batching_begins_in_a_pool_that_stays_busy() {
    needs!(Postgres);
    let database = servers()[0].database("crowd").await;
    let (db, counter) = with_defaults(&database).await;
    check_crowd_after_a_stall(&db, &counter, 2).await;
}
