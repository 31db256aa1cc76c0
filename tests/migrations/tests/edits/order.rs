//! Nothing is destroyed before its last reader has run, and no key precedes the fills of its columns.

use super::engine::{ALL_BUT_POSTGRES, ALL_ENGINES, Engine, MYSQL_FAMILY, SERVERS};
use super::overview::section;
use super::project::Project;

const OLD: &str = "struct Orders { #[dd(pk)] id: i32 }
    struct Shipment { #[dd(pk)] id: i32, city: String }";
const CITY: &str = "(SELECT city FROM north_shipment s WHERE s.id = north_orders.id)";
const ALL: &str = "sync --allow-drop --allow-data-loss";

async fn shops(engines: &[Engine]) -> Vec<Project> {
    let mut projects = Project::on(engines).await;
    for project in &mut projects {
        project.declare(OLD);
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_orders VALUES (1), (2)").await.unwrap();
        project.sql("INSERT INTO north_shipment VALUES (1, 'Oslo'), (2, 'Rome')").await.unwrap();
    }
    projects
}

fn orders(fill: &str) -> String {
    format!("struct Orders {{ #[dd(pk)] id: i32, #[dd(fill = {fill:?})] city: Option<String> }}\n")
}

async fn column(project: &mut Project, table: &str, column: &str) -> String {
    let rows = project.query(&format!("SELECT {column} FROM north_{table} ORDER BY 1")).await;
    rows.unwrap().concat().into_iter().map(Option::unwrap_or_default).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn a_later_loss_is_shown_and_needs_its_flag_before_anything_changes() {
    for (shipment, options, loss, flag) in [
        (
            "struct Shipment { #[dd(pk)] id: i32 }",
            "",
            "drop column `city`",
            "--allow-drop=shipment.city",
        ),
        ("", " --drop-table shipment", "north_shipment: drop table", "--allow-drop=shipment"),
        (
            r#"struct Shipment { #[dd(pk)] id: i32, #[dd(type = "varchar(2)")] city: String }"#,
            "",
            "change column `city`",
            "--allow-data-loss",
        ),
    ] {
        for mut project in shops(ALL_ENGINES).await {
            project.declare(&(orders(CITY) + shipment));
            let plan = project.run(&format!("plan{options}")).ended(0).out;
            assert!(section(&plan, "losses").concat().contains(loss), "{plan}");
            let name = flag.split('=').next().unwrap();
            project.refusable(&format!("sync{options}")).await.unwrap().ended(1).prints(name);
            project.run(&format!("sync{options} {flag}")).ended(0);
            assert_eq!(column(&mut project, "orders", "city").await, "Oslo Rome");
            project.run("check").ended(0);
        }
    }
}

#[tokio::test]
async fn a_fill_that_uses_a_view_or_a_function_reads_everything() {
    const VIEW: &str = "CREATE VIEW cities AS SELECT id, city AS place FROM north_shipment";
    const ON_MYSQL: &str = "CREATE FUNCTION place(n int) RETURNS text READS SQL DATA RETURN (SELECT city FROM north_shipment WHERE id = n)";
    const ON_POSTGRES: &str = "CREATE FUNCTION place(n int) RETURNS text LANGUAGE sql AS 'SELECT city FROM north_shipment WHERE id = n'";
    for (engines, [code, on_postgres], fill) in [
        (ALL_ENGINES, [VIEW; 2], "(SELECT place FROM cities WHERE cities.id = north_orders.id)"),
        (SERVERS, [ON_MYSQL, ON_POSTGRES], "place(id)"),
    ] {
        for mut project in shops(engines).await {
            let code = if project.engine == Engine::Postgres { on_postgres } else { code };
            project.sql(code).await.unwrap();
            let narrow =
                r#"struct Shipment { #[dd(pk)] id: i32, #[dd(type = "varchar(2)")] city: String }"#;
            project.declare(&(orders(fill) + narrow));
            let run = project.run(ALL);
            if project.engine == Engine::Postgres && code.contains("VIEW") {
                // PostgreSQL changes no type under a view.
                run.ended(1);
                assert_eq!(column(&mut project, "shipment", "city").await, "Oslo Rome");
                continue;
            }
            run.ended(0);
            assert_eq!(column(&mut project, "orders", "city").await, "Oslo Rome");
            assert_eq!(column(&mut project, "shipment", "city").await, "Os Ro");
        }
    }
}

#[tokio::test]
async fn a_fill_may_use_the_old_or_the_new_name() {
    let renamed = r#"#[dd(rename_from = "shipment")] struct Delivery { #[dd(pk)] id: i32, #[dd(rename_from = "city", unique)] town: String }"#;
    for table in ["north_shipment", "north_delivery"] {
        for name in ["city", "town"] {
            for mut project in shops(ALL_ENGINES).await {
                project.declare(
                    &(orders(&CITY.replace("city", name).replace("north_shipment", table))
                        + renamed),
                );
                project.run("sync").ended(0);
                assert_eq!(column(&mut project, "orders", "city").await, "Oslo Rome");
                assert_eq!(column(&mut project, "delivery", "town").await, "Oslo Rome");
            }
        }
    }
}

#[tokio::test]
async fn a_fill_sees_the_label_that_it_quotes() {
    for mut project in Project::on(ALL_BUT_POSTGRES).await {
        let declare = |project: &Project, variant: &str, field: &str| {
            project.declare(&format!(
                "#[derive(Value)] pub enum State {{ Open, {variant} }}
                 struct Item {{ #[dd(pk)] id: i32, state: State, {field} }}"
            ));
        };
        declare(&project, "Done", "");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 'Done')").await.unwrap();
        declare(
            &project,
            r#"#[dd(rename_from = "Done")] Closed"#,
            r#"#[dd(fill = "state = 'Done'")] over: bool"#,
        );
        project.run("sync").ended(0);
        assert_eq!(column(&mut project, "item", r#""over""#).await, "1");
        assert_eq!(column(&mut project, "item", "state").await, "Closed");
    }
}

#[tokio::test]
async fn keys_and_their_foreign_keys_follow_the_fills() {
    for rule in ["pk", "unique"] {
        for mut project in Project::on(ALL_ENGINES).await {
            project.declare(
                "struct Team { #[dd(pk)] id: i32 }
                 struct Member { #[dd(pk, references(Team.id))] team: i32, #[dd(pk)] seat: i32 }",
            );
            project.run("sync").ended(0);
            project.sql("INSERT INTO north_team VALUES (1), (2)").await.unwrap();
            project.sql("INSERT INTO north_member VALUES (1, 1), (2, 1)").await.unwrap();
            let id = if rule == "pk" { "" } else { "#[dd(pk)] id: i32," };
            project.declare(&format!(
                r#"struct Team {{ {id} #[dd({rule}, fill = "id * 10")] code: i32 }}
                   struct Member {{ #[dd(pk, references(Team.code))]
                       #[dd(fill = "(SELECT code FROM north_team t WHERE t.id = north_member.team)")]
                       team_code: i32, #[dd(pk)] seat: i32 }}
                   struct Badge {{ #[dd(pk, references(Team.code))] code: i32 }}"#
            ));
            let plan = project.run("sync --allow-drop").ended(0).out;
            assert!(section(&plan, "invented values").is_empty(), "{plan}");
            assert_eq!(column(&mut project, "member", "team_code").await, "10 20");
            project.run("check").ended(0);
        }
    }
}

#[tokio::test]
async fn a_foreign_key_that_keeps_its_values_for_another_key_is_refused() {
    for mut project in Project::on(ALL_ENGINES).await {
        let declare = |project: &Project, key: &str, name: &str| {
            project.declare(&format!(
                "struct Team {{ #[dd(pk{key})] {name}: i32 }}
                 struct Member {{ #[dd(pk)] id: i32, #[dd(references(Team.{name}))] team: i32 }}"
            ));
        };
        declare(&project, "", "id");
        project.run("sync --records").ended(0);
        project.sql("INSERT INTO north_team VALUES (1), (2)").await.unwrap();
        project.sql("INSERT INTO north_member VALUES (1, 1)").await.unwrap();
        for (key, is_refused) in [
            (r#", fill = "3 - id""#, true),
            (r#", fill = "id""#, false),
            (r#", rename_from = "id""#, false),
        ] {
            declare(&project, key, "code");
            let plan = project.run("plan").ended(0).out;
            assert_eq!(
                plan.to_lowercase().contains("refused:\n  north_member: `team` keeps"),
                is_refused,
                "{plan}"
            );
        }
    }
}

#[tokio::test]
async fn a_write_to_a_source_in_another_table_is_reported_before_the_drop() {
    for mut project in shops(ALL_ENGINES).await {
        project.declare(&(orders(CITY) + "struct Shipment { #[dd(pk)] id: i32 }"));
        project.run("sync --keep-column shipment.city").ended(0);
        project.sql("UPDATE north_shipment SET city = 'Bern' WHERE id = 1").await.unwrap();
        project.run("plan").ended(0).prints("`city` differs from its `fill`: 1");
    }
}

#[tokio::test]
async fn the_fill_of_a_new_table_is_no_copy() {
    for mut project in shops(ALL_ENGINES).await {
        let place = orders(CITY).replace("Orders", "Place").replace("north_orders", "north_place");
        project.declare(&(OLD.replace(", city: String", "") + "\n" + &place));
        let refusal = project.refusable(ALL).await.unwrap().ended(1);
        refusal.prints("no rows to copy `north_shipment`.`city` to");
        project.sql("DELETE FROM north_shipment").await.unwrap();
        project.run(ALL).ended(0);
    }
}

#[tokio::test]
async fn a_source_stays_while_a_trigger_of_another_table_reads_it() {
    for mut project in shops(MYSQL_FAMILY).await {
        // The running version uses only the orders.
        project.declare("struct Orders { #[dd(pk)] id: i32 }");
        super::replicated::start_declared(&project, "1.0").await;
        project.declare(&(orders(CITY) + OLD.lines().last().unwrap()));
        project.run("sync").ended(0);
        project.declare(&(orders(CITY) + "struct Shipment { #[dd(pk)] id: i32 }"));
        project.refusable(ALL).await.unwrap().ended(1).prints("still reads it");
        project.sql("INSERT INTO north_orders (id) VALUES (3)").await.unwrap();
    }
}

#[tokio::test]
async fn a_postponed_drop_holds_back_no_other_change() {
    for (old, new) in [
        (
            "#[dd(pk)] id: i32, #[dd(index)] s: String",
            r#"#[dd(pk)] id: i32, #[dd(type = "text")] s: String"#,
        ),
        ("#[dd(pk)] s: String", "#[dd(pk, auto)] id: i64, s: String"),
    ] {
        for mut project in shops(ALL_ENGINES).await {
            project.declare(&format!("{OLD}\nstruct Other {{ {old} }}"));
            project.run("sync").ended(0);
            project.declare(&format!(
                "{}struct Shipment {{ #[dd(pk)] id: i32 }}\nstruct Other {{ {new} }}",
                orders(CITY)
            ));
            project.run(ALL).ended(0);
            assert_eq!(column(&mut project, "orders", "city").await, "Oslo Rome");
        }
    }
}

#[tokio::test]
async fn a_fill_reads_a_float_before_it_is_rounded() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        project.begin("a: f64", "INSERT INTO north_item VALUES (1, 19.99)").await;
        super::consent::declare(&project, r#"a: f32, #[dd(fill = "a")] b: f64"#);
        project.refusable("sync").await.unwrap().ended(1).prints("--allow-data-loss");
        project.run("sync --allow-data-loss").ended(0);
        assert_eq!(column(&mut project, "item", "b").await, "19.99");
    }
}

/// A saved plan applies only if the statements are the same.
#[tokio::test]
async fn a_drop_that_no_fill_reads_stays_in_the_first_statements() {
    for mut project in shops(ALL_ENGINES).await {
        let fill = "(SELECT max(s.id) FROM north_shipment s WHERE s.id = north_orders.id)";
        let orders = orders(fill).replace("city: Option<String>", "last: Option<i32>");
        project.declare(&(orders + "struct Shipment { #[dd(pk)] id: i32 }"));
        let plan = project.run("plan").ended(0).out;
        assert!(plan.contains("- column `city`") && !plan.contains("at the end"), "{plan}");
    }
}
