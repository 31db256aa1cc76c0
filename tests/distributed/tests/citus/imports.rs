//! An id names one row of all tenants, although no index spans the shards.

use doudou_distributed_tests::spread::{Comment, Ticket};
use doudou_distributed_tests::spread_dao::{comment, plan, ticket};
use doudou_rt::db::{AllTenants, Db, Error, Isolation, Result, Transaction};
use futures_util::future::join_all;

use super::Schema;
use super::operations::fill;

#[track_caller]
fn assert_duplicate<T>(result: Result<T>) {
    let result = result.map(drop);
    assert!(matches!(result, Err(Error::Duplicate(ticket::unique::PRIMARY))), "{result:?}");
}

async fn contents(all: &Db<AllTenants>) -> Vec<String> {
    let sql = "SELECT concat(id, ' ', org, title, gone) FROM ticket
               UNION ALL SELECT concat(id, ' ', org, text) FROM comment ORDER BY 1";
    all.query(sql, ()).await.unwrap()
}

async fn a_repeated_id_is_refused(all: &Db<AllTenants>) {
    let model: Ticket = all.get(1).await.unwrap();
    let row = |id, org| Ticket { id, org, number: id as i32 + 10, title: "a".into(), ..model };
    all.delete::<Ticket>(5).await.unwrap();
    let before = contents(all).await;
    assert_duplicate(all.insert(&row(1, 1)).await);
    assert_duplicate(all.insert(&row(5, 1)).await);
    assert_duplicate(all.insert_many(&[row(50, 1), row(50, 2)]).await);
    assert_duplicate(all.patch(10, ticket::ID.set(1)).await);
    assert_duplicate(all.update_where(ticket::ID.eq(10), ticket::ID.increase(1)).await);
    assert!(all.insert_or_ignore(&row(1, 1)).await.unwrap().is_none());
    let snapshot = Transaction::new().isolation(Isolation::RepeatableRead);
    let hidden = all.transaction_with(snapshot, async |db| db.insert(&row(50, 1)).await).await;
    assert!(matches!(hidden, Err(Error::Unsupported(_))), "{hidden:?}");
    assert_eq!(contents(all).await, before);

    // A refusal leaves the transaction usable, also for a shared table.
    let import = all.transaction(async |db| {
        assert_duplicate(db.insert(&row(1, 1)).await);
        db.insert(&row(50, 1)).await?;
        db.insert(plan::New { code: "old".into() }).await
    });
    import.await.unwrap();
    assert_eq!(contents(all).await.len(), before.len() + 1);

    for id in 60..80 {
        let rows = [0, 1, 2, 3].map(|org| row(id, org));
        let results = join_all(rows.iter().map(|row| all.insert(row))).await;
        assert_eq!(results.iter().flatten().count(), 1, "{results:?}");
    }
}

async fn a_write_by_a_repeated_id_changes_nothing(all: &Db<AllTenants>) {
    all.execute("UPDATE ticket SET id = 1 WHERE id = 10", ()).await.unwrap();
    all.execute("UPDATE comment SET id = 1 WHERE id = 2", ()).await.unwrap();
    let before = contents(all).await;
    for result in [
        all.get::<Ticket>(1).await.map(drop),
        all.patch::<Ticket>(1, []).await.map(drop),
        all.patch(1, comment::TEXT.set("b")).await.map(drop),
        all.delete::<Ticket>(1).await,
        all.delete::<Comment>(1).await,
    ] {
        let error = result.unwrap_err().to_string();
        assert!(error.contains("several tenants have a row"), "{error}");
    }
    assert_eq!(contents(all).await, before);
}

async fn ids_stay_unique(schema: Schema) {
    let pool = schema.release().await.unwrap();
    fill(&pool).await;
    let all = pool.all_tenants();
    Box::pin(a_repeated_id_is_refused(&all)).await;
    Box::pin(a_write_by_a_repeated_id_changes_nothing(&all)).await;
}

#[tokio::test]
async fn on_an_imitation() {
    Box::pin(ids_stay_unique(Schema::imitated().await)).await;
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn on_a_cluster() {
    let Some(schema) = Schema::on_cluster("imports").await else { return };
    Box::pin(ids_stay_unique(schema)).await;
}
