//! Writes to tables with triggers and policies.

use doudou_db::{Backend, Db, Error};
use doudou_test_support::postgres_server::servers;
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::team;
use doudou_test_tables::dao::user::{self, SCORE};
use doudou_test_tables::domain::Team;

use crate::{all_urls, named, start};

/// Makes a PostgreSQL table run `body` before each new row.
async fn before_insert(db: &Db, table: &str, body: &str) {
    for sql in [
        format!("CREATE FUNCTION hook() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN {body}; END$$"),
        format!(
            "CREATE TRIGGER hook BEFORE INSERT ON \"{table}\" FOR EACH ROW EXECUTE FUNCTION hook()"
        ),
    ] {
        db.execute(&sql, ()).await.unwrap();
    }
}

#[tokio::test]
async fn a_trigger_may_refuse_a_row_or_normalize_its_key() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = start(&url, &[]).await.unwrap();
        let trigger = async |body| {
            let sql = format!("CREATE TRIGGER hook BEFORE INSERT ON user FOR EACH ROW {body}");
            db.execute(&sql, ()).await.unwrap();
        };
        match db.backend() {
            Backend::Sqlite => trigger("BEGIN SELECT RAISE(ABORT, 'empty'); END").await,
            Backend::MySql => {
                let body = "IF NEW.name = '' THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'empty'; \
                            ELSE SET NEW.name = lower(NEW.name); END IF";
                trigger(body).await;
            }
            _ => {
                let body = "IF NEW.name = '' THEN RAISE 'empty'; END IF; \
                            NEW.name := lower(NEW.name); RETURN NEW";
                before_insert(&db, "user", body).await;
            }
        }
        let error = db.insert(named("")).await.unwrap_err();
        assert!(matches!(&error, Error::Raised { message, .. } if message == "empty"), "{error}");
        // SQLite's triggers cannot change the new row.
        if db.backend() == Backend::Sqlite {
            continue;
        }
        let index = user::unique::NAME_IDX;
        let row = |name| named(name).with(SCORE.set(1));
        for count in 1..3 {
            let stored = db.upsert_with(row("Ada"), index, SCORE.increase(1)).await.unwrap();
            assert_eq!((&*stored.name, stored.score), ("ada", Some(count)));
        }
        let stored = db.upsert_many(["Bob", "ADA"].map(row), index).await.unwrap();
        assert_eq!((&*stored[1].name, stored[1].score), ("ada", Some(1)));
        assert_eq!(db.count(user::all()).await.unwrap(), 2);
    }
}

#[tokio::test]
async fn skipped_diverted_and_forbidden_rows_are_reported_as_they_are() {
    for server in servers() {
        let database = server.database("diverted").await;
        let db = start(&database.url, &[]).await.unwrap();
        let new = |name: &str| team::New { name: name.into() }.with(team::PARENT_ID.set(None));
        let first = db.insert(new("a")).await.unwrap();
        let setup = "CREATE TRIGGER same BEFORE UPDATE ON team FOR EACH ROW \
                     EXECUTE FUNCTION suppress_redundant_updates_trigger(); \
                     CREATE TABLE part () INHERITS (team); \
                     ALTER TABLE team ENABLE ROW LEVEL SECURITY; \
                     CREATE POLICY own ON team USING (name = 'a'); GRANT ALL ON team TO {}";
        let tenant = Db::connect(&database.account(setup).await).await.unwrap();
        fails!(tenant.insert(new("b")), Error::Denied { .. }, "team");
        db.update(&first).await.unwrap();
        assert_eq!(db.upsert(new("a"), team::unique::NAME_IDX).await.unwrap(), first);
        fails!(db.patch(9, team::NAME.set("a")), Error::NotFound { .. });

        before_insert(
            &db,
            "team",
            "INSERT INTO part SELECT NEW.* WHERE NEW.name <> ''; RETURN NULL",
        )
        .await;
        assert_eq!(db.insert(new("b")).await.unwrap().name, "b");
        assert_eq!(db.insert_or_ignore(new("c")).await.unwrap().unwrap().name, "c");
        fails!(db.insert(new("")), Error::Unreturned(_), "trigger");
        fails!(db.insert(new("").with(team::ID.set(first.id))), Error::Unreturned(_));
        assert_eq!(database.column("SELECT name FROM part").await, ["b", "c"]);
    }
}

#[tokio::test]
async fn a_block_that_has_committed_does_not_report_a_timeout() {
    needs!(Postgres);
    let database = servers()[0].database("committed").await;
    let db = start(&database.url, &[("DB_TIMEOUT_MS", "2000"), ("DB_SYNC", "off")]).await.unwrap();
    fails!(db.execute("DO 'BEGIN COMMIT; PERFORM pg_sleep(60); END'", ()), Error::Unconfirmed);
}

