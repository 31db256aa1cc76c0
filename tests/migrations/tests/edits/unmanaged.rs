//! Triggers, views, constraints and partitions that no struct declares.

use super::consent::declare;
use super::engine::{
    ALL_BUT_POSTGRES, ALL_ENGINES, Engine, MYSQL_FAMILY, POSTGRES_AND_SQLITE, SERVERS,
};
use super::project::Project;
use super::replicated::start_service;
use super::wrapper::{ECHO, wrapped};

/// Returns the SQL for the trigger `watch`, which runs a statement after each event.
pub(super) fn trigger(engine: Engine, event: &str, body: &str) -> String {
    let head = format!("CREATE TRIGGER watch AFTER {event} FOR EACH ROW");
    match engine {
        Engine::Postgres => format!(
            "CREATE OR REPLACE FUNCTION watch() RETURNS trigger LANGUAGE plpgsql \
             AS $$BEGIN {body}; RETURN NULL; END$$; {head} EXECUTE FUNCTION watch()"
        ),
        _ => format!("{head} BEGIN {body}; END"),
    }
}

pub(super) fn drop_trigger(engine: Engine) -> &'static str {
    if engine == Engine::Postgres { "DROP FUNCTION watch CASCADE" } else { "DROP TRIGGER watch" }
}

async fn begin(project: &mut Project) {
    declare(project, "a: i32, b: i32");
    project.run("sync").ended(0);
    project
        .sql("INSERT INTO north_item VALUES (1, 1, 1); CREATE TABLE other (b int)")
        .await
        .unwrap();
}

async fn expect_refusal(project: &mut Project, arguments: &str, name: &str) {
    let before = project.values().await;
    let run = project.run(arguments);
    assert!(run.code != Some(0) && run.err.contains(name), "{}: {run:?}", project.engine);
    assert_eq!(project.values().await, before);
}

#[tokio::test]
async fn a_change_that_would_break_code_is_refused_by_name() {
    const RENAMED: &str = r#"#[dd(rename_from = "a")] c: i32, b: i32"#;
    for mut project in Project::on(ALL_ENGINES).await {
        begin(&mut project).await;
        let engine = project.engine;
        let own = trigger(engine, "INSERT ON north_item", "INSERT INTO other VALUES (NEW.a)");
        let feeds = |list| {
            trigger(
                engine,
                "INSERT ON other",
                &format!("INSERT INTO north_item {list} VALUES (2, 2, 2)"),
            )
        };
        let view = "CREATE VIEW watch AS SELECT i.a, o.b FROM north_item i, other o";
        for (engines, object, fields) in [
            (ALL_ENGINES, &*own, "b: i32"),
            (SERVERS, &own, RENAMED),
            (ALL_ENGINES, view, "b: i32"),
            (MYSQL_FAMILY, view, RENAMED),
            (MYSQL_FAMILY, &feeds("").replace("INTO ", "").replace("VALUES", "VALUE"), "b: i32"),
            (
                SERVERS,
                &trigger(engine, "DELETE ON other", "INSERT INTO log SELECT i.* FROM north_item i"),
                "b: i32",
            ),
            (ALL_BUT_POSTGRES, &feeds(""), "a: i32, b: i32, c: Option<i32>"),
            (ALL_BUT_POSTGRES, &feeds(""), "b: i32, a: i32"),
            (ALL_ENGINES, &feeds("(id, a, b)"), "a: i32, b: i32, c: i32"),
        ] {
            if engines.contains(&engine) {
                project.sql(object).await.unwrap();
                declare(&project, fields);
                expect_refusal(&mut project, "sync --allow-drop", "watch").await;
                project
                    .sql(if object == view { "DROP VIEW watch" } else { drop_trigger(engine) })
                    .await
                    .unwrap();
            }
        }
        project.sql(view).await.unwrap();
        project.write("mod.rs", "#[derive(Table)] pub struct Part { id: i32 }");
        expect_refusal(&mut project, "sync --allow-drop --drop-table item", "watch").await;
        if engine != Engine::Sqlite {
            // The view's `b` belongs to another table.
            declare(&project, "a: i32");
            project.run("sync --allow-drop").ended(0);
        }
    }
}

