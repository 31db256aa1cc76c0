//! Differences that come only from how a server shows a table are not drift.

use doudou_test_support::mysql_server::{mariadb, servers};
use doudou_test_support::needs;

use crate::cli::Project;

const EMOJI: &str = r#"
    /// Accounts 🚀
    struct T {
        /// Mood 🚀
        #[dd(default = "'a🚀?'", index(comment = "🚀"))] a: String,
        #[dd(default = "'b🚀'")] b: Option<String>,
        #[dd(type = "enum('x','c🚀')", default = "'c🚀'")] c: String,
        #[dd(type = "set('x','d🚀')")] d: String,
        #[dd(generated = "concat(a, 'e🚀')")] e: Option<String>,
    }"#;

#[tokio::test]
async fn emoji_survive_both_directions() {
    for server in servers() {
        let project = Project::with(server, "", EMOJI).await;
        project.run("sync").ended(0);
        project.assert_in_sync("");
        for value in ["a🚀", "b🚀", "c🚀", "d🚀", "e🚀"] {
            project.run("inspect --format rust").ended(0).prints(value);
            project.declare(&EMOJI.replace(value, &value.replace('🚀', "🎉")));
            project.run("check").ended(1);
        }
        project.declare(EMOJI);
        let reader = project.database.account("GRANT SELECT ON * TO {}").await;
        project.run_at(&reader.url, "check").ended(0).prints("warning: `t`.`c`: a `?`");
        project.run_at(&reader.url, "sync -r").ended(0).prints("nothing to do");
    }
}

#[tokio::test]
async fn expressions_are_compared_without_temporary_tables() {
    let structs = r#"struct T {
        #[dd(check = "id > 0 and (id not between 5 and 6 or id is null)")] id: i32,
        #[dd(default = "LOWER(SUBSTRING('ABC', 1 + 1))")] s: String,
        #[dd(generated = "(id * 2) + 1 + id mod 3", stored)] n: Option<i64>,
    }"#;
    for server in servers() {
        let project = Project::with(server, "", structs).await;
        project.run("sync").ended(0);
        let account =
            project.database.account("GRANT SELECT, ALTER, CREATE, INSERT ON * TO {}").await;
        let run = |arguments| project.run_at(&account.url, arguments);
        run("check").ended(0).prints("CREATE TEMPORARY TABLES");
        run("sync").ended(0).prints("nothing to do");
        run("sync -r").ended(0).prints("nothing to do");
        for (old, new) in
            [("(id * 2) + 1", "id * (2 + 1)"), ("ABC", "ABc"), ("is null", "is not null")]
        {
            project.declare(&structs.replace(old, new));
            run("check").ended(1);
        }
    }
}

#[tokio::test]
async fn an_upgrade_converts_no_collation() {
    let table = "CREATE TABLE t (a VARCHAR(255) NOT NULL) COLLATE utf8mb4_general_ci";
    for server in servers() {
        let structs =
            r#"#[dd(charset = "utf8mb4")] struct T { #[dd(charset = "utf8mb4")] a: String }"#;
        let project = Project::with(
            server,
            &format!("ALTER DATABASE CHARACTER SET latin1; {table}"),
            structs,
        )
        .await;
        project.assert_in_sync("");
        project.declare(&structs.replace("String", "Option<String>"));
        project.run("sync").ended(0);
        let written =
            project.run("inspect --format rust").prints(r#"collation = "utf8mb4_general_ci""#);
        assert!(!written.out.contains("_ai_ci"), "{written:?}");
    }
}

#[tokio::test]
async fn structs_written_from_dangling_foreign_keys_are_accepted() {
    needs!(MariaDb);
    let tables = "SET foreign_key_checks = 0; CREATE TABLE x_d (id INT PRIMARY KEY);
        CREATE TABLE x_c (a INT, b INT, CONSTRAINT f FOREIGN KEY (a) REFERENCES x_p (id),
            CONSTRAINT g FOREIGN KEY (b) REFERENCES elsewhere.x_p (id))";
    for server in servers() {
        for prefix in ["", "--pre=x_"] {
            let project = Project::with(server, tables, "").await;
            project
                .run(&format!("{prefix} sync -r"))
                .ended(0)
                .prints("`x_p`, which does not exist");
            project.assert_in_sync(prefix);
        }
    }
    // Only MariaDB lets a table take the parent's name without having its columns.
    let broken = format!("{tables}; CREATE TABLE x_p (other INT) ENGINE=MyISAM");
    let project = Project::with(mariadb(), &broken, "").await;
    project.run("-q sync -r").ended(0).prints("`x_c` is skipped: foreign key `f` is broken");
    project.assert_in_sync("");
}

#[tokio::test]
async fn structs_written_from_server_specific_tables_are_accepted() {
    for server in servers().filter(|server| server.version >= (8, 0, 30)) {
        let tables = if server.mariadb {
            "CREATE TABLE t (n INT, s TEXT, FULLTEXT (s)) PARTITION BY HASH (n)"
        } else {
            "SET sql_generate_invisible_primary_key = ON; CREATE TABLE p (n INT);
             CREATE TABLE c (n BIGINT UNSIGNED, FOREIGN KEY (n) REFERENCES p (my_row_id))"
        };
        let project = Project::with(server, tables, "").await;
        project.run("sync -r").ended(0);
        project.assert_in_sync("");
    }
}
