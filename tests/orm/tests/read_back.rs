//! On MySQL and MariaDB, a write shares its round trip with the read of its row.

use chrono::{DateTime, TimeDelta};
use doudou_db::{Db, Error, Result};
use doudou_test_support::counter::Counter;
use doudou_test_support::fails;
use doudou_test_support::mysql_server::{Database, servers};
use doudou_test_tables::dao::{sample, team, user};
use doudou_test_tables::domain::{Sample, Team};
use futures_util::future::{BoxFuture, join_all};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::{named, start};

/// Runs a test on each server, with one connection of an account that may only change rows.
async fn on_each(test: impl AsyncFn(&Db, &Counter, &Database)) {
    for server in servers() {
        let database = server.database("read_back").await;
        start(&database.url, &[]).await.unwrap();
        let account = database.account("GRANT SELECT, INSERT, UPDATE, DELETE ON * TO {}").await;
        let counter = Counter::new(&account.url).await;
        test(&counter.connect().await.without_returning(), &counter, &database).await;
    }
}

fn new(name: impl Into<String>) -> team::New {
    team::New { name: name.into() }
}

#[tokio::test]
async fn a_write_takes_two_round_trips_or_one_in_a_transaction() {
    on_each(async |db, counter, _| {
        let trips = async |db: Db, name: &str| {
            let insert =
                counter.lowest(async |run| db.insert(named(&format!("{name}{run}"))).await);
            let patch = counter.lowest(async |_| db.patch(1, user::SCORE.increase(1)).await);
            Ok::<_, Error>([insert.await, patch.await])
        };
        assert_eq!(trips(db.clone(), "a").await.unwrap(), [2, 2]);
        assert_eq!(db.transaction(|db| trips(db, "b")).await.unwrap(), [1, 1]);
    })
    .await;
}

#[tokio::test]
async fn random_values_are_stored_and_returned_as_bound_ones_are() {
    on_each(async |db, counter, _| {
        let mut random = StdRng::seed_from_u64(1);
        let pieces = ["'", "\\", "\"", "?", "\0", "; -- ", "/*", "`", "é", "😀", "\n", "12"];
        let mut fewest = u64::MAX;
        for run in 0..100 {
            let text =
                String::from_iter((0..run % 9).map(|_| *pieces.choose(&mut random).unwrap()));
            let moment = DateTime::from_timestamp_nanos(random.random()).naive_utc();
            let row = Sample {
                small: random.random(),
                big: random.random(),
                single: f32::from_bits(random.random::<u32>() & !(1 << 23)),
                double: f64::from_bits(random.random::<u64>() & !(1 << 52)),
                letter: text.chars().next(),
                bytes: Vec::from_iter((0..run).map(|_| random.random::<u8>())),
                price: rust_decimal::Decimal::new(random.random_range(0..1 << 59), 2),
                day: moment.date(),
                span: TimeDelta::microseconds(random.random_range(-1 << 33..1 << 33)),
                moment,
                uuid: uuid::Uuid::from_u128(random.random()),
                json: text.into(),
                ..Sample::default()
            };
            db.insert_many([&row]).await.unwrap();
            let mut written = Sample::default();
            let trips = counter.during(async { written = db.insert(&row).await.unwrap() }).await;
            fewest = fewest.min(trips);
            let patched = db.patch(written.id, sample::DOUBLE.set(written.double)).await.unwrap();
            for other in db.list(sample::all()).await.unwrap().into_iter().chain([patched]) {
                assert_eq!(written, Sample { id: written.id, ..other });
            }
            db.execute("DELETE FROM sample", ()).await.unwrap();
        }
        assert_eq!(fewest, 2);
    })
    .await;
}

#[tokio::test]
async fn concurrent_patches_each_return_their_own_result() {
    on_each(async |db, _, database| {
        db.insert(named("a").with(user::SCORE.set(0))).await.unwrap();
        let db = Db::connect(&database.url).await.unwrap();
        let count = async |_| db.patch(1, user::SCORE.increase(1)).await.unwrap().score.unwrap();
        let mut scores = join_all((0..100).map(count)).await;
        scores.sort_unstable();
        assert_eq!(scores, Vec::from_iter(1..=100));
    })
    .await;
}

