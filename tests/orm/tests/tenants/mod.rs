//! Tables with `#[dd(tenant)]`.

mod neighbour;
mod service;
mod views;
mod walls;

use std::time::Duration;

use doudou_db::{Condition, Db, Error, parent};
use doudou_jobs::topics::{Entry, Topic};
use doudou_jobs::{Attempt, Failure, Job, Kind, TestWorker, Worker, cancel};
use doudou_schema::release::{Verdict, compare};
use doudou_test_support::fails;
use doudou_test_tables::tenants::dao::{TABLES, comment, plan, quota, theme, ticket};
use doudou_test_tables::tenants::desk::{Comment, Ticket};
use doudou_test_tables::tenants::{adopted_dao, single, single_dao};
use futures_util::future::join_all;
use uuid::Uuid;

/// Returns an empty database of each kind. PostgreSQL may be behind a pooler.
async fn databases() -> Vec<Db> {
    let mysql = doudou_test_support::mysql_server::servers().map(|server| &*server.url);
    let postgres = doudou_test_support::production::servers().iter().map(|server| &*server.url);
    let urls = ["sqlite::memory:"].into_iter().chain(mysql).chain(postgres);
    join_all(urls.map(|url| Db::test_on(url, TABLES.with_topics()))).await
}

fn new_ticket(id: i64) -> ticket::New {
    ticket::New { id, number: (id % 100) as i32, score: 0 }
}

/// Gives the tenant 1 the tickets 1 and 2, and the tenant 2 the tickets 101 and 102.
async fn add_tickets(db: &Db) {
    // On SQLite, these share a transaction.
    let inserts = [1, 101, 2, 102]
        .map(async |id| db.tenant(1 + id / 100).insert(new_ticket(id)).await.unwrap().org);
    assert_eq!(join_all(inserts).await, [1, 2, 1, 2]);
}

#[tokio::test]
async fn no_write_reaches_or_refers_to_another_tenant() {
    for pool in databases().await {
        add_tickets(&pool).await;
        let db = pool.tenant(1);
        let foreign: Ticket = pool.all_tenants().get(101).await.unwrap();
        fails!(db.insert(&Ticket { id: 9, number: 9, ..foreign }), Error::Denied { .. });
        fails!(db.update(&Ticket { org: 1, ..foreign }), Error::NotFound { .. });
        fails!(db.patch(1, ticket::ORG.set(2)), Error::Denied { .. });
        fails!(db.update_where(ticket::ID.eq(1), ticket::ORG.increase(1)), Error::Denied { .. });
        let taken = |id| ticket::New { id, number: id as i32, score: 9 };
        fails!(db.upsert(taken(101), ticket::unique::PRIMARY), Error::Duplicate(_));
        fails!(db.upsert_many([101, 102].map(taken), ticket::unique::PRIMARY), Error::Duplicate(_));
        assert_eq!(pool.tenant(2).count(ticket::SCORE.eq(0)).await.unwrap(), 2);
        fails!(pool.all_tenants().insert(new_ticket(9)), Error::Unsupported(_), "needs its tenant");

        let citing = |id| comment::New { ticket_id: 1 }.with(comment::CITED_ID.set(Some(id)));
        fails!(db.insert(comment::New { ticket_id: 101 }), Error::ForeignKey { .. });
        fails!(db.insert(citing(101)), Error::ForeignKey { .. });
        let id = db.insert(citing(2)).await.unwrap().id;
        db.purge_where(ticket::ID.eq(2)).await.unwrap();
        assert_eq!(db.get::<Comment>(id).await.unwrap().cited_id, None);
        db.purge_where(ticket::ID.eq(1)).await.unwrap();
        fails!(db.get::<Comment>(id), Error::NotFound { .. });
    }
}

