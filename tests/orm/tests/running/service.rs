//! The ORM on those servers.

use std::time::Duration;

use doudou_db::Error;
use doudou_test_support::postgres_server::{encrypted, private, servers};
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::{self, user};
use doudou_test_tables::domain::User;

use super::TLS;
use crate::{named, names, start};

const OWNER: &str = "ALTER DATABASE {} OWNER TO {}; GRANT CREATE ON SCHEMA public TO {}";

#[tokio::test]
async fn an_ordinary_role_creates_and_uses_its_tables_over_tls() {
    needs!(Postgres);
    let database = encrypted().database("owner").await;
    let url = database.account(OWNER).await;
    let url = format!("{url}?sslmode=verify-full&sslrootcert={TLS}/authority.pem");
    start(&url, &[]).await.unwrap().insert(named("Ada")).await.unwrap();
    assert_eq!(names(&start(&url, &[("DB_SYNC", "check")]).await.unwrap()).await, ["Ada"]);
}

#[tokio::test]
async fn a_role_that_may_only_use_rows_starts_once_the_tables_exist() {
    needs!(Postgres);
    let database = servers()[0].database("rows").await;
    let grants = "REVOKE ALL ON DATABASE {} FROM PUBLIC; GRANT CONNECT ON DATABASE {} TO {}; \
                  REVOKE CREATE ON SCHEMA public FROM PUBLIC; ALTER DEFAULT PRIVILEGES \
                  GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO {}";
    let url = database.account(grants).await;
    fails!(start(&url, &[]), Error::Schema(_), "permission denied");
    start(&database.url, &[]).await.unwrap();
    let db = start(&url, &[("DB_SYNC", "check")]).await.unwrap();
    db.insert(named("Ada")).await.unwrap();
}

#[tokio::test]
async fn the_schema_parameter_holds_the_tables() {
    needs!(Postgres);
    let database = servers()[0].database("schema").await;
    database.run(r#"CREATE SCHEMA "App""#).await.unwrap();
    let process = servers()[0].process.as_ref().unwrap();
    let url = format!("{}?schema=App&host={}", database.url, process.home.display());
    start(&url, &[]).await.unwrap().insert(named("Ada")).await.unwrap();
    start(&url, &[("DB_SYNC", "check")]).await.unwrap();
    assert_eq!(database.column(r#"SELECT name FROM "App".user"#).await, ["Ada"]);
}

#[tokio::test]
async fn a_standby_serves_reads_and_takes_over_after_a_failover() {
    needs!(Postgres);
    let primary = private("", &[]);
    let first = start(&format!("{}postgres", primary.url), &[]).await.unwrap();
    first.insert(named("Ada")).await.unwrap();
    let standby = primary.standby();
    let url = |wanted: &str| {
        let hosts = [standby.address(), primary.address()].join(",");
        format!("postgres://doudou:secret@{hosts}/postgres?target_session_attrs={wanted}")
    };
    let reader = start(&url("standby"), &[("DB_SYNC", "check")]).await.unwrap();
    assert_eq!(names(&reader).await, ["Ada"]);
    fails!(reader.insert(named("Bo")), _, "read-only");

    let writer = start(&url("read-write"), &[]).await.unwrap();
    writer.insert(named("Cy")).await.unwrap();
    while names(&reader).await.len() < 2 {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    primary.process.as_ref().unwrap().stop();
    fails!(start(&url("read-write"), &[]), _, "the server is read-only");
    standby.run("SELECT pg_promote(true, 300)").await.unwrap();
    // The pool tests a connection that was idle for this long, and replaces it if it is lost.
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(names(&writer).await.len(), 2);
    writer.insert(named("Di")).await.unwrap();
    assert_eq!(writer.count(user::all()).await.unwrap(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn behind_a_pooler_no_client_runs_another_clients_statement() {
    needs!(Postgres);
    let server = &servers()[0];
    let database = server.database("pooler").await;
    let pooler = server.pooler("default_pool_size = 2");
    let url = database.account(OWNER).await;
    let url = url.replace(server.address(), &format!("127.0.0.1:{}", pooler.port));
    let db = start(&url, &[("DB_TIMEOUT_MS", "60000")]).await.unwrap();
    db.sync(dao::TABLES).await.unwrap();
    let client = |number: i32| {
        let db = db.clone();
        tokio::spawn(async move {
            let name = format!("user {number}");
            let id = db.insert(named(&name)).await.unwrap().id;
            // The statements take the same arguments, so the server would run one for another.
            for round in 0..15 {
                let mine = || user::ID.eq(id);
                assert_eq!(db.list(mine().select(user::NAME)).await.unwrap(), [&*name]);
                assert_eq!(db.count(mine()).await.unwrap(), 1);
                let score = number * 100 + round;
                let write =
                    async |db: doudou_db::Db| db.update_where(mine(), user::SCORE.set(score)).await;
                assert_eq!(db.transaction(write).await.unwrap(), 1);
                assert_eq!(db.get::<User>(id).await.unwrap().score, Some(score));
            }
        })
    };
    for task in (0..8).map(client).collect::<Vec<_>>() {
        task.await.unwrap();
    }
}
