//! One table under several names: in another letter case, or with its schema.

use super::engine::{ALL_ENGINES, MYSQL_FAMILY, ONLY_POSTGRES, SERVERS};
use super::project::Project;

const ORDER: &str =
    r#"#[dd(name = "Order")] struct Order { #[dd(pk)] id: i32, note: Option<i32> }"#;
const LINE: &str = "struct Line { #[dd(pk)] id: i32, #[dd(references(Order.id))] order_id: i32 }";
const OTHER: &str = "struct Other { #[dd(pk)] id: i32 }";

fn list(project: &Project, key: &str, pattern: &str) {
    let settings = format!("[package.metadata.doudou]\n{key} = [{pattern:?}]\n");
    let manifest = super::package::manifest() + &settings;
    std::fs::write(project.root().join("Cargo.toml"), manifest).unwrap();
}

#[tokio::test]
async fn a_table_is_dropped_only_when_no_spelling_of_it_is_in_use() {
    for mut project in Project::ignoring_case().await {
        project.declare(&format!("{ORDER}\n{OTHER}"));
        project.run("--pre=BIZ_ sync").ended(0);
        project.run("--pre=BIZ_ reader reports BIZ_Order.note").ended(0);

        project.declare(OTHER);
        for option in ["--prune", "--drop-table order", "--drop-table biz_ORDER"] {
            let run = project.run(&format!("--pre=BIZ_ sync --allow-drop {option}")).ended(0);
            assert!(!run.prints("waits for the reader reports").out.contains("would drop it"));
            project.query("SELECT note FROM biz_order").await.unwrap();
        }
        project.run("--pre=BIZ_ forget reports").ended(0);
        project.run("--pre=BIZ_ sync --allow-drop=Order --drop-table Order").ended(0);
        project.query("SELECT note FROM biz_order").await.unwrap_err();
    }
}

