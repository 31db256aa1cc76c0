//! Arguments whose type MySQL would keep for the later calls of a prepared statement.

use doudou_db::{Bound, Db, Error, Filter};
use doudou_orm_tests::keyed::Member;
use doudou_orm_tests::keyed_dao::{TABLES, answer, member};
use doudou_test_support::fails;
use doudou_test_support::mysql_server::{Database, TestServer, servers};
use doudou_test_support::orm::connect;

/// As a `double`, the first equals the second.
const IDS: [&str; 2] = ["1593985259969482753", "1593985259969482800"];

async fn open(server: &'static TestServer) -> (Db, Database) {
    let database = server.database("odd").await;
    let db = connect(&database.url, &[("DB_POOL_SIZE", "1")]).await;
    db.sync(TABLES).await.unwrap();
    let [one, other] = IDS;
    let insert = format!(
        "INSERT INTO member (id, phone, link, born, code, nap) VALUES ({one}, 1, 1, 20000101, 1, 1), ({other}, 2, 2, 20000102, 2, 2)"
    );
    database.run(&insert).await.unwrap();
    (db, database)
}

#[tokio::test]
async fn a_mistyped_id_misleads_no_later_call() {
    let long = "9".repeat(400);
    for server in servers() {
        let (db, _database) = open(server).await;
        for odd in [
            "7.2",
            "15939852599694827531593",
            "1593985259969482753.0000000000000000000000000000001",
            "18446744073709551615",
            &long,
        ] {
            fails!(db.get::<Member>(odd.to_owned()), Error::NotFound { .. });
            fails!(db.delete::<Member>(odd.to_owned()), Error::NotFound { .. });
            for id in IDS {
                assert_eq!(db.get::<Member>(id.to_owned()).await.unwrap().id, id);
            }
        }
        let between = member::ID.gt(format!("{}.2", IDS[0])).select(member::ID);
        assert_eq!(db.list(between).await.unwrap(), IDS[1..]);
        db.delete::<Member>(IDS[0].to_owned()).await.unwrap();
        assert_eq!(db.list(member::all().select(member::ID)).await.unwrap(), IDS[1..]);
    }
}

#[tokio::test]
async fn an_index_finds_no_integer_for_a_fraction() {
    for server in servers() {
        let (db, database) = open(server).await;
        let index = "ALTER TABLE member DROP PRIMARY KEY, ADD INDEX (id)";
        database.run(index).await.unwrap();
        let fraction = || format!("{}.2", IDS[0]);
        assert_eq!(db.count(member::ID.eq(fraction())).await.unwrap(), 0, "{}", server.name);
        assert_eq!(db.count(member::ID.is_in([fraction()])).await.unwrap(), 0, "{}", server.name);
        assert_eq!(db.count(member::ID.ne(fraction())).await.unwrap(), 2, "{}", server.name);
    }
}

#[tokio::test]
async fn a_year_is_compared_with_the_number_as_given() {
    for server in servers() {
        let (db, database) = open(server).await;
        let rows = "INSERT INTO visit (id, began, length) VALUES (1, now(), 0); \
INSERT INTO answer (form, visit_id, text, given) VALUES (1, 1, '', 2021)";
        database.run(rows).await.unwrap();
        let given = answer::GIVEN;
        assert_eq!(db.count(given.gt("2020.4")).await.unwrap(), 1, "{}", server.name);
        assert_eq!(db.count(given.lt("18446744073709551616")).await.unwrap(), 1, "{}", server.name);
    }
}

#[tokio::test]
async fn an_argument_of_raw_sql_misleads_no_later_call() {
    for server in servers() {
        let (db, _database) = open(server).await;
        let find = async |id: Bound| {
            let raw =
                db.query::<String>("SELECT id FROM member WHERE id = ?;", vec![id.clone()]).await;
            let filter = Filter::<Member>::raw("id = ?", vec![id]);
            [raw.unwrap(), db.list(filter.select(member::ID)).await.unwrap()]
        };
        for odd in [Bound::Float(7.2), Bound::Text("1e100".into()), Bound::Text("9".repeat(99))] {
            assert!(find(odd.clone()).await.concat().is_empty());
            for id in IDS {
                for given in [Bound::Integer(id.parse().unwrap()), Bound::Text(id.into())] {
                    assert_eq!(find(given).await, [[id], [id]], "after {odd:?} on {}", server.name);
                }
            }
        }
    }
}
