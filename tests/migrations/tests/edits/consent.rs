//! Tests the limits of `--allow-data-loss` on every database.

use super::engine::{ALL_BUT_POSTGRES, ALL_ENGINES, Engine, MYSQL_FAMILY, ONLY_POSTGRES, SERVERS};
use super::project::Project;

pub(super) fn declare(project: &Project, fields: &str) {
    let start = "#[derive(Table)] pub struct Item { #[dd(pk)] id: i32";
    let enums = "pub enum Size { S, M } #[repr(i32)] pub enum Rank { First = 1, Second = 2 }";
    project.write("mod.rs", &format!("{enums}\n{start}, {fields} }}"));
}

#[tokio::test]
async fn only_plans_for_people_show_a_value() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "name: String");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 'secret'), (2, 'a')").await.unwrap();
        declare(&project, "#[dd(type = \"varchar(3)\")] name: String");
        project.run("sync").ended(1).prints(r#": 1, such as "secret" → "sec""#);
        for arguments in ["check", "plan --format sql"] {
            let run = project.run(arguments).prints("`name`");
            assert!(!run.out.contains("secret"), "{run:?}");
        }
    }
}

#[tokio::test]
async fn no_row_gets_a_zero_that_its_field_cannot_read() {
    for (engines, attribute, ty) in [
        (SERVERS, "", "chrono::NaiveDate"),
        (ALL_ENGINES, "", "std::net::IpAddr"),
        (ALL_BUT_POSTGRES, "", "Vec<i32>"),
        (ALL_ENGINES, "#[dd(type = \"char(36)\")]", "uuid::Uuid"),
        (ALL_ENGINES, "#[dd(type = \"varchar(9)\")]", "Size"),
    ] {
        for mut project in Project::on(engines).await {
            let optional = format!("{attribute} a: Option<{ty}>");
            declare(&project, &optional);
            project.run("sync").ended(0);
            project.sql("INSERT INTO north_item (id) VALUES (1)").await.unwrap();
            for fields in
                [format!("{attribute} a: {ty}"), format!("{optional}, {attribute} b: {ty}")]
            {
                declare(&project, &fields);
                project.run("sync --allow-data-loss").ended(1).prints("regardless of flags");
            }
            project.sql("DELETE FROM north_item").await.unwrap();
            project.run("sync").ended(0);
        }
    }
}

#[tokio::test]
async fn the_rust_type_decides_whether_a_new_column_may_get_its_zero() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1)").await.unwrap();
        for field in ["a: Rank", "a: sqlx::types::Json<Size>"] {
            declare(&project, field);
            project.run("sync").ended(1).prints("regardless of flags");
        }
        declare(&project, "a: serde_json::Value");
        if matches!(project.engine, Engine::MariaDb | Engine::Postgres) {
            // These servers have no zero for JSON.
            project.run("sync").ended(1).prints("value after adding column");
            continue;
        }
        project.run("sync").ended(0);
        let values = project.values().await;
        assert_eq!(values[&("north_item".into(), "a".into())], [Some("null".into())]);
    }
}

#[tokio::test]
async fn a_row_that_is_committed_after_the_count_is_not_cut() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "name: String");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 'counted')").await.unwrap();
        if project.engine == Engine::Sqlite {
            project.sql("PRAGMA journal_mode = WAL").await.unwrap();
        }
        project.sql("BEGIN; INSERT INTO north_item VALUES (2, 'late')").await.unwrap();
        declare(&project, "#[dd(type = \"varchar(3)\")] name: String");
        let sync = project.start_blocked("sync --allow-data-loss --lock-wait-timeout 300").await;
        project.sql("COMMIT").await.unwrap();
        let run =
            crate::cli::Run::from(sync.wait_with_output().unwrap()).prints("review the new plan");
        let names = &project.values().await[&("north_item".to_owned(), "name".to_owned())];
        assert_eq!(names[1].as_deref(), Some("late"), "{run:?}");
    }
}

#[tokio::test]
async fn postgres_counts_the_generated_values_that_a_new_type_changes() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        let half = "#[dd(generated = \"v / 2\", stored)] half: Option<f64>";
        declare(&project, &format!("v: i32, {half}"));
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item (id, v) VALUES (1, 3), (2, 4)").await.unwrap();
        declare(&project, &format!("v: f64, {half}"));
        project.run("sync").ended(1).prints(r#": 1, such as "1" → "1.5""#);
        project.run("sync --allow-data-loss").ended(0);
    }
}

#[tokio::test]
async fn a_narrower_type_needs_no_flag_if_the_server_rejects_every_loss() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        for (old, new, late) in [
            ("bigint", "int unsigned", "-1"),
            ("varchar(9)", "varchar(3)", "'late'"),
            ("text", "varchar(3)", "'late'"),
            ("blob", "varbinary(3)", "'late'"),
            ("decimal(9,2)", "decimal(4,2)", "100"),
            ("enum('1','b')", "enum('1')", "'b'"),
        ] {
            let create = format!("DROP TABLE IF EXISTS north_item; CREATE TABLE north_item (id int PRIMARY KEY, a {old} NOT NULL);
                 INSERT INTO north_item VALUES (1, '1'); BEGIN; INSERT INTO north_item VALUES (2, {late})");
            project.sql(&create).await.unwrap();
            declare(&project, &format!("#[dd(type = {new:?})] a: String"));
            let sync = project.start_blocked("sync --lock-wait-timeout 300").await;
            project.sql("COMMIT").await.unwrap();
            crate::cli::Run::from(sync.wait_with_output().unwrap()).ended(2).prints("don't fit");
            project.sql("DELETE FROM north_item WHERE id = 2").await.unwrap();
            project.run("sync").ended(0);
        }
        project.sql("ALTER TABLE north_item MODIFY a decimal(9,2) NOT NULL").await.unwrap();
        declare(&project, "a: i32");
        // The server would round a late value, so this one needs the lock, or else the flag.
        project.run("sync --dry-run").ended(0).prints("blocks reads and writes");
        project.run("sync --lock shared").ended(1).prints("--allow-data-loss");
    }
}

#[tokio::test]
async fn a_dropped_and_an_added_column_of_one_type_suggest_a_rename() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "a: i32");
        project.run("sync").ended(0);
        for (field, is_alike) in
            [("b: i32", true), ("b: Option<i64>", true), ("b: i16", false), ("b: String", false)]
        {
            declare(&project, field);
            assert_eq!(project.run("sync").ended(1).err.contains(r#"rename_from = "a""#), is_alike);
        }
    }
}

#[tokio::test]
async fn a_key_is_not_narrowed_below_its_counter_without_a_flag() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        let table = "north_item (id bigint PRIMARY KEY AUTO_INCREMENT) AUTO_INCREMENT = 5000000000";
        project.sql(&format!("CREATE TABLE {table}")).await.unwrap();
        project.write("mod.rs", "#[derive(Table)] pub struct Item { #[dd(pk, auto)] id: i32 }");
        project.run("sync").ended(1).prints("--allow-data-loss");
    }
}
