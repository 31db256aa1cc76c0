//! Statements that travel together, and the socket that they share with sqlx.

use doudou_db::sqlx::postgres::PgDatabaseError;
use doudou_db::{Db, Error, Result, children, sqlx};
use doudou_test_support::postgres_server::{encrypted, servers};
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::{team, user};
use doudou_test_tables::domain::Team;

use super::{entrances, until_waiting};
use crate::start;

const SINGLE: &[(&str, &str)] = &[("DB_POOL_SIZE", "1"), ("DB_SYNC", "off")];

fn new(name: &str) -> team::New {
    team::New { name: name.to_owned() }
}

#[tokio::test]
async fn a_statement_does_not_run_if_its_role_fails() {
    needs!(Postgres);
    let database = servers()[0].database("role").await;
    database.run("CREATE SEQUENCE runs").await.unwrap();
    let (urls, _poolers) = entrances(&database, "");
    for url in urls {
        let db = start(&url, SINGLE).await.unwrap();
        let run =
            async |db: &Db| Ok::<_, Error>(db.query::<i64>("SELECT nextval('runs')", ()).await?[0]);
        let before = run(&db).await.unwrap();
        fails!(run(&db.with_setting("role", "missing")), _, "missing");
        let continued = db.transaction(async |db| {
            fails!(run(&db.with_setting("role", "missing")), _, "missing");
            run(&db).await
        });
        fails!(continued, Error::Aborted);
        assert_eq!(run(&db).await.unwrap(), before + 1);
    }
}

#[tokio::test]
async fn statements_follow_changes_of_their_tables() {
    needs!(Postgres);
    let database = servers()[0].database("changes").await;
    let (urls, _poolers) = entrances(&database, "default_pool_size = 1");
    for url in urls {
        database.run("DROP TABLE IF EXISTS t; CREATE TABLE t (v int4)").await.unwrap();
        let old = start(&url, SINGLE).await.unwrap();
        let mut count = 0;
        // The first two types have the same size.
        for ty in ["int4", "float4", "numeric", "text", "text COLLATE \"C\"", "int4"] {
            database.run(&format!("ALTER TABLE t ALTER v TYPE {ty} USING v::{ty}")).await.unwrap();
            let add = async |db: Db| {
                let sql = "INSERT INTO t VALUES (?) RETURNING v::text, v";
                assert_eq!(db.query::<String>(sql, ("7",)).await?, ["7"]);
                Ok::<_, Error>(())
            };
            let new = start(&url, SINGLE).await.unwrap();
            old.transaction(add).await.unwrap();
            for db in [&new, &old, &new] {
                add(db.clone()).await.unwrap();
            }
            count += 4;
            assert_eq!(database.column("SELECT v::text FROM t").await, vec!["7"; count]);
        }
    }
}

#[tokio::test]
async fn a_pooler_keeps_statements_only_if_it_manages_them() {
    needs!(Postgres);
    let database = servers()[0].database("kept").await;
    for (limit, runs) in [(100, Some(3)), (0, None)] {
        let settings = format!("default_pool_size = 1\nmax_prepared_statements = {limit}");
        let Some(pooler) = servers()[0].current_pooler(&settings) else {
            return doudou_test_support::skip("no PgBouncer from 1.21; `tests/run` unpacks one");
        };
        let variables = [SINGLE, &[("DB_PIPELINE", "true")]].concat();
        let db = start(&database.url_behind(&pooler), &variables).await.unwrap();
        for number in 0..3 {
            assert_eq!(db.query::<i32>("SELECT 1 + ?", (number,)).await.unwrap(), [1 + number]);
        }
        let sql = "SELECT generic_plans + custom_plans FROM pg_prepared_statements \
                   WHERE statement LIKE 'SELECT 1 +%' OR name LIKE 'doudou%'";
        assert_eq!(db.query::<u8>(sql, ()).await.unwrap(), runs.as_slice());
    }
}

