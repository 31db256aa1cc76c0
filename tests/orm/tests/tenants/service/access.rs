//! The jobs, streams and API keys of tenants.

use std::time::Duration;

use doudou_orm_tests::after::Account;
use doudou_orm_tests::dao::{TABLES, account};
use doudou_orm_tests::office::NEWS;
use doudou_rt::EventStream;
use doudou_rt::db::Db;
use doudou_rt::jobs::{Attempt, Job, Kind, TestWorker, Worker};
use futures_util::StreamExt as _;

use super::{ada, all_urls, client, sessions, with_tenants};

#[tokio::test]
async fn names_and_keys_stay_with_their_owner() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = with_tenants(&url).await;
        Box::pin(a_restored_account_has_no_old_keys(&db)).await;
        Box::pin(a_job_passes_its_tenant_on(&db)).await;
    }
}

async fn a_restored_account_has_no_old_keys(pool: &Db) {
    let db = pool.tenant(1);
    let sessions = sessions(pool);
    let id = db.insert(ada()).await.unwrap().id;
    let other = pool.tenant(2).insert(ada()).await.unwrap().id;
    sessions.create_key(other, "kept", &[], Duration::MAX).await.unwrap();
    let mark = async |is_gone: bool| {
        db.execute("UPDATE account SET is_gone = ? WHERE org_id = {tenant}", (is_gone,))
            .await
            .unwrap()
    };
    for way in 0..6 {
        sessions.create_key(id, "script", &[], Duration::MAX).await.unwrap();
        let row = db.upsert(ada(), account::unique::LOGIN).await.unwrap();
        db.update(&row).await.unwrap();
        assert_eq!(sessions.keys(id).await.unwrap().len(), 1);
        match way {
            0 => db.delete::<Account>(id).await.unwrap(),
            1 => _ = db.purge_where(account::ID.eq(id)).await.unwrap(),
            5 => _ = db.delete_returning(account::ID.eq(id)).await.unwrap(),
            _ => _ = mark(true).await,
        }
        let grace = account::New { name: "grace".into(), ..ada() };
        match way {
            0 | 5 => _ = mark(false).await,
            1 => _ = db.insert(&row).await.unwrap(),
            2 => _ = db.upsert(ada(), account::unique::LOGIN).await.unwrap(),
            3 => _ = db.upsert_many([ada(), grace], account::unique::LOGIN).await.unwrap(),
            _ => {
                _ = db
                    .update_where(account::ID.eq(id).with_deleted(), account::IS_GONE.set(false))
                    .await
                    .unwrap();
            }
        }
        db.get::<Account>(id).await.unwrap();
        assert!(sessions.keys(id).await.unwrap().is_empty(), "{db:?}: {way}");
    }
    assert_eq!(sessions.keys(other).await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_job_takes_over_no_schedule_of_others() {
    let pool = with_tenants("sqlite::memory:").await;
    let mail = |org: i64| Job::new("mail", &serde_json::json!({ "org": org }));
    mail(2).schedule(&pool, "after 1 day", "0 9 * * *").await.unwrap();
    mail(1).schedule(&pool.all_tenants(), "global", "0 9 * * *").await.unwrap();
    let set_up = Kind::new("set up", move |attempt: Attempt| async move {
        let db = attempt.db().clone();
        for name in ["after 1 day", "global"] {
            mail(1).schedule(&db, name, "0 9 * * *").await.unwrap();
        }
        Ok(())
    });
    let worker = TestWorker::new(Worker::default().with(set_up), &pool).await;
    Job::new("set up", &()).later(&pool.tenant(1)).await.unwrap();
    assert_eq!(worker.run_due().await[0].error, None);
    assert_eq!(pool.query::<i64>("SELECT count(*) FROM doudou_jobs", ()).await.unwrap(), [4]);
}

async fn a_job_passes_its_tenant_on(pool: &Db) {
    async fn store(db: &Db, name: &str) {
        Job::new("mail", &()).schedule(db, name, "0 9 * * *").await.unwrap();
        Job::new("mail", &()).later(db).unique(name).await.unwrap();
    }
    let set_up = Kind::new("set up", async |attempt: Attempt| {
        let db = attempt.db().clone();
        store(&db, "digest").await;
        store(&db, "report 1").await;
        store(&db.all_tenants(), "global").await;
        Ok(())
    });
    let worker = TestWorker::new(Worker::default().with(set_up.in_transaction()), pool).await;
    // Version 0.1.8 stored the names of a job in this way.
    store(pool, "report 1").await;
    for org in [2, 1] {
        Job::new("set up", &()).later(&pool.tenant(org)).await.unwrap();
        assert_eq!(worker.run_due().await[0].error, None);
    }
    let count = async || pool.query::<i64>("SELECT count(*) FROM doudou_jobs", ()).await.unwrap();
    assert_eq!(count().await, [10]);
    pool.delete_tenant(TABLES, 2).await.unwrap();
    assert_eq!(count().await, [6]);
    for name in ["digest", "report 1"] {
        assert!(Job::new("mail", &()).unschedule(&pool.tenant(1), name).await.unwrap());
    }
}

/// Waits for the next item. The limit only keeps a broken run from hanging.
async fn next(news: &mut EventStream<String>) -> String {
    let item = tokio::time::timeout(Duration::from_mins(3), news.next()).await;
    item.unwrap().unwrap().unwrap_or_else(|error| error.to_string())
}

#[tokio::test]
async fn a_stream_resumes_without_a_gap_until_its_member_is_removed() {
    let pool = with_tenants("sqlite::memory:").await;
    let db = pool.tenant(1);
    let member = db.insert(ada()).await.unwrap().id;
    let mut news = client(&pool).watch(1, member, 500, None).await.unwrap();
    let mut by_default = client(&pool).watch(1, member, 0, None).await.unwrap();
    for number in (0..30).map(|number| number.to_string()) {
        NEWS.publish(&db, "all", &number).await.unwrap();
        tokio::time::sleep(Duration::from_millis(50)).await;
        assert_eq!([next(&mut news).await, next(&mut by_default).await], [&*number; 2]);
    }
    db.delete::<Account>(member).await.unwrap();
    assert!(next(&mut news).await.contains("404"));
    // The default age is a minute.
    if std::env::var_os("DOUDOU_SOAK").is_some() {
        assert!(next(&mut by_default).await.contains("404"));
    }
}

#[tokio::test]
async fn a_stream_follows_its_account_to_another_tenant() {
    let pool = with_tenants("sqlite::memory:").await;
    let id = pool.tenant(1).insert(ada()).await.unwrap().id;
    let key = sessions(&pool).create_key(id, "script", &[], Duration::MAX).await.unwrap();
    let mut news = client(&pool).with_api_key(&key).get_news(None).await.unwrap();
    pool.all_tenants().patch(id, account::ORG_ID.set(2)).await.unwrap();
    let publish =
        async |org: i64| NEWS.publish(&pool.tenant(org), "all", &org.to_string()).await.unwrap();
    let repeat = async {
        loop {
            publish(2).await;
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    };
    let first = tokio::select! { first = next(&mut news) => first, never = repeat => never };
    assert_eq!(first, "2");
    publish(1).await;
    NEWS.publish(&pool.tenant(2), "all", &"last".to_owned()).await.unwrap();
    loop {
        match &*next(&mut news).await {
            "last" => break,
            other => assert_eq!(other, "2"),
        }
    }
}

#[tokio::test]
async fn sessions_keep_their_tenants_within_a_transaction() {
    let pool = with_tenants("sqlite::memory:").await;
    let sessions = sessions(&pool);
    let account = pool.tenant(1).insert(ada()).await.unwrap();
    let token = sessions.start(&account).await.unwrap().refresh_token;
    let of_other = async |db: Db| sessions.within(&db.tenant(2)).renew(&token).await;
    assert_eq!(pool.transaction(of_other).await.unwrap_err().status(), 401);
    pool.transaction(async |db: Db| sessions.within(&db).renew(&token).await).await.unwrap();
}
