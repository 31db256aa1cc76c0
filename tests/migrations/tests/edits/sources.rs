//! A write that a backfill has missed is never dropped silently with the old column.

use super::consent::declare;
use super::project::Project;
use super::unmanaged::trigger;

const FILLED: &str = r#"#[dd(fill = "a * 2")] b: i32"#;

#[tokio::test]
async fn a_write_during_the_backfill_stops_the_drop_until_it_is_copied() {
    for mut project in Project::on("mas").await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 1)").await;
        // The trigger stands for a program that writes just after the backfill has read the row.
        let writer = match project.letter {
            's' => &trigger('s', "UPDATE ON north_item", "UPDATE north_item SET a = 5"),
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
    for mut project in Project::on("maps").await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 1)").await;
        declare(&project, FILLED);
        project.run("sync").ended(1).prints("--allow-drop");
        assert!(!project.run("plan").ended(0).out.contains("differs"));
        project.sql("UPDATE north_item SET a = 5").await.unwrap();
        for arguments in ["plan", "-q sync --allow-drop"] {
            project.run(arguments).ended(0).prints("`b` differs from its `fill`: 1");
        }
    }
}
