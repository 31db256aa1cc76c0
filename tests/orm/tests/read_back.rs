//! On MySQL and MariaDB, a second statement reads the row of a write.

use doudou_db::{Db, Error, Result};
use doudou_test_support::counter::Counter;
use doudou_test_support::fails;
use doudou_test_support::mysql_server::{Database, servers};
use doudou_test_tables::dao::{team, user};
use doudou_test_tables::domain::{Match, Team};
use futures_util::future::{BoxFuture, join_all};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::{named, start};

/// The privileges of an account that may only change rows. MySQL hides triggers from it.
pub(crate) const ROWS: &str = "SELECT, INSERT, UPDATE, DELETE";

/// Runs a test with the privileges [`ROWS`].
async fn on_each(test: impl AsyncFn(&Db, &Counter, &Database)) {
    with_rights(ROWS, test).await;
}

/// Runs a test on each server, with one connection of an account with these privileges.
pub(crate) async fn with_rights(rights: &str, test: impl AsyncFn(&Db, &Counter, &Database)) {
    for server in servers() {
        let database = server.database("read_back").await;
        start(&database.url, &[]).await.unwrap();
        let account = database.account(&format!("GRANT {rights} ON * TO {{}}")).await;
        let counter = Counter::new(&account.url).await;
        let db = counter.connect().await.without_returning();
        test(&db, &counter, &database).await;
    }
}

fn new(name: impl Into<String>) -> team::New {
    team::New { name: name.into() }
}

#[tokio::test]
async fn a_write_that_reads_its_row_back_has_a_transaction_or_a_savepoint() {
    on_each(async |db, counter, _| {
        let trips = async |db: Db, name: &str| {
            let new = |kind, run| new(format!("{name}{kind}{run}"));
            Ok::<_, Error>([
                counter.lowest(async |run| db.insert(new(1, run)).await).await,
                counter
                    .lowest(async |run| db.patch(1, team::NAME.set(run.to_string())).await)
                    .await,
                counter.lowest(async |run| db.insert_returning_key(new(2, run)).await).await,
            ])
        };
        db.insert(new("first")).await.unwrap();
        assert_eq!(trips(db.clone(), "a").await.unwrap(), [4, 4, 1]);
        assert_eq!(db.transaction(|db| trips(db, "b")).await.unwrap(), [4, 4, 1]);
    })
    .await;
}

#[tokio::test]
async fn a_patch_returns_its_row_although_a_delete_waits_for_it() {
    on_each(async |db, _, database| {
        db.insert(new("a")).await.unwrap();
        let trigger = "CREATE TRIGGER t BEFORE UPDATE ON team FOR EACH ROW \
                       SET NEW.name = concat(NEW.name, get_lock(DATABASE(), 60))";
        database.run(trigger).await.unwrap();
        let other = Db::connect(&database.url).await.unwrap();
        let gate = other.connection().await.unwrap();
        gate.execute("DO get_lock(DATABASE(), 60)", ()).await.unwrap();
        let until_runs = async |verb: &str| {
            let sql = "SELECT count(*) FROM information_schema.processlist \
                       WHERE db = DATABASE() AND (state = ? OR info LIKE ?)";
            while other.query::<i64>(sql, (verb, format!("{verb}%"))).await.unwrap() == [0] {}
        };
        // The deletion waits for the row, and would get it between the update and the read.
        let delete = async {
            until_runs("User lock").await;
            let open = async {
                until_runs("DELETE").await;
                tokio::time::sleep(std::time::Duration::from_millis(200)).await;
                gate.execute("DO release_lock(DATABASE())", ()).await.unwrap();
            };
            tokio::join!(other.delete::<Team>(1), open).0.unwrap();
        };
        let (patched, ()) = tokio::join!(db.patch(1, team::NAME.set("b")), delete);
        assert_eq!(patched.unwrap().name, "b1");
    })
    .await;
}

#[tokio::test]
async fn an_account_that_may_only_select_and_insert_can_insert() {
    with_rights("SELECT, INSERT", async |db, _, database| {
        let user_id = db.insert(named("a")).await.unwrap().id;
        let write = async |db: Db, name: &str| {
            let row = Match { user_id, order: name.into(), r#type: 1, gone: false };
            assert_eq!(db.insert(&row).await?, row);
            assert_eq!(db.insert_or_ignore(&row).await?, None);
            assert_eq!(db.insert_or_ignore(new(name)).await?.unwrap().name, name);
            assert_eq!(db.insert(new(format!("{name}2"))).await?.name, format!("{name}2"));
            Ok::<_, Error>(())
        };
        let inside = db.transaction(async |db| {
            write(db.clone(), "inside").await?;
            // The reads of those rows have taken no snapshot.
            database.run("INSERT INTO team (name) VALUES ('other')").await.unwrap();
            db.count(team::all()).await
        });
        assert_eq!(inside.await.unwrap(), 3);
        write(db.clone(), "outside").await.unwrap();
        write(db.clone(), "again").await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn a_trigger_sees_the_id_of_the_previous_insert() {
    on_each(async |db, _, database| {
        let trigger = "CREATE TRIGGER t BEFORE INSERT ON team FOR EACH ROW \
                       SET NEW.parent_id = nullif(LAST_INSERT_ID(), 0)";
        database.run(trigger).await.unwrap();
        let both = db.transaction(async |db| {
            Ok::<_, Error>((db.insert_returning_key(new("a")).await?, db.insert(new("b")).await?))
        });
        let (first, second) = both.await.unwrap();
        assert_eq!(second.parent_id, Some(first));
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
        assert_eq!(scores, (1..=100).collect::<Vec<_>>());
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
        let old = Team { id: 1, name: "d".into(), parent_id: None };
        assert_eq!(db.insert(&old).await.unwrap().id, 100);
        assert_eq!(db.insert_returning_key(&Team { name: "e".into(), ..old }).await.unwrap(), 101);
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
        assert_eq!(stored.into_iter().map(|row| row.name).collect::<Vec<_>>(), names);
    })
    .await;
}
