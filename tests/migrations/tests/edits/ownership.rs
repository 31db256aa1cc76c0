//! No sync changes the tables that the manifest leaves to another program.

use std::fs;

use doudou_db::Error;
use doudou_test_support::fails;
use doudou_test_support::orm::connect;
use doudou_test_tables::dao;

use super::engine::{ALL_ENGINES, MYSQL_FAMILY, ONLY_POSTGRES, ONLY_SQLITE, SERVERS};
use super::project::Project;

const REVERSE: &str = "sync --reverse";

pub(super) fn list(project: &Project, tables: &str) {
    let list = format!("[package.metadata.doudou]\r\nexternal-tables = [{tables}] # theirs\r\n");
    fs::write(project.root().join("Cargo.toml"), super::package::manifest() + &list).unwrap();
}

fn declare(project: &Project, theirs: &str, ours: &str) {
    let table = |name, fields| {
        format!("#[derive(Table)] pub struct {name} {{ #[dd(pk)] id: i32, {fields} }}")
    };
    project.write("mod.rs", &(table("Customer", theirs) + &table("Note", ours)));
}

#[tokio::test]
async fn the_command_changes_only_the_own_tables() {
    const THEIRS: &str = "#[dd(default = 1)] level: i32";
    const OURS: &str = "#[dd(references(Customer.id))] customer: Option<i32>";
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "#[dd(default = 2, index)] level: i32, phone: Option<i32>", "");
        project.run("sync").ended(0);
        let definition = |project: &mut Project| project.run("--pre=north_c inspect").ended(0).out;
        let before = definition(&mut project);
        list(&project, "\"Customer\"");

        // The structs are behind the owner's migration.
        declare(&project, THEIRS, OURS);
        let check = project.run("check").ended(1).prints(REVERSE).prints("`phone`");
        let drift = check.prints("1 to change, 0 to drop; 1 external table differs").out;
        assert!(["losses", "--allow-drop"].iter().all(|text| !drift.contains(text)), "{drift}");
        project.run("plan --format markdown").ended(0).prints("**External tables**");
        project.run("sync --allow-drop --allow-data-loss").ended(0).prints(REVERSE);
        project.sql("SELECT customer FROM north_note").await.unwrap();
        for fields in [
            "level: i64, phone: Option<i32>",
            "level: i32, new: Option<i32>",
            r#"#[dd(rename_from = "level")] rank: i32"#,
            r#"level: i32, #[dd(fill = "1")] phone: i32"#,
        ] {
            declare(&project, fields, OURS);
            project.run("sync --allow-drop --ignore-versions").prints(REVERSE);
            assert!(!project.run("plan --format sql").out.contains("\nALTER"), "{}", project.log);
        }
        let renamed = r#"#[derive(Table)] #[dd(rename_from = "customer")] pub struct Client {
            #[dd(pk)] id: i32 }"#;
        project.write("mod.rs", renamed);
        project.run("sync --allow-drop").ended(1).prints(REVERSE);
        project.write("mod.rs", "");
        project.run("sync --allow-drop --prune").ended(2).prints("--drop-table");
        project.run("sync --allow-drop --drop-table customer").ended(2).prints("another program");
        assert_eq!(definition(&mut project), before);

        // A table that gets its struct from the database is the owner's too.
        declare(&project, THEIRS, OURS);
        project.sql("CREATE TABLE north_coupon (id integer NOT NULL PRIMARY KEY)").await.unwrap();
        project.run("check").prints("north_coupon: no struct declares it; `sync --reverse`");
        project.run(REVERSE).ended(0);
        let manifest = fs::read_to_string(project.root().join("Cargo.toml")).unwrap();
        assert!(
            manifest
                .replace("North_", "north_")
                .ends_with("= [\"north_coupon\", \"Customer\"] # theirs\r\n"),
            "{manifest}"
        );
        project.run("sync").ended(0).prints("nothing to do");
        project.sql("DROP TABLE north_coupon").await.unwrap();
        project.run("sync").ended(1).prints("another program");

        list(&project, "");
        project.run("sync").ended(0);
        project.run("check").ended(0);
    }
}