#[tokio::test]
async fn a_prepared_statement_that_times_out_is_stopped() {
    needs!(Postgres);
    let database = servers()[0].database("stopped").await;
    let holder = start(&database.url, &[]).await.unwrap();
    let (urls, _poolers) = entrances(&database, "");
    let mut pools = Vec::new();
    for url in urls.iter().chain(&urls) {
        let db = start(url, &[SINGLE, &[("DB_TIMEOUT_MS", "3000")]].concat()).await.unwrap();
        db.insert(new(&pools.len().to_string())).await.unwrap();
        db.get::<Team>(1).await.unwrap();
        pools.push(db);
    }
    let held = holder.transaction(async |holder| -> Result<()> {
        holder.execute("LOCK TABLE team", ()).await?;
        let wait = async |(at, db): (usize, &Db)| {
            if at < urls.len() {
                fails!(db.get::<Team>(1), Error::Timeout);
            } else {
                fails!(db.insert(new("late")), Error::Timeout);
            }
        };
        futures_util::future::join_all(pools.iter().enumerate().map(wait)).await;
        until_waiting(&database, 0).await;
        Ok(())
    });
    held.await.unwrap();
    assert_eq!(holder.count(team::all()).await.unwrap(), pools.len() as u64);
}

#[tokio::test]
async fn an_upsert_works_where_one_statement_is_refused() {
    needs!(Postgres);
    let database = servers()[0].database("upsert").await;
    start(&database.url, &[]).await.unwrap();
    let limited = database.account("GRANT SELECT, INSERT ON team TO {}").await;
    let upsert = async |url: &str, name| {
        let row = new(name).with(team::PARENT_ID.set(1));
        let db = start(url, SINGLE).await.unwrap();
        db.transaction(async |db| db.upsert(row, team::unique::NAME_IDX).await).await.unwrap().id
    };
    assert_eq!([upsert(&limited, "a").await, upsert(&limited, "b").await], [1, 2]);
    let rule = "CREATE RULE logged AS ON UPDATE TO team DO ALSO INSERT INTO log VALUES (NEW.name)";
    database.run(rule).await.unwrap();
    assert_eq!(upsert(&database.url, "a").await, 1);
    assert_eq!(database.column("SELECT line FROM log").await, ["a"]);
    let twin = "DROP RULE logged ON team; CREATE TABLE twin () INHERITS (team); \
                INSERT INTO twin VALUES (3, 'b', NULL); UPDATE team SET parent_id = NULL WHERE id = 2";
    database.run(twin).await.unwrap();
    upsert(&database.url, "b").await;
    assert_eq!(database.column("SELECT name FROM team WHERE parent_id IS NULL").await, ["b"]);
}

#[tokio::test]
async fn the_relations_of_one_level_run_at_the_same_time() {
    needs!(Postgres);
    let database = servers()[0].database("level").await;
    let holder = start(&database.url, &[]).await.unwrap();
    let row = holder.insert(new("a")).await.unwrap();
    let db = Db::connect(&database.url).await.unwrap();
    let held = holder.transaction(async |holder| {
        holder.execute("LOCK TABLE team, \"user\"", ()).await?;
        let load =
            tokio::spawn(db.load_one(row, (children(team::PARENT_ID), children(user::TEAM_ID))));
        until_waiting(&database, 2).await;
        Ok::<_, Error>((load,))
    });
    held.await.unwrap().0.await.unwrap().unwrap();
}

