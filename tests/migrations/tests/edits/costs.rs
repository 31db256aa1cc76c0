//! Compares the costs of a plan with what the server does.

use doudou_test_support::mysql_server::servers;
use doudou_test_support::needs;

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine, MYSQL_FAMILY, ONLY_MARIADB, ONLY_MYSQL};
use super::overview::section;
use super::project::Project;
use crate::cli::{self, Run};

/// Returns a number that changes when `north_item` is copied.
pub(super) async fn storage(project: &mut Project) -> String {
    let view = match project.engine {
        Engine::Sqlite => {
            return project
                .value("SELECT '' || rootpage FROM sqlite_schema WHERE name = 'north_item'")
                .await;
        }
        Engine::Postgres => {
            return project.value("SELECT pg_relation_filenode('north_item')").await;
        }
        Engine::MySql => "innodb_tables",
        Engine::MariaDb => "innodb_sys_tables",
    };
    project.value(&format!("SELECT table_id FROM information_schema.{view} WHERE name = CONCAT(DATABASE(), '/north_item')")).await
}

/// Whether a plan says that it copies `north_item`, now or after a backfill.
fn announces_copy(plan: &str) -> bool {
    let mut parts = plan
        .split("\n\n")
        .filter(|part| part.starts_with("~ north_item") || part.starts_with("with these"));
    parts.any(|part| part.contains("copies the table") || part.contains("rewrites the table"))
}

/// Fails unless the server has done what the plans in `run` say. `before` is the earlier [`storage`].
pub(super) async fn is_true(project: &mut Project, run: &Run, before: &str) -> Result<(), String> {
    let is_copied = storage(project).await != before;
    let overview =
        run.out.split("database: ").flat_map(|plan| section(plan, "blocking or copying"));
    let is_listed = overview
        .filter(|line| line.starts_with("north_item"))
        .any(|line| line.contains("copies the table") || line.contains("rewrites the table"));
    // SQLite may give a table its former page again when it copies it twice.
    let fits = is_listed == is_copied || project.engine == Engine::Sqlite && !is_copied;
    // The statements name their algorithm and lock, so the server refuses to block more.
    if fits && announces_copy(&run.out) == is_listed && !run.err.contains("refuses") {
        Ok(())
    } else {
        Err("the plan's cost is true".to_owned())
    }
}

async fn expect_true_cost(project: &mut Project) {
    let before = storage(project).await;
    let run = project.run("sync --allow-drop").ended(0);
    assert_eq!(is_true(project, &run, &before).await, Ok(()), "{}: {run:?}", project.engine);
    assert!(!run.out.contains("estimate"), "{run:?}");
}

#[tokio::test]
async fn a_table_is_copied_if_and_only_if_the_plan_says_so() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, "a: String, #[dd(index)] b: i32");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 'a', 1)").await.unwrap();
        for fields in [
            "a: String",
            r#"#[dd(type = "varchar(300)")] a: String, b: Option<i32>"#,
            r#"#[dd(type = "text", default = "'x'")] c: String"#,
            r#"#[dd(default = "(id + 1)")] d: i32"#,
            "d: i32, #[dd(references(Item.id))] e: Option<i32>",
            r#"d: i32, #[dd(references(Item.id), rename_from = "e")] f: Option<i32>"#,
        ] {
            declare(&project, fields);
            expect_true_cost(&mut project).await;
        }
    }
}

#[tokio::test]
async fn the_last_instant_change_is_foreseen_or_fails_without_a_copy() {
    needs!(MySql);
    for server in servers().filter(|server| !server.mariadb && server.version < (9, 1, 0)) {
        let rows = format!(
            "CREATE TABLE t (n int); INSERT INTO t VALUES (1); {}",
            "INSERT INTO t SELECT * FROM t;".repeat(14)
        );
        let sql = rows + &"ALTER TABLE t ADD x int; ALTER TABLE t DROP x;".repeat(32);
        let project =
            cli::Project::with(server, &sql, "struct T { n: Option<i32>, m: Option<i32> }").await;
        let account = project
            .database
            .account(&format!("GRANT ALL ON {}.* TO {{}}", project.database.name))
            .await;
        project
            .run_at(&account.url, "sync")
            .ended(2)
            .prints("no scan or copy (an estimate)")
            .prints("but the server refuses that");
        project.run("plan --format sql").prints("ALGORITHM=INPLACE");
        project.run("sync").ended(0).prints("-- blocks no reads or writes; copies the table\n");
    }
}