#[tokio::test]
async fn check_reports_any_difference_without_advising_a_drop() {
    for mut project in Project::on(SERVERS).await {
        declare(&project, "/** Theirs. */ a: i32, b: Option<i32>", "");
        project.run("sync").ended(0);
        list(&project, "\"customer\"");
        project.run("check").ended(0);
        declare(&project, "/** Ours. */ a: i32, b: Option<i32>", "");
        project.run("check").ended(0);
        for fields in ["a: i32", "a: i32, c: String"] {
            declare(&project, fields, "");
            let check = project.run("check").ended(1).prints(REVERSE);
            let drift = check.prints("0 to change, 0 to drop; 1 external table differs").out;
            assert!(!drift.contains("ALTER TABLE") && !drift.contains("losses"), "{drift}");
        }
        project.sql("CREATE UNIQUE INDEX theirs ON north_customer (a)").await.unwrap();
        project
            .run("check")
            .ended(1)
            .prints("only the table has the column `b`")
            .prints("`theirs`");
    }
}

#[tokio::test]
async fn a_difference_is_a_fact_that_is_stated_once() {
    for mut project in Project::on(ALL_ENGINES).await {
        let name = |length| format!(r#"#[dd(type = "varchar({length})")] name: String"#);
        declare(&project, &format!("{}, phone: Option<i32>, level: i32", name(80)), "");
        project.run("sync").ended(0);
        project.sql("CREATE VIEW later_view AS SELECT 1 AS n").await.unwrap();
        list(&project, r#""customer", "costumer", "later_*", "later_view""#);
        declare(&project, &format!("{}, level: i32", name(50)), "");
        for arguments in ["sync", "check"] {
            let run = project.run(arguments).prints("only the table has the column `phone`");
            let text = run.prints("(50)").prints("has `costumer`, which names no");
            let text = text.out + &text.err;
            assert_eq!(
                [text.matches("`phone`").count(), text.matches(REVERSE).count()],
                [1, 1],
                "{text}"
            );
            assert!(
                ["drop the", "narrow", "text(", "later_"].iter().all(|word| !text.contains(word)),
                "{text}"
            );
        }
    }
}

#[tokio::test]
async fn a_required_column_without_a_field_stops_no_migration_of_the_own_tables() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "name: String, #[dd(unique)] secret: String, phone: Option<i32>", "");
        project.run("sync").ended(0);
        list(&project, "\"customer\"");

        declare(&project, "name: String", "a: i32");
        project.run("plan --format sql").ended(0).prints("\nALTER TABLE");
        let sync = project.run("sync").ended(0).prints("an insert needs a value for `secret`");
        let sync = sync.prints("#[dd(view)]");
        assert!(!format!("{sync:?}").contains("a value for `phone`"), "{sync:?}");
        project.run("check").ended(1).prints("an insert needs a value for `secret`");

        // A reader of the column changes nothing, because the column stays anyway.
        project.run("reader reports north_customer.secret").ended(0);
        declare(&project, "name: String", "a: i32, b: i32");
        project.run("plan --out a.plan").ended(0);
        project.run("sync --plan a.plan").ended(0);
        project.sql("SELECT a, b, secret FROM north_note, north_customer").await.unwrap();
    }
}

