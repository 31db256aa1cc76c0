//! `plan --out` and `sync --plan`.

use std::fs;
use std::process::Command;

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine, MYSQL_FAMILY, ONLY_SQLITE, SERVERS};
use super::project::Project;
use crate::cli::{Run, executable};

const SAVE: &str = "plan --out a.plan";
const APPLY: &str = "sync --plan a.plan";

fn declare_two(project: &Project, item: &str, part: &str) {
    declare(
        project,
        &format!("{item} }} #[derive(Table)] pub struct Part {{ #[dd(pk)] id: i32, {part}"),
    );
}

#[tokio::test]
async fn only_the_reviewed_plan_runs() {
    const NEW: &str = r#"#[dd(type = "varchar(2)")] s: String"#;
    for (mut project, other) in
        Project::on(ALL_ENGINES).await.into_iter().zip(Project::on(ALL_ENGINES).await)
    {
        declare_two(&project, "s: String, old: i32", "#[dd(index(name = \"by_n\"))] n: i32");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 'secret', 1)").await.unwrap();
        let reviewed = project.text().replace("s: String, old: i32", NEW);
        project.write("mod.rs", &reviewed);
        project.run(SAVE).ended(0);
        let saved = fs::read_to_string(project.root().join("a.plan")).unwrap();
        assert!(saved.contains("- column `old`") && !saved.contains("secret"), "{saved}");
        let apply = format!("{APPLY} --allow-drop --allow-data-loss");
        let before = project.values().await;

        project.run(APPLY).ended(1).prints("--allow-drop=north_item.old");
        project.run(&format!("{apply} --prune")).ended(1).prints("other options");
        project.run(&format!("{apply} --pre=south_")).ended(1).prints("another prefix");
        project.run(&format!("{apply} --url {}", other.url)).ended(1).prints("was saved for");
        for (old, new, shown) in [("(2)", "(1)", "varchar(1)"), ("n: i32", "n: i64", "north_part")]
        {
            project.write("mod.rs", &reviewed.replace(old, new));
            project.run(&apply).ended(1).prints("+ struct").prints(shown);
        }
        project.write("mod.rs", &reviewed);
        for (engines, change, undo, shown) in [
            (
                ALL_ENGINES,
                "ALTER TABLE north_item ADD mine int",
                "ALTER TABLE north_item DROP mine",
                "+ table `north_item`: column `mine`: i",
            ),
            (
                SERVERS,
                "ALTER TABLE north_item ALTER old SET DEFAULT 55",
                "ALTER TABLE north_item ALTER old DROP DEFAULT",
                "column `old`: i32, default = 55",
            ),
            (
                ALL_ENGINES,
                "INSERT INTO north_item VALUES (2, 'long', 1)",
                "DELETE FROM north_item WHERE id = 2",
                ": 2",
            ),
        ] {
            if engines.contains(&project.engine) {
                project.sql(change).await.unwrap();
                project.run(&apply).ended(1).prints("outdated").prints(shown);
                project.sql(undo).await.unwrap();
            }
        }
        assert_eq!(project.values().await, before);

        project.sql("ALTER TABLE north_part ADD mine int").await.unwrap();
        project.run(&apply).ended(0).prints("the saved plan doesn't change it");
        assert_eq!(project.value("SELECT s FROM north_item").await, "se");
        project.run(&apply).ended(0).prints("nothing to do");
        project.run("check").ended(1).prints("north_part");
    }
}

