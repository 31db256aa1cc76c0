//! The ngram index finds old and new rows, the quota stays spent, and the time zone can't change.

use doudou_rt::db::{Db, Error};
use doudou_rt::{Result, http::StatusCode};
use doudou_test_support::fails;
use forum::dao::TABLES;
use forum::dao::post::{self, search::WORDS};
use forum::domain::Post;

use crate::sets::{Database, Release, Restored, Set};

const FIRST_WITH_QUOTAS: Release = (0, 1, 10);
const FIRST_WITH_ZONE_RECORDS: Release = (0, 1, 12);

on_each_set!("forum");

async fn check(set: &Set, restored: &Restored) -> Result<()> {
    let has_zones = set.database != Database::Sqlite;
    if has_zones && set.release >= FIRST_WITH_ZONE_RECORDS {
        let in_utc = restored.connect(&[]).await?;
        let start = in_utc.release(TABLES, "forum", "1.1.0");
        fails!(start, Error::Config(_), "has stored its times in Asia/Shanghai");
        in_utc.close().await;
    }

    let zone = if has_zones { "Asia/Shanghai" } else { "" };
    let db = restored.connect(&[("DB_TIME_ZONE", zone)]).await?;
    db.release(TABLES, "forum", "1.1.0").await?;
    assert_eq!(db.get::<Post>(1).await?.posted_at, forum::posted_at());
    check_search(&db).await?;
    if set.release >= FIRST_WITH_QUOTAS {
        check_quota(&db).await;
    }
    db.close().await;
    Ok(())
}

async fn check_search(db: &Db) -> Result<()> {
    let search = async |text: &str| {
        let posts = db.list(WORDS.matches(text).sort(post::ID.asc())).await.unwrap();
        posts.iter().map(|post| post.id).collect::<Vec<_>>()
    };
    for (text, id) in [("海獭", 1), ("服务", 1), ("rust", 1), ("école", 2), ("swim*", 2)] {
        assert_eq!(search(text).await, [id], "{text}");
    }
    db.patch(1, [post::BODY.set("喜欢海胆")]).await?;
    db.patch(2, [post::BODY.set("新的服务")]).await?;
    assert_eq!(search("海胆").await, [1]);
    assert_eq!(search("服务").await, [2]);
    Ok(())
}

async fn check_quota(db: &Db) {
    let quota = forum::quota::posts(db);
    for (user, left) in [("李雷", 0), ("ada", 2), ("grace", 3)] {
        for _ in 0..left {
            quota.check(user).await.unwrap();
        }
        let refusal = quota.check(user).await.expect_err(user);
        assert_eq!(refusal.status(), StatusCode::TOO_MANY_REQUESTS, "{user}");
    }
}