#[tokio::test]
async fn a_cost_without_a_trial_is_an_estimate() {
    for server in servers() {
        let project =
            cli::Project::with(server, "CREATE TABLE t (n int)", "struct T { n: Option<i64> }")
                .await;
        let account = project
            .database
            .account(&format!("GRANT SELECT ON {}.* TO {{}}", project.database.name))
            .await;
        project.run_at(&account.url, "plan").ended(0).prints("copies the table (an estimate)");
        project.run("plan").prints("copies the table\n");
        assert_eq!(project.database.column("SHOW TABLES").await, ["t"]);
    }
}

#[tokio::test]
async fn a_finished_index_build_outlasts_a_transaction() {
    for mut project in Project::on(ONLY_MARIADB).await {
        declare(&project, "code: String");
        project.run("sync").ended(0);
        project
            .sql("INSERT INTO north_item SELECT seq, md5(seq) FROM seq_1_to_200000")
            .await
            .unwrap();
        declare(&project, "#[dd(index)] code: String");
        let mut sync = project.start("sync --lock-wait-timeout 300");
        let build = |state| {
            format!(
                "SELECT query_id FROM information_schema.processlist WHERE db = DATABASE() \
             AND info LIKE 'ALTER TABLE `north_item` ADD%' AND state LIKE '{state}%'"
            )
        };
        let mut seen = Vec::new();
        for (state, then) in
            [("altering", "BEGIN; SELECT 1 FROM north_item LIMIT 1"), ("Waiting", "DO sleep(2)")]
        {
            seen.clear();
            while seen.is_empty() {
                if sync.try_wait().unwrap().is_some() {
                    return doudou_test_support::skip(
                        "the index was built before a transaction could begin",
                    );
                }
                seen = project.query(&build(state)).await.unwrap();
            }
            project.sql(then).await.unwrap();
        }
        assert_eq!(project.query(&build("Waiting")).await.unwrap(), seen);
        project.sql("COMMIT").await.unwrap();
        Run::from(sync.wait_with_output().unwrap()).ended(0);
    }
}

#[tokio::test]
async fn a_backfill_is_tried_and_foretold_before_its_column_is_added() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "a: String");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 'abc')").await.unwrap();
        for (engines, fill, ty) in [
            (MYSQL_FAMILY, "cast(a as signed)", "i32"),
            (ALL_ENGINES, "a", "uuid::Uuid"),
            (ONLY_MYSQL, "(select max(t.id) from north_item t)", "i32"),
        ] {
            if engines.contains(&project.engine) {
                declare(&project, &format!("a: String, #[dd(fill = {fill:?})] b: {ty}"));
                project.run("sync").ended(2).prints("the `fill` of");
                assert_eq!(project.values().await.len(), 2, "{}", project.log);
            }
        }
        declare(&project, r#"a: String, #[dd(fill = "id")] b: i32"#);
        let plan = project.run("plan").out;
        assert_eq!(plan.matches("ADD COLUMN").count(), 1, "{plan}");
        assert!(plan.split_once("with these").unwrap().1.contains("s the table"), "{plan}");
        declare(&project, "");
        project.run("check").ended(1).prints("not counted");
    }
}

#[tokio::test]
async fn a_dropped_fulltext_index_is_taken_into_account() {
    for server in servers() {
        let sql = "CREATE TABLE t (s varchar(255), FULLTEXT (s)); DROP INDEX s ON t";
        let project =
            cli::Project::with(server, sql, "struct T { s: Option<String>, n: Option<i32> }").await;
        project.run("plan --format sql").prints("copies the table\n");
        assert!(!project.run("sync").ended(0).err.contains("refuses"));
    }
}

