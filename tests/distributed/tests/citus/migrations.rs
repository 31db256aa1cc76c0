//! Syncs with `distribute-tenants = true`.

use doudou_distributed_tests::spread_dao::{comment, plan, ticket};
use doudou_rt::db::{Db, Error};
use doudou_rt::jobs::Job;
use doudou_rt::topics::Topic;
use doudou_test_support::needs;

use super::logins::Tokens;
use super::operations::{fill, new_ticket};
use super::{MANIFEST, STRUCTS, Schema, connect, edited, project};

const NEWS: Topic<i32> = Topic::new("news");

const UNPLACED: &str = "
    SELECT relname FROM pg_class WHERE relnamespace = current_schema()::regnamespace AND relkind = 'r'
      AND relname !~ '\\d$|versions|history' AND oid NOT IN (SELECT logicalrelid FROM pg_dist_partition)";

#[track_caller]
pub(super) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no `{part}` in {text}");
}

/// Writes to the two tables of doudou that number their rows.
async fn publish_and_enqueue(pool: &Db) {
    NEWS.publish(&pool.tenant(1), "all", &1).await.unwrap();
    Job::new("mail", &()).later(&pool.tenant(1)).key("line").await.unwrap();
}

async fn an_existing_database_is_converted(schema: &Schema) {
    let before = project(STRUCTS).with("Cargo.toml", &MANIFEST.replace("true", "false"));
    let after = project(STRUCTS);
    schema.ddl(&before, "sync", 0).await;
    assert!(schema.run(UNPLACED).await.contains(&"ticket".to_owned()));
    let old = connect(&schema.url, &[]).await.unwrap();
    fill(&old).await;
    publish_and_enqueue(&old).await;
    let tokens = Tokens::of_earlier_version(&old, 1, 6).await;
    let rows = "SELECT ticket::text FROM ticket ORDER BY id";
    let stored = schema.run(rows).await;

    assert_has(&schema.release().await.unwrap_err().to_string(), "maintenance window");
    schema.run("CREATE POLICY own ON ticket AS RESTRICTIVE USING (true)").await;
    schema.run("CREATE TABLE outsider (id bigint REFERENCES plan)").await;
    let refusal = schema.ddl(&after, "sync", 2).await;
    assert_has(&refusal, "the restrictive policy `own`");
    assert_has(&refusal, "the foreign key from `outsider`");
    schema.run("DROP POLICY own ON ticket; DROP TABLE outsider").await;
    assert_has(&schema.ddl(&after, "check", 1).await, "distributed by `org`");
    assert_has(&schema.ddl(&after, "plan", 0).await, "maintenance window");
    let synced = schema.ddl(&after, "sync --ignore-versions", 0).await;
    assert_has(&synced, "`member_pkey` only within each `org`");
    assert_eq!(synced.matches("only within each").count(), 1, "{synced}");
    assert!(!synced.contains("API keys"), "{synced}");
    assert_eq!(schema.run(rows).await, stored);
    assert_eq!(schema.run(UNPLACED).await, [""; 0]);

    let db = schema.release().await.unwrap();
    assert_eq!(tokens.tenants(&db).await, [Ok(1); 3]);
    assert_eq!(db.tenant(1).insert(new_ticket(9)).await.unwrap().id, 21);
    assert_eq!(db.insert(plan::New { code: "max".into() }).await.unwrap().id, 3);
    let foreign = db.tenant(1).insert(comment::New { ticket_id: 2, text: String::new() }).await;
    assert!(matches!(foreign, Err(Error::ForeignKey { .. })), "{foreign:?}");
    publish_and_enqueue(&db).await;
    assert_eq!(
        schema.run("SELECT count(*) - count(DISTINCT place) FROM doudou_turns").await,
        ["0"]
    );
    schema.ddl(&after, "check", 0).await;
    let stated = edited(&[(
        "pk(across_tenants))]\n    pub id: uuid::Uuid,\n    #[dd(",
        "pk)] pub id: uuid::Uuid, #[dd(pk, ",
    )]);
    assert_has(&schema.ddl(&project(&stated), "plan", 0).await, "member: the primary key changes");
    // The schemas of other tests add modules.
    let reversed = project(STRUCTS);
    schema.ddl(&reversed, "sync --reverse", 0).await;
    let structs = std::fs::read_to_string(reversed.0.join("src/domain.rs")).unwrap();
    assert_has(&structs, &STRUCTS[STRUCTS.find("#[derive").unwrap()..]);
    assert_has(
        &schema.ddl(&before, "sync --ignore-versions", 2).await,
        "set `distribute-tenants = true`",
    );

    for field in [
        r#"#[dd(default = "gen_random_uuid()")] pub token: uuid::Uuid, "#,
        r#"#[dd(fill = "now()")] pub since: String, "#,
    ] {
        let next = project(&edited(&[("#[dd(unique)]", &format!("{field}#[dd(unique)]"))]));
        assert_has(&schema.ddl(&next, "sync --ignore-versions", 2).await, "other values");
    }
    no_tenant_reaches_another_through_ids_or_settings(&db).await;

    // A feature's table may come after the conversion.
    schema.run("DROP TABLE doudou_logins").await;
    schema.ddl(&after, "sync", 0).await;
    assert_eq!(schema.run(UNPLACED).await, [""; 0]);
}

