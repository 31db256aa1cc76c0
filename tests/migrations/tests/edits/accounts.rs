//! Plans and syncs of accounts that may not see or try everything.

use doudou_test_support::mysql_server::{Account, servers};

use crate::cli::Project;

const TABLE: &str =
    "CREATE TABLE t (id int PRIMARY KEY, a int NOT NULL, e enum('S', 'M') NOT NULL);
                     INSERT INTO t VALUES (1, 1, 'M')";
const KEY: &str = "#[dd(pk)] id: i32";

async fn account(project: &Project, rights: &str) -> Account {
    project
        .database
        .account(&format!("GRANT {rights} ON {}.* TO {{}}", project.database.name))
        .await
}

fn structs(fields: &str) -> String {
    format!("pub enum E {{ S, M }} struct T {{ {KEY}, {fields} }}")
}

#[tokio::test]
async fn code_that_the_account_cannot_read_is_not_taken_for_absent() {
    const FEW: &str = "SELECT, INSERT, UPDATE, CREATE, ALTER, DROP";
    let renamed = structs(r#"#[dd(rename_from = "a")] b: i32, e: E"#);
    for server in servers() {
        for (rights, object, warning) in [
            ("ALL", "PROCEDURE total() SELECT sum(a) FROM t", "the routine `total`"),
            (FEW, "VIEW shown AS SELECT a FROM t", "the view `shown`"),
            (FEW, "PROCEDURE total() SELECT sum(a) FROM t", "routines"),
            (FEW, "EVENT daily ON SCHEDULE EVERY 1 DAY DISABLE DO UPDATE t SET a = 0", "events"),
            (FEW, "TRIGGER watch BEFORE INSERT ON t FOR EACH ROW SET NEW.a = 0", "triggers"),
        ] {
            let project = Project::with(server, TABLE, &renamed).await;
            let account = account(&project, rights).await;
            if rights == "ALL" {
                let plan = project.run_at(&account.url, "plan").ended(0).out;
                assert!(!plan.contains("caution"), "{plan}");
            }
            project.database.run(&format!("CREATE {object}")).await.unwrap();
            project.run("sync").ended(1);
            project.run_at(&account.url, "-q sync").prints(warning);
        }
    }
}

#[tokio::test]
async fn the_plan_of_a_read_only_account_is_applied() {
    for server in servers() {
        for structs in [
            structs(r#"a: i32, e: E, #[dd(fill = "a * 2")] b: i32"#),
            structs("a: i32, e: E").replace('M', r#"#[dd(rename_from = "M")] L"#),
            structs("#[dd(references(T.id))] a: i32, e: E"),
            structs("#[dd(index)] a: i64, e: E, n: Option<String>"),
        ] {
            let project = Project::with(server, TABLE, &structs).await;
            let account = account(&project, "SELECT").await;
            project.run_at(&account.url, "plan --out a.plan").ended(0);
            project.run("sync --plan a.plan").ended(0);
            project.run("check").ended(0);
        }
    }
}

#[tokio::test]
async fn a_trigger_that_the_planner_could_not_see_stops_its_plan() {
    for server in servers() {
        let filled = structs(r#"a: i32, e: E, #[dd(fill = "a")] b: i32"#);
        let project = Project::with(server, TABLE, &filled).await;
        let trigger = "CREATE TRIGGER watch BEFORE UPDATE ON t FOR EACH ROW SET NEW.a = 0";
        project.database.run(trigger).await.unwrap();
        let account = account(&project, "SELECT").await;
        project.run_at(&account.url, "plan --out a.plan").ended(0);
        let before = project.database.dump().await;
        project.run("sync --plan a.plan").ended(1).prints("`watch`");
        assert_eq!(project.database.dump().await, before);
    }
}

#[tokio::test]
async fn a_large_table_is_not_copied_if_its_plan_estimated_less() {
    // The server copies such a table once, to remove the hidden column of the former index.
    let sql = "CREATE TABLE t (s varchar(255), FULLTEXT (s)); DROP INDEX s ON t;
               INSERT INTO t VALUES ('a')";
    for server in servers().filter(|server| !server.mariadb) {
        let project =
            Project::with(server, sql, "struct T { s: Option<String>, n: Option<i32> }").await;
        let account = account(&project, "SELECT").await;
        project.run_at(&account.url, "plan").prints("no scan or copy (an estimate)");
        project.run_at(&account.url, "plan --out a.plan").ended(0);
        project.run("sync --plan a.plan --dry-run").ended(0);
        project.database.run(&"INSERT INTO t SELECT * FROM t;".repeat(14)).await.unwrap();
        project.run("sync --plan a.plan").ended(1).prints("+ copies the table: ALTER");
    }
}
