//! The tables that a sync may drop, and those that it leaves out.

use std::fs;

use super::engine::{ALL_ENGINES, ONLY_POSTGRES};
use super::project::Project;

const STRUCTS: &str = "
    #[derive(Table)] pub struct Book { #[dd(pk)] pub id: i32 }
    #[derive(Table)] pub struct Shelf { #[dd(pk)] pub id: i32 }
";

/// Returns a project on each database, with the structs installed and these further tables.
async fn installed(others: &[&str]) -> Vec<Project> {
    let mut projects = Project::on(ALL_ENGINES).await;
    for project in &mut projects {
        project.write("mod.rs", STRUCTS);
        project.run("sync").ended(0);
        for table in others {
            project.sql(&format!("CREATE TABLE {table} (id int PRIMARY KEY)")).await.unwrap();
        }
    }
    projects
}

async fn tables(project: &mut Project) -> String {
    project.values().await.into_keys().map(|(table, _)| table).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn one_table_is_dropped_by_its_name() {
    for mut project in installed(&["north_a", "north_b", "north_c", "blog"]).await {
        project.run("sync --drop-table a").ended(1).prints("without --allow-drop");
        project
            .run("sync --allow-drop --drop-table book")
            .ended(2)
            .prints("remove the struct first");
        project.run("sync --allow-drop --drop-table blog").ended(2).prints("no such table");
        project.run("sync --allow-drop --drop-table a --drop-table north_c").ended(0);
        assert_eq!(tables(&mut project).await, "north_b north_book north_shelf");
    }
}

#[tokio::test]
async fn ignored_tables_are_left_out_in_both_directions() {
    for mut project in installed(&["north_log_1", "north_x_bak", "north_old"]).await {
        let setting = "[package.metadata.doudou]\nignore-tables = ['log_*', 'NORTH_*_bak', 'book']";
        fs::write(project.root().join("Cargo.toml"), setting).unwrap();
        project.run("sync --allow-drop --drop-table log_1").ended(2).prints("ignore-tables");
        project.run("sync --prune --allow-drop").ended(0);
        assert_eq!(tables(&mut project).await, "north_book north_log_1 north_shelf north_x_bak");
        assert!(!project.run("check").ended(0).out.contains("log_1"));
        project.run("sync --reverse").ended(0).prints("nothing to do");
        fs::write(project.root().join("Cargo.toml"), setting.replace('*', "%")).unwrap();
        project.run("sync --prune --allow-drop").ended(2).prints("`*` stands for any text");
        fs::write(project.root().join("Cargo.toml"), setting.replace('-', "_")).unwrap();
        project.run("sync --prune --allow-drop").ended(2).prints("write `ignore-tables`");
    }
}

#[tokio::test]
async fn an_installation_under_a_longer_prefix_is_left_alone() {
    for mut project in installed(&["north_eu_old", "north_old"]).await {
        project.run("--pre=north_eu_ sync").ended(0);
        project.run("sync --prune --allow-drop").ended(0).prints("installed as `north_eu_` too");
        let expected = "north_book north_eu_book north_eu_old north_eu_shelf north_shelf";
        assert_eq!(tables(&mut project).await, expected);
        project.run("sync --reverse").ended(0).prints("nothing to do");

        // This takes several plans, and leaves the other installation behind.
        let renamed =
            "#[dd(rename_from = \"book\")] pub struct Work { #[dd(fill = \"id\")] pub n: i32,";
        project.write("mod.rs", &STRUCTS.replace("pub struct Book {", renamed));
        for _ in 0..2 {
            project.run("sync --prune --allow-drop").ended(0);
            assert!(
                tables(&mut project).await.starts_with("north_eu_book north_eu_old north_eu_shelf")
            );
        }
    }
}

#[tokio::test]
async fn an_ignored_partition_is_not_dropped_with_its_parent() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        project.write("mod.rs", STRUCTS);
        let family = "CREATE TABLE north_log (id int) PARTITION BY LIST (id);
            CREATE TABLE north_log_1 PARTITION OF north_log DEFAULT PARTITION BY LIST (id);
            CREATE TABLE north_kept PARTITION OF north_log_1 DEFAULT";
        project.sql(family).await.unwrap();
        let setting = "[package.metadata.doudou]\nignore-tables = ['kept']";
        fs::write(project.root().join("Cargo.toml"), setting).unwrap();
        for selection in ["--drop-table log", "--prune"] {
            project.run(&format!("sync --allow-drop {selection}")).prints("detach that first");
            project.sql("SELECT id FROM north_kept").await.unwrap();
        }
    }
}
