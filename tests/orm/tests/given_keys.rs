//! Writes on MySQL and MariaDB whose key the program sets, with and without triggers.

use doudou_db::{Db, Error, Result};
use doudou_test_support::mysql_server::Database;
use doudou_test_tables::dao::r#match::{ORDER, TYPE};
use doudou_test_tables::domain::Match;

use crate::named;
use crate::read_back::{ROWS, with_rights};

/// The privileges of an account that sees triggers.
const WITH_TRIGGERS: &str = "SELECT, INSERT, UPDATE, DELETE, TRIGGER";

/// Returns a row of the user 1.
fn row(order: &str, kind: u8) -> Match {
    Match { user_id: 1, order: order.into(), r#type: kind, gone: false }
}

async fn rename(db: &Db, old: &str, new: &str) -> Result<Match> {
    db.patch((old.into(), 1), ORDER.set(new)).await
}

/// Inserts the user 1 and the row `old`, and then creates a trigger for inserts and for updates.
async fn prepare(db: &Db, database: &Database, assignments: &str) {
    db.insert(named("a")).await.unwrap();
    db.insert_many([&row("old", 1)]).await.unwrap();
    for event in ["INSERT", "UPDATE"].into_iter().filter(|_| !assignments.is_empty()) {
        let trigger = format!(
            "CREATE TRIGGER t_{event} BEFORE {event} ON `match` FOR EACH ROW SET {assignments}"
        );
        database.run(&trigger).await.unwrap();
    }
}

#[track_caller]
fn assert_lost(result: Result<Match>) {
    let error = result.unwrap_err();
    assert!(matches!(error, Error::Unsupported(_)), "{error:?}");
}

/// Gives every row a new key, unless its type is 9.
const RANDOM_KEY: &str =
    "NEW.`order` = IF(NEW.type = 9, NEW.`order`, concat(uuid())), NEW.type = NEW.type % 9";

#[tokio::test]
async fn a_table_without_triggers_pays_nothing_for_them() {
    for rights in [ROWS, WITH_TRIGGERS] {
        with_rights(rights, async |db, counter, database| {
            prepare(db, database, "").await;
            let trips = async |db: Db, name: &str| {
                let [old, new] =
                    ["old", "new"].map(|prefix| move |run| format!("{name}{prefix}{run}"));
                Ok::<_, Error>([
                    counter.lowest(async |run| db.insert(&row(&old(run), 1)).await).await,
                    counter.lowest(async |run| rename(&db, &old(run), &new(run)).await).await,
                ])
            };
            assert_eq!(trips(db.clone(), "a").await.unwrap(), [4, 4]);
            assert_eq!(db.transaction(|db| trips(db, "b")).await.unwrap(), [4, 4]);
        })
        .await;
    }
}

#[tokio::test]
async fn a_write_locks_no_gap_unless_a_trigger_sets_its_key() {
    for rights in [ROWS, WITH_TRIGGERS] {
        for (assignments, kind) in [("", 3), ("NEW.type = 7", 7)] {
            with_rights(rights, async |db, _, database| {
                prepare(db, database, assignments).await;
                let inside = db.transaction(async |db| {
                    let inserted = db.insert(&row("b", 3)).await?;
                    rename(&db, "old", "y").await?;
                    let neighbours = "SET innodb_lock_wait_timeout = 1; \
                        INSERT INTO `match` (user_id, `order`, gone) \
                        VALUES (1, 'a', 0), (1, 'c', 0), (1, 'x', 0), (1, 'z', 0)";
                    database.run(neighbours).await.unwrap();
                    // No snapshot hides them.
                    Ok::<_, Error>((inserted, db.count(TYPE.ge(0)).await?))
                });
                assert_eq!(inside.await.unwrap(), (row("b", kind), 6));
            })
            .await;
        }
    }
}

#[tokio::test]
async fn a_trigger_that_only_normalizes_the_key_makes_an_insert_lock_no_gap() {
    with_rights(WITH_TRIGGERS, async |db, _, database| {
        prepare(db, database, "NEW.`order` = lower(NEW.`order`), NEW.type = 7").await;
        let inside = db.transaction(async |db| {
            let inserted = db.insert(&row("B", 0)).await;
            let neighbours = "SET innodb_lock_wait_timeout = 1; \
                INSERT INTO `match` (user_id, `order`, gone) VALUES (1, 'a', 0), (1, 'c', 0)";
            database.run(neighbours).await.unwrap();
            inserted
        });
        assert_eq!(inside.await.unwrap(), row("b", 7));
    })
    .await;
}

#[tokio::test]
async fn a_key_from_a_trigger_never_returns_another_row() {
    with_rights(WITH_TRIGGERS, async |db, _, database| {
        prepare(db, database, RANDOM_KEY).await;
        for given in [row("old", 1), row("old", 2), row("free", 1)] {
            assert_lost(db.insert(&given).await);
        }
        // A trigger that changes only other columns does no harm, also in a transaction.
        assert_eq!(db.insert(&row("kept", 9)).await.unwrap(), row("kept", 0));
        let inside = db.transaction(async |db| {
            assert_lost(db.insert(&row("old", 2)).await);
            assert_lost(rename(&db, "kept", "old").await);
            db.insert(&row("inside", 9)).await
        });
        assert_eq!(inside.await.unwrap(), row("inside", 0));
        assert_lost(rename(db, "kept", "old").await);
        assert_lost(db.patch(("kept".into(), 1), TYPE.set(3)).await);
    })
    .await;
}

#[tokio::test]
async fn a_trigger_that_always_sets_the_same_key_is_noticed_in_a_transaction() {
    with_rights(WITH_TRIGGERS, async |db, _, database| {
        prepare(db, database, "NEW . `ORDER`\n:= concat(NEW.`order`, '!')").await;
        assert_lost(db.transaction(async |db| db.insert(&row("old", 2)).await).await);
    })
    .await;
}

#[tokio::test]
async fn the_values_of_an_older_row_reveal_a_hidden_trigger() {
    for is_inside in [false, true] {
        with_rights(ROWS, async |db, _, database| {
            prepare(db, database, RANDOM_KEY).await;
            let insert = async |db: Db| db.insert(&row("old", 2)).await;
            assert_lost(if is_inside {
                db.transaction(insert).await
            } else {
                insert(db.clone()).await
            });
            // From then on, the table is known to have such a trigger.
            assert_lost(db.insert(&row("old", 1)).await);
            assert!(db.count(TYPE.eq(2)).await.unwrap() <= 1, "the probe has left its row");
        })
        .await;
    }
}

#[tokio::test]
async fn a_trigger_that_replaces_a_value_may_refuse_the_repeated_insert() {
    with_rights(ROWS, async |db, _, database| {
        prepare(db, database, "").await;
        let trigger = "CREATE TRIGGER t BEFORE INSERT ON `match` FOR EACH ROW BEGIN \
            IF EXISTS (SELECT * FROM `match` m WHERE m.`order` = NEW.`order`) THEN \
            SIGNAL SQLSTATE '45000'; END IF; SET NEW.type = 7; END";
        database.run(trigger).await.unwrap();
        let inside = db.transaction(async |db| db.insert(&row("b", 1)).await);
        assert_eq!(inside.await.unwrap(), row("b", 7));
        assert_eq!(db.insert(&row("a", 1)).await.unwrap(), row("a", 7));
        assert_eq!(db.count(TYPE.eq(7)).await.unwrap(), 2);
    })
    .await;
}

#[tokio::test]
async fn a_trigger_that_keeps_the_key_runs_once_for_each_insert_or_twice_for_the_first() {
    for (rights, expected) in [(WITH_TRIGGERS, 3), (ROWS, 4)] {
        with_rights(rights, async |db, _, database| {
            prepare(db, database, "NEW.type = 7, @runs = coalesce(@runs, 0) + 1").await;
            let runs = db.transaction(async |db| {
                for name in ["a", "b", "c"] {
                    db.insert(&row(name, 1)).await?;
                }
                db.query::<i64>("SELECT @runs", ()).await
            });
            assert_eq!(runs.await.unwrap(), [expected]);
        })
        .await;
    }
}

#[tokio::test]
async fn a_trigger_that_sets_the_key_through_a_procedure_is_noticed() {
    with_rights(WITH_TRIGGERS, async |db, _, database| {
        prepare(db, database, "").await;
        let code = "CREATE PROCEDURE next_key(INOUT given text) SET given = concat(given, '!'); \
            CREATE TRIGGER t BEFORE INSERT ON `match` FOR EACH ROW CALL next_key(NEW.`order`)";
        database.run(code).await.unwrap();
        assert_lost(db.insert(&row("old", 1)).await);
    })
    .await;
}

#[tokio::test]
async fn a_missing_row_reveals_a_hidden_trigger() {
    with_rights(ROWS, async |db, _, database| {
        prepare(db, database, "NEW.`order` = concat(NEW.`order`, '!')").await;
        for name in ["free", "old"] {
            assert_lost(db.insert(&row(name, 2)).await);
        }
        db.insert_many([&row("other", 1)]).await.unwrap();
        for name in ["unused", "old"] {
            db.purge_where(ORDER.eq("old!")).await.unwrap();
            assert_lost(rename(db, "other!", name).await);
        }
    })
    .await;
}
