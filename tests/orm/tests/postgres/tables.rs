//! Native types, schemas, partitions, and indexes.

use doudou_db::{Db, Error, Filter, Options, SyncMode};
use doudou_test_support::postgres_server::{Database, TestServer, servers};
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::user;
use doudou_test_tables::native::{Account, Thing, Ticket};
use doudou_test_tables::native_dao::{self, account, thing, ticket};

use crate::{named, start};

async fn native(server: &'static TestServer) -> (Db, Database) {
    let database = server.database("native").await;
    let domains =
        "CREATE DOMAIN code AS varchar(3); CREATE DOMAIN amount AS int8 CHECK (VALUE >= 0)";
    database.run(domains).await.unwrap();
    let mut options = Options::new(&database.url).unwrap();
    options.sync = SyncMode::Apply;
    let db = Db::connect_with(options).await.unwrap();
    db.sync(native_dao::TABLES).await.unwrap();
    (db, database)
}

#[tokio::test]
async fn other_types_go_through_their_text() {
    use thing::{AMOUNT, BITS, CARDS, CODE, GRID, ID, SPAN, TERM};
    for server in servers() {
        let (db, database) = native(server).await;
        let text = |text: &str| Some(text.to_owned());
        let mut row = Thing {
            id: 0,
            code: "abc".into(),
            amount: 5,
            span: text("[10,20)"),
            words: text("'a' 'b'"),
            bits: text("101"),
            term: text("1 mon 2 days"),
            cards: vec!["08:00:2b:01:02:03".into()],
            grid: vec![vec![1.5, 2.0], vec![0.1, -4.0]],
            pause: Some(chrono::TimeDelta::days(-40)),
            until: None,
        };
        row.id = db.insert(&row).await.unwrap().id;
        assert_eq!(db.get::<Thing>(1).await.unwrap(), row);
        db.update(&row).await.unwrap();
        let all = r#"SELECT span, words, cards FROM "Other Place"."Thing" WHERE span = ?"#;
        let found = db
            .query::<(Option<String>, Option<String>, Vec<String>)>(all, ("[10,19]",))
            .await
            .unwrap();
        assert_eq!(found, [(row.span.clone(), row.words.clone(), row.cards.clone())]);

        db.insert(&Thing { span: text("[9,10)"), ..Thing::default() }).await.unwrap();
        let first = db.page_after(thing::all().sort(SPAN.asc()), None, 1).await.unwrap();
        let rest = db.page_after(thing::all().sort(SPAN.asc()), first.next.as_deref(), 1).await;
        assert_eq!((first.items[0].id, rest.unwrap().items), (2, vec![row.clone()]));
        for filter in [
            TERM.eq("32 days"),
            CODE.contains("B").and(AMOUNT.gt(4)),
            CARDS.includes("08-00-2b-01-02-03"),
            Filter::raw("words @@ ? AND \"Id\" = ANY(?)", ("b", vec![1, 2])),
            Filter::raw("to_jsonb(cards) ?? ?", (&row.cards[0],)),
        ] {
            assert_eq!(db.list(filter.clone().select(ID)).await.unwrap(), [1], "{filter:?}");
        }
        // A cast to the declared type would cut the first two.
        let ragged = GRID.set(vec![vec![1.0], vec![]]);
        for set in [
            CODE.set("abcd"),
            BITS.set("1010"),
            SPAN.set("x"),
            AMOUNT.decrease(6),
            ID.set(7),
            ragged,
        ] {
            fails!(db.patch(1, set), Error::Invalid { .. });
        }
        fails!(db.insert(&Thing { id: 9, ..Thing::default() }), Error::Invalid { .. });
        for set in ["pause = '1 month'", "pause = NULL, until = 'infinity'"] {
            database.run(&format!(r#"UPDATE "Other Place"."Thing" SET {set}"#)).await.unwrap();
            fails!(db.get::<Thing>(1), Error::Decode { .. }, "read it as text");
        }
    }
}

#[tokio::test]
async fn errors_and_upserts_know_the_declared_keys() {
    for server in servers() {
        let (db, _database) = native(server).await;
        let ticket = Ticket { region: "north".into(), number: 1, note: None };
        db.insert(&ticket).await.unwrap();
        fails!(db.insert(&ticket), Error::Duplicate(ticket::unique::PRIMARY));
        let noted = Ticket { note: Some("a".into()), ..ticket };
        assert_eq!(db.upsert(&noted, ticket::unique::PRIMARY).await.unwrap(), noted);

        let new = |closed| account::New { email: "a".into(), closed };
        let mut ids = Vec::new();
        for closed in [true, false, false, true] {
            ids.push(db.upsert(new(closed), account::unique::LIVE_EMAIL).await.unwrap().id);
        }
        assert_eq!(ids, [1, 2, 2, 4]);

        // The deferred key is checked by the commit.
        let dangling = db.transaction(async |db| db.patch(1, account::THING_ID.set(9)).await);
        fails!(dangling, Error::ForeignKey { .. }, "fk_thing_id");
        assert_eq!(db.get::<Account>(1).await.unwrap().thing_id, None);
    }
}

#[tokio::test]
async fn an_ordinary_index_serves_every_page_by_key() {
    needs!(Postgres);
    let database = servers()[0].database("pages").await;
    let db = start(&database.url, &[]).await.unwrap();
    // A third each is `NULL`, tied, and different.
    let score = |n: i32| [None, Some(0), Some(n)][n as usize % 3];
    let rows = (0..6000).map(|n| named(&n.to_string()).with(user::SCORE.set(score(n))));
    db.insert_many(rows).await.unwrap();
    database.run("CREATE INDEX ON \"user\" (score, id); ANALYZE").await.unwrap();
    let read =
        "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relname = 'user'";
    for order in [user::SCORE.asc(), user::SCORE.desc()] {
        for skipped in [0, 1000, 3000, 5000] {
            let query = || user::all().sort(order);
            let cursor =
                db.page_after(query(), None, skipped).await.ok().and_then(|page| page.next);
            let cost = db.transaction(async |db| -> doudou_db::Result<u64> {
                let before = db.query::<u64>(read, ()).await?[0];
                db.page_after(query(), cursor.as_deref(), 20).await?;
                Ok(db.query::<u64>(read, ()).await?[0] - before)
            });
            let cost = cost.await.unwrap();
            assert!((20..500).contains(&cost), "{order:?} after {skipped}: {cost}");
        }
    }
}

#[tokio::test]
async fn batches_of_many_sizes_do_not_stay_prepared() {
    needs!(Postgres);
    let database = servers()[0].database("prepared").await;
    let db = start(&database.url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
    for size in 2000..2020_u64 {
        db.count(user::ID.is_in(0..size)).await.unwrap();
    }
    let sql = "SELECT sum(cardinality(parameter_types)) FROM pg_prepared_statements";
    assert!((2000..=16_384).contains(&db.query::<u32>(sql, ()).await.unwrap()[0]));
}

#[tokio::test]
async fn a_partial_index_serves_every_call() {
    needs!(Postgres);
    let (db, database) = native(&servers()[0]).await;
    let rows =
        "INSERT INTO account (email, closed) SELECT n, n < 2990 FROM generate_series(1, 3000) n";
    database.run(&format!("{rows}; ANALYZE account")).await.unwrap();
    let read = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relname = 'account'";
    let cost = db.transaction(async |db| -> doudou_db::Result<u64> {
        let before = db.query::<u64>(read, ()).await?[0];
        for _ in 0..10 {
            db.list(account::CLOSED.eq(false).limit(3)).await?;
        }
        Ok(db.query::<u64>(read, ()).await?[0] - before)
    });
    assert!(cost.await.unwrap() < 500);
}
