//! `--alter-wrapper`, with pt-online-schema-change and with programs that stand in for a tool.

use std::process::Command;

use super::consent::declare;
use super::engine::{Engine, MYSQL_FAMILY};
use super::project::Project;
use crate::cli::Run;

pub(super) const ECHO: &str = "printf <%s> {SCHEMA} {TABLE} {CLAUSES}";

pub(super) const GUIDE: &str = include_str!("../../../../docs/guides/large-tables.md");

/// Returns the guide's command, for a server that other tests keep busy.
pub(super) fn tool() -> Option<String> {
    if Command::new("pt-online-schema-change")
        .args(["--no-version-check", "--version"])
        .output()
        .is_err()
    {
        doudou_test_support::skip("percona-toolkit isn't installed");
        return None;
    }
    let tool = GUIDE.split("--alter-wrapper '").nth(1).unwrap().split('\'').next().unwrap();
    Some(format!(
        "{tool} --recursion-method=none --max-load=Threads_running=999 --critical-load=Threads_running=999"
    ))
}

pub(super) fn with_wrapper(project: &Project, arguments: &str, wrapper: &str) -> Command {
    let mut command = project.command(arguments);
    command.env("PATH", std::env::var_os("PATH").unwrap()).args(["--alter-wrapper", wrapper]);
    command
}

pub(super) fn wrapped(project: &Project, arguments: &str, wrapper: &str) -> Run {
    with_wrapper(project, arguments, wrapper).output().unwrap().into()
}

#[tokio::test]
async fn a_wrapper_gets_plain_arguments_and_only_safe_statements() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, "a: i32");
        project.run("sync").ended(0);
        declare(&project, r#"#[dd(comment = "$HOME; {USER}")] a: i64"#);
        let run = wrapped(&project, "sync", ECHO).ended(2).prints("the table is unchanged");
        run.prints("<north_item><MODIFY COLUMN `a` bigint NOT NULL COMMENT '$HOME; {USER}'>");
        for (wrapper, problem) in [
            (&*format!("{ECHO} {{PASSWORD}}"), "MYSQL_PWD"),
            ("true", "lacks {SCHEMA}"),
            (&format!("false {ECHO}"), "`false` failed"),
            (&format!("no-{ECHO}"), "can't run"),
        ] {
            wrapped(&project, "sync", wrapper).ended(2).prints(problem);
        }
        for fields in [
            "#[dd(unique)] a: i64",
            "a: i16",
            r#"#[dd(comment = "It's generated.")] a: i64"#,
            "a: i64, b: i32",
            r#"#[dd(rename_from = "a")] b: i64"#,
        ] {
            declare(&project, fields);
            wrapped(&project, "sync", ECHO).ended(2).prints("can't make this change safely");
        }
        declare(&project, r#"a: i32, #[dd(generated = "id", stored)] g: Option<i32>"#);
        project.run("sync").ended(0);
        declare(&project, "a: i64, g: Option<i32>");
        wrapped(&project, "sync", ECHO).ended(2).prints("values of a generated column");
        project.sql("ALTER TABLE north_item DROP g").await.unwrap();
        declare(&project, "#[dd(unique)] a: i32");
        wrapped(&project, "sync", ECHO).ended(0).prints("the server makes this change online");
        declare(&project, "a: i64");
        wrapped(&project, "sync --allow-drop --alter-wrapper-min-size 1MB", ECHO).ended(0);
        declare(&project, "a: i64, b: Option<i32>");
        wrapped(&project, "sync", ECHO).ended(0);

        project
            .sql("CREATE TRIGGER pt_osc_x_del AFTER DELETE ON north_item FOR EACH ROW SET @n = 1")
            .await
            .unwrap();
        declare(&project, "a: i64");
        project.run("sync --allow-drop").ended(2).prints("is copying it, or was killed");
    }
}

#[tokio::test]
async fn the_names_that_the_tool_gives_constraints_are_no_drift() {
    let Some(tool) = tool() else { return };
    let tool = format!("{tool} --alter-foreign-keys-method=rebuild_constraints");
    for mut project in Project::on(MYSQL_FAMILY).await {
        for ty in ["i8", "i16", "i32", "i64"] {
            project.write("mod.rs", &format!(r#"
                #[derive(Table)] pub struct Shelf {{ #[dd(pk)] id: i32 }}
                #[derive(Table)] pub struct Part {{ #[dd(pk)] id: i32, #[dd(references(Item.id))] item: i32 }}
                #[derive(Table)] #[dd(check(name = "positive", expr = "id > 0"))]
                pub struct Item {{
                    #[dd(pk)] id: i32,
                    #[dd(references(Shelf.id))] a: i32,
                    #[dd(fk(table = "shelf", constraint = "to_shelf"), check = "b > 0")] b: i32,
                    #[dd(comment = "数量 {ty}")] n: {ty},
                }}"#));
            let run = wrapped(&project, "sync", &tool).ended(0).prints(if ty == "i8" {
                "3 to create"
            } else {
                "Successfully altered"
            });
            assert!(!run.err.contains("secret"), "{run:?}");
            project.run("sync -r --dry-run").prints("nothing to do");
        }
    }
}

#[tokio::test]
async fn gh_ost_gets_no_table_that_it_would_reject_or_leave_with_drift() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        for (attribute, problem) in [
            (r#"check(name = "positive", expr = "a > 0")"#, "names of the table's checks"),
            ("foreign_key(columns(a), references(Item(id)))", "foreign key"),
        ] {
            let item = format!(
                "#[derive(Table)] #[dd({attribute})] pub struct Item {{ #[dd(pk)] id: i32, a: i32, n: i8 }}"
            );
            project.write("mod.rs", &item);
            project.run("sync --allow-drop").ended(0);
            project.write("mod.rs", &item.replace("i8", "i64"));
            let problem = if project.engine == Engine::MariaDb { "needs MySQL" } else { problem };
            wrapped(&project, "plan", &format!("{ECHO} gh-ost --skip-metadata-lock-check"))
                .ended(2)
                .prints("can lose a write")
                .prints(problem);
        }
    }
}