#[tokio::test]
async fn sqlx_and_the_data_layer_take_turns_on_an_encrypted_socket() {
    needs!(Postgres);
    let database = encrypted().database("turns").await;
    let db = start(&database.url, SINGLE).await.unwrap();
    let long = "x".repeat(3 << 20);
    let work = db.transaction(async |db| {
        for _ in 0..2 {
            let mut lent = db.sqlx::<sqlx::PgConnection>().await?;
            let query = sqlx::query_scalar("SELECT $1 FROM generate_series(1, 3)").bind(&long);
            // The other rows stay unread.
            let first = futures_util::StreamExt::next(&mut query.fetch(lent.connection())).await;
            assert!(first.unwrap().is_ok_and(|text: String| text == long));
            drop(lent);
            db.execute("DO $$ BEGIN RAISE NOTICE 'note'; END $$", ()).await?;
            assert!(db.query::<String>("SELECT ?", (&long,)).await? == [&*long]);
        }
        fails!(db.execute("COPY (SELECT 1) TO STDOUT", ()), Error::Unsupported(_), "Db::sqlx");
        db.execute("SELECT missing()", ()).await
    });
    let Err(Error::Other(error)) = work.await else { panic!("another result") };
    let error = error.downcast_ref::<sqlx::Error>().unwrap().as_database_error().unwrap();
    assert_eq!(error.downcast_ref::<PgDatabaseError>().code(), "42883");
}

#[tokio::test]
async fn an_error_leaves_no_response_to_the_other_user_of_the_socket() {
    needs!(Postgres);
    let database = servers()[0].database("drained").await;
    database.run("CREATE TABLE t (v int UNIQUE); INSERT INTO t VALUES (1)").await.unwrap();
    let (urls, _poolers) = entrances(&database, "");
    for url in urls {
        let db = start(&url, SINGLE).await.unwrap();
        let work = db.transaction(async |db| -> Result<()> {
            for number in 0..20 {
                let mut lent = db.sqlx::<sqlx::PgConnection>().await?;
                let rows = sqlx::raw_sql("VALUES (1), (2)").fetch_all(lent.connection()).await;
                assert_eq!(rows.unwrap().len(), 2);
                drop(lent);
                for _ in 0..2 {
                    fails!(db.execute("INSERT INTO t VALUES (1)", ()), Error::Duplicate(_));
                }
                assert_eq!(db.query::<i32>("SELECT 0 + ?", (number,)).await?, [number]);
            }
            Ok(())
        });
        work.await.unwrap();
    }
}

#[tokio::test]
async fn a_pool_checks_certificates_as_its_url_says() {
    needs!(Postgres);
    let file = |name| format!("{}/../../tests/fixtures/tls/{name}.pem", env!("CARGO_MANIFEST_DIR"));
    let is_encrypted = async |url: String| -> Result<bool> {
        let sql = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
        Ok(Db::connect(&url).await?.query(sql, ()).await?[0])
    };
    let at = |url: &str, host: &str, query: &str| {
        format!("{}postgres?hostaddr=127.0.0.1&{query}", url.replace("127.0.0.1", host))
    };
    // Only a new process can get other system CAs.
    if let Ok(url) = std::env::var("DOUDOU_TLS_URL") {
        assert!(is_encrypted(at(&url, "localhost", "sslmode=verify-full")).await.unwrap());
        return fails!(is_encrypted(at(&url, "other", "sslmode=verify-full")), _, "valid for name");
    }
    let url = &encrypted().url;
    let ca = |mode, name| format!("sslmode={mode}&sslrootcert={}", file(name));
    for query in ["sslmode=prefer", "sslmode=require", &ca("verify-ca", "authority")] {
        assert!(is_encrypted(at(url, "other", query)).await.unwrap());
    }
    assert!(is_encrypted(at(url, "localhost", &ca("verify-full", "authority"))).await.unwrap());
    fails!(is_encrypted(at(url, "other", &ca("verify-full", "authority"))), _, "valid for name");
    for query in ["sslmode=verify-full", &ca("require", "client.cert")] {
        fails!(is_encrypted(at(url, "localhost", query)), Error::Connection(_), "certificate");
    }
    for query in ["sslmode=require", &ca("verify-ca", "authority")] {
        fails!(is_encrypted(at(&servers()[0].url, "localhost", query)), _, "not support TLS");
    }
    let child = std::process::Command::new(std::env::current_exe().unwrap())
        .arg("a_pool_checks_certificates_as_its_url_says")
        .envs([("DOUDOU_TLS_URL", url), ("SSL_CERT_FILE", &file("authority"))])
        .output();
    let report = String::from_utf8(child.unwrap().stdout).unwrap();
    assert!(report.contains("1 passed"), "{report}");
}

