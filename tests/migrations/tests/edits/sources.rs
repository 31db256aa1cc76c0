//! A write that a backfill has missed is never dropped silently with the old column.

use super::consent::declare;
use super::engine::{ALL_BUT_POSTGRES, ALL_ENGINES, Engine};
use super::project::Project;
use super::unmanaged::trigger;

const FILLED: &str = r#"#[dd(fill = "a * 2")] b: i32"#;

#[tokio::test]
async fn a_write_during_the_backfill_stops_the_drop_until_it_is_copied() {
    for mut project in Project::on(ALL_BUT_POSTGRES).await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 1)").await;
        // The trigger stands for a program that writes just after the backfill has read the row.
        let writer = match project.engine {
            Engine::Sqlite => {
                &trigger(Engine::Sqlite, "UPDATE ON north_item", "UPDATE north_item SET a = 5")
            }
            _ => "CREATE TRIGGER watch BEFORE UPDATE ON north_item FOR EACH ROW SET NEW.a = 5",
        };
        project.sql(writer).await.unwrap();
        declare(&project, FILLED);
        project.run("sync --allow-drop --ignore-mentions").ended(2).prints("`a` is not dropped");
        project.sql("DROP TRIGGER watch").await.unwrap();
        project.run("sync --allow-drop").ended(0);
        assert_eq!(project.value("SELECT b FROM north_item").await, "10");
    }
}

#[tokio::test]
async fn a_write_after_the_backfill_is_reported_before_the_drop() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 1)").await;
        declare(&project, FILLED);
        project.run("sync").ended(1).prints("--allow-drop");
        assert_eq!(project.values().await.len(), 2);
        project.run("sync --keep-column item.a").ended(0);
        assert!(!project.run("plan").ended(0).out.contains("differs"));
        project.sql("UPDATE north_item SET a = 5").await.unwrap();
        for arguments in ["plan", "-q sync --allow-drop"] {
            project.run(arguments).ended(0).prints("`b` differs from its `fill`: 1");
        }
    }
}

#[tokio::test]
async fn a_write_during_one_backfill_repeats_the_earlier_ones_too() {
    for mut project in Project::on(ALL_BUT_POSTGRES).await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 1)").await;
        project.sql("CREATE TABLE updates (n int)").await.unwrap();
        // Only the second update changes `a`.
        let writer = match project.engine {
            Engine::Sqlite => "AFTER UPDATE ON north_item BEGIN UPDATE north_item SET a",
            _ => "BEFORE UPDATE ON north_item FOR EACH ROW BEGIN SET NEW.a",
        };
        let rest = "coalesce((SELECT max(n) FROM updates), 1); INSERT INTO updates VALUES (5); END";
        project.sql(&format!("CREATE TRIGGER watch {writer} = {rest}")).await.unwrap();
        declare(&project, &format!(r#"{FILLED}, #[dd(fill = "a * 3")] c: i32"#));
        project.run("sync --allow-drop --ignore-mentions").ended(2).prints("`a` is not dropped");
        project.sql("DROP TRIGGER watch").await.unwrap();
        project.run("sync --allow-drop").ended(0);
        assert_eq!(project.value("SELECT b + c FROM north_item").await, "25");
    }
}

#[tokio::test]
async fn random_and_existing_values_are_not_taken_for_missed_writes() {
    for mut project in Project::on(ALL_ENGINES).await {
        project
            .begin(
                "a: i32, o: Option<i32>",
                "INSERT INTO north_item VALUES (1, 1, 7), (2, 2, NULL)",
            )
            .await;
        let random = match project.engine {
            Engine::Sqlite => "a || hex(randomblob(8))",
            Engine::Postgres => "concat(a, random())",
            _ => "concat(a, hex(random_bytes(8)))",
        };
        declare(
            &project,
            &format!(r#"#[dd(fill = "a")] o: i32, #[dd(fill = "{random}")] s: String"#),
        );
        project.run("sync --allow-drop").ended(0);
        assert_eq!(project.value("SELECT sum(o) FROM north_item").await, "9");
    }
}

#[tokio::test]
async fn a_source_is_not_truncated_before_its_backfill() {
    const COPY: &str = r#"#[dd(fill = "s")] whole: String"#;
    let both = format!(r#"#[dd(type = "varchar(2)")] s: String, {COPY}"#);
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("s: String", "INSERT INTO north_item VALUES (1, 'long')").await;
        declare(&project, &both);
        project.run("sync --allow-data-loss").ended(0);
        assert_eq!(project.value("SELECT whole FROM north_item WHERE s = 'lo'").await, "long");
    }
}
