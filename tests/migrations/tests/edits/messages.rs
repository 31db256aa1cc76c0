//! Messages state facts once, name nothing by a guess, and ask only for what is needed.

use doudou_test_support::mysql_server;

use super::consent::declare;
use super::engine::{ALL_ENGINES, MYSQL_FAMILY, ONLY_SQLITE};
use super::project::Project;

#[tokio::test]
async fn a_rename_is_suggested_only_if_the_pairing_is_unique() {
    for first in ["sync", "sync --records"] {
        for mut project in Project::on(ALL_ENGINES).await {
            declare(&project, "given: String, family: String, age: i32");
            project.run(first).ended(0);
            declare(&project, "given_name: String, family_name: String, years: i32");
            for arguments in ["plan", "sync --allow-drop --dry-run"] {
                let plan = project.run(arguments).ended(0).prints("if it was renamed").out;
                assert!(
                    plan.contains("if it is now `years`") || plan.contains("if it was `age`"),
                    "{plan}"
                );
                for guess in ["is now `given", "is now `family", "was `given", "was `family"] {
                    assert!(!plan.contains(guess), "{plan}");
                }
            }
        }
    }
}

#[tokio::test]
async fn a_conversion_that_loses_no_value_needs_no_flag() {
    for mut project in Project::on(ALL_ENGINES).await {
        let text = |sql: &str| format!("#[dd(type = {sql:?})] s: String");
        project.begin(&text("varchar(4)"), "INSERT INTO north_item VALUES (1, 'abcd')").await;
        declare(&project, &text("char(4)"));
        let run = project.run("sync").ended(0);
        assert!(!run.out.contains("loses data") && !run.out.contains("losses"), "{run:?}");
        declare(&project, &text("char(3)"));
        project.run("sync").ended(1).prints("--allow-data-loss");
        assert_eq!(project.value("SELECT s FROM north_item").await, "abcd");
    }
}

#[tokio::test]
async fn such_a_conversion_stops_for_a_value_that_is_written_meanwhile() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        project.begin(r#"#[dd(type = "decimal(6,2)")] n: rust_decimal::Decimal"#, "SELECT 1").await;
        declare(&project, r#"#[dd(type = "decimal(6,1)")] n: rust_decimal::Decimal"#);
        project.sql("BEGIN; INSERT INTO north_item VALUES (1, 1.25)").await.unwrap();
        let sync = project.start_blocked("sync").await;
        project.sql("COMMIT").await.unwrap();
        crate::cli::Run::from(sync.wait_with_output().unwrap()).prints("review the new plan");
        assert_eq!(project.value("SELECT n FROM north_item").await, "1.25");
    }
}

#[tokio::test]
async fn such_a_conversion_needs_the_right_to_lock() {
    for server in mysql_server::servers() {
        let project = crate::cli::Project::with(
            server,
            "CREATE TABLE item (id int PRIMARY KEY, s varchar(4) NOT NULL)",
            r#"struct Item { #[dd(pk)] id: i32, #[dd(type = "char(4)")] s: String }"#,
        )
        .await;
        let rights = "SELECT, INSERT, UPDATE, CREATE, ALTER, DROP";
        let grant = format!("GRANT {rights} ON {}.* TO {{}}", project.database.name);
        let account = project.database.account(&grant).await;
        project.run_at(&account.url, "sync").ended(2).prints("grant LOCK TABLES");
        project.run_at(&account.url, "sync --allow-data-loss").ended(0);
    }
}

#[tokio::test]
async fn a_refused_sync_gives_each_reason_once() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32, b: i32", "INSERT INTO north_item VALUES (1, 1, 1), (2, 1, 1)").await;
        declare(&project, "#[dd(unique)] a: i32");
        let run = project.run("sync").ended(1);
        for reason in ["without --allow-drop", "fix the rows first"] {
            assert_eq!(
                [&run.out, &run.err].map(|text| text.matches(reason).count()),
                [0, 1],
                "{run:?}"
            );
        }
    }
}

#[tokio::test]
async fn a_plan_names_the_struct_that_another_branch_has_changed() {
    for mut project in Project::on(ONLY_SQLITE).await {
        let declare = |project: &Project, one: &str, two: &str| {
            project.declare(&format!("struct One {{ #[dd(pk)] id: i32, {one} }}\nstruct Two {{ #[dd(pk)] id: i32, {two} }}"));
        };
        declare(&project, "", "");
        project.run("sync").ended(0);
        declare(&project, "a: i32", "");
        project.run("plan --out a.plan").ended(0);
        declare(&project, "a: i32", "b: i32");
        let run =
            project.run("sync --plan a.plan").ended(1).prints("`north_two`: it has changed since");
        assert!(!run.err.contains("checksum"), "{run:?}");
    }
}

#[tokio::test]
async fn a_reverse_asks_before_it_removes_a_declaration() {
    for (field, loss) in [
        ("#[dd(unique)] a: i32", "loses the unique index (a)"),
        (r#"#[dd(check = "a > 0")] a: i32"#, "loses the check"),
        ("#[dd(default = 1)] a: i32", "`a` loses its default"),
        ("a: i64", "`a` changes from bigint to int"),
    ] {
        for mut project in Project::on(ALL_ENGINES).await {
            project.begin("a: i32", "SELECT 1").await;
            project.answer("sync --reverse", "n").ended(0);
            declare(&project, field);
            let before = project.text();
            project.answer("sync --reverse", "n").ended(1).prints(loss);
            assert_eq!(project.text(), before);
            project.answer("sync --reverse", "y").ended(0);
            project.run("check").ended(0);
        }
    }
}

#[tokio::test]
async fn a_reverse_edits_only_the_chosen_tables() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32", "CREATE TABLE north_one (id int PRIMARY KEY)").await;
        project.sql("CREATE TABLE north_two (id int PRIMARY KEY)").await.unwrap();
        declare(&project, "#[dd(unique)] a: i32, unsynced: i32");
        project.run("sync --reverse --tables on").ended(2).prints("no table matches `on`");
        let run = project.answer("sync --reverse --tables on*", "n").ended(0);
        let text = project.text();
        assert!(text.contains("struct One") && !text.contains("struct Two"), "{text}");
        assert!(text.contains("#[dd(unique)] a: i32, unsynced: i32"), "{text}");
        assert!(!run.out.contains("no table"), "{run:?}");
    }
}
