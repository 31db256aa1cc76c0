//! Ordinary roles, poolers, standbys and several replicas.

use doudou_schema::declared::Table;
use doudou_schema::plan::{ApplyOptions, Options};
use doudou_test_support::needs;
use doudou_test_support::postgres_server::servers;
use futures_util::future::join_all;
use sqlx::postgres::{PgConnectOptions, PgConnection};
use sqlx::{Connection as _, Executor as _, Row as _};

use super::{apply, connect, plan, sync, tables};

fn version(more: &str) -> Vec<Table> {
    tables(&format!(
        r#"pub struct T {{ #[dd(pk, auto)] id: u32, #[dd(default = "'x'", check = "a IN ('x')")] a: String, {more} }}"#
    ))
}

#[tokio::test]
async fn replicas_of_an_ordinary_role_change_each_table_once_through_a_pooler() {
    needs!(Postgres);
    let server = &servers()[0];
    let database = server.database("pooled").await;
    let pooler = server.pooler("default_pool_size = 2");
    let direct = database.account("GRANT CREATE ON SCHEMA public TO {}").await;
    let url = direct.replace(server.address(), &format!("127.0.0.1:{}", pooler.port));
    for tables in [version(""), version("#[dd(index)] b: Option<i32>")] {
        let mut replicas = [connect(&url).await, connect(&url).await, connect(&url).await];
        let reports = join_all(replicas.iter_mut().map(|replica| sync(replica, &tables))).await;
        let done: Vec<_> = reports.iter().map(|report| report.done.len()).collect();
        assert_eq!(done.iter().filter(|count| **count > 0).count(), 1, "{done:?}");
        database.run("INSERT INTO t (id) VALUES (1) ON CONFLICT DO NOTHING").await.unwrap();
    }
    let options = url.parse::<PgConnectOptions>().unwrap().extra_float_digits(None);
    let mut client = PgConnection::connect_with(&options).await.unwrap();
    let setting = client.fetch_one("SHOW lock_timeout").await.unwrap();
    assert_eq!(setting.get::<&str, _>(0), "0", "a setting has reached another client");
}

#[tokio::test]
async fn a_standby_compares_and_refuses_to_change() {
    needs!(Postgres);
    let server = &servers()[0];
    let database = server.database("standby").await;
    sync(&mut connect(&database.url).await, &version("")).await;
    let standby = server.standby();
    let mut connection = connect(&format!("{}{}", standby.url, database.name)).await;
    assert_eq!(sync(&mut connection, &version("")).await.done, []);
    assert!(!plan(&mut connection, &version("b: i32")).await.is_empty());
    let error = apply(&mut connection, &version("b: i32"), &[]).await.unwrap_err();
    assert!(error.to_string().contains("connect to the primary"), "{error}");
}

#[tokio::test]
async fn rows_that_a_policy_hides_are_not_taken_for_absent() {
    for server in servers() {
        let database = server.database("policy").await;
        let sql = "CREATE TABLE t (n numeric); INSERT INTO t VALUES (0.5); \
                   ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY";
        database.run(sql).await.unwrap();
        let mut connection = connect(&database.account("ALTER TABLE t OWNER TO {}").await).await;
        let error = apply(&mut connection, &tables("pub struct T { n: Option<i32> }"), &[]).await;
        assert!(error.unwrap_err().to_string().contains("uncounted rows whose value changes"));
    }
}

#[tokio::test]
async fn the_previous_version_starts_beside_the_next_one() {
    let with = |key: &str, labels: &str| {
        tables(&format!("pub struct T {{ {key} e: Way }} pub enum Way {{ {labels} }}"))
    };
    for server in servers() {
        let database = server.database("previous").await;
        let mut connection = connect(&database.url).await;
        sync(&mut connection, &with("#[dd(index)]", "Up, Down")).await;
        let previous = with("", "Up");
        let mut options = Options::default();
        options.keep_undeclared = true;
        let report = connection.apply(&previous, &options, &ApplyOptions::default(), &mut ()).await;
        assert_eq!(report.unwrap().done, []);
        assert_eq!(connection.plan(&previous, &options).await.unwrap().kept.len(), 2);
    }
}