#[tokio::test]
async fn an_id_from_a_trigger_neither_returns_nor_locks_an_older_row() {
    on_each(async |db, _, database| {
        db.insert(new("a")).await.unwrap();
        let trigger =
            "CREATE TRIGGER t BEFORE INSERT ON team FOR EACH ROW SET NEW.id = ascii(NEW.name)";
        database.run(trigger).await.unwrap();
        assert_eq!(db.insert(new("b")).await.unwrap().id, 98);
        let inserted = db.transaction(async |db| {
            let row = db.insert(new("c")).await;
            database.run("SELECT * FROM team WHERE id = 1 FOR UPDATE NOWAIT").await.unwrap();
            row
        });
        assert_eq!(inserted.await.unwrap().id, 99);
    })
    .await;
}

#[tokio::test]
async fn legacy_columns_behave_as_with_bound_values() {
    on_each(async |db, _, database| {
        let legacy = "SET sql_mode = ''; ALTER TABLE user MODIFY email varchar(9) CHARSET latin1, \
                      MODIFY updated_at datetime; INSERT INTO user (name, updated_at) VALUES ('a', 0)";
        database.run(legacy).await.unwrap();
        assert_eq!(db.patch(1, user::SCORE.set(1)).await.unwrap().times.updated_at, None);
        fails!(db.patch(1, user::EMAIL.set("😀")), Error::Invalid { .. }, "such as an emoji");
    })
    .await;
}

/// Runs random writes and nested transactions. Returns the names that they leave.
fn write_randomly(db: Db, seed: u64, depth: u32) -> BoxFuture<'static, Result<Vec<String>>> {
    Box::pin(async move {
        let mut random = StdRng::seed_from_u64(seed);
        let mut names = Vec::new();
        for _ in 0..random.random_range(0..6) {
            let seed: u64 = random.random();
            let name = format!("word {seed}");
            match random.random_range(0..if depth < 3 { 9 } else { 6 }) {
                0 => names.push(db.insert(new(name)).await?.name),
                1 => names.push(db.insert_many([new(&name)]).await.map(|_| name)?),
                2 => {
                    db.execute("INSERT INTO team (name) VALUES (?)", (&*name,)).await?;
                    names.push(name);
                }
                3 => fails!(db.insert(new("unreadable")), Error::Decode { .. }),
                4 => fails!(db.insert(new("x".repeat(65))), Error::Invalid { .. }),
                5 => return Err(Error::Timeout),
                _ => match db.transaction(|db| write_randomly(db, seed, depth + 1)).await {
                    Err(Error::Timeout) => {}
                    kept => names.extend(kept?),
                },
            }
        }
        Ok(names)
    })
}

#[tokio::test]
async fn a_failure_undoes_exactly_its_own_writes() {
    on_each(async |db, _, database| {
        let trigger = "ALTER TABLE team MODIFY name varchar(64); CREATE TRIGGER t BEFORE INSERT \
                       ON team FOR EACH ROW SET NEW.name = nullif(NEW.name, 'unreadable')";
        database.run(trigger).await.unwrap();
        database.run("ALTER TABLE team ADD FULLTEXT (name)").await.unwrap();
        fails!(db.insert(new("unreadable")), Error::Decode { .. });
        let mut names = Vec::new();
        let twice = async |db: Db, names: [&str; 2]| {
            db.insert(new(names[0])).await?;
            db.insert(new(names[1])).await
        };
        let kept = db.transaction(async |db| {
            let kept = db.transaction(|db| twice(db, ["word a", "word b"])).await;
            fails!(db.transaction(|db| twice(db, ["word c", "unreadable"])), Error::Decode { .. });
            kept
        });
        names.extend(["word a".to_owned(), kept.await.unwrap().name]);
        for seed in 0..200 {
            match db.transaction(|db| write_randomly(db, seed, 0)).await {
                Err(Error::Timeout) => {}
                kept => names.extend(kept.unwrap()),
            }
        }
        let stored: Vec<Team> = db.list(team::all()).await.unwrap();
        assert!(names.len() > 100);
        let search = "SELECT name FROM team WHERE MATCH (name) AGAINST ('word') ORDER BY id";
        assert_eq!(database.column(search).await, names);
        assert_eq!(Vec::from_iter(stored.into_iter().map(|row| row.name)), names);
    })
    .await;
}