#[tokio::test]
async fn a_backfill_fires_no_trigger_unasked() {
    for mut project in Project::on(ALL_ENGINES).await {
        begin(&mut project).await;
        let engine = project.engine;
        let log = "INSERT INTO other VALUES (1)";
        project.sql(&trigger(engine, "UPDATE ON north_item", log)).await.unwrap();
        declare(&project, r#"a: i32, b: i32, #[dd(fill = "a")] c: i32"#);
        expect_refusal(&mut project, "sync", "`watch` would run for every row").await;
        project.run("sync --ignore-mentions --dry-run").ended(0);
        let guarded = |condition| {
            trigger(engine, "UPDATE ON north_item", &format!("IF {condition} THEN {log}; END IF"))
        };
        let aware = match engine {
            Engine::Sqlite => trigger(engine, "UPDATE OF a, b ON north_item", log),
            Engine::Postgres => {
                guarded("current_setting('doudou.backfill', true) IS DISTINCT FROM 'on'")
            }
            _ => guarded("@doudou_backfill IS NULL"),
        };
        project.sql(&format!("{}; {aware}", drop_trigger(engine))).await.unwrap();
        project.run("sync").ended(0);
        project.sql("UPDATE north_item SET a = 2").await.unwrap();
        assert_eq!(project.query("SELECT * FROM other").await.unwrap().len(), 1);
    }
}

#[tokio::test]
async fn only_a_rule_of_ours_is_dropped_without_a_flag() {
    for mut project in Project::on(SERVERS).await {
        declare(
            &project,
            r#"#[dd(unique, check = "a > 0")] a: i32, #[dd(references(Item.id))] b: i32"#,
        );
        project.run("sync").ended(0);
        // Without records, no struct is known to have made the unique index.
        declare(&project, "a: i32, b: i32");
        expect_refusal(&mut project, "sync", "a_").await;
        project.run("sync --allow-drop").ended(0);
        begin(&mut project).await;
        project.run("sync --records").ended(0);
        declare(&project, r#"#[dd(index(name = "by_a"))] a: i32, b: i32"#);
        project.run("sync").ended(0);
        declare(&project, "a: i32, b: i32");
        project.run("sync").ended(0).prints("by_a");
        for (name, rule) in [
            ("mine_idx", "UNIQUE (b)"),
            ("north_item_mine_check", "CHECK (b > 0)"),
            ("fk_mine_20240101", "FOREIGN KEY (b) REFERENCES north_item (id)"),
        ] {
            project
                .sql(&format!("ALTER TABLE north_item ADD CONSTRAINT {name} {rule}"))
                .await
                .unwrap();
            expect_refusal(&mut project, "sync", name).await;
            project.run("sync --allow-drop").ended(0);
        }
    }
}

#[tokio::test]
async fn an_unmanaged_partition_does_not_go_unasked() {
    for mut project in Project::on(SERVERS).await {
        if project.engine == Engine::Postgres {
            declare(&project, "");
            project
                .sql(
                    "CREATE TABLE north_old (id int) PARTITION BY LIST (id); \
                     CREATE TABLE archive PARTITION OF north_old DEFAULT",
                )
                .await
                .unwrap();
            expect_refusal(&mut project, "sync --allow-drop --drop-table old", "archive").await;
            continue;
        }
        let clause = "RANGE (id) (PARTITION low VALUES LESS THAN (10))";
        project.write(
            "mod.rs",
            &format!(
                "#[derive(Table)] #[dd(partition_by = {clause:?})] pub struct Item {{ id: i32 }}"
            ),
        );
        project.run("sync").ended(0);
        project
            .sql("ALTER TABLE north_item ADD PARTITION (PARTITION high VALUES LESS THAN (20))")
            .await
            .unwrap();
        expect_refusal(&mut project, "sync", "`high`: if a job maintains them, remove").await;
        project.run("sync --allow-drop").ended(0);
        project.run("sync --records").ended(0);
        project.write("mod.rs", &project.text().replace("low", "small"));
        project.run("sync").ended(0);
    }
}

#[tokio::test]
async fn a_backfill_is_refused_if_triggers_are_hidden_or_oddly_named() {
    const FILLED: &str = r#"a: i32, b: i32, #[dd(fill = "a")] c: i32"#;
    for server in doudou_test_support::mysql_server::servers() {
        let sql = "CREATE TABLE t (a int NOT NULL, b int NOT NULL); INSERT INTO t VALUES (1, 1)";
        let project =
            crate::cli::Project::with(server, sql, &format!("struct T {{ {FILLED} }}")).await;
        let grants = format!(
            "GRANT ALL ON {0}_test.* TO {{}}; GRANT SELECT, UPDATE, ALTER ON {0}.* TO {{}}",
            project.database.name
        );
        let account = project.database.account(&grants).await;
        project.run_at(&account.url, "sync").ended(1).prints("may fire triggers");
    }
    for mut project in Project::on(POSTGRES_AND_SQLITE).await {
        begin(&mut project).await;
        let sql = trigger(project.engine, "UPDATE ON north_item", "DELETE FROM other");
        project.sql(&sql.replace("TRIGGER watch", r#"TRIGGER "touch on update""#)).await.unwrap();
        declare(&project, FILLED);
        expect_refusal(&mut project, "sync", "touch on update").await;
    }
}

#[tokio::test]
async fn hidden_triggers_stop_a_wrapper_and_the_rename_of_a_variant() {
    for server in doudou_test_support::mysql_server::servers() {
        let mut project = Project::on_mysql(server).await;
        declare(&project, "a: i32, size: Size");
        project.run("sync").ended(0);
        let name = project.value("SELECT DATABASE()").await;
        let admin = server.database("few").await;
        let grants = format!(
            "GRANT SELECT ON {}.* TO {{}}; GRANT SELECT, UPDATE, ALTER ON {name}.* TO {{}}",
            admin.name
        );
        let account = admin.account(&grants).await;
        project.url = format!("{}/{name}", account.url.rsplit_once('/').unwrap().0);
        let renamed = project.text().replace("S, M", r#"S, #[dd(rename_from = "M")] L"#);
        project.write("mod.rs", &renamed);
        project.run("sync").ended(1).prints("only the right TRIGGER shows");
        declare(&project, "a: i64, size: Size");
        wrapped(&project, "sync", ECHO).ended(1).prints("only the right TRIGGER shows");
    }
}

#[tokio::test]
async fn code_in_another_database_counts_if_it_names_this_one() {
    for server in doudou_test_support::mysql_server::servers() {
        let mut project = Project::on_mysql(server).await;
        let other = server.database("far").await;
        begin(&mut project).await;
        other.run("CREATE TABLE north_item (a int)").await.unwrap();
        let table = format!("`{}` . north_item", project.value("SELECT DATABASE()").await);
        let update = format!("UPDATE {table} SET a = 1");
        declare(&project, "b: i32");
        for (kind, rest) in [
            ("VIEW", format!("AS SELECT a FROM {table}")),
            ("TRIGGER", format!("AFTER INSERT ON north_item FOR EACH ROW {update}")),
            ("PROCEDURE", format!("() {update}")),
            ("EVENT", format!("ON SCHEDULE EVERY 1 DAY DISABLE DO {update}")),
        ] {
            other.run(&format!("CREATE {kind} watch {rest}")).await.unwrap();
            expect_refusal(&mut project, "sync --allow-drop", ".watch`").await;
            other.run(&format!("DROP {kind} watch")).await.unwrap();
        }
        other.run("CREATE VIEW watch AS SELECT a FROM north_item").await.unwrap();
        project.run("sync --allow-drop").ended(0);
    }
}

#[tokio::test]
async fn a_column_that_a_trigger_omits_does_not_become_required() {
    for mut project in Project::on(SERVERS).await {
        declare(&project, "a: Option<i32>");
        project.run("sync").ended(0);
        let body = "INSERT INTO north_item (id) VALUES (1)";
        let sql = trigger(project.engine, "INSERT ON other", body);
        project.sql(&format!("CREATE TABLE other (b int); {sql}")).await.unwrap();
        declare(&project, "a: i32");
        expect_refusal(&mut project, "sync", "watch").await;
    }
}

#[tokio::test]
async fn an_unmanaged_primary_key_does_not_go_unasked() {
    for mut project in Project::on(SERVERS).await {
        project.sql("CREATE TABLE north_item (k int PRIMARY KEY)").await.unwrap();
        project.write("mod.rs", "#[derive(Table)] pub struct Item { k: i32 }");
        project.run("sync").ended(1).prints("--allow-drop");
    }
}

#[tokio::test]
async fn a_new_version_keeps_a_column_that_was_widened_by_hand() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        start_service(&project, "n: i32").await;
        project.sql("ALTER TABLE north_item MODIFY n bigint NOT NULL").await.unwrap();
        start_service(&project, "n: i32, m: Option<i32>").await;
        project.sql("INSERT INTO north_item (id, n, m) VALUES (1, 5000000000, 1)").await.unwrap();
        assert_eq!(project.value("SELECT n FROM north_item").await, "5000000000");
    }
}