#[tokio::test]
async fn a_stopped_run_continues() {
    for mut project in Project::on(SERVERS).await {
        declare_two(&project, "a: i32", "a: i32");
        project.run("sync").ended(0);
        project
            .sql("INSERT INTO north_item VALUES (1, 1); INSERT INTO north_part VALUES (1, 1)")
            .await
            .unwrap();
        declare_two(&project, "#[dd(index)] a: i32", "#[dd(index)] a: i32");
        project.run(SAVE).ended(0);
        project.sql("BEGIN; UPDATE north_part SET a = 2").await.unwrap();
        project.run(&format!("{APPLY} --lock-wait-timeout 1")).ended(2).prints("run again");
        project.sql("COMMIT; ALTER TABLE north_item ADD mine int").await.unwrap();
        project.run(&format!("{APPLY} --allow-drop")).ended(1).prints("mine");
        project.sql("ALTER TABLE north_item DROP mine").await.unwrap();
        let progress = project.root().join("a.plan.progress");
        // PostgreSQL has left half an index. The others can continue on another machine.
        if project.engine != Engine::Postgres {
            fs::remove_file(&progress).unwrap();
        }
        project.run(APPLY).ended(0);
        project.run("check").ended(0);
        assert!(!progress.exists());
    }
}

#[tokio::test]
async fn a_backfill_is_applied_with_its_later_statements() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32, old: String", "INSERT INTO north_item VALUES (1, 21, '')").await;
        declare(&project, r#"#[dd(fill = "a * 2", unique, check = "b > 0")] b: i32"#);
        project.run(SAVE).ended(0);
        project.run("plan").ended(0).prints("dropped at the end");
        project
            .run(&format!("{APPLY} --allow-drop=item.old"))
            .ended(1)
            .prints("north_item.a,north_item.old");
        assert!(project.sql("SELECT b FROM north_item").await.is_err());
        project.run(&format!("{APPLY} --allow-drop=item.a,item.old")).ended(0);
        assert_eq!(project.value("SELECT b FROM north_item").await, "42");
        project.run("check").ended(0);
    }
}

#[tokio::test]
async fn a_killed_run_makes_no_other_edit() {
    for mut project in Project::on(SERVERS).await {
        project.begin("a: i32", "SELECT 1").await;
        declare(&project, "#[dd(default = 1)] a: i32");
        project.run(SAVE).ended(0);
        let saved = fs::read_to_string(project.root().join("a.plan")).unwrap();
        let begun = format!("[{:?},null]", saved.split_whitespace().last().unwrap());
        fs::write(project.root().join("a.plan.progress"), begun).unwrap();
        project.run(&format!("{APPLY} --dry-run")).ended(0);
        let edit = if project.engine == Engine::Postgres {
            "ALTER a TYPE smallint"
        } else {
            "MODIFY a smallint NOT NULL"
        };
        project.sql(&format!("ALTER TABLE north_item {edit}")).await.unwrap();
        project.run(APPLY).ended(1).prints("outdated").prints("smallint");
    }
}

#[tokio::test]
async fn a_drop_is_neither_skipped_silently_nor_applied_twice() {
    let apply = format!("{APPLY} --allow-drop");
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "a: Option<i32>");
        project.run("sync --records").ended(0);
        declare(&project, "");
        project.run(SAVE).ended(0);
        project.sql("CREATE VIEW v AS SELECT a FROM north_item").await.unwrap();
        project.run(&apply).ended(1);
        project.sql("DROP VIEW v").await.unwrap();
        project.run(&apply).ended(0);
        declare(&project, "a: Option<i32>");
        project.run("sync").ended(0);
        declare(&project, "");
        project.run(&apply).ended(1).prints("has run already");
    }
}

#[tokio::test]
async fn a_relative_path_binds_a_plan_to_one_file() {
    let mut project = Project::on(ONLY_SQLITE).await.remove(0);
    declare(&project, "a: i32");
    project.run(&format!("{SAVE} --url sqlite://b.db?mode=rwc")).ended(0);
    let url = format!("sqlite://{}/b.db?mode=rwc", project.root().display());
    project.run(&format!("{APPLY} --url {url}")).ended(0);
}

