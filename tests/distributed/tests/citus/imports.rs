//! An id names one row of all tenants, although no index spans the shards.

use doudou_distributed_tests::spread::{Comment, Member, Ticket};
use doudou_distributed_tests::spread_dao::{address, comment, member, offer, plan, ticket};
use doudou_rt::db::{
    AllTenants, Db, Error, Isolation, Result, Transaction, children, linked, parent,
};
use doudou_test_support::needs;
use futures_util::future::join_all;
use uuid::Uuid;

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

/// Gives the tenant 9 rows with the ids of the tenant 3.
async fn reads_tell_repeated_ids_apart(pool: &Db) {
    let all = pool.all_tenants();
    for sql in [
        "INSERT INTO ticket (id, org, number, score, state, title, plan_id, twin_id, gone)
         SELECT id, 9, number, score, state, 'copy', plan_id, twin_id, gone FROM ticket WHERE org = 3",
        "INSERT INTO offer (org, ticket_id, plan_id) VALUES (9, 17, 1)",
    ] {
        all.execute(sql, ()).await.unwrap();
    }
    let read = async |db: &Db, org: i64| {
        let db = db.checked_later();
        let own = || ticket::ORG.eq(org);
        let twins = || children(ticket::TWIN_ID);
        let relations =
            (parent(ticket::TWIN_ID), twins().limit(3), linked(offer::TICKET_ID, offer::PLAN_ID));
        let offered = linked(offer::PLAN_ID, offer::TICKET_ID).filter(own());
        [
            format!("{:?}", db.list_with(own(), relations).await.unwrap()),
            format!("{:?}", db.select_with(own(), ticket::ID, twins().count()).await.unwrap()),
            format!("{:?}", db.list_with(plan::all(), offered).await.unwrap()),
            format!(
                "{:?}",
                db.list(own().and(ticket::TWIN_ID.has(ticket::TITLE.eq("copy")))).await.unwrap()
            ),
            format!(
                "{:?}",
                db.list(own().sort(ticket::TITLE.asc().of_parent(ticket::TWIN_ID))).await.unwrap()
            ),
        ]
    };
    for org in [3, 9] {
        assert_eq!(read(&all, org).await, read(&pool.tenant(org), org).await);
    }

    let rows = || ticket::ID.gt(14).and(ticket::ID.lt(21)).sort(ticket::ID.desc());
    let expected = all.list(rows().sort(ticket::ORG.desc())).await.unwrap();
    let mut found = Vec::new();
    let mut cursor = Some(String::new());
    while let Some(after) = cursor {
        let slice = all.page_after(rows(), Some(&after), 1).await.unwrap();
        found.extend(slice.items);
        cursor = slice.next;
    }
    assert_eq!(format!("{found:?}"), format!("{expected:?}"));
}

async fn uuids_and_addresses_stay_unique(pool: &Db) {
    let sign_up = async |org: i64, email: &str, id: u128| {
        let insert = pool.transaction(async |db| {
            db.insert(address::New { email: email.into(), org }).await?;
            db.tenant(org)
                .insert(member::New { id: Uuid::from_u128(id), email: email.into() })
                .await
        });
        insert.await
    };
    let ada = sign_up(1, "ada", 1).await.unwrap();
    let bob = sign_up(2, "bob", 2).await.unwrap();
    assert!(matches!(sign_up(2, "ada", 3).await, Err(Error::Duplicate(address::unique::PRIMARY))));
    let taken = pool.tenant(2).patch(bob.id, member::EMAIL.set("ada")).await;
    assert!(matches!(taken, Err(Error::ForeignKey { .. })), "{taken:?}");
    pool.tenant(2).delete::<Member>(bob.id).await.unwrap();
    let imported = pool.all_tenants().insert(&Member { id: ada.id, ..bob }).await;
    assert!(matches!(imported, Err(Error::Duplicate(member::unique::PRIMARY))), "{imported:?}");
}

async fn raw_sql_names_the_declared_keys(pool: &Db) {
    let db = pool.tenant(2);
    for (sql, rows) in [
        ("SELECT title FROM ticket WHERE org = {tenant} GROUP BY id", 5),
        ("SELECT t.title || count(c.id) FROM ticket t LEFT JOIN comment AS c ON c.ticket_id = t.id
          WHERE t.org = {tenant} GROUP BY t.id, c.id ORDER BY c.text", 5),
        (r#"SELECT title FROM (SELECT "T".id AS n, title FROM plan, ticket "T" WHERE org = {tenant} GROUP BY 1) x"#, 5),
        ("WITH comment AS (SELECT id FROM ticket WHERE org = {tenant}) SELECT 'a' FROM comment GROUP BY id", 5),
        ("INSERT INTO offer (org, ticket_id, plan_id) SELECT org, id, 1 FROM ticket WHERE org = {tenant}
          ON CONFLICT (ticket_id, plan_id) DO NOTHING RETURNING 'a'::text", 4),
        ("INSERT INTO comment (org, ticket_id, text) SELECT org, id, 'a' FROM ticket WHERE org = {tenant}
          ON CONFLICT (ticket_id, text) DO UPDATE SET edited_at = NULL RETURNING text", 5),
    ] {
        assert_eq!(db.query::<String>(sql, ()).await.expect(sql).len(), rows, "{sql}");
    }
}

async fn ids_stay_unique(schema: Schema) {
    let pool = schema.release().await.unwrap();
    fill(&pool).await;
    let all = pool.all_tenants();
    Box::pin(raw_sql_names_the_declared_keys(&pool)).await;
    Box::pin(uuids_and_addresses_stay_unique(&pool)).await;
    Box::pin(a_repeated_id_is_refused(&all)).await;
    Box::pin(a_write_by_a_repeated_id_changes_nothing(&all)).await;
    Box::pin(reads_tell_repeated_ids_apart(&pool)).await;
    Box::pin(super::logins::accounts_with_one_key_stay_apart(&pool)).await;
}

#[tokio::test]
async fn on_an_imitation() {
    needs!(Postgres);
    Box::pin(ids_stay_unique(Schema::imitated().await)).await;
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn on_a_cluster() {
    let Some(schema) = Schema::on_cluster("imports").await else { return };
    Box::pin(ids_stay_unique(schema)).await;
}
