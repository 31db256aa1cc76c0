//! The pool under cancellations, slow statements, failovers and unusual servers.

use std::time::Duration;

use doudou_db::{Db, Error, Isolation, Result, Transaction};
use doudou_test_support::mysql_server::{self, Database, TestServer};
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::{sample, user};
use doudou_test_tables::domain::{Sample, User};
use futures_util::future::join_all;
use tokio::time::{pause, resume, sleep};

use crate::proxy::Proxy;
use crate::{all_urls, named, names, start};

/// Waits until a query on a connection of its own gives the expected value.
async fn until(schema: &Database, sql: &str, expected: &str) {
    for _ in 0..30_000 {
        if schema.column(sql).await == [expected] {
            return;
        }
        sleep(Duration::from_millis(10)).await;
    }
    panic!("`{sql}` never gave {expected}");
}

/// Opens `count` connections of a pool.
async fn fill(db: &Db, count: usize) {
    assert!(join_all((0..count).map(|_| db.connection())).await.iter().all(Result::is_ok));
}

fn own_server(name: &str, options: &[&str]) -> &'static TestServer {
    Box::leak(Box::new(mysql_server::private(name, options, &[])))
}

#[tokio::test]
async fn a_cancelled_statement_is_stopped_before_its_place_is_used_again() {
    const WAITING: &str = "SELECT count(*) FROM information_schema.processlist \
                           WHERE db = DATABASE() AND info LIKE 'UPDATE%'";
    for server in mysql_server::servers() {
        let schema = server.database("cancelled").await;
        let holder = start(&schema.url, &[]).await.unwrap();
        let db = start(&schema.url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
        holder.insert(named("a").with(user::SCORE.set(0))).await.unwrap();
        let held = holder.transaction(async |holder| -> Result<()> {
            holder.patch(1, user::SCORE.set(0)).await?;
            for _ in 0..5 {
                tokio::select! {
                    result = db.update_where(user::ID.eq(1), user::SCORE.increase(1)) => panic!("{result:?}"),
                    () = until(&schema, WAITING, "1") => {}
                }
                db.ping().await?;
                assert_eq!(schema.column(WAITING).await, ["0"]);
            }
            Ok(())
        });
        held.await.unwrap();
        assert_eq!(db.get::<User>(1).await.unwrap().score, Some(0));
    }
}

#[tokio::test]
async fn a_statement_that_takes_too_long_is_stopped_and_has_no_effect() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let holder = start(&url, &[]).await.unwrap();
        let settings = [
            ("DB_POOL_SIZE", "1"),
            ("DB_TIMEOUT_MS", "1500"),
            ("DB_SYNC", "off"),
            ("DB_WAIT_MS", "300000"),
        ];
        let db = start(&url, &settings).await.unwrap();
        holder.insert(named("a")).await.unwrap();
        let endless = if url.starts_with("sqlite") {
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n"
        } else if url.starts_with("postgres") {
            "SELECT 1 FROM pg_sleep(1000)"
        } else {
            "SELECT sleep(1000)"
        };
        fails!(db.query::<u64>(endless, ()), Error::Timeout, "DB_TIMEOUT_MS");
        let held = holder.transaction(async |holder| -> Result<()> {
            holder.patch(1, user::SCORE.set(0)).await?;
            fails!(db.update_where(user::ID.eq(1), user::NAME.set("late")), Error::Timeout);
            // On a server, the place is free again once the statement has been stopped.
            if url.starts_with("sqlite") { Ok(()) } else { db.connection().await.map(drop) }
        });
        held.await.unwrap();
        drop(db.connection().await.unwrap());
        assert_eq!(names(&holder).await, ["a"]);
    }
}

#[tokio::test]
async fn writes_and_readiness_follow_a_failover() {
    needs!(MariaDb);
    let [old, new] = ["-old", "-new"].map(|name| own_server(name, &[]));
    let old = old.database("failover").await;
    let new = new.database("failover").await;
    // The same schema on both servers, for an account that `read_only` restricts.
    for schema in [&old, &new] {
        let account = "CREATE DATABASE app; CREATE USER app@'127.0.0.1'; GRANT ALL ON app.* TO app@'127.0.0.1'";
        schema.run(account).await.unwrap();
        start(&format!("{}app", schema.server.url), &[]).await.unwrap();
    }
    let proxy = Proxy::new(&format!("{}app", old.server.url.replace("doudou:secret", "app"))).await;
    let settings = [("DB_TIMEOUT_MS", "20000"), ("DB_SYNC", "off")];
    let writer = start(&proxy.url, &settings).await.unwrap();
    let checked = start(&proxy.url, &settings).await.unwrap();
    fill(&writer, 5).await;
    old.run("SET GLOBAL read_only = 1").await.unwrap();
    fails!(checked.ready()(), Error::ReadOnly);
    let replica = start(&proxy.url, &settings).await.unwrap();
    replica.ready()().await.unwrap();

    proxy.lead_to(&new.url);
    checked.ready()().await.unwrap();
    fails!(writer.insert(named("refused")), Error::ReadOnly);
    assert!(
        join_all(["a", "b", "c", "d"].map(|name| writer.insert(named(name))))
            .await
            .iter()
            .all(Result::is_ok)
    );

    // A frozen server closes no connection and sends no error.
    let frozen = writer.connection().await.unwrap();
    proxy.freeze(&new.url);
    // No answer can come, so the clock may jump to each limit.
    pause();
    fails!(checked.ready()(), Error::Timeout | Error::Connection(_));
    fails!(frozen.ping(), Error::Timeout);
    resume();
    old.run("SET GLOBAL read_only = 0").await.unwrap();
    proxy.lead_to(&old.url);
    sleep(Duration::from_millis(600)).await;
    writer.insert(named("back")).await.unwrap();
    assert_eq!(old.column("SELECT name FROM app.user").await, ["back"]);
}

