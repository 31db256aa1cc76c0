//! Tests that a change on MySQL and MariaDB keeps generated values, texts in expressions,
//! and foreign keys.

use std::fs;

use doudou_test_support::mysql_server::{TestServer, mariadb, private, servers};
use doudou_test_support::needs;

use crate::cli::Project;

/// Creates tables, and their structs with the reverse.
async fn adopt(server: &'static TestServer, sql: &str) -> Project {
    let project = Project::with(server, sql, "").await;
    project.run("sync --reverse").ended(0);
    project
}

/// Replaces a text in all structs.
fn edit(project: &Project, old: &str, new: &str) {
    for entry in fs::read_dir(project.path().join("src/domain")).unwrap() {
        let file = entry.unwrap().path();
        fs::write(&file, fs::read_to_string(&file).unwrap().replace(old, new)).unwrap();
    }
}

const SALE: &str =
    "CREATE TABLE sale (cents int, at timestamp NULL, day date AS (date(at)) STORED);
    SET time_zone = '+08:00'; INSERT INTO sale (at) VALUES ('2025-06-10 07:30:00');";

#[tokio::test]
async fn values_from_another_time_zone_need_that_zone() {
    for server in servers() {
        let project =
            adopt(server, &SALE.replace("+08:00", "+13:00").replace("07:30", "00:10")).await;
        edit(&project, "i32", "i64");
        project
            .run("sync")
            .ended(1)
            .prints(r#"another time zone: 1, such as "2025-06-10" → "2025-06-09""#);
        let script = project.run("plan --format sql --time-zone +13:00").ended(0).out;
        assert!(script.ends_with("SET time_zone = '+00:00';\n"), "{script}");
        project.run("sync --time-zone Nowhere").ended(2).prints("time zone");
        project.run("sync --time-zone +13:00").ended(0);
        edit(&project, "pub cents: Option<i64>", "#[dd(fill = \"7\")] pub cents: i64");
        project.run("sync --time-zone +13:00").ended(2).prints("updates its rows in UTC");
        assert_eq!(project.database.column("SELECT day FROM sale").await, ["2025-06-10"]);
    }
}

#[tokio::test]
async fn an_index_on_a_local_day_is_built_only_in_a_named_zone() {
    needs!(MariaDb);
    let server = Box::leak(Box::new(private("-rebuilds", &["--default-time-zone=+08:00"], &[])));
    let project = adopt(server, &SALE.replace("STORED", "VIRTUAL")).await;
    edit(&project, "pub day", "#[dd(index)] pub day");
    project.run("sync").ended(2).prints("--time-zone");
    project.run("sync --time-zone +08:00").ended(0);
    let query = "SET time_zone = DEFAULT; SELECT count(*) FROM sale FORCE INDEX (day_idx) WHERE day = '2025-06-10'";
    assert_eq!(project.database.column(query).await, ["1"]);
}

#[tokio::test]
async fn a_generated_value_that_follows_a_wider_column_is_counted() {
    for server in servers() {
        let sql =
            "CREATE TABLE a (price decimal(7,1), tag varchar(20) AS (concat('$', price)) STORED);
            INSERT INTO a (price) VALUES (1.5), (NULL)";
        let project = adopt(server, sql).await;
        edit(&project, "decimal(7,1)", "decimal(9,3)");
        project.run("sync").ended(1).prints(r#": 1, such as "$1.5" → "$1.500""#);
        project.run("sync --allow-data-loss").ended(0);
    }
}

#[tokio::test]
async fn texts_in_expressions_are_read_in_their_charset() {
    for server in servers() {
        // In GBK, 誠 ends with a backslash, and 模 is valid UTF-8.
        for (charset, text) in
            [("gbk", "加急"), ("gbk", "誠"), ("gbk", "模"), ("latin1", "é"), ("sjis", "表")]
        {
            let sql = format!(
                "CREATE TABLE a (speed varchar(9), fee int AS (if(speed = '{text}', 20, 8)) STORED,
                    CONSTRAINT c CHECK (speed <> '{text}!')) CHARSET {charset};
                ALTER TABLE a FORCE; INSERT INTO a (speed) VALUES ('{text}')"
            );
            let project = adopt(server, &sql).await;
            project
                .run("inspect --format rust")
                .prints(&format!("'{text}'"))
                .prints(&format!("'{text}!'"));
            edit(&project, "pub fee", "/// In cents.\npub fee");
            project.run("sync").ended(0);
            edit(&project, &format!("'{text}'"), &format!("_{charset}'??'"));
            project.run("sync").ended(2).prints("would be garbled");
            assert_eq!(project.database.column("SELECT fee FROM a").await, ["20"]);
        }
    }
}

const SHELVES: &str = "CREATE TABLE shelf (id int PRIMARY KEY);
    CREATE TABLE book (id int PRIMARY KEY, shelf_id int, FOREIGN KEY (shelf_id) REFERENCES shelf (id));
    INSERT INTO shelf VALUES (1); INSERT INTO book VALUES (1, 1)";

#[tokio::test]
async fn a_foreign_key_outlives_a_sync_that_cannot_finish() {
    for server in servers() {
        let project = adopt(server, SHELVES).await;
        edit(&project, "i32", "i64");
        let before = project.database.dump().await;
        // MariaDB asks for no REFERENCES.
        let name = &project.database.name;
        let tables = if server.mariadb { "book" } else { "*" };
        let grants =
            format!("GRANT SELECT ON {name}.* TO {{}}; GRANT ALTER ON {name}.{tables} TO {{}}");
        let account = project.database.account(&grants).await;
        project.run_at(&account.url, "sync").ended(2).prints("could not be added again");
        assert_eq!(project.database.dump().await, before);

        for option in ["--algorithm inplace", "--lock none"] {
            project.run(&format!("sync {option}")).ended(2).prints("leave out the algorithm");
        }
        assert_eq!(project.database.dump().await, before);
    }
}

#[tokio::test]
async fn a_foreign_key_is_added_again_after_a_failure() {
    needs!(MariaDb);
    // Only MariaDB stores a row that violates a check, and no count foresees that.
    let invalid =
        "SET check_constraint_checks = 0; ALTER TABLE shelf ADD n int DEFAULT 0, ADD CHECK (n > 0)";
    let project = adopt(mariadb(), &format!("{SHELVES}; {invalid}")).await;
    edit(&project, "i32", "i64");
    project.run("sync").ended(2).prints("was added again");
    project.database.run("INSERT INTO book VALUES (2, 99)").await.unwrap_err();
}

#[tokio::test]
async fn no_generated_value_changes_unseen() {
    for server in servers() {
        for (columns, value, [old, new], refusal) in [
            (
                "v datetime, g timestamp AS (v) STORED, n int",
                "'2025-06-10'",
                ["i32", "i64"],
                "another time zone: 1",
            ),
            (
                "v int(5) zerofill, g varchar(9) AS (concat('N', v)) STORED",
                "9",
                ["int(5)", "bigint(7)"],
                "\"N0000009\"",
            ),
            (
                "v varchar(9), g enum('ab') AS (v) STORED",
                "'ab'",
                ["varchar(9)", "varchar(1)"],
                "doesn't fit: 1",
            ),
        ] {
            let sql = format!(
                "CREATE TABLE a ({columns}); SET time_zone = '+13:00'; INSERT INTO a (v) VALUES ({value})"
            );
            let project = adopt(server, &sql).await;
            edit(&project, old, new);
            project.run("sync").ended(1).prints(refusal);
        }
    }
}

#[tokio::test]
async fn the_index_of_a_foreign_key_keeps_its_name() {
    for server in servers() {
        let project = adopt(server, SHELVES).await;
        edit(&project, "i32", "i64");
        project.run("sync").ended(0);
        project.assert_in_sync("");
    }
}

#[tokio::test]
async fn an_invalid_date_beside_a_cut_value_stays() {
    for server in servers() {
        let sql = "CREATE TABLE a (name varchar(9), day date);
            SET sql_mode = 'ALLOW_INVALID_DATES'; INSERT INTO a VALUES ('long', '2020-02-31')";
        let project = adopt(server, sql).await;
        edit(&project, "varchar(9)", "varchar(1)");
        project.run("sync --allow-data-loss").ended(0);
        assert_eq!(
            project.database.column("SELECT concat(name, day) FROM a").await,
            ["l2020-02-31"]
        );
    }
}

#[tokio::test]
async fn one_side_of_a_foreign_key_cannot_get_another_stored_form() {
    for server in servers() {
        let project = adopt(server, &SHELVES.replace("int", "decimal(7,1)")).await;
        let shelf = project.path().join("src/domain/shelf.rs");
        fs::write(&shelf, fs::read_to_string(&shelf).unwrap().replace("(7,1)", "(12,4)")).unwrap();
        project.run("sync").ended(1).prints("until both sides have the same type: 1");
    }
}
