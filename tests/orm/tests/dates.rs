//! The dates and times that MySQL and MariaDB send as text.

use chrono::{DateTime, TimeDelta};
use doudou_context::recording::Kind;
use doudou_db::{Db, Error, Order, children, count};
use doudou_orm_tests::keyed::Visit;
use doudou_orm_tests::keyed_dao::{TABLES, visit};
use doudou_test_support::fails;
use doudou_test_support::mysql_server::{Database, TestServer, servers};
use doudou_test_support::orm::{connect, plan};
use futures_util::TryStreamExt as _;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::recording::recorded;

/// Returns a visit with values from the whole ranges of its columns.
fn random_visit(id: u32, random: &mut StdRng) -> Visit {
    let began = random.random_range(-30_610_224_000_000_000..253_402_300_800_000_000);
    let began = DateTime::from_timestamp_micros(began).unwrap().naive_utc();
    let length = random.random_range(-3_020_399_000_000..=3_020_399_000_000_i64);
    Visit {
        id,
        began,
        day: random.random_bool(0.8).then_some(began.date()),
        stamped: DateTime::from_timestamp_millis(random.random_range(1000..2_147_483_648_000)),
        length: TimeDelta::microseconds(length >> random.random_range(0..40)),
        remark: None,
        parent_id: (id > 1).then_some(1),
        a_name_as_long_as_the_server_allows_which_is_sixty_four_letters_: Some(began.date()),
    }
}

async fn open(server: &'static TestServer, parameters: &str) -> (Db, Database) {
    let database = server.database("dates").await;
    let db = connect(&format!("{}{parameters}", database.url), &[]).await;
    db.sync(TABLES).await.unwrap();
    (db, database)
}

pub(crate) async fn check_values(server: &'static TestServer) {
    let (db, database) = open(server, "").await;
    let random = &mut StdRng::seed_from_u64(0);
    let visits: Vec<Visit> = (1..=300).map(|id| random_visit(id, random)).collect();
    assert_eq!(db.insert(&visits[0]).await.unwrap(), visits[0]);
    db.insert_many(&visits[1..]).await.unwrap();
    assert_eq!(db.list(visit::all()).await.unwrap(), visits);
    assert_eq!(db.query::<Visit>("SELECT * FROM visit ORDER BY id", ()).await.unwrap(), visits);
    let loaded = db.list_with(visit::ID.le(2), children(visit::PARENT_ID).limit(2)).await.unwrap();
    assert_eq!(loaded[0].1, visits[1..3]);

    // As texts, the lengths would have another order.
    let groups = visit::all().select((visit::LENGTH, count())).sort(visit::LENGTH.asc());
    assert!(db.list(groups).await.unwrap().is_sorted());

    let spoil = "SET sql_mode = ''; \
                 UPDATE visit SET day = 0, stamped = 0, remark = '0000-00-00' WHERE id = 1; \
                 UPDATE visit SET began = 0 WHERE id = 2; \
                 UPDATE visit SET day = '2020-00-05' WHERE id = 3";
    database.run(spoil).await.unwrap();
    let zeroed: Visit = db.get(1).await.unwrap();
    assert_eq!((zeroed.day, zeroed.stamped), (None, None));
    assert_eq!(zeroed.remark.unwrap(), "0000-00-00");
    fails!(db.get::<Visit>(2), Error::Decode { .. }, "`began`");
    fails!(db.get::<Visit>(2), Error::Decode { .. }, "zero date");
    fails!(db.get::<Visit>(3), Error::Decode { .. }, "`day`");
    fails!(db.get::<Visit>(3), Error::Decode { .. }, "invalid date");
}

#[tokio::test]
async fn fractions_signs_and_zero_dates_are_read_as_they_are_stored() {
    for server in servers() {
        check_values(server).await;
    }
}