#[tokio::test]
async fn a_service_leaves_them_alone_and_starts_if_it_can() {
    let tables = dao::TABLES.with_external(&["user"]);
    for mut project in Project::on(SERVERS).await {
        let db = doudou_db::Db::test_on(&project.url, tables).await;
        assert_eq!(db.count(dao::user::ID.eq(1)).await.unwrap(), 0);
        let db = connect(&project.url, &[]).await;
        fails!(db.sync(tables), Error::Schema(_), "run that program's migration");
        db.sync(dao::TABLES).await.unwrap();
        project.sql(r#"ALTER TABLE "user" ALTER score SET DEFAULT 55"#).await.unwrap();
        let before = project.run("--pre= inspect").out;
        for profile in ["dev", "prod"] {
            let db = connect(&project.url, &[("GDD_ENV", profile)]).await;
            db.sync(tables).await.unwrap();
            assert_eq!(project.run("--pre= inspect").out, before);
        }
        project.sql(r#"ALTER TABLE "user" ADD theirs int NOT NULL"#).await.unwrap();
        fails!(db.sync(tables), Error::Schema(_), "an insert needs a value for `theirs`");
        project.sql(r#"ALTER TABLE "user" DROP theirs"#).await.unwrap();
        project.sql(r#"ALTER TABLE "user" DROP score"#).await.unwrap();
        fails!(db.release(tables, "shop", "1.0.0").into_future(), Error::Schema(_), REVERSE);
    }
}

#[tokio::test]
async fn a_type_that_they_share_stays() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        let note = |variant| {
            format!(
                "#[derive(Value)] pub enum State {{ Open, {variant} }}
                 #[derive(Table)] pub struct Note {{ #[dd(pk)] id: i32, state: State }}"
            )
        };
        project.write("mod.rs", &note("Done"));
        project.run("sync").ended(0);
        project.sql("CREATE TABLE north_customer AS SELECT * FROM north_note").await.unwrap();
        list(&project, "\"customer\"");
        assert!(!project.run("sync").ended(0).out.contains("--prune"));
        for variant in [r#"#[dd(rename_from = "Done")] Closed"#, "Done, Late"] {
            project.write("mod.rs", &note(variant));
            project.run("sync").ended(2).prints("`north_customer`: another program owns it");
        }
    }
}

#[tokio::test]
async fn a_plan_names_the_parent_that_a_copy_locks() {
    const KEY: &str = "#[dd(references(Customer.id))] customer: i32, n: i32";
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, "", KEY);
        project.run("sync").ended(0);
        list(&project, "\"customer\"");
        let changed =
            KEY.replace("id))", "id, on_delete = \"cascade\"))").replace("n: i32", "n: i64");
        declare(&project, "", &changed);
        project.run("plan").ended(0).prints("also blocks reads and writes of `north_customer`");
    }
}

#[tokio::test]
async fn the_keys_of_tenants_have_advice_of_their_own() {
    const KEY: &str = "#[dd(references(Customer.id))] customer: i32";
    for mut project in Project::on(SERVERS).await {
        declare(&project, "org: i32", &format!("org: i32, {KEY}"));
        project.run("sync").ended(0);
        list(&project, "\"*\"");
        let auto = |text: String| {
            project.write("mod.rs", &text.replace("#[dd(pk)]", "#[dd(pk(across_tenants))]"));
        };
        declare(&project, "#[dd(tenant)] org: i32", &format!("#[dd(tenant)] org: i32, {KEY}"));
        auto(project.text());
        project.run("sync").ended(1).prints("`across_tenants`");
        project.run("check").ended(1).prints("SQL for the owner").prints("FOREIGN KEY");
    }
}

#[tokio::test]
async fn a_new_struct_omits_the_remembered_prefix() {
    let mut project = Project::on(ONLY_SQLITE).await.remove(0);
    declare(&project, "", "");
    project.run("--pre= sync").ended(0);
    list(&project, "\"note\"]\r\ncrud-prefix = \"crm_\"\r\nignore-tables = [");
    project.sql("CREATE TABLE crm_coupon (id integer NOT NULL PRIMARY KEY)").await.unwrap();
    project.run("--pre= sync --reverse").ended(0);
    assert!(project.text().contains("struct Coupon"), "{}", project.text());
}
