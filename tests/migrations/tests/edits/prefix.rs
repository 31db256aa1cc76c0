//! The command means the tables that the service means.

use super::consent::declare;
use super::engine::ALL_ENGINES;
use super::project::Project;
use crate::cli::{Run, executable};

/// Runs the program without `--pre`.
fn run(project: &Project, arguments: &str) -> Run {
    let mut command = std::process::Command::new(executable());
    command.args(arguments.split(' ')).current_dir(project.root()).env_clear();
    Run::from(
        command.envs([("DATABASE_URL", &*project.url), ("DB_PREFIX", "north_")]).output().unwrap(),
    )
}

async fn projects() -> Vec<Project> {
    let projects = Project::on(ALL_ENGINES).await;
    for project in &projects {
        declare(project, "a: i32");
    }
    projects
}

#[tokio::test]
async fn the_prefix_applies_without_the_flag() {
    for mut project in projects().await {
        run(&project, "sync").ended(0).prints("the prefix is `north_`");
        project.run("check").ended(0);
        run(&project, "sync --reverse").ended(0).prints("nothing to do");
        // Tables that were created by mistake don't hide drift.
        project.run("--pre= sync").ended(0);
        project.sql("ALTER TABLE north_item ADD b int").await.unwrap();
        run(&project, "check").ended(1);
    }
}

#[tokio::test]
async fn a_first_reverse_follows_the_existing_tables() {
    for (table, note) in [("north_book", "the prefix is"), ("book", "only tables without it")] {
        for mut project in projects().await {
            std::fs::remove_dir_all(project.root().join("src/domain")).unwrap();
            project.sql(&format!("CREATE TABLE {table} (id int PRIMARY KEY)")).await.unwrap();
            run(&project, "sync --reverse").ended(0).prints(note);
            assert!(project.text().contains("struct Book"), "{}", project.text());
        }
    }
}

#[tokio::test]
async fn other_structs_or_databases_and_bare_tables_still_need_it() {
    for mut project in projects().await {
        for option in ["--domain src/domain".to_owned(), format!("--url {}", project.url)] {
            run(&project, &format!("{option} plan")).ended(0).prints("no prefix").prints("+ item");
        }
        project.run("--pre= sync").ended(0);
        run(&project, "sync").ended(0).prints("only tables without it").prints("nothing to do");
    }
}

#[tokio::test]
async fn protect_covers_the_tables_of_the_service_with_any_flag() {
    for protect in ["protect", "--pre protect", "--pre=south_ protect"] {
        for mut project in Project::on(ALL_ENGINES).await {
            project.begin("a: i32, #[dd(index)] b: i32, #[dd(unique)] c: i32", "SELECT 1").await;
            assert!(!run(&project, protect).ended(0).err.contains("warning"), "{protect}");

            declare(&project, "a: i32, b: i32, #[dd(index)] c: i32");
            project.run("plan --out a.plan").ended(0);
            project.run("sync --plan a.plan").ended(0);
            project.run("check").ended(0);

            project.sql("CREATE INDEX a_idx ON north_item (a)").await.unwrap();
            declare(&project, "a: i32, b: i32, c: i32");
            project.run("plan --out b.plan").ended(0);
            project.run("sync --plan b.plan").prints("a_idx");
            project.sql("CREATE INDEX a_idx ON north_item (a)").await.expect_err("it still exists");
        }
    }
}

#[tokio::test]
async fn protect_warns_if_it_doesnt_know_the_prefix() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "a: i32");
        assert!(!project.run("--pre= protect").ended(0).err.contains("warning"), "{}", project.log);
        project.sql("CREATE TABLE north_item (id int PRIMARY KEY)").await.unwrap();
        project.run("--pre= protect").ended(0).prints("`--pre=PREFIX`");
    }
}
