//! Rate limits that replicas share. Each `Quota::new` stands for one replica.

use std::time::Duration;

use doudou_rt::{db::Db, layer::Rate, logins::Quota};
use futures_util::{FutureExt, future::join_all};

use super::{databases, let_pass, status};
use crate::tokens::{daily, until};

/// Sends the requests in turn, and counts the admitted ones.
async fn admitted(quota: &Quota, key: &str, requests: usize) -> usize {
    let mut count = 0;
    for _ in 0..requests {
        count += usize::from(status(quota.check(key).await) == 200);
    }
    count
}

async fn kinds(db: &Db) -> Vec<String> {
    db.query("SELECT kind FROM doudou_logins", ()).await.unwrap()
}

async fn expired_rows_are_deleted(db: &Db) {
    let old =
        "INSERT INTO doudou_logins (id, kind, created_at, expires_at) VALUES ('a', 'b', 0, 0)";
    db.execute(old, ()).await.unwrap();
    assert_eq!(admitted(&daily(db, 9), "new", 9).await, 9);
    until(async || kinds(db).await == ["quota"]).await;
}

async fn replicas_count_together(db: &Db) {
    let replicas = [(); 3].map(|()| daily(db, 100));
    let callers = replicas.iter().cycle().take(12).map(|quota| admitted(quota, "even", 100));
    assert_eq!(join_all(callers).await.iter().sum::<usize>(), 100);
    let mut skewed = 0;
    for (quota, requests) in replicas.iter().zip([1, 23, 500]) {
        skewed += admitted(quota, "skewed", requests).await;
    }
    assert!((95..=100).contains(&skewed), "{skewed}");

    assert_eq!(admitted(&daily(db, 100), "even", 5).await, 0);
    assert_eq!(admitted(&daily(db, 2), "even", 5).await, 2);
    let_pass(db, 24 * 60).await;
    assert_eq!(admitted(&daily(db, 100), "even", 5).await, 1);
}

async fn a_locked_row_stalls_no_request(db: &Db) {
    assert_eq!(admitted(&daily(db, 5), "locked", 1).await, 1);
    let hasty = daily(db, 5).with_timeout(Duration::from_millis(20));
    let locked = db.transaction(|db| async move {
        db.execute("UPDATE doudou_logins SET created_at = 0", ()).await?;
        let calls = tokio::spawn(async move { admitted(&hasty, "locked", 50).await });
        Ok::<_, doudou_rt::db::Error>(calls.await.unwrap())
    });
    assert_eq!(locked.await.unwrap(), 5);
}

async fn a_local_limit_applies_until_the_table_is_back(db: &Db) {
    let [one, other] = [(); 2].map(|()| daily(db, 3));
    db.execute("ALTER TABLE doudou_logins RENAME TO absent", ()).await.unwrap();
    assert_eq!(admitted(&one, "outage", 50).await, 3);
    db.execute("DELETE FROM absent", ()).await.unwrap();
    db.execute("ALTER TABLE absent RENAME TO doudou_logins", ()).await.unwrap();
    // The replica probes the table without any request.
    until(async || !kinds(db).await.is_empty()).await;
    let mut attempt = 0;
    until(async || {
        attempt += 1;
        let key = attempt.to_string();
        admitted(&other, &key, 3).await + admitted(&one, &key, 3).await == 3
    })
    .await;
}

#[tokio::test]
async fn a_quota_is_shared_and_falls_back_to_a_local_limit() {
    join_all(databases().await.iter().map(|db| async move {
        expired_rows_are_deleted(db).await;
        replicas_count_together(db).await;
        a_local_limit_applies_until_the_table_is_back(db).await;
        a_locked_row_stalls_no_request(db).await;
    }))
    .await;
}

#[tokio::test]
async fn a_check_does_not_wait_for_its_own_transaction_on_sqlite() {
    let db = Db::test(bookshop::dao::TABLES).await;
    let quota = &Quota::new(&db, "inside", Rate::per_minute(1));
    let inside =
        db.transaction(
            |_| async move { Ok::<_, doudou_rt::db::Error>(quota.check(7).now_or_never()) },
        );
    assert_eq!(inside.await.unwrap().map(status), Some(200));
}

#[tokio::test]
async fn requests_stop_waiting_after_three_timeouts() {
    let db = Db::test(bookshop::dao::TABLES).await;
    let quota = Quota::new(&db, "frozen", Rate::per_minute(1));
    let calls = async move {
        tokio::time::pause();
        let mut waits = 0;
        for key in 0..100 {
            let mut check = std::pin::pin!(quota.check(key));
            if check.as_mut().now_or_never().is_none() {
                waits += 1;
                check.await.unwrap();
            }
        }
        tokio::time::resume();
        waits
    };
    let frozen = db.transaction(|db| async move {
        db.execute("DELETE FROM doudou_logins", ()).await?;
        Ok::<_, doudou_rt::db::Error>(tokio::spawn(calls).await.unwrap())
    });
    // The third timeout and the end of the waiting may come in either order.
    assert!(matches!(frozen.await.unwrap(), 3 | 4));
}
