//! The plan of a conversion names the views and constraints that would stop working.

use doudou_test_support::needs;

use super::migrations::assert_has;
use super::{MANIFEST, STRUCTS, Schema, connect, edited, project};

/// The views `v0`, `v1` and so on, each with whether the workers can run it as it is.
const VIEWS: &[(bool, &str)] = &[
    (false, "t.org, text FROM ticket t JOIN comment c ON ticket_id = t.id"),
    (false, "* FROM v0"),
    (true, "org, id, title FROM ticket"),
    (false, "t.org, text FROM v2 t LEFT JOIN comment c ON ticket_id = t.id"),
    (true, "t.org, text FROM v2 t LEFT JOIN comment c ON ticket_id = t.id AND c.org = t.org"),
    (false, "t.org FROM ticket t JOIN comment c ON ticket_id = t.id OR c.org = t.org"),
    (false, "t.org, u.title FROM ticket t JOIN ticket u ON u.id = t.twin_id"),
    (false, "c.org FROM comment c JOIN offer o USING (org) JOIN ticket t ON t.id = o.ticket_id"),
    (true, "org, code FROM ticket JOIN plan ON plan.id = plan_id JOIN comment USING (org)"),
    (false, "(SELECT count(*) FROM comment WHERE ticket_id = t.id) FROM ticket t"),
    (true, "(SELECT count(*) FROM comment WHERE ticket_id = t.id AND org = t.org) FROM ticket t"),
    (false, "(SELECT count(*) FROM ticket WHERE plan_id = plan.id) FROM plan"),
    (true, "org, title FROM ticket UNION ALL SELECT org, text FROM comment"),
    (
        true,
        "title, n FROM ticket JOIN (SELECT org, count(*) n FROM offer GROUP BY 1) o USING (org)",
    ),
    (false, "org, count(*) FROM ticket GROUP BY ROLLUP (org)"),
    (true, "code FROM plan"),
];

async fn the_plan_names_what_breaks(schema: &Schema) {
    let before = project(STRUCTS).with("Cargo.toml", &MANIFEST.replace("true", "false"));
    schema.ddl(&before, "sync", 0).await;
    let views = VIEWS
        .iter()
        .enumerate()
        .map(|(at, (_, sql))| format!("CREATE VIEW v{at} AS SELECT {sql};"));
    schema.run(&views.collect::<String>()).await;
    schema
        .run("CREATE MATERIALIZED VIEW stored AS TABLE v0; CREATE VIEW above AS TABLE stored")
        .await;
    schema.run("CREATE FUNCTION known(bigint) RETURNS bool LANGUAGE sql AS 'SELECT $1 IN (SELECT id FROM ticket)'").await;
    schema.run("ALTER TABLE offer ADD CONSTRAINT is_known CHECK (known(ticket_id))").await;
    let plan = schema.ddl(&project(STRUCTS), "plan", 0).await;
    for (at, (works, sql)) in VIEWS.iter().enumerate() {
        assert_ne!(plan.contains(&format!("view `v{at}` may fail")), *works, "{sql}: {plan}");
    }
    assert_has(&plan, "read-only: `v10`, `v11`, `v15`, `v2`, `v9`\n");
    assert_has(&plan, "view `stored` may fail");
    assert!(!plan.contains("view `above` may fail"), "{plan}");
    assert_has(&plan, "the check `is_known`, which calls `known`");
    schema.run("ALTER TABLE offer DROP CONSTRAINT is_known").await;

    let exclusion =
        r#"#[dd(exclude(name = "one_name", sql = "USING btree (name WITH =)"))] pub struct Entry"#;
    let refusal =
        schema.ddl(&project(&edited(&[("pub struct Entry", exclusion)])), "plan", 2).await;
    assert_has(&refusal, "add `account_id WITH =` to `one_name`");
}

#[tokio::test]
async fn on_an_imitation() {
    needs!(Postgres);
    the_plan_names_what_breaks(&Schema::imitated().await).await;
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn on_a_cluster() {
    let Some(schema) = Schema::on_cluster("views").await else { return };
    the_plan_names_what_breaks(&schema).await;
    schema.ddl(&project(STRUCTS), "sync --ignore-versions", 0).await;
    let db = connect(&schema.url, &[]).await.unwrap().all_tenants();
    for (at, (works, sql)) in VIEWS.iter().enumerate() {
        let result = db.query::<String>(&format!("EXPLAIN SELECT * FROM v{at}"), ()).await;
        // A subplan collects a table from all workers.
        let is_direct =
            result.as_ref().is_ok_and(|plan| !plan.concat().contains("Distributed Subplan"));
        assert_eq!(is_direct, *works, "{sql}: {result:?}");
    }
}