#[tokio::test]
async fn another_session_of_a_pooler_may_give_a_statement_other_columns() {
    needs!(Postgres);
    let database = servers()[0].database("sessions").await;
    let (urls, _poolers) = entrances(&database, "");
    for url in urls {
        database.run("DROP TABLE IF EXISTS t; CREATE TABLE t AS SELECT 7 AS v").await.unwrap();
        let holder = start(&url, SINGLE).await.unwrap();
        let db = start(&url, SINGLE).await.unwrap();
        let read =
            async || assert_eq!(db.query::<f64>("SELECT v FROM t", ()).await.unwrap(), [7.0]);
        read().await;
        database.run("ALTER TABLE t ALTER v TYPE float4").await.unwrap();
        let held = holder.transaction(async |holder| -> Result<()> {
            holder.ping().await?;
            read().await;
            Ok(())
        });
        held.await.unwrap();
    }
}

#[tokio::test]
async fn a_cursor_with_a_former_name_skips_no_row() {
    needs!(Postgres);
    let database = servers()[0].database("cursor").await;
    let (urls, _poolers) = entrances(&database, "");
    for url in &urls {
        let db = start(url, SINGLE).await.unwrap();
        for ty in ["int4", "int8"] {
            let first = db.transaction(async |db| {
                db.execute(&format!("DECLARE c CURSOR FOR VALUES (1::{ty}), (2)"), ()).await?;
                db.query::<i64>("FETCH 1 FROM c", ()).await
            });
            assert_eq!(first.await.unwrap(), [1]);
        }
    }
}

#[tokio::test]
async fn an_interrupted_copy_leaves_no_answer_to_the_next_caller() {
    needs!(Postgres);
    let database = servers()[0].database("copy").await;
    database.run("CREATE TABLE t (v int)").await.unwrap();
    let db = start(&database.url, SINGLE).await.unwrap();
    let interrupt = async |db: Db, way| -> Result<()> {
        let mut lent = db.sqlx::<sqlx::PgConnection>().await?;
        if way == "refused" {
            assert!(lent.connection().copy_out_raw("COPY missing TO STDOUT").await.is_err());
        } else {
            let copy = lent.connection().copy_in_raw("COPY t FROM STDIN").await.unwrap();
            if way == "cancelled" {
                futures_util::FutureExt::now_or_never(copy.finish());
            }
        }
        Err(Error::Aborted)
    };
    let ask = async || {
        for number in 0..3 {
            assert_eq!(db.query::<i32>("SELECT 0 + ?", (number,)).await.unwrap(), [number]);
        }
    };
    ask().await;
    for way in ["refused", "dropped", "cancelled"] {
        fails!(interrupt(db.clone(), way), Error::Aborted);
        ask().await;
        fails!(db.transaction(|db| interrupt(db, way)), Error::Aborted);
        ask().await;
    }
}

#[tokio::test]
async fn statements_run_once_after_their_session_has_forgotten_them() {
    needs!(Postgres);
    let database = servers()[0].database("forgotten").await;
    start(&database.url, &[]).await.unwrap().close().await;
    let (urls, _poolers) = entrances(&database, "default_pool_size = 1");
    for url in urls {
        let settings = [SINGLE, &[("DB_PIPELINE", "true")]].concat();
        let reader = start(&url, &settings).await.unwrap();
        let writer = start(&url, &settings).await.unwrap();
        let third = start(&url, &settings).await.unwrap();
        for _ in 0..2 {
            writer.insert(new("a")).await.unwrap();
            third.transaction(async |db| db.insert(new("b")).await).await.unwrap();
            assert_eq!(reader.count(team::all()).await.unwrap(), 2);
            reader.execute("DO $$ BEGIN EXECUTE 'DEALLOCATE ALL'; END $$", ()).await.unwrap();
            database.run("DELETE FROM team").await.unwrap();
        }
    }
}