async fn no_tenant_reaches_another_through_ids_or_settings(pool: &Db) {
    let db = pool.tenant(2);
    for sql in [
        "INSERT INTO comment (id, org, ticket_id, text) VALUES (1, {tenant}, 2, '')",
        "INSERT INTO comment VALUES (1, {tenant}, 2, '')",
        "UPDATE comment SET text = '', id = 1 WHERE org = {tenant}",
        "UPDATE comment SET (text, id) = ('', 1) WHERE org = {tenant}",
    ] {
        assert_has(&db.execute(sql, ()).await.unwrap_err().to_string(), "a generated `id`");
    }
    db.execute("UPDATE ticket SET score = id WHERE id = 0 AND org = {tenant}", ()).await.unwrap();
    let with_setting = db.with_setting("app.level", 1).count(ticket::all()).await;
    assert_has(&with_setting.unwrap_err().to_string(), "`with_setting`");
}

#[tokio::test]
async fn a_conversion_on_an_imitation() {
    needs!(Postgres);
    Box::pin(an_existing_database_is_converted(&Schema::imitated().await)).await;
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn a_conversion_on_a_cluster() {
    let Some(schema) = Schema::on_cluster("conversion").await else { return };
    Box::pin(an_existing_database_is_converted(&schema)).await;
    assert_eq!(schema.run("SELECT pg_relation_size('ticket')").await, ["0"]);
    let project = project(STRUCTS);
    schema.run("SELECT update_distributed_table_colocation('offer', 'none')").await;
    let drift = schema.ddl(&project, "check", 2).await;
    schema.run(drift.split('`').find(|part| part.starts_with("SELECT")).unwrap()).await;
    schema.ddl(&project, "check", 0).await;
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn renames_and_backfills_run_beside_the_old_version() {
    let Some((schema, old)) = Schema::released("releases").await else { return };
    fill(&old).await;
    old.tenant(7).insert_many((0..2500).map(new_ticket)).await.unwrap();
    let structs = edited(&[
        ("pub code", r#"#[dd(rename_from = "code")] pub label"#),
        ("pub twin_id", r#"#[dd(rename_from = "twin_id")] pub other_id"#),
        ("pub text", r#"#[dd(rename_from = "text")] pub body"#),
        ("ticket_id, text", "ticket_id, body"),
        ("Closed,", "Closed, Held,"),
        ("pub score: i32,", r#"#[dd(index)] pub score: i64,
            #[dd(fill = "concat(state, number)")] pub slug: String,
            #[dd(fill = "'Closed'")] pub goal: State,
            #[dd(references(Region.id))] pub region_id: Option<i64>,"#),
    ]) + "#[derive(Table)] pub struct Region { #[dd(pk, auto)] pub id: i64 }
          #[derive(Table)] pub struct Note {
              #[dd(pk, auto)] pub id: i64, #[dd(tenant)] pub org: i64, #[dd(references(Ticket.id))] pub ticket_id: i64 }
          #[derive(Table)] pub struct Site { #[dd(pk, tenant)] pub host: String }
          #[derive(Table)] pub struct Quota { #[dd(pk, tenant)] pub owner: uuid::Uuid }";
    let next = project(&structs);
    schema.ddl(&next, "sync", 0).await;
    schema.ddl(&next, "check", 0).await;

    // The old version restarts, as after a rollback.
    let old = schema.release().await.unwrap();
    old.tenant(1).insert(new_ticket(9).with(ticket::TWIN_ID.set(Some(6)))).await.unwrap();
    old.tenant(1).insert(comment::New { ticket_id: 7, text: "b".into() }).await.unwrap();
    old.insert(plan::New { code: "max".into() }).await.unwrap();

    let structs =
        structs.replace("pub struct Offer", r#"#[dd(rename_from = "offer")] pub struct Bid"#);
    let next = project(&structs);
    assert_has(&schema.ddl(&next, "sync", 2).await, "rename only the struct");
    schema.ddl(&next, "sync --ignore-versions", 0).await;
    assert_has(&schema.ddl(&next, "check --ignore-versions", 0).await, "tables match");
    for (rows, count) in [
        ("ticket WHERE slug = concat(state, number) AND goal = 'Closed'", "2521"),
        ("ticket WHERE other_id = 6", "2"),
        ("comment WHERE body = 'b'", "1"),
        ("plan WHERE label = 'max'", "1"),
        ("bid", "8"),
    ] {
        assert_eq!(schema.run(&format!("SELECT count(*) FROM {rows}")).await, [count], "{rows}");
    }
    assert_eq!(schema.run(UNPLACED).await, [""; 0]);
    let shared = project(&structs.replace("pk, tenant)] pub host", "pk)] pub host"));
    assert_has(
        &schema.ddl(&shared, "sync --ignore-versions", 2).await,
        "can't make it a reference table",
    );
}

#[test]
fn the_build_refuses_what_shards_cannot_enforce() {
    for (from, to, cause) in [
        ("pub score", "#[dd(unique(across_tenants))] pub score", "unique across tenants"),
        ("references(Ticket.id)", "references(Ticket.id, across_tenants)", "the same tenant"),
        ("pub code: String", "#[dd(references(Ticket.id))] pub code: i64", "the same tenant"),
        (
            "references(Ticket.id)",
            r#"references(Ticket.id, on_delete = "set null")"#,
            "assign a value",
        ),
        ("pub id: uuid::Uuid", "pub id: String", "unique across tenants"),
        ("pub id: i64", "pub id: i32", "64 bits"),
        ("pub score", r#"#[dd(fill = "(SELECT 1)")] pub score"#, "subquery"),
        (
            "pub struct Account",
            r#"#[dd(partition_by = "HASH (id)")] pub struct Account"#,
            "partitioned",
        ),
    ] {
        let run = project(&edited(&[(from, to)])).run("plan", &[]);
        assert_has(&run.err, cause);
        assert_eq!(run.err.matches("error: with `distribute-tenants`").count(), 1, "{}", run.err);
    }
}
