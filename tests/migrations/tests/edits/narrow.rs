//! Narrow columns in a project whose manifest has no `wide-columns` line.

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine};
use super::project::Project;

const NARROW: &str = "wide-columns = false";
const ROW: &str = "INSERT INTO north_item VALUES (1, NULL)";

/// Returns projects with one narrow column, and without the line. PostgreSQL has no narrow types.
async fn upgraded(field: &str) -> Vec<Project> {
    let mut projects = Project::on(&[Engine::MySql, Engine::MariaDb, Engine::Sqlite]).await;
    for project in &mut projects {
        project.set_metadata(NARROW);
        project.begin(field, ROW).await;
        project.set_metadata("");
    }
    projects
}

#[tokio::test]
async fn nothing_is_rebuilt_until_the_manifest_decides() {
    for ty in [
        "rust_decimal::Decimal",
        "chrono::DateTime<chrono::Utc>",
        "chrono::NaiveDateTime",
        "chrono::NaiveTime",
    ] {
        for mut project in upgraded(&format!("a: Option<{ty}>")).await {
            let before = project.dump().await;
            for command in ["sync --allow-drop --allow-data-loss", "plan --out a.plan", "check"] {
                let run = project.run(command).ended(2).prints("`north_item.a`");
                run.prints("`wide-columns = false` keeps").prints("`wide-columns = true` widens");
            }
            assert_eq!(project.dump().await, before);

            project.set_metadata(NARROW);
            project.run("sync").ended(0).prints("nothing to do");
            project.set_metadata("wide-columns = true");
            project.run("sync").ended(0).prints("1 to change");
            project.set_metadata("");
            project.run("check").ended(0);
        }
    }
}

#[tokio::test]
async fn a_rename_hides_no_narrow_column() {
    const FIELD: &str = "a: Option<rust_decimal::Decimal>";
    for mut project in upgraded(FIELD).await {
        declare(&project, &FIELD.replace("a:", r#"#[dd(rename_from = "a")] b:"#));
        project.run("sync").ended(2).prints("`north_item.b`");
        project.declare(&format!(
            r#"#[dd(rename_from = "item")] pub struct Part {{ #[dd(pk)] id: i32, {FIELD} }}"#
        ));
        project.run("sync").ended(2).prints("`north_part.a`");
    }
}

#[tokio::test]
async fn a_stated_type_needs_no_line() {
    const FIELD: &str = "a: Option<rust_decimal::Decimal>";
    for mut project in upgraded(FIELD).await {
        declare(&project, &format!(r#"#[dd(type = "decimal(6,2)")] {FIELD}"#));
        project.run("check").ended(0);
        declare(&project, &format!(r#"#[dd(type = "decimal(18,4)")] {FIELD}"#));
        project.run("sync").ended(0).prints("1 to change");
    }
}

#[tokio::test]
async fn the_line_that_would_narrow_other_columns_is_not_offered() {
    const FIELDS: &str = "a: Option<rust_decimal::Decimal>, b: Option<rust_decimal::Decimal>";
    let stated = format!(r#"#[dd(type = "decimal(6,2)")] {FIELDS}"#);
    for mut project in Project::on(&[Engine::MySql, Engine::MariaDb, Engine::Sqlite]).await {
        project.set_metadata("");
        project.begin(&stated, "INSERT INTO north_item VALUES (1, NULL, NULL)").await;
        declare(&project, FIELDS);
        let run = project.run("sync").ended(2).prints("`north_item.a`").prints("#[dd(type = ");
        let run = run.prints("would narrow other columns, such as `north_item.b`");
        assert!(!run.err.contains("`wide-columns = false` keeps"), "{run:?}");
    }
}

#[tokio::test]
async fn an_edition_line_has_no_effect() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.set_metadata(NARROW);
        project.begin("a: Option<chrono::NaiveDateTime>", ROW).await;
        project.set_metadata("");
        let without = project.run("check");
        assert_eq!(without.code == Some(0), project.engine == Engine::Postgres, "{without:?}");
        for line in ["edition = '2027'", "edition = '2030'"] {
            project.set_metadata(line);
            let with = project.run("check");
            assert_eq!(
                (with.code, &with.out, &with.err),
                (without.code, &without.out, &without.err)
            );
        }
    }
}
