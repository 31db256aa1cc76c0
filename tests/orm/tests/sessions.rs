//! Session state must not pass to the next user of a pooled connection.

use doudou_db::{Backend, Db, Error};
use doudou_test_support::orm::connect;
use doudou_test_support::{needs, postgres_server};

use crate::lent::run;

/// Returns pairs of a statement that leaves state, and a query whose result shows that state.
fn states(db: &Db) -> &'static [(&'static str, &'static str)] {
    const TABLE: (&str, &str) = ("CREATE TEMPORARY TABLE own (a int)", "SELECT count(*) FROM own");
    match db.backend() {
        Backend::MySql => &[
            ("SET foreign_key_checks = 0", "SELECT @@foreign_key_checks"),
            ("/*!40014 SET @a = 1, @@unique_checks = 0 */", "SELECT @@unique_checks"),
            ("SET @own = greatest(1, 2)", "SELECT @own IS NULL"),
            (
                "SELECT get_lock(DATABASE(), 0)",
                "SELECT is_used_lock(DATABASE()) <=> connection_id()",
            ),
            TABLE,
        ],
        Backend::Sqlite => &[
            ("PRAGMA ignore_check_constraints = ON", "PRAGMA ignore_check_constraints"),
            ("PRAGMA case_sensitive_like(1)", "SELECT 'a' LIKE 'A'"),
            ("ATTACH ':memory:' AS more", "SELECT count(*) FROM more.sqlite_master"),
            TABLE,
        ],
        _ => &[
            ("SET TimeZone = 'Asia/Tokyo'", "SELECT length(current_setting('TimeZone'))"),
            ("SET app.own = 'a'", "SELECT length(concat(current_setting('app.own', true)))"),
            TABLE,
        ],
    }
}

/// Returns a database of each kind without a pooler, behind which session state is refused.
async fn direct_urls() -> (Vec<String>, impl Sized) {
    let (mut urls, guard) = crate::urls().await;
    let mut databases = Vec::new();
    for server in postgres_server::servers().iter().take(1) {
        urls.push(databases.push_mut(server.database("state").await).url.clone());
    }
    (urls, (guard, databases))
}

async fn read(db: &Db, sql: &str) -> Option<Vec<i64>> {
    db.query(sql, ()).await.ok()
}

#[tokio::test]
async fn state_ends_with_its_connection_transaction_or_loan() {
    let (urls, _guard) = direct_urls().await;
    let mut leaks = Vec::new();
    for url in urls.iter().map(String::as_str).chain(["sqlite::memory:"]) {
        for route in ["connection", "transaction", "sqlx", "sqlx on a connection"] {
            let db = connect(url, &[("DB_POOL_SIZE", "1")]).await;
            db.execute("CREATE TABLE IF NOT EXISTS kept (a int)", ()).await.unwrap();
            for &(change, query) in states(&db) {
                let before = read(&db, query).await;
                let work = async |db: Db| {
                    match route {
                        "sqlx on a connection" => run(&db, change).await?,
                        _ => _ = db.execute(change, ()).await?,
                    }
                    assert_ne!(read(&db, query).await, before, "{change}");
                    Ok::<_, Error>(())
                };
                let changed = match route {
                    "transaction" => db.transaction(work).await,
                    "sqlx" => run(&db, change).await,
                    _ => work(db.connection().await.unwrap()).await,
                };
                changed.unwrap();
                if read(&db, query).await != before {
                    leaks.push(format!("{:?}, {route}: {change}", db.backend()));
                }
            }
            assert_eq!(read(&db, "SELECT count(*) FROM kept").await, Some(vec![0]));
            db.close().await;
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}

#[tokio::test]
async fn a_loan_or_a_variable_costs_no_login() {
    let (urls, _guard) = direct_urls().await;
    for url in &urls[1..] {
        let db = connect(url, &[("DB_POOL_SIZE", "1")]).await;
        let (id, set) = match db.backend() {
            Backend::MySql => ("SELECT connection_id()", "SET @own = greatest(1, 2), @b = 1"),
            _ => ("SELECT pg_backend_pid()", "SET app.own = 'a'"),
        };
        let before = read(&db, id).await.unwrap();
        run(&db, "SELECT 1").await.unwrap();
        db.transaction(async |db| db.execute(set, ()).await).await.unwrap();
        assert_eq!(read(&db, id).await.unwrap(), before, "{url}");
    }
}

#[tokio::test]
async fn a_setting_needs_a_connection_unless_it_ends_with_its_statement() {
    let (urls, _guard) = crate::urls().await;
    let cases = [
        ("PRAGMA foreign_keys = OFF; PRAGMA foreign_keys = ON", "PRAGMA", "recursive_triggers"),
        ("SELECT @rank := 1, @@sql_mode", "SET SESSION", "div_precision_increment"),
    ];
    for (url, (harmless, verb, name)) in urls.iter().zip(cases) {
        let db = connect(url, &[("DB_POOL_SIZE", "1")]).await;
        let set = format!("{verb} {name} = 1");
        db.execute(harmless, ()).await.unwrap();
        db.connection().await.unwrap().execute(&set, ()).await.unwrap();
        let error = db.execute(&set, ()).await.unwrap_err().to_string();
        assert!(error.contains("Db::connection") && error.contains(name), "{url}: {error}");
        if url.starts_with("mysql") {
            assert_eq!(db.query::<Option<i64>>("SELECT @rank", ()).await.unwrap(), [None]);
        }
    }
}

#[tokio::test]
async fn a_failed_script_leaves_the_foreign_keys_on() {
    let db = connect("sqlite::memory:", &[]).await;
    let script = "PRAGMA foreign_keys = OFF; DELETE FROM missing; PRAGMA foreign_keys = ON";
    db.execute(script, ()).await.unwrap_err();
    assert_eq!(read(&db, "PRAGMA foreign_keys").await, Some(vec![1]));
}

#[tokio::test]
async fn each_reset_keeps_the_settings_of_the_url() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("reset").await;
    database.run("CREATE SCHEMA a; CREATE EXTENSION citext").await.unwrap();
    let url = format!("{}?keepalives_count=3&TimeZone=Asia/Tokyo&currentSchema=a", database.url);
    let db = connect(&url, &[("DB_POOL_SIZE", "1")]).await;
    let sql = "SELECT concat_ws(' ', pg_backend_pid(), name, setting) FROM pg_settings \
               WHERE name ~ '^(tcp_|client_|TimeZone|search_path)' ORDER BY name";
    let before = db.query::<String>(sql, ()).await.unwrap();
    for _ in 0..2 {
        run(&db, "SET search_path = other").await.unwrap();
        assert_eq!(db.query::<String>(sql, ()).await.unwrap(), before);
    }
}
