//! Settings, `sync`, test databases, metrics and logs.

use doudou_db::{Db, Error};
use doudou_schema::mysql::lower;
use doudou_test_support::mysql_server;
use doudou_test_support::orm::options;
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::{self, student, user};
use doudou_test_tables::domain::{Dept, User};

use crate::{all_urls, named, names, start, urls};

#[test]
fn the_generated_definitions_equal_the_parsed_ones() {
    let parsed = doudou_ddl::parse("../fixtures/tables/src/domain.rs".as_ref(), "biz_").unwrap();
    let [generated, parsed] = [dao::TABLES.schema("biz_"), parsed.schema]
        .map(|schema| lower::schema(&schema.tables).unwrap());
    assert_eq!(generated, parsed);
}

#[test]
fn the_generator_needs_neither_tokio_nor_sqlx() {
    let arguments = "tree -p doudou-ddl --no-default-features --edges no-dev --frozen";
    let output = std::process::Command::new(env!("CARGO")).args(arguments.split(' ')).output();
    let tree = String::from_utf8(output.unwrap().stdout).unwrap();
    assert_eq!(
        ["syn", "tokio", "sqlx"].map(|name| tree.contains(&format!(" {name} v"))),
        [true, false, false]
    );
}

#[test]
fn conflicting_settings_fail_before_anything_connects() {
    let with_database = |name| options(&[("DATABASE_URL", "mysql://db/shop"), ("DB_SCHEMA", name)]);
    with_database("shop").unwrap();
    let Err(Error::Config(message)) = with_database("other") else { panic!("it is accepted") };
    assert!(message.contains("DB_SCHEMA in the environment is `other`"), "{message}");
    assert!(message.ends_with("remove one of them"), "{message}");
}

#[tokio::test]
async fn sync_adds_in_development_checks_in_production_and_never_drops() {
    let (urls, _guard) = all_urls().await;
    let prefix = ("DB_PREFIX", "biz_");
    let production = ("GDD_ENV", "prod");
    for url in &urls {
        let db = start(url, &[prefix, production, ("DB_SYNC", "apply")]).await.unwrap();
        let ada = db.insert(named("Ada")).await.unwrap();
        assert_eq!(db.count(dao::log::all()).await.unwrap(), 0);
        start(url, &[prefix, production]).await.unwrap();
        db.execute("ALTER TABLE biz_user DROP COLUMN score", ()).await.unwrap();
        fails!(db.get::<User>(1), Error::Schema(_), "score");
        fails!(start(url, &[prefix, production]), Error::Schema(_), "`doudou ddl --pre=biz_ sync`");
        db.sync(dao::TABLES).await.unwrap();
        assert_eq!(db.get::<User>(1).await.unwrap(), ada);
        db.execute("ALTER TABLE biz_user ADD COLUMN extra INT DEFAULT 7", ()).await.unwrap();
        db.sync(dao::TABLES).await.unwrap();
        assert_eq!(db.query::<u8>("SELECT extra FROM biz_user", ()).await.unwrap(), [7]);
    }
}

#[tokio::test]
async fn sync_leaves_undeclared_indexes_and_repairs_declared_ones() {
    let (urls, _guard) = urls().await;
    let redefine = [
        "DROP INDEX `user.email_idx`; CREATE INDEX `user.email_idx` ON user (email)",
        "ALTER TABLE user DROP INDEX email_idx, ADD INDEX email_idx (email)",
    ];
    for url in &urls {
        let redefine = redefine[usize::from(url.starts_with("mysql"))];
        let db = start(url, &[]).await.unwrap();
        db.insert(named("a").with(user::EMAIL.set("a"))).await.unwrap();
        db.execute("CREATE UNIQUE INDEX own ON user (dept) -- by hand", ()).await.unwrap();
        start(url, &[("DB_SYNC", "check")]).await.unwrap();
        // On SQLite, the second change makes the sync rebuild the table.
        for change in [redefine, "ALTER TABLE user DROP COLUMN score"] {
            db.execute(change, ()).await.unwrap();
            db.sync(dao::TABLES).await.unwrap();
            fails!(db.insert(named("b")), Error::Duplicate(_));
            let row = named("b").with([user::EMAIL.set("a"), user::DEPT.set(Dept::Sales)]);
            fails!(db.insert(row), Error::Duplicate(user::unique::EMAIL_IDX));
        }
    }
}

#[tokio::test]
async fn sync_leaves_undeclared_checks_and_foreign_keys() {
    let (urls, _guard) = urls().await;
    let add = [
        "ALTER TABLE user DROP score; ALTER TABLE user ADD score INTEGER \
         REFERENCES own (n) ON DELETE SET NULL DEFAULT NULL CHECK (score >= 1.5)",
        "ALTER TABLE user ADD FOREIGN KEY (score) REFERENCES own (n), ADD CHECK (score >= 1.5)",
    ];
    for url in &urls {
        let add = add[usize::from(url.starts_with("mysql"))];
        let db = start(url, &[]).await.unwrap();
        for sql in ["CREATE TABLE own (n int PRIMARY KEY)", "INSERT INTO own VALUES (1), (2)"] {
            db.execute(sql, ()).await.unwrap();
        }
        for change in [add, "ALTER TABLE user DROP COLUMN updated_at"] {
            db.execute(change, ()).await.unwrap();
            db.sync(dao::TABLES).await.unwrap();
            let db = start(url, &[("DB_SYNC", "check")]).await.unwrap();
            fails!(db.insert(named("a").with(user::SCORE.set(1))), Error::Invalid { .. });
            fails!(db.insert(named("a").with(user::SCORE.set(3))), Error::ForeignKey { .. });
        }
        db.insert(named("a").with(user::SCORE.set(2))).await.unwrap();
    }
}