#[tokio::test]
async fn a_flag_and_a_summary_take_two_spellings_for_one_table() {
    for mut project in Project::ignoring_case().await {
        project.declare(ORDER);
        project.run("--pre=BIZ_ sync").ended(0);
        project.declare(&ORDER.replace("note: Option<i32>", r#"#[dd(fill = "id")] size: i64"#));
        project.run("--pre=BIZ_ sync --allow-drop=order.note").ended(0).prints(" 1 to change");
    }
}

#[tokio::test]
async fn a_script_from_a_server_that_ignores_case_runs_on_any_other() {
    let others = Project::on(MYSQL_FAMILY).await;
    for (mut project, mut other) in Project::ignoring_case().await.into_iter().zip(others) {
        let renamed = ORDER.replace(r#""Order""#, r#""Sale", rename_from = "Order""#);
        let wider = format!("{renamed}\n{LINE}").replace("id: i32", "id: i64");
        for structs in [format!("{ORDER}\n{LINE}"), wider] {
            project.declare(&structs);
            let script = project.run("--pre=BIZ_ plan --format sql").ended(0).out;
            project.run("--pre=BIZ_ sync").ended(0);

            // The other database has another name.
            let is_guard = |line: &str| line.contains("written for another database");
            let script: String =
                script.split_inclusive('\n').filter(|line| !is_guard(line)).collect();
            other.declare(&structs);
            other.script(&script).await.expect(&script);
            other.run("--pre=BIZ_ check").ended(0);
        }
    }
}

#[tokio::test]
async fn a_twin_in_another_letter_case_gets_a_warning() {
    for mut project in Project::on(SERVERS).await {
        if project.ignores_case {
            continue;
        }
        project.sql("CREATE TABLE north_order (id int PRIMARY KEY, note int)").await.unwrap();
        project.sql("INSERT INTO north_order VALUES (1, 7)").await.unwrap();
        project.declare(ORDER);
        project.run("plan").ended(0).prints("letter case").prints(r#"rename_from = "order""#);
        project.run("--pre=NORTH_ plan").ended(0).prints("letter case").prints(r#""=north_order""#);

        // The warning stays while both exist.
        project.run("sync").ended(0);
        project.run("sync").ended(0).prints("`north_order` differs from it only in letter case");

        project.sql(r#"DROP TABLE "north_Order""#).await.unwrap();
        project.declare(&ORDER.replace(r#""Order""#, r#""Order", rename_from = "order""#));
        let cured = project.run("sync").ended(0);
        assert!(!(cured.out + &cured.err).contains("letter case"));
        assert_eq!(project.value(r#"SELECT note FROM "north_Order""#).await, "7");
    }
}

#[tokio::test]
async fn a_rename_of_only_the_letter_case_does_nothing_where_that_is_ignored() {
    for mut project in Project::ignoring_case().await {
        project.declare(&ORDER.replace(r#""Order""#, r#""order""#));
        project.run("sync --records").ended(0);
        project.run("reader reports north_order").ended(0);
        project.declare(&ORDER.replace(r#""Order""#, r#""Order", rename_from = "order""#));
        project.run("sync").ended(0).prints("nothing to do: the table matches");
    }
}

#[tokio::test]
async fn drop_table_reaches_a_schema_without_structs() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        let elsewhere = ORDER.replace(r#"name = "Order""#, r#"schema = "auth""#);
        project.declare(&format!("{elsewhere}\n{OTHER}"));
        project.run("sync --records").ended(0);
        project.sql("CREATE TABLE auth.north_theirs (id int)").await.unwrap();

        project.declare(OTHER);
        project.run("sync --allow-drop=auth.order --drop-table auth.order").ended(0);
        project.query("SELECT * FROM auth.north_order").await.unwrap_err();
        project.query("SELECT * FROM auth.north_theirs").await.unwrap();
    }
}

#[tokio::test]
async fn drop_table_says_why_it_drops_nothing() {
    for mut project in Project::on(ALL_ENGINES).await {
        let tables = ["Used", "Free", "Other"].map(|name| OTHER.replace("Other", name));
        project.declare(&tables.join("\n"));
        project.run("sync --records").ended(0);
        project.run("reader reports north_used").ended(0);

        project.declare(OTHER);
        let drop = "sync --allow-drop --drop-table";
        project.run(&format!("{drop} used --drop-table free")).ended(0).prints("dropped together");
        project.run(&format!("{drop} other")).ended(2).prints("a struct declares it");
        project.run(&format!("{drop} gone")).ended(2).prints("there is no such table");
        project.run(&format!("--pre= {drop} doudou_steps")).ended(2).prints("own records");
        list(&project, "ignore-tables", "fr*");
        project.run(&format!("{drop} free")).ended(2).prints("`ignore-tables`");
        project.query("SELECT * FROM north_used, north_free").await.unwrap();
    }
}

#[tokio::test]
async fn a_table_that_no_struct_could_describe_is_kept_for_its_reader() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        project.declare(&format!("{ORDER}\n{LINE}"));
        project.run("sync").ended(0);
        project.run("reader reports north_line").ended(0);
        let inherit = "CREATE TABLE base (id int); ALTER TABLE north_line INHERIT base";
        project.sql(inherit).await.unwrap();

        project.declare(OTHER);
        project.run("sync --allow-drop --drop-table line").ended(0).prints("the reader reports");
        project.query("SELECT * FROM north_line").await.unwrap();
    }
}

#[tokio::test]
async fn a_pattern_protects_a_table_with_and_without_its_home_schema() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        project.sql("CREATE SCHEMA app").await.unwrap();
        project.url += if project.url.contains('?') { "&schema=app" } else { "?schema=app" };
        let stated = ORDER.replace(r#"name = "Order""#, r#"schema = "app""#);
        project.declare(&stated);
        project.run("sync").ended(0);

        for pattern in ["app.order", "app.north_o*", "order"] {
            list(&project, "external-tables", pattern);
            for structs in [&*stated, &stated.replace(r#"#[dd(schema = "app")]"#, "")] {
                project.declare(&structs.replace("note:", "#[dd(index)] note:"));
                let run = project.run("sync").ended(0).prints("another program owns the table");
                assert!(!run.err.contains("names no struct"), "{}", run.err);
            }
        }
    }
}

#[tokio::test]
async fn the_new_name_of_an_unfinished_rename_is_explained() {
    for mut project in Project::on(SERVERS).await {
        project.declare(ORDER);
        project.run("sync").ended(0);
        project.run("reader old north_Order").ended(0);
        project.declare(&ORDER.replace(r#""Order""#, r#""sale", rename_from = "Order""#));
        project.run("sync").ended(0);
        project.run("reader new north_sale.note").ended(2).prints("is unfinished");
        project.run("forget old").ended(0);

        project.declare(OTHER);
        project.run("plan --drop-table sale").ended(2).prints("is still called");
        project.run("plan --drop-table Order").prints("remove the view");
    }
}

#[tokio::test]
async fn a_name_that_begins_like_the_prefix_still_gets_it() {
    let mut projects = Project::on(ALL_ENGINES).await;
    projects.extend(Project::ignoring_case().await);
    for mut project in projects {
        project.declare(&format!("{ORDER}\n{OTHER}"));
        project.run("--pre=or sync").ended(0);
        project.sql(r#"CREATE TABLE "order" (id int)"#).await.unwrap();

        project.declare(OTHER);
        for code in [0, 2] {
            project.run("--pre=or sync --allow-drop --drop-table Order").ended(code);
            project.query(r#"SELECT * FROM "orOrder""#).await.unwrap_err();
            project.query(r#"SELECT * FROM "order""#).await.unwrap();
        }
    }
}
