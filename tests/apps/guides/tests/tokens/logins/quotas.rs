//! Rate limits that replicas share. Each `Quota::new` stands for one replica, although all
//! share the connections of their pool.

use std::time::Duration;

use bookshop::orders::{self, Customer, api::OrdersClient, api::OrdersServer};
use doudou_rt::{Authenticate, Jwt, testing};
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

/// Returns the number of requests that a quota has admitted without its database.
async fn fallbacks(quota: &str) -> f64 {
    let url = crate::tokens::serve(bookshop::greeter::server()).await;
    let text = reqwest::get(format!("{url}/go-doudou/prometheus")).await.unwrap();
    let text = text.text().await.unwrap();
    let series = format!("quota_fallback_requests_total{{quota=\"{quota}\"}} ");
    text.lines().find_map(|line| line.strip_prefix(&series)).unwrap().parse().unwrap()
}

#[tokio::test]
async fn timed_a_crowd_shares_statements_and_is_no_outage() {
    for db in databases().await {
        let rate = Rate::new(1, Duration::from_hours(24)).burst(2);
        let quota = || Quota::new(&db, "crowd", rate).with_timeout(Duration::from_secs(5));
        let replicas = [quota(), quota(), quota()];
        let checks =
            (0..3000).flat_map(|key| replicas.iter().map(move |replica| replica.check(key)));
        let results = join_all(checks).await;
        assert_eq!(fallbacks("crowd").await, 0.0, "a batch has timed out on {:?}", db.backend());
        for own in results.chunks(3) {
            assert_eq!(own.iter().filter(|result| result.is_ok()).count(), 2, "{:?}", db.backend());
        }
    }
    let db = Db::test(bookshop::dao::TABLES).await;
    db.execute("DROP TABLE doudou_logins", ()).await.unwrap();
    assert_eq!(admitted(&Quota::new(&db, "lost", Rate::per_minute(1).burst(3)), "a", 9).await, 3);
    assert_eq!(fallbacks("lost").await, 3.0);
}

#[tokio::test]
async fn a_reset_reaches_every_replica() {
    join_all(databases().await.iter().map(|db| async move {
        let [one, other] = [(); 2].map(|()| daily(db, 2));
        assert_eq!(admitted(&one, "ada", 5).await + admitted(&other, "ada", 5).await, 2);
        other.reset("ada").await.unwrap();
        assert_eq!(admitted(&other, "ada", 1).await, 1);
        until(async || admitted(&one, "ada", 1).await == 1).await;
        assert_eq!(admitted(&one, "ada", 5).await + admitted(&other, "ada", 5).await, 0);
    }))
    .await;
}

#[tokio::test]
async fn a_request_that_one_quota_rejects_uses_up_no_other() {
    for (db, is_served) in databases().await.iter().zip([false, true].into_iter().cycle()) {
        let [first, elsewhere] = [(); 2].map(|()| daily(db, 10));
        let second = Quota::new(db, "second", Rate::per_minute(1).burst(2));
        let second = second.with_timeout(Duration::from_secs(10));
        let limited = Jwt::<Customer>::test().and_then(async move |customer| {
            first.check("ada").await?;
            second.check("ada").await.map(|()| customer)
        });
        let server = OrdersServer::new(orders::App, limited);
        let client = if is_served {
            doudou_rt::client::Client::new(&crate::tokens::serve(server).await).unwrap()
        } else {
            testing::client(server)
        };
        let token = Jwt::test().issue(&serde_json::json!({"sub": "ada", "scope": "orders:read"}));
        let client = OrdersClient::from(client).with_bearer(&token.unwrap());
        let results = join_all((0..8).map(|_| client.get_orders())).await;
        assert_eq!(results.iter().filter(|result| result.is_ok()).count(), 2, "{results:?}");
        let mut left = 0;
        until(async || {
            left += admitted(&elsewhere, "ada", 10).await;
            left >= 8
        })
        .await;
        assert_eq!(left, 8);
    }
}

/// A view delays the read of one instance on the server, after the server has read its clock.
#[tokio::test]
async fn a_read_that_the_server_delays_rejects_nothing_within_the_burst() {
    for server in doudou_test_support::mysql_server::servers() {
        let home = server.database("home").await;
        let away = server.database("away").await;
        let near = Db::connect(&home.url).await.unwrap();
        near.sync(bookshop::dao::TABLES).await.unwrap();
        let view = format!(
            "CREATE OR REPLACE VIEW doudou_logins AS SELECT * FROM {}.doudou_logins",
            home.name
        );
        away.run(&view).await.unwrap();
        let far = Db::connect(&away.url).await.unwrap();
        let [one, other] =
            [&near, &far].map(|db| daily(db, 2).with_timeout(Duration::from_secs(10)));
        // The read must be prepared already.
        assert_eq!(admitted(&one, "eve", 2).await + admitted(&other, "eve", 1).await, 2);
        let until_waiting = async |count: i64| {
            let sql = "SELECT count(*) FROM information_schema.processlist \
                       WHERE db = ? AND state LIKE '%metadata lock'";
            until(async || near.query::<i64>(sql, (&*away.name,)).await.unwrap() == [count]).await;
        };
        let pool = far.clone();
        let delayed = far.transaction(async |held| {
            held.query::<i64>("SELECT count(*) FROM doudou_logins", ()).await?;
            let blocker = tokio::spawn(async move { pool.execute(&view, ()).await });
            until_waiting(1).await;
            let second = tokio::spawn(async move { other.check("ada").await });
            until_waiting(2).await;
            let first = tokio::spawn(async move { one.check("ada").await }).await.unwrap();
            Ok::<_, doudou_rt::db::Error>((blocker, first, second))
        });
        let (blocker, first, second) = delayed.await.unwrap();
        blocker.await.unwrap().unwrap();
        assert_eq!([status(first), status(second.await.unwrap())], [200, 200]);
    }
}