#[tokio::test]
async fn only_the_result_is_converted() {
    for server in servers() {
        let (db, _database) = open(server, "").await;
        let random = &mut StdRng::seed_from_u64(0);
        db.insert(&random_visit(1, random)).await.unwrap();
        let query = visit::all().select(visit::BEGAN).sort(visit::BEGAN.desc());
        let entry = recorded(async { _ = db.list(query.clone()).await.unwrap() }).await;
        let span = entry.spans.iter().find(|span| span.kind == Kind::Statement).unwrap();

        // Programs run this text themselves, and the counts of failed logins are stored under it.
        let mut sql = query.to_sql(db.backend()).unwrap();
        assert!(sql.text.starts_with("SELECT `began` FROM"), "{sql:?}");
        sql.text = entry.text(span.text).into_owned();
        assert!(sql.text.starts_with("SELECT CONVERT(`began`"), "{sql:?}");
        let plan = plan(&db, sql).await.replace("\"using_filesort\": false", "");
        assert!(!plan.contains("filesort"), "{plan}");
    }
}

/// Without time zone tables, the session has today's offset. China had summer time in 1988.
#[tokio::test]
async fn a_timestamp_keeps_the_zone_of_its_session() {
    for server in servers() {
        let (db, _database) = open(server, "?time_zone=Asia/Shanghai").await;
        let stamped = Some("1988-07-01T12:00:00Z".parse().unwrap());
        let visit = Visit { stamped, ..random_visit(1, &mut StdRng::seed_from_u64(0)) };
        assert_eq!(db.insert(&visit).await.unwrap(), visit);
    }
}

/// Returns the ids of all pages of an order.
async fn paged(db: &Db, order: Order<Visit>, size: u32) -> Vec<u32> {
    let mut ids = Vec::new();
    let mut cursor = Some(String::new());
    while let Some(after) = cursor.filter(|_| ids.len() < 1000) {
        let page = db.page_after(visit::all().sort(order), Some(&after), size).await.unwrap();
        ids.extend(page.items.iter().map(|visit| visit.id));
        cursor = page.next;
    }
    ids
}

#[tokio::test]
async fn pages_and_streams_have_each_zero_date_once() {
    // The struct's `Option` may also stand for a required column.
    let changes = [
        "DO 0",
        "ALTER TABLE visit ADD INDEX (day), ADD INDEX (stamped)",
        "ALTER TABLE visit MODIFY day date NOT NULL",
    ];
    for server in servers() {
        let (db, database) = open(server, "").await;
        let random = &mut StdRng::seed_from_u64(0);
        let visits: Vec<Visit> = (1..=40).map(|id| random_visit(id, random)).collect();
        db.insert_many(&visits).await.unwrap();
        let spoil = "UPDATE visit SET day = 0, stamped = 0 WHERE rand(1) < 0.4; \
UPDATE visit SET day = NULL, stamped = NULL WHERE rand(2) < 0.2";
        database.run(&format!("SET sql_mode = ''; {spoil}")).await.unwrap();
        for change in changes {
            database.run(&format!("SET sql_mode = ''; {change}")).await.unwrap();
            let (day, stamped) = (visit::DAY, visit::STAMPED);
            let orders = [
                day.asc(),
                day.desc(),
                day.asc().nulls_last(),
                day.desc().nulls_first(),
                stamped.asc(),
                stamped.desc(),
                stamped.asc().nulls_last(),
            ];
            for order in orders {
                let listed = db.list(visit::all().sort(order).select(visit::ID)).await.unwrap();
                for size in [1, 4] {
                    assert_eq!(
                        paged(&db, order, size).await,
                        listed,
                        "{order:?}, {change} on {}",
                        server.name
                    );
                }
            }
        }

        // A stream reads 500 rows at a time.
        let more: Vec<Visit> = (41..=700).map(|id| random_visit(id, random)).collect();
        database.run("SET sql_mode = ''; ALTER TABLE visit MODIFY day date").await.unwrap();
        db.insert_many(&more).await.unwrap();
        database
            .run("SET sql_mode = ''; UPDATE visit SET stamped = 0 WHERE id > 40")
            .await
            .unwrap();
        let newest = || visit::all().sort(visit::STAMPED.desc());
        let streamed: Vec<Visit> = db.stream(newest()).try_collect().await.unwrap();
        assert_eq!(streamed, db.list(newest()).await.unwrap());
    }
}
