//! The guide shows this package, and the package runs on each database.

use std::process::Command;

use doudou_test_support::mysql_server;
use doudou_test_support::postgres_server;

#[test]
fn the_code_of_the_guide_is_this_package() {
    let blocks =
        include_str!("../../../../docs/guides/data-layer.md").split("```rust,ignore\n").skip(1);
    let shown: Vec<&str> = blocks.filter_map(|block| block.split("```").next()).collect();
    let files = [
        include_str!("../build.rs"),
        include_str!("../src/domain.rs"),
        include_str!("../src/main.rs"),
    ];
    assert_eq!(shown.join("\n"), files.join("\n"));
}

#[tokio::test]
async fn it_runs_on_each_database() {
    let folder = tempfile::tempdir().unwrap();
    let file = "\u{feff}GDD_ENV=dev\r\nDATABASE_URL=\"sqlite://app.db?mode=rwc\"\r\n";
    std::fs::write(folder.path().join(".env"), file).unwrap();
    let run = |variable: Option<(&str, &str)>, error: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_doudou-data-guide"));
        let output = command.current_dir(&folder).env_clear().envs(variable).output().unwrap();
        let log = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() == error.is_empty() && log.contains(error), "{log}");
    };
    run(Some(("GDD_ENV", "prod")), "run `doudou ddl sync`");
    let other = "DATABASE_URL=sqlite://app.db?mode=rwc\nDB_SYNC=never";
    std::fs::write(folder.path().join(".env.other"), other).unwrap();
    run(Some(("GDD_ENV", "other")), "DB_SYNC is `never`");
    run(Some(("DB_SCHEMA", "other")), "two databases");
    run(None, "");
    let points = ["7", "3", "0"];
    for server in mysql_server::servers() {
        let database = server.database("guide").await;
        run(Some(("DATABASE_URL", &database.url)), "");
        assert_eq!(database.column("SELECT points FROM user ORDER BY id").await, points);
    }
    for server in postgres_server::servers() {
        let database = server.database("guide").await;
        run(Some(("DATABASE_URL", &database.url)), "");
        assert_eq!(database.column("SELECT points FROM \"user\" ORDER BY id").await, points);
    }
}
