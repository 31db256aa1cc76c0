//! Changes of the variants of an enum, on every database.

use super::engine::ALL_ENGINES;
use super::project::Project;
use super::unmanaged::{drop_trigger, trigger};

fn declare(project: &Project, variants: &str, default: &str) {
    let item = format!(
        r#"#[derive(Table)] pub struct Item {{ #[dd(pk)] id: i32, #[dd(default = "'{default}'")] state: State }}"#
    );
    project.write("mod.rs", &format!("pub enum State {{ {variants} }}\n{item}"));
}

#[tokio::test]
async fn variants_are_inserted_renamed_and_removed_without_a_flag() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "Open, Done", "Done");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 'Open'), (2, 'Done')").await.unwrap();
        let sql = trigger(
            project.engine,
            "DELETE ON north_item",
            "INSERT INTO log VALUES (OLD.state = 'Done')",
        );
        project.sql(&format!("CREATE TABLE log (done bool); {sql}")).await.unwrap();
        for variants in ["Open", r#"Open, #[dd(rename_from = "Done")] Closed"#] {
            declare(&project, variants, "Open");
            project.run("sync").ended(1).prints("the trigger `watch`");
        }
        project.sql(drop_trigger(project.engine)).await.unwrap();
        if project.engine.is_mysql_family() {
            let guarded = "IF @doudou_backfill IS NULL THEN SIGNAL SQLSTATE '45000'; END IF";
            project.sql(&trigger(project.engine, "UPDATE ON north_item", guarded)).await.unwrap();
        }
        for (variants, second) in [
            ("Open, Busy, Done", "Done"),
            (r#"Open, Busy, #[dd(rename_from = "Done")] Closed"#, "Closed"),
            (r#"Open, Busy, #[dd(rename_from = "Closed")] CLOSED"#, "CLOSED"),
            (r#"#[dd(rename_from = ["Gone", "CLOSED"])] Over, Open"#, "Over"),
        ] {
            declare(&project, variants, second);
            if second == "Closed" {
                project.run("sync -r --dry-run").prints("nothing to do");
            }
            project.run("sync").ended(0);
            let states = &project.values().await[&("north_item".into(), "state".into())];
            assert_eq!(*states, [Some("Open".into()), Some(second.into())], "{}", project.log);
        }
        declare(&project, r#"#[dd(rename_from = "Open")] Over, Open"#, "Open");
        project.run("sync").ended(2).prints("which another variant takes");
        project.run("reader reports north_item").ended(0);
        declare(&project, r#"#[dd(rename_from = "Over")] Done, Open"#, "Open");
        project.run("sync").ended(1).prints("can't read the new label");
    }
}
