//! The setting `wide-columns`.

use doudou_test_support::mysql_server::{mariadb, servers};
use doudou_test_support::needs;

use crate::cli::Project;

const EVENT: &str = r#"struct Event {
    #[dd(pk)] id: i32,
    at: chrono::DateTime<chrono::Utc>,
    local: chrono::NaiveDateTime,
    clock: chrono::NaiveTime,
    price: rust_decimal::Decimal,
    #[dd(default = "CURRENT_TIMESTAMP", on_update = "CURRENT_TIMESTAMP")]
    changed: chrono::DateTime<chrono::Utc>,
    #[dd(type = "datetime(3)", extra = "DEFAULT now() ON UPDATE now()")]
    stated: chrono::NaiveDateTime,
}"#;

fn widen(project: &Project) {
    let manifest = "[package.metadata.doudou]\nwide-columns = true\n";
    std::fs::write(project.path().join("Cargo.toml"), manifest).unwrap();
}

#[tokio::test]
async fn existing_rows_survive_the_setting() {
    for server in servers() {
        let project = Project::with(server, "", &EVENT.replace("datetime(3)", "datetime")).await;
        let narrow = project.run("sync").ended(0);
        narrow.prints("`at` timestamp NOT").prints("`price` decimal(6,2)").prints("which rounds");
        let insert = "INSERT INTO event (id, at, local, clock, price, changed) VALUES \
            (1, '2024-01-31 12:30:45', '2024-02-01 01:02:03', '04:05:06', 9999.99, '2020-01-01')";
        project.database.run(insert).await.unwrap();
        widen(&project);
        project.declare(EVENT);
        let sync = project.run("sync").ended(0);
        assert!(!sync.err.contains("which rounds"), "{}", sync.err);
        sync.prints("DEFAULT CURRENT_TIMESTAMP(6) ON UPDATE CURRENT_TIMESTAMP(6)")
            .prints("DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3)");
        project.assert_in_sync("");
        let insert = "INSERT INTO event (id, at, local, clock, price, changed) VALUES \
            (2, '1901-01-01 00:00:00.000001', '2200-01-01', '00:00:00.5', 12345678901.2345, '2200-01-01')";
        project.database.run(insert).await.unwrap();
        let rows = "SELECT CONCAT_WS('|', at, local, clock, price, changed) FROM event ORDER BY id";
        assert_eq!(
            project.database.column(rows).await,
            [
                "2024-01-31 12:30:45.000000|2024-02-01 01:02:03.000000|04:05:06.000000|9999.9900|\
                 2020-01-01 00:00:00.000000",
                "1901-01-01 00:00:00.000001|2200-01-01 00:00:00.000000|00:00:00.500000|\
                 12345678901.2345|2200-01-01 00:00:00.000000",
            ]
        );
    }
}

#[tokio::test]
async fn existing_rows_survive_the_setting_on_sqlite() {
    needs!(MariaDb);
    use sqlx::Connection as _;

    let project = Project::with(mariadb(), "", EVENT).await;
    let url = format!("sqlite://{}/a.db?mode=rwc", project.path().display());
    project.run_at(&url, "sync").ended(0);
    let mut link = sqlx::SqliteConnection::connect(&url).await.unwrap();
    let insert = "INSERT INTO event (id, at, local, clock, price) \
                  VALUES (1, '2024-01-31T12:30:45Z', '2024-02-01T01:02:03', 5000000, '-9999.99')";
    sqlx::raw_sql(insert).execute(&mut link).await.unwrap();
    widen(&project);
    project.run_at(&url, "sync").ended(0);
    project.run_at(&url, "check").ended(0);
    let row = sqlx::query_scalar("SELECT concat_ws('|', at, local, clock, price) FROM event");
    let row: String = row.fetch_one(&mut link).await.unwrap();
    assert_eq!(row, "2024-01-31T12:30:45.000000|2024-02-01T01:02:03.000000|5000000|-9999.9900");
}

#[tokio::test]
async fn structs_from_tables_keep_their_columns() {
    const COLUMNS: &str = "a timestamp NULL DEFAULT CURRENT_TIMESTAMP, b datetime, c time, \
        d decimal(6,2), e datetime(6), f time(6), g decimal(18,4), h datetime(6) DEFAULT (now())";
    let tables = format!("CREATE TABLE old ({COLUMNS}); CREATE TABLE new ({COLUMNS})");
    let old = "struct Old { a: Option<chrono::DateTime<chrono::Utc>>, d: Option<Decimal> }";
    for server in servers() {
        for has_domain in [true, false] {
            let project = Project::with(server, &tables, old).await;
            widen(&project);
            if !has_domain {
                std::fs::remove_dir_all(project.path().join("src/domain")).unwrap();
            }
            project.run("sync -r").ended(0);
            project.assert_in_sync("");
            let new = std::fs::read_to_string(project.path().join("src/domain/new.rs")).unwrap();
            assert_eq!(new.matches("type = ").count(), 4, "{new}");
            project.run("inspect --format rust").prints(&new);
        }
    }
}
