//! A reviewer sees every changed object, and every format has every finding.

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine, SERVERS};
use super::project::Project;

/// Returns the part of a Markdown plan that isn't folded away.
fn visible(project: &mut Project) -> String {
    let plan = project.run("plan --format markdown").ended(0).out;
    plan.split("<details>").next().unwrap().to_owned()
}

#[tokio::test]
async fn markdown_names_each_change_and_counts_each_drop() {
    for mut project in Project::on(ALL_ENGINES).await {
        project
            .begin("#[dd(index)] a: i32, #[dd(default = 7)] b: i32, c: i32, d: i32", "SELECT 1")
            .await;
        let fields =
            r#"a: i32, b: i32, #[dd(rename_from = "c")] renamed: i32, added: Option<String>"#;
        declare(&project, &format!("{fields}, d: i32"));
        let plan = visible(&mut project);
        for text in [
            "1 to change, 1 to drop (1 index)",
            "drop index",
            "`b`",
            "`renamed`",
            "add column `added`",
        ] {
            assert!(plan.contains(text), "no {text:?} in {plan}");
        }
        // The index stays until the backfill has run.
        declare(&project, &format!(r#"{fields}, #[dd(fill = "d")] e: i32"#));
        let plan = visible(&mut project);
        for text in ["2 to drop (1 column, 1 index)", "drop index", "drop column `d`", "fill `e`"] {
            assert!(plan.contains(text), "no {text:?} in {plan}");
        }
    }
}

#[tokio::test]
async fn protection_keeps_an_index_that_sql_has_made() {
    for has_structs in [true, false] {
        for mut project in Project::on(SERVERS).await {
            project.begin("a: i32, #[dd(index)] b: i32", "SELECT 1").await;
            if !has_structs {
                std::fs::remove_dir_all(project.root().join("src/domain")).unwrap();
            }
            project.run("protect").ended(0);
            project.run("history").ended(0).prints("protect");
            std::fs::create_dir_all(project.root().join("src/domain")).unwrap();
            let name = if project.engine == Engine::Postgres { "" } else { "a_idx" };
            project.sql(&format!("CREATE INDEX {name} ON north_item (a)")).await.unwrap();
            declare(&project, "a: i32, b: i32");
            project.run("plan --out a.plan").ended(0);
            let refusal =
                project.run("sync --plan a.plan").ended(1).prints("drops an unmanaged object");
            assert!(refusal.err.contains("a_idx"), "{refusal:?}");
            assert_eq!(refusal.err.contains("b_idx"), !has_structs, "{refusal:?}");
        }
    }
}

#[tokio::test]
async fn the_protection_is_no_part_of_the_schema_and_ends_only_on_request() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32", "SELECT 1").await;
        project.run("protect").ended(0);
        let schema = project.run("--pre= inspect").ended(0).prints("north_item").out;
        assert!(!schema.contains("doudou_"), "{schema}");
        project.answer("unprotect", "n").ended(1).prints("lift the protection");
        project.answer("unprotect --yes", "n").ended(0).prints("no longer");
    }
}

#[tokio::test]
async fn every_format_has_the_findings() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 1)").await;
        project.declare("struct Thing { #[dd(pk)] id: i32, a: i32 }");
        for arguments in ["plan", "plan --format sql", "check", "sync --dry-run"] {
            project.run(arguments).prints("the new table is empty");
        }
        assert!(visible(&mut project).contains("the new table is empty"));
        let json = project.run("plan --format json").ended(0).out;
        let json: serde_json::Value = serde_json::from_str(&json).unwrap();
        let found = &json["findings"][0];
        assert_eq!(
            [&found["check"], &found["level"], &found["table"]],
            ["renamed-table", "warning", "north_thing"]
        );
        project.run("-q sync").ended(0).prints("the new table is empty");
    }
}