#[tokio::test]
async fn a_foreign_key_changes_without_a_copy() {
    const KEY: &str = "#[dd(index, references(Item.id))] a: i32";
    for is_script in [false, true] {
        for mut project in Project::on(MYSQL_FAMILY).await {
            project.begin("#[dd(index)] a: i32", "INSERT INTO north_item VALUES (1, 1)").await;
            let before = storage(&mut project).await;
            let cascade = KEY.replace("Item.id", r#"Item.id, on_delete = "cascade""#);
            for fields in [KEY, &cascade, "#[dd(index)] a: i32"] {
                declare(&project, fields);
                let run =
                    project.run(if is_script { "plan --format sql" } else { "sync" }).ended(0);
                if is_script {
                    project.script(&run.out).await.unwrap();
                }
                assert!(!run.out.contains("copies"), "{run:?}");
                assert_eq!(storage(&mut project).await, before, "{run:?}");
                project.run("check").ended(0);
            }

            declare(&project, KEY);
            let script = project.run("plan --format sql").ended(0).out;
            project.sql("INSERT INTO north_item VALUES (2, 9)").await.unwrap();
            let error = project.script(&script).await.unwrap_err().to_string();
            assert!(error.contains("missing parent rows"), "{error}");
            project.sql("INSERT INTO north_item VALUES (3, 9)").await.expect("the key is gone");
        }
    }
}

#[tokio::test]
async fn the_cost_follows_a_chosen_algorithm() {
    for algorithm in ["copy", "inplace", "instant"] {
        for mut project in Project::on(MYSQL_FAMILY).await {
            project.begin("a: i32", "INSERT INTO north_item VALUES (1, 1)").await;
            declare(&project, "a: i32, b: Option<i32>");
            let before = storage(&mut project).await;
            let run = project.run(&format!("sync --algorithm {algorithm}")).ended(0);
            assert_eq!(is_true(&mut project, &run, &before).await, Ok(()), "{run:?}");
        }
    }
}

#[tokio::test]
async fn the_checks_of_a_script_lock_no_row() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        let row = "INSERT INTO north_item VALUES (1, 1, NULL)";
        project.begin("#[dd(index)] a: i32, b: Option<i32>", row).await;
        declare(&project, "#[dd(index, references(Item.id))] a: i32");
        let script = project.run("plan --format sql").ended(0).out;
        let checks: Vec<_> = script.split(";\n").filter(|sql| sql.contains(" FROM `")).collect();
        assert_eq!(checks.len(), 2, "{script}");
        let other = doudou_test_support::orm::connect(&project.url, &[]).await;
        for check in checks {
            project.sql(&format!("BEGIN; {check}")).await.unwrap();
            let lock = "SELECT id FROM north_item WHERE id = 1 FOR UPDATE NOWAIT";
            other.transaction(async |db| db.query::<i32>(lock, ()).await).await.expect(check);
            project.sql("COMMIT").await.unwrap();
        }
    }
}

#[tokio::test]
async fn a_required_column_can_become_a_reference_that_is_set_to_null() {
    const CLEARED: &str = r#"#[dd(references(Owner.id, on_delete = "set null"))] a: Option<i32>"#;
    let structs = |field: &str| {
        format!(
            "#[derive(Table)] pub struct Owner {{ #[dd(pk)] id: i32 }}
             #[derive(Table)] pub struct Item {{ #[dd(pk)] id: i32, {field} }}"
        )
    };
    for (kept, old) in [("", ""), ("#[dd(index)]", ""), ("", "#[dd(references(Owner.id))]")] {
        for is_script in [false, true] {
            for mut project in Project::on(MYSQL_FAMILY).await {
                project.write("mod.rs", &structs(&format!("{kept} {old} a: i32")));
                project.run("sync").ended(0);
                let rows =
                    "INSERT INTO north_owner VALUES (1); INSERT INTO north_item VALUES (1, 1)";
                project.sql(rows).await.unwrap();
                project.write("mod.rs", &structs(&format!("{kept} {CLEARED}")));
                if is_script {
                    let script = project.run("plan --format sql").ended(0).out;
                    project.script(&script).await.expect(&script);
                } else {
                    project.run("sync").ended(0);
                }
                project.run("check").ended(0);
                project.sql("DELETE FROM north_owner").await.unwrap();
                assert_eq!(project.value("SELECT count(a) FROM north_item").await, "0");
            }
        }
    }
}
