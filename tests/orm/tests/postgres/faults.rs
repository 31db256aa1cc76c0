//! Cancellations, a pooler, and a failover.

use doudou_db::{Db, Error, Result, Tables};
use doudou_test_support::mysql_server::on_a_thread;
use doudou_test_support::postgres_server::{Database, private, servers};
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::user::{self, ID, SCORE};
use doudou_test_tables::domain::User;
use futures_util::future::try_join_all;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::until_waiting;
use crate::proxy::Proxy;
use crate::{named, names, start};

/// Drops updates that wait for a lock, through a pool of one connection to `url`.
async fn cancel(database: &Database, url: &str) {
    let holder = start(&database.url, &[]).await.unwrap();
    let db = start(url, &[("DB_POOL_SIZE", "1"), ("DB_SYNC", "off")]).await.unwrap();
    let id = holder.insert(named("held").with(SCORE.set(0))).await.unwrap().id;
    let held = holder.transaction(async |holder| -> Result<()> {
        holder.patch(id, SCORE.set(0)).await?;
        for _ in 0..3 {
            tokio::select! {
                result = db.update_where(ID.eq(id), SCORE.increase(1)) => panic!("{result:?}"),
                () = until_waiting(database, 1) => {}
            }
            db.ping().await?;
            let waiting = database.column("SELECT pid::text FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE NOT granted AND datname = current_database()");
            assert!(waiting.await.is_empty());
        }
        Ok(())
    });
    held.await.unwrap();
    assert_eq!(db.get::<User>(id).await.unwrap().score, Some(0));
}

#[tokio::test]
async fn a_cancelled_statement_is_stopped_before_its_place_is_used_again() {
    for server in servers() {
        let database = server.database("cancelled").await;
        cancel(&database, &database.url).await;
    }
}

#[tokio::test]
async fn clients_of_a_pooler_run_only_their_own_statements() {
    needs!(Postgres);
    let server = &servers()[0];
    let database = servers()[0].database("pooled").await;
    let pooler = server.pooler("default_pool_size = 3");
    let url = database.url.replace(server.address(), &format!("127.0.0.1:{}", pooler.port));
    start(&database.url, &[]).await.unwrap();
    let db = start(&url, &[("DB_SYNC", "off")]).await.unwrap();
    crate::basics::operations::writes(db.clone()).await;
    let ask = async |n: i32| -> Result<()> {
        let sql = format!("SELECT {} + ?", n * 1000);
        for round in 0..20 {
            assert_eq!(db.query::<i32>(&sql, (round,)).await?, [n * 1000 + round]);
        }
        Ok(())
    };
    try_join_all((0..10).map(ask)).await.unwrap();
    let unmanaged = "SELECT count(*) FROM pg_prepared_statements WHERE name NOT LIKE 'PGBOUNCER%'";
    let prepared = db.query::<u8>(unmanaged, ()).await;
    assert_eq!(prepared.unwrap(), [0]);
    fails!(db.execute("SET search_path = other", ()), Error::Unsupported(_), "SET LOCAL");
    db.execute("VACUUM team", ()).await.unwrap();
    db.execute("DO $$ BEGIN PERFORM 1; COMMIT; END $$", ()).await.unwrap();
    db.execute("DO $$ BEGIN END $$; SELECT 1", ()).await.unwrap_err();
    let continued = db.transaction(async |db| {
        db.execute("SET LOCAL lock_timeout = '1min'", ()).await?;
        fails!(db.insert(named("Ada")), Error::Duplicate(user::unique::NAME_IDX));
        db.insert(named("pooled")).await
    });
    continued.await.unwrap();
    cancel(&database, &url).await;
}

#[tokio::test]
async fn writes_and_readiness_follow_a_failover() {
    needs!(Postgres);
    let old = private("", &[]);
    let url = format!("{}postgres", old.url);
    start(&url, &[]).await.unwrap().insert(named("first")).await.unwrap();
    let new = old.standby();
    let proxy = Proxy::new(&url).await;
    let settings = [("DB_SYNC", "off")];
    let db = start(&proxy.url, &settings).await.unwrap();
    db.ready()().await.unwrap();

    let replica = Db::connect(&format!("{}postgres", new.url)).await.unwrap();
    replica.ready()().await.unwrap();
    assert_eq!(names(&replica).await, ["first"]);
    fails!(replica.insert(named("refused")), Error::ReadOnly);

    proxy.lead_to(&new.url);
    old.process.as_ref().unwrap().stop();
    fails!(db.ready()(), Error::Connection(_) | Error::ReadOnly);
    fails!(db.ready()(), Error::ReadOnly);
    new.run("SELECT pg_promote(true, 300)").await.unwrap();
    db.ready()().await.unwrap();
    db.insert(named("second")).await.unwrap();
    assert_eq!(names(&replica).await, ["first", "second"]);
}

/// `DROP DATABASE` waits for every login to the server, until that ends or times out.
#[tokio::test]
async fn removing_a_test_database_lets_the_runtime_finish_a_login() {
    needs!(Postgres);
    let server = &servers()[0];
    let observer = servers()[0].database("observer").await;
    let name: String = on_a_thread(async {
        let db = Db::test_on(&server.url, Tables::new(&[])).await;
        let name = db.query("SELECT current_database()::text", ()).await.unwrap().remove(0);
        let mut login = TcpStream::connect(server.address()).await.unwrap();
        login.write_all(b"\0\0\0\x15\0\x03\0\0user\0doudou\0\0").await.unwrap();
        assert_eq!(login.read_u8().await.unwrap(), b'R');
        let length = login.read_u32().await.unwrap();
        login.read_exact(&mut vec![0; length as usize - 4]).await.unwrap();
        drop(db);
        // The server still waits for the password.
        let login = login.into_std().unwrap();
        assert_eq!(login.peek(&mut [0]).unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
        name
    });
    assert!(!observer.column("SELECT datname::text FROM pg_database").await.contains(&name));
}

#[tokio::test]
async fn a_prepared_count_follows_a_new_column_type() {
    needs!(Postgres);
    let database = servers()[0].database("citext").await;
    database.run("CREATE EXTENSION citext").await.unwrap();
    let db = start(&database.url, &[]).await.unwrap();
    db.insert(named("Ada")).await.unwrap();
    let other = db.connection().await.unwrap();
    let count = async || other.count(user::NAME.eq("ADA")).await.unwrap();
    let alter = |ty| format!(r#"ALTER TABLE "user" ALTER name TYPE {ty}"#);
    assert_eq!(count().await, 0);
    db.execute(&alter("citext"), ()).await.unwrap();
    assert_eq!(count().await, 1);
    db.execute(&alter("text"), ()).await.unwrap();
    assert_eq!(count().await, 0);
    // On plain sqlx, the read below fails with the name of the new type.
    if std::env::var("DB_PIPELINE").is_ok_and(|value| value == "false") {
        return;
    }
    // A change by another process shows in a statement that returns the column.
    names(&db).await;
    database.run(&alter("citext")).await.unwrap();
    names(&db).await;
    assert_eq!(count().await, 1);
}