#[tokio::test]
async fn the_global_settings_of_a_server_change_nothing() {
    needs!(MariaDb);
    let server = own_server("-settings", &["--version=10.11.0-MariaDB-Vitess"]);
    let schema = server.database("settings").await;
    let mut admin = schema.connect().await;
    let settings = "SET GLOBAL sql_select_limit = 1, GLOBAL completion_type = 'CHAIN', GLOBAL autocommit = 0, \
                    GLOBAL sql_safe_updates = 1, GLOBAL max_join_size = 1, GLOBAL sql_auto_is_null = 1, \
                    GLOBAL foreign_key_checks = 0, GLOBAL check_constraint_checks = 0, GLOBAL lc_messages = 'ja_JP', \
                    GLOBAL max_sort_length = 64, GLOBAL time_zone = '+05:00', \
                    GLOBAL sql_mode = 'EMPTY_STRING_IS_NULL,PAD_CHAR_TO_FULL_LENGTH,HIGH_NOT_PRECEDENCE,ANSI_QUOTES', \
                    GLOBAL max_prepared_stmt_count = 12";
    sqlx::Executor::execute(&mut admin, settings).await.unwrap();
    let db = start(&schema.url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
    start(&schema.url, &[("DB_SYNC", "check")]).await.unwrap();
    crate::basics::operations::writes(db.clone()).await;
    db.transaction(async |db| db.insert(named("")).await).await.unwrap();
    db.insert(named("committed")).await.unwrap();
    assert_eq!(db.update_where(user::SCORE.is_null(), user::SCORE.set(1)).await.unwrap(), 3);
    fails!(
        db.insert(named("b").with(user::TEAM_ID.set(9))),
        Error::ForeignKey { constraint: Some(_), .. }
    );
    fails!(db.insert(&Sample { price: (-200).into(), ..Sample::default() }), Error::Invalid { .. });
    assert_eq!(db.count(sample::all()).await.unwrap(), 0);

    // Vitess keeps the level of one transaction for the session, so that must not be used again.
    let id = async |db: Db| db.query::<u64>("SELECT CONNECTION_ID()", ()).await;
    let inside =
        db.transaction_with(Transaction::new().isolation(Isolation::ReadUncommitted), id).await;
    assert_ne!(inside.unwrap(), id(db.clone()).await.unwrap());
    assert_eq!(names(&db).await, ["Ada", "", "committed"]);
}

#[tokio::test]
async fn the_charset_of_init_connect_changes_nothing_on_mysql() {
    needs!(MySql);
    let option = "--init-connect=SET character_set_results = utf16";
    let server = mysql_server::private_mysql("-utf16", &[option]);
    let database = Box::leak(Box::new(server)).database("charset").await;
    // An administrator's session skips `init_connect`.
    let account = database.account(&format!("GRANT ALL ON {}.* TO {{}}", database.name)).await;
    let db = start(&account.url, &[]).await.unwrap();
    db.insert(named("豆")).await.unwrap();
    assert_eq!(names(&db).await, ["豆"]);
}

#[tokio::test]
async fn a_server_may_refuse_the_limit_of_group_concat() {
    needs!(MariaDb);
    let options = ["--maximum-group-concat-max-len=2097152", "--sql-mode=STRICT_ALL_TABLES"];
    let schema = own_server("-concat", &options).database("concat").await;
    let db = start(&schema.url, &[]).await.unwrap();
    let settings = db.query::<(u64, String)>("SELECT @@group_concat_max_len, @@time_zone", ());
    assert_eq!(settings.await.unwrap(), [(1 << 20, "+00:00".to_owned())]);
}

#[tokio::test]
async fn a_write_without_an_answer_is_unconfirmed() {
    let (urls, _guard) = all_urls().await;
    for (url, is_commit) in urls[1..].iter().flat_map(|url| [(url, true), (url, false)]) {
        let proxy = Proxy::new(url).await;
        let db =
            start(&proxy.url, &[("DB_TIMEOUT_MS", "60000"), ("DB_SYNC", "off")]).await.unwrap();
        let db = db.connection().await.unwrap();
        // No answer can come after this, so the clock may jump to the limit.
        let freeze = || {
            proxy.freeze(url);
            pause();
        };
        if is_commit {
            let transaction = db.transaction(async |db| db.ping().await.map(|()| freeze()));
            fails!(transaction, Error::Unconfirmed);
            resume();
        } else if !doudou_test_support::production::is_pooled(&db) {
            freeze();
            fails!(db.insert_many([named("a")]), Error::Unconfirmed);
            resume();
        }
    }
}
