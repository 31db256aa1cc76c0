//! A start refuses the placements that break a guarantee.

use doudou_distributed_tests::owned_dao;
use doudou_orm_tests::uuids_dao::TABLES;
use doudou_rt::jobs::{Kind, Running, Worker};
use doudou_test_support::needs;

use super::{Schema, connect, refusal, start};

const UNSAFE: &[(&str, &str)] = &[("DB_ALLOW_UNSAFE_TOPOLOGY", "true")];

async fn each_refusal_names_its_cure(schema: Schema) {
    let url = &schema.url;
    // Citus without distributed tables is an ordinary server.
    let db = start(url, TABLES, &[]).await.unwrap();
    schema.run("SELECT create_distributed_table('hit', 'org')").await;

    let own_tables = "idempotency keys would commit apart";
    let texts = [
        refusal(start(url, TABLES, &[("DB_SYNC", "apply")]).await, own_tables),
        refusal(start(url, TABLES, &[("DB_SYNC", "check")]).await, own_tables),
        refusal(start(url, TABLES, &[("DB_SYNC", "off")]).await, own_tables),
    ];
    let worker = Worker::default().with(Kind::new("mail", async |_| Ok(())));
    let error = Running::start(worker, db).await.map(drop).unwrap_err();
    assert!(error.to_string().contains(own_tables), "{error}");
    start(url, TABLES, UNSAFE).await.unwrap();
    schema.run(texts[0].split('`').nth(1).unwrap()).await;
    start(url, TABLES, &[]).await.unwrap();

    let with_role = start(url, TABLES, &[("DB_TENANT_ROLE", "member")]).await;
    refusal(with_role, "remove DB_TENANT_ROLE");

    refusal(start(url, owned_dao::TABLES, &[]).await, "don't hold: `quota`");
    schema.run("SELECT create_distributed_table('quota', 'org')").await;
    start(url, owned_dao::TABLES, &[]).await.unwrap();

    schema.run("ALTER TABLE quota ENABLE ROW LEVEL SECURITY").await;
    refusal(start(url, owned_dao::TABLES, &[]).await, "row-level security of `quota`");
}

#[tokio::test]
async fn on_an_imitation() {
    needs!(Postgres);
    Box::pin(each_refusal_names_its_cure(Schema::imitated().await)).await;
    let worker = Schema::imitated().await;
    worker.run("UPDATE pg_dist_local_group SET groupid = 1").await;
    refusal(connect(&worker.url, &[]).await, "connect to the coordinator");
    connect(&worker.url, UNSAFE).await.unwrap();
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn on_a_cluster() {
    let Some(schema) = Schema::on_cluster("refusals").await else { return };
    let worker = schema.url_of("pg_dist_node WHERE groupid <> 0").await;
    refusal(connect(&worker, &[]).await, "connect to the coordinator");
    Box::pin(each_refusal_names_its_cure(schema)).await;
}