#[tokio::test]
async fn a_missing_or_doubtful_tenant_is_refused() {
    for pool in databases().await {
        add_tickets(&pool).await;
        pool.insert(plan::New { code: "free".into() }.with(plan::SAMPLE_ID.set(Some(1))))
            .await
            .unwrap();
        let joined = || plan::all().join(plan::SAMPLE_ID);
        pool.all_tenants().list(joined()).await.unwrap();
        fails!(pool.list(joined()), Error::Unsupported(_), "db.tenant(id)");
        fails!(pool.list_with(plan::all(), parent(plan::SAMPLE_ID)), Error::Unsupported(_));
        fails!(pool.tenant("1").count(ticket::all()), Error::Unsupported(_), "another type");
        fails!(pool.tenant(None::<i64>).count(ticket::all()), Error::Unsupported(_));
        fails!(pool.tenant("acme ").count(theme::all()), Error::Invalid { .. });
        for (site, account) in [("acme", Uuid::nil()), ("ACME", Uuid::max())] {
            pool.tenant(site).insert(theme::New {}).await.unwrap();
            pool.tenant(account).insert(quota::New {}).await.unwrap();
            assert_eq!(pool.tenant(site).count(theme::all()).await.unwrap(), 1);
            assert_eq!(pool.tenant(account).count(quota::all()).await.unwrap(), 1);
        }

        let db = pool.tenant(2);
        let all = "SELECT id FROM ticket /* {tenant} */ WHERE '{tenant}' <> ''";
        fails!(pool.query::<i64>(all, ()), Error::Unsupported(_), "db.tenant(id)");
        fails!(db.query::<i64>(all, ()), Error::Unsupported(_), "org = {tenant}");
        fails!(db.execute("DELETE FROM \"TICKET\"", ()), Error::Unsupported(_));
        fails!(
            db.count(Condition::<Ticket>::raw(&format!("id IN ({all})"), ())),
            Error::Unsupported(_)
        );
        // The table of this condition is in a domain without tenants.
        let raw = || Condition::<single::Topic>::raw(&format!("id IN ({all})"), ());
        fails!(db.count(raw()), Error::Unsupported(_), "org = {tenant}");
        fails!(pool.count(raw()), Error::Unsupported(_), "db.tenant(id)");
        assert_eq!(db.all_tenants().query::<i64>(all, ()).await.unwrap().len(), 4);
        let own = "SELECT id FROM ticket WHERE score = ? AND org = {tenant} AND number = ?";
        assert_eq!(db.query::<i64>(own, (0, 1)).await.unwrap(), [101]);
        fails!(db.all_tenants().query::<i64>(own, (0, 1)), Error::Unsupported(_));
    }
}

#[tokio::test]
async fn jobs_and_schedules_belong_to_their_tenant() {
    for pool in databases().await {
        let [one, other] = [1, 2].map(|id| pool.tenant(id));
        let job = || Job::new("report", &());
        let id = job().later(&one).unique("monthly").await.unwrap().unwrap();
        assert!(job().later(&one).unique("monthly").await.unwrap().is_none());
        assert!(job().later(&other).unique("monthly").await.unwrap().is_some());
        assert!(!cancel(&other, &id).await.unwrap() && cancel(&one, &id).await.unwrap());
        job().schedule(&one, "daily", "0 0 * * *").await.unwrap();
        assert!(!job().unschedule(&other, "daily").await.unwrap());
        assert!(job().unschedule(&one, "daily").await.unwrap());
    }
}

#[tokio::test]
async fn keys_of_jobs_count_within_their_tenant_and_a_job_gets_a_plain_handle() {
    for pool in databases().await {
        let failing = Kind::new("report", async |attempt: Attempt| {
            let error = attempt.db().query::<i64>("SELECT id FROM ticket", ()).await.unwrap_err();
            Err(Failure::retry(error))
        });
        let in_transaction = Kind::new("other", async |attempt: Attempt| {
            Ok(attempt.db().query::<i64>("SELECT id FROM ticket", ()).await.map(drop)?)
        });
        let worker = Worker::default().with(failing).with(in_transaction.in_transaction());
        let worker = TestWorker::new(worker, &pool).await;
        for id in [1, 1, 2] {
            Job::new("report", &()).later(&pool.tenant(id)).key("line").await.unwrap();
        }
        Job::new("other", &()).later(&pool.tenant(1)).await.unwrap();
        // The second job of the first tenant waits for the retry of its first.
        let runs = worker.run_due().await;
        assert_eq!(runs.len(), 3);
        assert!(runs.iter().all(|run| run.error.as_ref().unwrap().contains("db.tenant(id)")));
    }
}

