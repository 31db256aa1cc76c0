//! A refused or interrupted sync leaves no trace of what hasn't run.

use std::process::Command;

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine, MYSQL_FAMILY, ONLY_POSTGRES, SERVERS};
use super::project::Project;
use crate::cli::Run;

const FILLED: &str = r#"a: i32, #[dd(fill = "a * 2")] b: Option<i32>"#;

/// Leaves the column `b` with a backfill that has begun, but has filled no row.
async fn begin_backfill(project: &mut Project) {
    project.begin("a: i32", "INSERT INTO north_item VALUES (1, 21)").await;
    let trigger = match project.engine {
        Engine::Sqlite => &super::unmanaged::trigger(
            Engine::Sqlite,
            "UPDATE ON north_item",
            "SELECT RAISE(FAIL, 'no')",
        ),
        Engine::Postgres => {
            &super::unmanaged::trigger(Engine::Postgres, "UPDATE ON north_item", "RAISE 'no'")
        }
        _ => {
            "CREATE TRIGGER watch BEFORE UPDATE ON north_item FOR EACH ROW SIGNAL SQLSTATE '45000'"
        }
    };
    project.sql(trigger).await.unwrap();
    declare(project, FILLED);
    project.run("sync --ignore-mentions").ended(2);
    project.sql(super::unmanaged::drop_trigger(project.engine)).await.unwrap();
}

#[tokio::test]
async fn an_older_struct_does_not_make_a_backfill_be_forgotten() {
    for (arguments, code) in [("sync", 1), ("sync --keep-column item.b", 0)] {
        for mut project in Project::on(ALL_ENGINES).await {
            begin_backfill(&mut project).await;
            let before = project.dump().await;
            declare(&project, "a: i32");
            project.run(arguments).ended(code);
            assert_eq!(project.dump().await, before, "{}", project.log);
            declare(&project, FILLED);
            project.run("check").ended(1);
            project.run("sync").ended(0);
            assert_eq!(project.value("SELECT b FROM north_item").await, "42");
        }
    }
}

#[tokio::test]
async fn a_backfill_is_given_up_only_with_a_warning_or_with_its_column() {
    for mut project in Project::on(ALL_ENGINES).await {
        begin_backfill(&mut project).await;
        declare(&project, "a: i32, b: Option<i32>");
        project.run("plan").ended(0).prints("the rows that it hasn't reached keep NULL");
        declare(&project, "a: i32");
        project.run("sync --allow-drop").ended(0);
        assert!(project.query("SELECT 1 FROM doudou_steps").await.unwrap().is_empty());
    }
}

#[tokio::test]
async fn a_refusal_under_the_lock_takes_its_records_back() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        declare(&project, "name: String");
        project.run("sync --records").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 'counted')").await.unwrap();
        let before = project.records().await;
        project.sql("BEGIN; INSERT INTO north_item VALUES (2, 'late')").await.unwrap();
        declare(&project, r#"#[dd(type = "varchar(3)")] name: String"#);
        let sync = project.start_blocked("sync --allow-data-loss --lock-wait-timeout 300").await;
        project.sql("COMMIT").await.unwrap();
        Run::from(sync.wait_with_output().unwrap()).ended(1);
        assert_eq!(project.records().await, before);
    }
}

#[tokio::test]
async fn a_sync_that_the_server_would_reject_records_nothing() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, "a: i32");
        project.run("sync --records").ended(0);
        project.sql("CREATE TABLE _north_item_ghc (hint text, value text)").await.unwrap();
        let before = project.dump().await;
        declare(&project, FILLED);
        project.run("sync").ended(2).prints("gh-ost is paused");
        assert_eq!(project.dump().await, before);
    }
}

#[tokio::test]
async fn a_late_refusal_leaves_no_table_for_the_records() {
    const SHORTER: &str = r#"#[dd(type = "varchar(3)")] name: String"#;
    for mut project in Project::on(SERVERS).await {
        project.begin("name: String, a: i32", "INSERT INTO north_item VALUES (1, 'long', 1)").await;
        declare(&project, &format!("{SHORTER}, {FILLED}"));
        if project.engine == Engine::Postgres {
            project.sql("BEGIN; INSERT INTO north_item VALUES (2, 'late', 2)").await.unwrap();
            let sync =
                project.start_blocked("sync --allow-data-loss --lock-wait-timeout 300").await;
            project.sql("COMMIT").await.unwrap();
            Run::from(sync.wait_with_output().unwrap()).ended(1);
        } else {
            project.sql("CREATE TABLE _north_item_ghc (hint text, value text)").await.unwrap();
            project.run("sync --allow-data-loss").ended(2).prints("gh-ost is paused");
        }
        assert!(project.query("SELECT 1 FROM doudou_steps").await.is_err(), "{}", project.log);
    }
}

#[tokio::test]
async fn a_terminated_sync_cancels_its_statement_and_lists_only_what_has_run() {
    const SLOW: &str =
        r#"#[dd(index(name = "slow", columns(expr = "md5(repeat(id::text, 9000000))")))]"#;
    const ROWS: &str =
        "INSERT INTO north_item SELECT generate_series(1, 9000); INSERT INTO north_part VALUES (1)";
    let structs = |attribute: &str, field: &str| {
        format!(
            "#[derive(Table)] {attribute} pub struct Item {{ id: i32, {field} }}
             #[derive(Table)] pub struct Part {{ #[dd(index)] id: i32 }}"
        )
    };
    for mut project in Project::on(SERVERS).await {
        project.write("mod.rs", &structs("", "").replace("#[dd(index)]", ""));
        project.run("sync --records").ended(0);
        // The first statement would compute or wait for minutes.
        let (structs, sql) = match project.engine {
            Engine::Postgres => (structs(SLOW, ""), ROWS),
            _ => (structs("", "a: Option<i32>"), "BEGIN; SELECT * FROM north_item"),
        };
        project.write("mod.rs", &structs);
        project.sql(sql).await.unwrap();
        let mut sync = project.start("sync --lock-wait-timeout 300");
        // Planning names the table too, when it copies the definition for a trial.
        let statement = match project.engine {
            Engine::Postgres => r#"is running: CREATE INDEX CONCURRENTLY "slow""#,
            _ => "is running: ALTER TABLE `north_item`",
        };
        while !project.run("lock-status").ended(0).out.contains(statement) {
            assert_eq!(sync.try_wait().unwrap(), None, "{:?}", sync.wait_with_output());
        }
        Command::new("kill").args(["-TERM", &sync.id().to_string()]).status().unwrap();
        let run = Run::from(sync.wait_with_output().unwrap()).ended(143);
        run.prints("no statement of this sync is running");
        project.sql("COMMIT").await.unwrap();
        let history = project.run("history --limit 1").ended(0).prints("north_item").out;
        assert!(!history.contains("north_part"), "{history}");
        project.run("check").ended(1).prints("2 to change");
    }
}