#[tokio::test]
async fn a_file_survives_an_editor_but_no_edit() {
    let mut project = Project::on(ONLY_SQLITE).await.remove(0);
    declare(&project, r#"#[dd(default = "'数 é'")] a: String"#);
    project.run(SAVE).ended(0);
    let path = project.root().join("a.plan");
    let saved = fs::read_to_string(&path).unwrap();
    let windows = format!("\u{feff}{}\r\n", saved.replace('\n', " \r\n"));
    for (bytes, code, shown) in [
        (windows.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>(), 0, "1 to create"),
        (windows.into(), 0, "1 to create"),
        (saved.trim_end().into(), 0, "1 to create"),
        (saved.replacen("NOT NULL", "NULL", 1).into(), 2, "changed after it had been saved"),
        (saved.as_bytes()[..saved.len() / 2].into(), 2, "its end is missing"),
        (saved.replace("format 1", "format 2").into(), 2, "has the format 2"),
        (project.run("plan --format json").out.into(), 2, "is not a saved plan"),
        (Vec::new(), 2, "is not a saved plan"),
    ] {
        fs::write(&path, bytes).unwrap();
        project.run(&format!("{APPLY} --dry-run")).ended(code).prints(shown);
    }
}

#[tokio::test]
async fn the_review_of_the_guide_works() {
    let guide = include_str!("../../../../docs/guides/reviewing-migrations.md");
    let commands: Vec<_> =
        guide.lines().filter_map(|line| line.strip_prefix("$ doudou ddl ")).collect();
    assert_eq!(commands.len(), 8);
    for (mut project, mut staging) in
        Project::on(ALL_ENGINES).await.into_iter().zip(Project::on(ALL_ENGINES).await)
    {
        let book = "#[derive(Table)] pub struct Book { #[dd(pk)] id: i32, author: Option<String> }";
        for each in [&mut project, &mut staging] {
            each.write("mod.rs", book);
            each.run("--pre=shop_ sync").ended(0);
        }
        project.write(
            "mod.rs",
            &book.replace("author: Option<String>", "#[dd(default = 0)] stock: u32"),
        );
        for (file, text) in [
            (".env", "DB_PREFIX=shop_\nDATABASE_URL=sqlite://dev.db?mode=rwc".to_owned()),
            (".env.prod.local", format!("DATABASE_URL={}", project.url)),
            (".env.staging.local", format!("DATABASE_URL={}", staging.url)),
        ] {
            fs::write(project.root().join(file), text).unwrap();
        }
        for command in &commands {
            let code = i32::from(command.ends_with(" sync"));
            let mut program = Command::new(executable());
            program.args(command.split(' ')).current_dir(project.root()).env_clear();
            Run::from(program.output().unwrap()).ended(code);
        }
        for each in [&mut project, &mut staging] {
            each.sql("SELECT stock FROM shop_book").await.unwrap();
        }
    }
}

#[tokio::test]
async fn a_rehearsed_plan_runs_on_request_where_the_tables_are_equal() {
    for (mut staging, mut shard) in
        Project::on(ALL_ENGINES).await.into_iter().zip(Project::on(ALL_ENGINES).await)
    {
        staging.begin("a: i32, old: Option<i32>", "SELECT 1").await;
        shard.begin("a: i32, old: Option<i32>", "INSERT INTO north_item VALUES (1, 2, 3)").await;
        declare(&staging, "a: i32, new: Option<i32>");
        staging.run(SAVE).ended(0);
        // A run that was killed on staging says nothing about the shard.
        let saved = fs::read_to_string(staging.root().join("a.plan")).unwrap();
        let begun = format!("[{:?},null]", saved.split_whitespace().last().unwrap());
        let progress = staging.root().join("a.plan.progress");
        fs::write(&progress, begun).unwrap();

        let apply = format!("{APPLY} --allow-drop --url {}", shard.url);
        staging.run(&apply).ended(1).prints("--any-database");
        let apply = apply + " --any-database";
        // The reviewer was told that the column is empty.
        staging.run(&apply).ended(1).prints("outdated").prints("`old`");
        shard.sql("UPDATE north_item SET old = NULL").await.unwrap();
        shard.sql("CREATE INDEX mine ON north_item (a)").await.unwrap();
        staging.run(&apply).ended(1).prints("outdated").prints("mine");
        let on = if shard.engine.is_mysql_family() { " ON north_item" } else { "" };
        shard.sql(&format!("DROP INDEX mine{on}")).await.unwrap();
        staging.run(&apply).ended(0);
        shard.sql("SELECT new FROM north_item").await.unwrap();
        assert!(progress.exists());
    }
}

#[tokio::test]
async fn a_plan_follows_its_server_to_another_name() {
    for mut project in Project::on(SERVERS).await {
        declare(&project, "a: i32");
        project.run(SAVE).ended(0);
        let url = project.url.replace("127.0.0.1", "localhost");
        assert_ne!(url, project.url);
        project.run(&format!("{APPLY} --url {url}")).ended(0).prints("1 to create");
    }
}

#[tokio::test]
async fn a_plan_applies_under_another_mapping_only_if_its_sql_is_the_same() {
    const TIME: &str = "at: Option<chrono::NaiveDateTime>";
    const STATED: &str = r#"#[dd(type = "decimal(6,2)")] price: Option<rust_decimal::Decimal>"#;
    const NARROW: &str = "wide-columns = false";
    for (when_saved, when_applied) in [(NARROW, ""), ("", NARROW)] {
        for mut project in Project::on(ALL_ENGINES).await {
            // The plan has the lines of `Item`, and only a checksum of `Part`.
            declare_two(&project, STATED, STATED);
            project.run("sync").ended(0);
            let mut save_and_apply = |fields: &str| {
                project.set_metadata(when_saved);
                declare_two(&project, fields, STATED);
                project.run(SAVE).ended(0);
                project.set_metadata(when_applied);
                project.run(APPLY)
            };
            save_and_apply(&format!("{STATED}, n: Option<i32>")).ended(0).prints("1 to change");

            let with_time = save_and_apply(&format!("{STATED}, n: Option<i32>, {TIME}"));
            if project.engine == Engine::Postgres {
                with_time.ended(0).prints("1 to change");
            } else {
                with_time.ended(1).prints("outdated").prints("was saved for `wide-columns = ");
            }
        }
    }
}

#[tokio::test]
async fn a_continued_plan_undoes_no_hotfix() {
    const WIDE: &str = r#"#[dd(type = "varchar(100)")] s: String"#;
    for mut project in Project::on(MYSQL_FAMILY).await {
        let narrow = WIDE.replace("100", "50");
        declare_two(&project, "a: i32", &narrow);
        project.run("sync").ended(0);
        declare_two(&project, "a: i32, b: Option<i32>", WIDE);
        project.run(SAVE).ended(0);
        project.sql("ALTER TABLE north_item ADD b int").await.unwrap();
        let saved = fs::read_to_string(project.root().join("a.plan")).unwrap();
        // The plans of 0.1.10 have no details.
        let body = saved.rsplit_once("\nchecksum: ").unwrap().0.replace("\"details\"", "\"other\"");
        let checksum = doudou_schema::release::fingerprint(&[&body]);
        fs::write(project.root().join("old.plan"), format!("{body}\nchecksum: {checksum}"))
            .unwrap();
        let modify = "ALTER TABLE north_part MODIFY s";
        for hotfix in ["varchar(500) NOT NULL", "varchar(50) NOT NULL DEFAULT 'x'"] {
            project.sql(&format!("{modify} {hotfix}")).await.unwrap();
            project.run(APPLY).ended(1).prints("outdated").prints("+ table `north_part`");
            project.run("sync --plan old.plan").ended(1).prints("+ north_part: column `s`");
        }
        project.sql(&format!("{modify} varchar(50) NOT NULL")).await.unwrap();
        project.run("sync --plan old.plan --dry-run").ended(0);
        project.run(APPLY).ended(0);
        project.run("check").ended(0);
    }
}
