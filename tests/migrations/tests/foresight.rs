//! Plans that would fail midway are refused before their first statement.

use doudou_test_support::mysql_server::{TestServer, mariadb, servers};
use doudou_test_support::needs;

use crate::cli::Project;

/// `a` comes first in every plan, so a late failure would leave it changed.
const TABLES: &str = "SET foreign_key_checks = 0; CREATE TABLE a (id INT);
    CREATE TABLE p (id INT PRIMARY KEY); INSERT INTO p VALUES (1);
    CREATE TABLE c (id INT NOT NULL); INSERT INTO c VALUES (1), (2)";

async fn project(server: &'static TestServer, sql: &str, structs: &str) -> Project {
    let structs = format!("struct A {{ id: Option<i32>, more: i32 }} {structs}");
    Project::with(server, &format!("{TABLES}; {sql}"), &structs).await
}

async fn assert_refused(code: i32, cases: &[(&str, &str, &str)]) {
    assert_refused_on(|_| true, code, cases).await;
}

async fn assert_refused_on(
    applies: fn(&TestServer) -> bool,
    code: i32,
    cases: &[(&str, &str, &str)],
) {
    for server in servers().filter(|server| applies(server)) {
        for (sql, structs, message) in cases {
            let project = project(server, sql, structs).await;
            let before = project.database.dump().await;
            let run = project.run("sync --allow-data-loss --allow-drop");
            assert!(run.code == Some(code) && run.err.contains(message), "{structs}: {run:?}");
            assert_eq!(project.database.dump().await, before, "{structs}");
        }
    }
}