#[tokio::test]
async fn keys_of_topics_count_within_their_tenant() {
    let topic = Topic { name: "updates", keep: Duration::from_hours(1) };
    for pool in databases().await {
        for id in [2, 1] {
            topic.publish(&pool.tenant(id), "key".into(), id.to_string()).await.unwrap();
        }
        let mut reader = topic
            .read(&pool.tenant(1), Some(["key".into()].into()), Some("since-0"))
            .await
            .unwrap();
        assert!(matches!(reader.next().await, Ok(Entry::Event(event)) if event.payload == "1"));
        fails!(topic.publish(&pool, "key".into(), "0".into()), Error::Unsupported(_), "db.tenant");
        assert!(topic.read(&pool, Some(["key".into()].into()), None).await.is_err());
        assert!(topic.read(&pool.tenant(1), None, None).await.is_err());
        assert!(topic.read(&pool.all_tenants(), None, None).await.is_ok());
    }
}

#[tokio::test]
async fn a_step_reads_all_tenants_only_on_request() {
    let pool = doudou_test_support::orm::connect("sqlite::memory:", &[]).await;
    let release = async |db: &Db| {
        let release = db.release(TABLES, "desk", "1.0.0");
        release.once_per_batch("count", ticket::all(), async |_, _| Ok(())).await
    };
    fails!(release(&pool), Error::Schema(_), "db.all_tenants()");
    release(&pool.all_tenants()).await.unwrap();
}

#[tokio::test]
async fn tables_with_rows_get_tenants_beside_the_running_version() {
    let (urls, _guard) = crate::all_urls().await;
    for url in urls {
        let start = async |tables, version| {
            let db = doudou_test_support::orm::connect(&url, &[]).await;
            db.release(tables, "forum", version).await.map(|()| db).unwrap()
        };
        let old = start(single_dao::TABLES, "1.0.0").await;
        old.insert_many([7, 8].map(|org| single_dao::topic::New { org })).await.unwrap();
        old.insert(single_dao::reply::New { topic_id: 1 }).await.unwrap();
        let new = start(adopted_dao::TABLES, "2.0.0").await.tenant(7);
        for topic_id in [1, 2] {
            old.insert(single_dao::reply::New { topic_id }).await.unwrap();
        }
        new.insert(adopted_dao::reply::New { topic_id: 1 }).await.unwrap();
        assert_eq!(new.count(adopted_dao::reply::all()).await.unwrap(), 3);
        assert_eq!(new.tenant(8).count(adopted_dao::reply::all()).await.unwrap(), 1);

        old.close().await;
        new.execute("UPDATE doudou_versions SET needed_until = 0 WHERE name = '1.0.0'", ())
            .await
            .unwrap();
        start(adopted_dao::TABLES, "2.0.0").await;
        fails!(new.insert(adopted_dao::reply::New { topic_id: 2 }), Error::ForeignKey { .. });
    }
}

#[test]
fn a_tenant_is_refused_while_its_collation_would_wait() {
    let declare = |attributes: &str| {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("domain.rs");
        let source =
            format!("#[derive(Table)] struct Theme {{ #[dd(pk{attributes})] site: String }}");
        std::fs::write(&path, source).unwrap();
        doudou_ddl::parse::declare(&path, "", doudou_schema::Kind::MySql).unwrap().schema.tables
    };
    let exact = r#", collation = "utf8mb4_bin""#;
    let is_refused = |old: &str| {
        let new = declare(&format!(", tenant{exact}"));
        let differences = compare(doudou_schema::Kind::MySql, &declare(old), "1.0.0", &new);
        differences.iter().any(|found| matches!(found.verdict, Verdict::Refused(_)))
    };
    assert_eq!(["", exact].map(is_refused), [true, false]);
}
