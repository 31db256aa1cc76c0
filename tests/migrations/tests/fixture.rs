//! Tests of the server fixture.

use std::process::Command;

use doudou_test_support::mysql_server::servers;

#[test]
fn a_missing_server_fails_a_test_only_if_it_is_selected() {
    for (databases, expected) in [
        ("sqlite", "1 passed"),
        ("mysql", "MySQL is selected, but DOUDOU_MYSQLD names no program"),
        ("sqlite, MySQL", "MySQL is selected"),
        ("mysql8", "`mysql8` is not mysql"),
    ] {
        let mut test = Command::new(std::env::current_exe().unwrap());
        test.args(["--exact", "fixture::a_database_is_gone_after_its_test"]);
        let output = test.env_clear().env("DOUDOU_DATABASES", databases).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains(expected), "{databases}: {text}");
        assert_eq!(output.status.success(), databases == "sqlite", "{databases}: {text}");
    }
}

#[tokio::test]
async fn a_dump_has_definitions_triggers_and_rows() {
    for server in servers() {
        let database = server.database("fixture").await;
        let sql = "CREATE TABLE `a b` (id INT AUTO_INCREMENT PRIMARY KEY, t VARCHAR(9), b BLOB); \
                   INSERT INTO `a b` VALUES (7, 'it''s', x'00ff'), (8, NULL, '5'); \
                   CREATE TRIGGER trim_t BEFORE INSERT ON `a b` FOR EACH ROW SET NEW.t = 'x'";
        database.run(sql).await.unwrap();
        let dump = database.dump().await;
        assert!(dump.contains("CREATE TABLE `a b`") && !dump.contains("AUTO_INCREMENT="), "{dump}");
        assert!(dump.contains("a b: BEFORE INSERT trim_t SET NEW.t = 'x'\n"), "{dump}");
        let rows = "a b: id=7, t=\"it's\", b=x'00ff'\na b: id=8, t=NULL, b=5\n";
        assert!(dump.ends_with(rows), "{dump}");
    }
}

#[tokio::test]
async fn a_database_is_gone_after_its_test() {
    for server in servers() {
        let database = server.database("gone").await;
        let name = database.name.clone();
        drop(database);
        let other = server.database("other").await;
        let sql = format!(
            "SELECT COUNT(*) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = '{name}'"
        );
        assert_eq!(other.column(&sql).await, ["0"], "{}", server.name);
    }
}