#[tokio::test]
async fn constraints_on_a_new_column_are_counted() {
    let one = "column `n`: 1; refused regardless of flags: add the column as an `Option`";
    let two = &*one.replace('1', "2");
    assert_refused(
        1,
        &[
            ("", "struct C { id: i32, #[dd(unique)] n: String }", one),
            ("", "struct C { id: i32, #[dd(unique)] n: chrono::NaiveDate }", one),
            ("", "struct C { id: i32, #[dd(unique, default = 5)] n: Option<i32> }", one),
            ("", "struct C { id: i32, #[dd(pk)] n: i32 }", one),
            ("", r#"struct C { id: i32, #[dd(pk, auto, references("=p".id))] n: i32 }"#, one),
            ("", r#"struct C { id: i32, #[dd(type = "point", spatial)] n: Vec<u8> }"#, two),
            ("", r#"struct C { id: i32, #[dd(check = "n > 0")] n: i32 }"#, two),
            ("", r#"#[dd(check(expr = "n > id"))] struct C { id: i32, n: i32 }"#, two),
            ("", r#"struct C { id: i32, #[dd(references("=p".id))] n: i32 }"#, two),
            (
                "",
                "struct P { #[dd(pk)] id: i32 }
                 struct C { id: i32, #[dd(references(P.id))] n: i32 }",
                two,
            ),
        ],
    )
    .await;
}

#[tokio::test]
async fn constraints_are_counted_on_the_future_values() {
    let one = ": 1; refused regardless of flags: fix the rows first";
    assert_refused(
        1,
        &[
            (
                "ALTER TABLE c ADD CONSTRAINT f FOREIGN KEY (id) REFERENCES p (id)",
                r#"struct P { #[dd(pk)] id: i64 }
               struct C { #[dd(references(P.id, name = "f"))] id: i64 }"#,
                one,
            ),
            ("", r#"struct C { #[dd(references("=p".id))] id: i32 }"#, one),
            (
                "",
                "struct Q { #[dd(pk)] id: i32 } struct C { #[dd(references(Q.id))] id: i32 }",
                "`q`: 2",
            ),
            (
                "ALTER TABLE c MODIFY id ENUM('1','2','3') NOT NULL",
                r#"struct C { #[dd(type = "enum('3')", unique)] id: String }"#,
                "not a member: 2",
            ),
            ("", r#"struct C { #[dd(rename_from = "id", check = "n > 1")] n: i32 }"#, one),
            (
                "",
                r#"struct C { id: i32, #[dd(generated = "id div 9", unique)] n: Option<i32> }"#,
                one,
            ),
            (
                "ALTER TABLE c ADD n INT, ADD UNIQUE n_idx (n)",
                "struct C { id: i32, #[dd(unique)] n: i32 }",
                one,
            ),
            (
                "ALTER TABLE c ADD n INT CHECK (n > 0)",
                r#"struct C { id: i32, #[dd(check = "n > 0")] n: i32 }"#,
                "check: 2",
            ),
            (
                "",
                r#"#[dd(partition_by = "LIST (id) (PARTITION x VALUES IN (1))")]
               struct C { id: i32 }"#,
                one,
            ),
        ],
    )
    .await;
}

#[tokio::test]
async fn invalid_definitions_are_found_in_advance() {
    let partition = |table| format!("ALTER TABLE {table} PARTITION BY HASH (id) PARTITIONS 2");
    let child = r#"struct C { #[dd(references("=p".id))] id: i32 }"#;
    assert_refused(
        2,
        &[
            ("", r#"struct N { #[dd(default = "nosuch(1)")] n: i32 }"#, "nosuch"),
            ("", r#"struct N { #[dd(generated = "nosuch + 1")] n: Option<i32> }"#, "nosuch"),
            ("", r#"#[dd(row_format = "compact")] struct N { #[dd(unique)] n: String }"#, "767"),
            ("", r#"#[dd(options = "NOSUCH=1")] struct N { n: i32 }"#, "NOSUCH"),
            ("", r#"#[dd(partition_by = "HUSH (n)")] struct N { n: i32 }"#, "HUSH"),
            ("", r#"#[dd(partition_by = "HASH (x)")] struct N { n: i32 }"#, "uses `x`"),
            (
                "",
                r#"#[dd(partition_by = "HASH (n)")] struct N { #[dd(pk)] i: i8, n: i8 }"#,
                "must include",
            ),
            (&partition("c"), child, "`c` is partitioned"),
            (&partition("p"), child, "`p` is partitioned"),
            ("ALTER TABLE p ENGINE=MyISAM", child, "`p` uses MyISAM"),
            ("ALTER TABLE p MODIFY id BIGINT", child, "make them equal"),
            ("ALTER TABLE p DROP PRIMARY KEY", child, "no index on (id)"),
            (
                "CREATE TABLE o (i INT, CONSTRAINT fk_taken FOREIGN KEY (i) REFERENCES p (id))",
                r#"struct C { #[dd(references("=p".id, name = "fk_taken"))] id: i32 }"#,
                "`o` has a foreign key with this name",
            ),
            ("DROP TABLE p", child, "`p` does not exist"),
            (
                "ALTER TABLE c ADD FOREIGN KEY (id) REFERENCES p (id)",
                r#"#[dd(engine = "MyISAM")] struct P { #[dd(pk)] id: i32 }"#,
                "`p` uses MyISAM",
            ),
        ],
    )
    .await;
}

#[tokio::test]
async fn computed_values_must_fit_their_column() {
    let one = "fit: 1; refused regardless of flags: change the column's type";
    let many = "INSERT INTO c SELECT 1 FROM c, c b, c d, c e, c f, c g, c h LIMIT 126";
    assert_refused(
        1,
        &[
            (many, "struct C { id: i32, #[dd(pk, auto)] n: i8 }", one),
            ("", r#"struct C { id: i32, #[dd(generated = "id*99", index)] n: Option<i8> }"#, one),
            ("", r#"struct C { id: i32, #[dd(default = "nullif(id, 1)")] n: i32 }"#, one),
            ("", r#"struct C { id: i32, #[dd(default = "id*5000")] n: Decimal }"#, one),
            ("", r#"struct C { id: i32, #[dd(default = "repeat('a', id)")] n: char }"#, one),
            (
                "ALTER TABLE c ADD n INT AS (id*99)",
                r#"struct C { id: i32, #[dd(generated = "id*99")] n: Option<i8> }"#,
                one,
            ),
            ("", r#"struct C { id: i32, #[dd(default = "concat('x', id)")] n: i32 }"#, "'x1'"),
        ],
    )
    .await;
    let random = r#"struct C { id: i32, #[dd(default = "uuid()", check = "n = ''")] n: String }"#;
    assert_refused_on(|server| server.mariadb, 1, &[("", random, "column `n`: 2")]).await;
    assert_refused_on(|server| !server.mariadb, 2, &[("", random, "binary log")]).await;
}

#[tokio::test]
async fn partitions_and_options_are_validated_in_advance() {
    let partitioned = "ALTER TABLE c PARTITION BY HASH (id) PARTITIONS 2";
    assert_refused(
        2,
        &[
            ("", r#"#[dd(partition_by = "HASH (n)")] struct N { n: String }"#, "1659"),
            ("", r#"#[dd(partition_by = "KEY ()")] struct C { id: i32 }"#, "1488"),
            ("", r#"#[dd(row_format = "FIXED")] struct C { id: i32 }"#, "(error 10"),
            ("", r#"#[dd(engine = "MEMORY")] struct N { #[dd(fulltext)] n: String }"#, "1214"),
            (partitioned, "struct C { id: i32, #[dd(unique)] n: Option<i32> }", "must include"),
            (partitioned, "struct C { n: i32 }", "partitions are kept"),
        ],
    )
    .await;
}

#[tokio::test]
async fn no_scratch_table_stays() {
    needs!(MariaDb);
    let structs = r#"#[dd(row_format = "DYNAMIC")] struct C { id: i32 }"#;
    let leftover = "CREATE TABLE _doudou_ddl_scratch (n INT)";
    let after_kill = project(mariadb(), leftover, structs).await;
    assert!(!after_kill.run("sync").ended(0).out.contains("scratch"));
    let limited = project(mariadb(), "", structs).await;
    let account = limited.database.account("GRANT SELECT, ALTER, CREATE, INSERT ON * TO {}").await;
    limited.run_at(&account.url, "sync").ended(0).prints("the privilege DROP is missing");
    for project in [after_kill, limited] {
        assert_eq!(project.database.column("SHOW TABLES").await, ["a", "c", "p"]);
    }
}

#[tokio::test]
async fn conflicting_constraints_are_found_in_advance() {
    let key = "ALTER TABLE c ADD FOREIGN KEY (id) REFERENCES p (id)";
    let cascades = r#"references("=p".id, on_update = "cascade")"#;
    let generated = r#"#[dd(generated = "id", stored)] n: Option<i32>"#;
    let checked = format!(r#"struct N {{ #[dd({cascades}, check = "id > 0")] id: i32 }}"#);
    assert_refused(
        2,
        &[
            (key, "struct P { id: i32 }", "no index on (id)"),
            (&format!("{key}; DROP TABLE p"), "struct P { #[dd(pk)] id: i64 }", "make them equal"),
            ("", &checked, "which a check uses"),
            ("", &format!("struct N {{ #[dd({cascades})] id: i32, {generated} }}"), "affects"),
            ("", &format!("struct N {{ id: i32, #[dd({cascades})] {generated} }}"), "affects"),
        ],
    )
    .await;
    assert_refused_on(
        |server| !server.mariadb,
        2,
        &[
            (
                "ALTER TABLE p ADD CONSTRAINT k CHECK (id > 0)",
                r#"#[dd(check(name = "k", expr = "id > 0"))] struct C { id: i32 }"#,
                "`p` has a check with this name",
            ),
            (
                "",
                r#"struct N { i: i32, #[dd(generated = "i", references("=p".id))] n: i32 }"#,
                "add `stored`",
            ),
        ],
    )
    .await;
    let not_unique = [(key, "struct P { #[dd(index)] id: i32 }", "whole unique key")];
    assert_refused_on(|server| !server.mariadb && server.version >= (8, 4, 0), 2, &not_unique)
        .await;
}

#[tokio::test]
async fn changes_that_the_rows_allow_need_no_flag() {
    for server in servers() {
        for (sql, structs) in [
            ("", "struct C { id: i32, #[dd(unique)] n: Option<i32> }"),
            ("", "struct C { id: i32, #[dd(pk, auto)] n: i32 }"),
            ("", "struct C { #[dd(pk)] id: i32, #[dd(pk)] n: i32 }"),
            ("", r#"struct C { id: i32, #[dd(default = 1, references("=p".id))] n: i32 }"#),
            ("", r#"struct C { id: i32, #[dd(default = "id * 2", check = "n > 1")] n: i32 }"#),
            ("DELETE FROM c", r#"struct C { id: i32, #[dd(unique, check = "n > 0")] n: i32 }"#),
            ("ALTER TABLE c ENGINE=MyISAM", "struct C { id: i32 }"),
            (
                "ALTER TABLE c MODIFY id DECIMAL(50,2)",
                r#"struct C { #[dd(type = "decimal(65,4)")] id: String }"#,
            ),
            (
                "INSERT INTO p VALUES (2); ALTER TABLE c PARTITION BY HASH (id) PARTITIONS 2",
                r#"#[dd(partition_by = "")] struct C { #[dd(references("=p".id))] id: i32 }"#,
            ),
            ("", r#"#[dd(partition_by = "")] struct N { id: i32 }"#),
            ("", "struct C { #[dd(pk)] id: i64, #[dd(references(C.id))] n: Option<i64> }"),
            (
                "",
                r#"#[dd(partition_by = "KEY ALGORITHM=2 (id) (PARTITION x COMMENT '🚀')")]
                   struct C { id: i32 }"#,
            ),
            (
                "ALTER TABLE c PARTITION BY HASH (id) PARTITIONS 2",
                r#"#[dd(partition_by = "HASH (n)")] struct C { id: i32, #[dd(pk, auto)] n: i32 }"#,
            ),
            (
                "",
                r#"#[dd(partition_by = "LIST (id) (PARTITION x VALUES IN (1, 1+1, NULL))")]
                   struct C { id: i32 }"#,
            ),
            (
                "INSERT INTO p VALUES (2)",
                r#"struct C { id: i32, #[dd(pk, auto, references("=p".id))] n: i32 }"#,
            ),
            (
                "ALTER TABLE c ADD CONSTRAINT fk_id_p_id FOREIGN KEY (id) REFERENCES p (id)",
                r#"struct B { #[dd(references("=p".id, name = "fk_id_p_id"))] id: i32 }
                   struct C { id: i32 }"#,
            ),
            (
                "",
                r#"#[dd(partition_by = "RANGE (id*2+1) (PARTITION x VALUES LESS THAN (3*4))")]
                   struct C { id: i32 }"#,
            ),
        ] {
            let project = project(server, sql, structs).await;
            let count = "SELECT COUNT(*) FROM c";
            let rows = project.database.column(count).await;
            project.run("sync").ended(0);
            project.run("check").ended(0);
            assert_eq!(project.database.column(count).await, rows, "{structs}");
        }
    }
}

#[tokio::test]
async fn a_volatile_engine_and_replaced_nulls_need_the_flag() {
    needs!(MariaDb);
    for (sql, structs) in [
        ("", r#"#[dd(engine = "MEMORY")] struct C { id: i32 }"#),
        ("ALTER TABLE c ADD n INT", "struct C { id: i32, n: i32 }"),
    ] {
        let project = project(mariadb(), sql, structs).await;
        project.run("sync").ended(1).prints(": 2; refused without --allow-data-loss");
        project.run("sync --allow-data-loss").ended(0);
    }
}