#[tokio::test]
async fn a_function_that_has_written_does_not_report_a_failed_read() {
    let (urls, _guard) = all_urls().await;
    for url in &urls[1..] {
        let db = start(url, &[]).await.unwrap();
        let body = "BEGIN INSERT INTO calls VALUES (1); RETURN -1; END";
        let (definition, other_write) = match db.backend() {
            Backend::MySql => (format!("DETERMINISTIC {body}"), None),
            _ => {
                (format!("LANGUAGE plpgsql AS '{body}'"), Some("EXPLAIN ANALYZE DELETE FROM calls"))
            }
        };
        db.execute("CREATE TABLE calls (n int)", ()).await.unwrap();
        db.execute(&format!("CREATE FUNCTION charge() RETURNS int {definition}"), ())
            .await
            .unwrap();
        let charge = async |db: Db| {
            fails!(db.query::<u8>("SELECT sign(Charge())", ()), Error::Unreturned(_), "`charge`");
            fails!(db.query::<u8>("SELECT sign(-1)", ()), Error::Decode { .. });
            db.query::<u8>("SELECT count(*) FROM calls", ()).await
        };
        assert_eq!(charge(db.clone()).await.unwrap(), [1]);
        assert_eq!(db.transaction(charge).await.unwrap(), [2]);
        if let Some(sql) = other_write {
            fails!(db.query::<u8>(sql, ()), Error::Unreturned(_));
        }
    }
}

/// Returns databases in which a delete or a rename of the team 1 only makes it its own parent.
async fn with_replaced_writes() -> (Vec<Db>, impl Sized) {
    let (urls, guard) = all_urls().await;
    let mut all = Vec::new();
    for url in urls.iter().filter(|url| !url.starts_with("mysql")) {
        let db = start(url, &[]).await.unwrap();
        db.insert(team::New { name: "ada".into() }).await.unwrap();
        let mark = "UPDATE team SET parent_id = id WHERE id = OLD.id";
        let mut action = format!("BEGIN {mark}; SELECT RAISE(IGNORE); END");
        if db.backend() == Backend::Postgres {
            let head = "CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql";
            db.execute(&format!("{head} AS 'BEGIN {mark}; RETURN NULL; END'"), ()).await.unwrap();
            action = "EXECUTE FUNCTION mark()".into();
        }
        for event in ["soft BEFORE DELETE", "review BEFORE UPDATE OF name"] {
            let sql = format!("CREATE TRIGGER {event} ON team FOR EACH ROW {action}");
            db.execute(&sql, ()).await.unwrap();
        }
        all.push(db);
    }
    (all, guard)
}

#[tokio::test]
async fn an_update_that_a_trigger_replaces_is_not_reported_as_missing() {
    let (all, _guard) = with_replaced_writes().await;
    for db in all {
        let renamed = Team { name: "bob".into(), ..db.get(1).await.unwrap() };
        fails!(db.update(&renamed), Error::Unreturned(_), "`update_where`");
        fails!(db.patch(1, team::NAME.set("bob")), Error::Unreturned(_));
        fails!(db.patch(2, team::NAME.set("bob")), Error::NotFound { .. });
    }
}

#[tokio::test]
async fn a_delete_that_a_trigger_replaces_is_not_reported_as_missing() {
    let (all, _guard) = with_replaced_writes().await;
    for db in all {
        db.delete_where(team::ID.eq(1)).await.unwrap();
        assert_eq!(db.get::<Team>(1).await.unwrap().parent_id, Some(1));
        fails!(db.delete::<Team>(1), Error::Unreturned(_), "`delete_where`");
        fails!(db.delete::<Team>(2), Error::NotFound { .. });
    }
}

#[tokio::test]
async fn a_rule_replaces_a_delete_and_a_policy_does_not() {
    needs!(Postgres);
    let database = servers()[0].database("rule").await;
    let db = start(&database.url, &[]).await.unwrap();
    db.insert(team::New { name: "ada".into() }).await.unwrap();
    let setup = "
        CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN OLD; END';
        CREATE TRIGGER audit BEFORE DELETE ON team FOR EACH ROW EXECUTE FUNCTION audit();
        ALTER TABLE team ENABLE ROW LEVEL SECURITY;
        CREATE POLICY reads ON team FOR SELECT USING (true); GRANT ALL ON team TO {}";
    let reader = Db::connect(&database.account(setup).await).await.unwrap();
    fails!(reader.delete::<Team>(1), Error::NotFound { .. });
    let rule = "CREATE RULE soft AS ON DELETE TO team DO INSTEAD UPDATE team SET parent_id = id";
    database.run(rule).await.unwrap();
    fails!(db.delete::<Team>(1), Error::Unreturned(_), "`soft`");
}