#[tokio::test]
async fn bad_settings_and_unavailable_databases_are_typed_errors() {
    needs!(MariaDb);
    let (urls, _guard) = urls().await;
    let [file, server] = [&urls[0], &urls[1]];
    assert!(options(&[]).unwrap_err().to_string().contains("DATABASE_URL"));
    for name in
        ["DATABASE_URL", "DB_POOL_SIZE", "DB_WAIT_MS", "DB_TIMEOUT_MS", "DB_SLOW_MS", "DB_SYNC"]
    {
        fails!(start(file, &[(name, "x")]), Error::Config(_), name);
    }
    fails!(Db::connect(&file.replace("rwc", "rw")), Error::Connection(_), "a.db");
    fails!(Db::connect(&format!("{server}_missing")), Error::Connection(_), "_missing");

    start(file, &[]).await.unwrap();
    let read_only = start(&file.replace("rwc", "ro"), &[]).await.unwrap();
    fails!(read_only.insert(named("a")), Error::ReadOnly);
    let db = start(server, &[("DB_POOL_SIZE", "1"), ("DB_WAIT_MS", "5000")]).await.unwrap();
    let only = db.connection().await.unwrap();
    fails!(db.ping(), Error::PoolTimeout);
    only.execute("SET SESSION TRANSACTION READ ONLY", ()).await.unwrap();
    fails!(only.insert(named("a")), Error::ReadOnly);

    let private = mysql_server::mariadb().database("parts").await;
    let (port, schema) = private.url.rsplit(':').next().unwrap().split_once('/').unwrap();
    let parts = [
        ("DB_HOST", "127.0.0.1"),
        ("DB_PORT", port),
        ("DB_USER", "doudou"),
        ("DB_PASSWD", "secret"),
        ("DB_SCHEMA", schema),
    ];
    let db = start("", &parts).await.unwrap();
    assert!(!format!("{db:?}").contains("secret"));
    db.close().await;
    fails!(db.ready()(), Error::Connection(_));
}

#[tokio::test]
async fn a_test_database_is_separate_and_removed() {
    needs!(MariaDb);
    let own = mysql_server::mariadb().database("own").await;
    start(&own.url, &[]).await.unwrap().insert(named("kept")).await.unwrap();
    let name: String = mysql_server::on_a_thread(async {
        let db = Db::test_on(&own.url, dao::TABLES).await;
        assert!(names(&db).await.is_empty());
        db.query("SELECT DATABASE()", ()).await.unwrap().remove(0)
    });
    assert!(!own.column("SHOW DATABASES").await.contains(&name));
    assert_eq!(own.column("SELECT name FROM user").await, ["kept"]);
}

#[tokio::test]
async fn statements_are_measured_and_logged_without_values() {
    if doudou_test_support::ran_in_own_process() {
        return;
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    let logger = tracing_subscriber::fmt().with_ansi(false).with_writer(file.reopen().unwrap());
    tracing::subscriber::set_global_default(logger.finish()).unwrap();
    let db = start("sqlite::memory:", &[("DB_SLOW_MS", "0")]).await.unwrap();
    for _ in 0..2 {
        db.list(student::SCHOOL.eq("private")).await.unwrap();
        db.list(user::EMAIL.eq("private")).await.unwrap();
    }
    let log = std::fs::read_to_string(&file).unwrap();
    assert!(log.contains("`school` = ?") && !log.contains("private"), "{log}");
    assert_eq!(["{\"school\"}", "{\"email\"}"].map(|set| log.matches(set).count()), [1, 0]);

    let check = "ALTER TABLE user DROP score; ALTER TABLE user ADD score INTEGER CHECK (score)";
    db.execute(check, ()).await.unwrap();
    db.execute("CREATE INDEX by_hand ON user (score)", ()).await.unwrap();
    db.sync(dao::TABLES).await.unwrap();
    db.insert(named("a")).await.unwrap();
    db.update(&db.get::<User>(1).await.unwrap()).await.unwrap();
    db.delete::<User>(1).await.unwrap();
    let log = std::fs::read_to_string(&file).unwrap();
    assert!(log.contains("no struct declares the index `by_hand`"), "{log}");
    assert!(log.contains("no struct declares the check `CHECK (score)`"), "{log}");
    for operation in ["insert", "get", "update", "delete"] {
        assert!(log.contains(&format!(" table=\"user\" operation={operation:?}")), "{log}");
    }
    db.execute("nonsense", ()).await.unwrap_err();
    let metrics = prometheus::TextEncoder::new().encode_to_string(&doudou_db::gather()).unwrap();
    for line in [
        "db_statement_seconds_count{operation=\"list\",table=\"student\"} 2",
        "db_statement_errors_total{operation=\"execute\"",
        "db_pool_wait_seconds_count",
        "db_pool_connections{state=\"idle\"}",
    ] {
        assert!(metrics.contains(line), "{metrics}");
    }
}

#[tokio::test]
async fn db_test_url_selects_the_server() {
    needs!(MariaDb);
    let on_server = Db::test(dao::TABLES).await.backend() == doudou_db::Backend::MySql;
    assert_eq!(on_server, std::env::var("DB_TEST_URL").is_ok_and(|url| url.starts_with('m')));
    if !on_server {
        // Runs this test again, with the variable.
        let mut again = std::process::Command::new(std::env::current_exe().unwrap());
        again.arg("db_test_url").env("DB_TEST_URL", &mysql_server::mariadb().url);
        let output = again.output().unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
    }
}
