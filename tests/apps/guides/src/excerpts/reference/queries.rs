//! The examples of `reference/queries.md`.

use doudou_rt::Result;
use doudou_rt::db::{self, Condition, count};

use super::dao::{team, user};
use super::sample;
use super::sample_tables::User;

#[tokio::test]
async fn read_rows() -> Result<()> {
    let db = sample().await?;
    let ada: User = db.get(1).await?;
    assert_eq!(ada.name, "Ada");
    assert!(matches!(db.get::<User>(99).await, Err(db::Error::NotFound { .. })));
    assert!(db.find(user::NAME.eq("Hedy")).await?.is_none());

    let members: Vec<User> = db.list(user::TEAM_ID.eq(1)).await?;
    assert_eq!(members.len(), 2);
    Ok(())
}

#[tokio::test]
async fn filter_rows() -> Result<()> {
    let db = sample().await?;
    // points >= 5 AND (name LIKE 'G%' OR email IS NOT NULL)
    let filter = user::POINTS.ge(5).and(user::NAME.starts_with("G").or(user::EMAIL.is_not_null()));
    assert_eq!(db.list(filter.select(user::NAME)).await?, ["Ada", "Grace"]);
    Ok(())
}

#[tokio::test]
async fn compare_with_null() -> Result<()> {
    let db = sample().await?;
    assert_eq!(db.count(user::TEAM_ID.ne(1)).await?, 0);
    assert_eq!(db.count(user::TEAM_ID.ne(1).or(user::TEAM_ID.is_null())).await?, 1);
    Ok(())
}

#[tokio::test]
async fn optional_filters() -> Result<()> {
    let db = sample().await?;
    fn search(name: Option<&str>, team_id: Option<u32>) -> db::Filter<User> {
        user::NAME.contains_some(name).and(user::TEAM_ID.eq_some(team_id))
    }

    assert_eq!(db.count(search(None, None)).await?, 3);
    assert_eq!(db.count(search(None, Some(1))).await?, 2);
    assert_eq!(db.count(search(Some("Grace"), Some(1))).await?, 1);
    Ok(())
}

#[tokio::test]
async fn sort_and_limit() -> Result<()> {
    let db = sample().await?;
    let best = user::all().sort([user::POINTS.desc(), user::NAME.asc()]).limit(2);
    assert_eq!(db.list(best.select(user::NAME)).await?, ["Ada", "Grace"]);
    Ok(())
}

#[tokio::test]
async fn select_values() -> Result<()> {
    let db = sample().await?;
    let scores = db.list(user::POINTS.gt(0).select((user::ID, user::POINTS))).await?;
    assert_eq!(scores, [(1, 10), (2, 5)]);

    let highest = db.one(user::all().select(user::POINTS.max())).await?;
    assert_eq!(highest, Some(10));

    // SELECT team_id, count(*) … GROUP BY team_id
    let sizes = user::all().select((user::TEAM_ID, count())).sort(count().desc());
    assert_eq!(db.list(sizes).await?, [(Some(1), 2), (None, 1)]);
    Ok(())
}

#[tokio::test]
async fn insert_rows() -> Result<()> {
    let db = sample().await?;
    let hedy = db.insert(user::New { name: "Hedy".into() }.with(user::TEAM_ID.set(1))).await?;
    assert_eq!((hedy.id, hedy.points), (4, 0)); // the generated key and the default

    let teams = ["Web", "Data"].map(|name| team::New { name: name.into() });
    assert_eq!(db.insert_many(teams).await?, 2);

    // `name` is unique, and Ada exists.
    assert!(db.insert_or_ignore(user::New { name: "Ada".into() }).await?.is_none());
    Ok(())
}

#[tokio::test]
async fn upsert_rows() -> Result<()> {
    let db = sample().await?;
    let row = user::New { name: "Grace".into() }.with(user::EMAIL.set("grace@example.com"));
    let grace = db.upsert(row, user::unique::NAME_IDX).await?;
    assert_eq!((grace.id, grace.points), (2, 5)); // only the email has changed

    // Inserts Ada with 1 point, or adds 1 point if she exists.
    let row = user::New { name: "Ada".into() }.with(user::POINTS.set(1));
    let ada = db.upsert_with(row, user::unique::NAME_IDX, user::POINTS.increase(1)).await?;
    assert_eq!(ada.points, 11);
    Ok(())
}

#[tokio::test]
async fn update_rows() -> Result<()> {
    let db = sample().await?;
    let ada = db.patch(1, [user::POINTS.increase(5), user::EMAIL.set(None)]).await?;
    assert_eq!((ada.points, ada.email), (15, None));

    let updated = db.update_where(user::TEAM_ID.eq(1), user::POINTS.set(0)).await?;
    assert_eq!(updated, 2);
    Ok(())
}

#[tokio::test]
async fn optional_changes() -> Result<()> {
    let db = sample().await?;
    let name: Option<String> = None;
    let points = Some(7);
    let grace = db.patch(2, [user::NAME.set_some(name), user::POINTS.set_some(points)]).await?;
    assert_eq!((grace.name.as_str(), grace.points), ("Grace", 7));
    Ok(())
}

#[tokio::test]
async fn delete_rows() -> Result<()> {
    let db = sample().await?;
    db.delete::<User>(3).await?;
    assert!(matches!(db.delete::<User>(3).await, Err(db::Error::NotFound { .. })));

    assert_eq!(db.delete_where(user::POINTS.lt(10)).await?, 1); // Grace
    Ok(())
}

#[tokio::test]
async fn soft_delete() -> Result<()> {
    let db = sample().await?;
    db.delete::<User>(3).await?; // sets `deleted_at`
    assert_eq!(db.count(user::all()).await?, 2);
    assert_eq!(db.count(user::all().with_deleted()).await?, 3);

    // Restores the row.
    db.update_where(user::ID.eq(3).with_deleted(), user::DELETED_AT.set(None)).await?;
    assert_eq!(db.count(user::all()).await?, 3);
    Ok(())
}

#[tokio::test]
async fn empty_lists() -> Result<()> {
    let db = sample().await?;
    let ids: Vec<u64> = Vec::new();
    assert_eq!(db.count(user::ID.is_in(ids.clone())).await?, 0);
    assert_eq!(db.count(user::ID.is_in(ids).not()).await?, 3);
    assert_eq!(db.count(user::NAME.contains("")).await?, 3);
    Ok(())
}

#[tokio::test]
async fn every_row() -> Result<()> {
    let db = sample().await?;
    db.update_where(Condition::<User>::every_row(), user::POINTS.set(0)).await?;
    Ok(())
}

#[tokio::test]
async fn nulls_last() -> Result<()> {
    let db = sample().await?;
    let by_email = user::all().sort(user::EMAIL.asc().nulls_last());
    assert_eq!(db.one(by_email).await?.name, "Ada");
    Ok(())
}

#[tokio::test]
async fn having_and_distinct() -> Result<()> {
    let db = sample().await?;
    let large_teams = user::all().select(user::TEAM_ID).having(count().gt(1));
    assert_eq!(db.list(large_teams).await?, [Some(1)]);

    let team_ids = user::all().select(user::TEAM_ID).distinct();
    assert_eq!(db.list(team_ids).await?.len(), 2);
    Ok(())
}

#[tokio::test]
async fn update_changed() -> Result<()> {
    let db = sample().await?;
    let old: User = db.get(2).await?;
    let mut new: User = db.get(2).await?;
    new.points = 6;
    assert_eq!(db.update_changed(&old, &new).await?.points, 6);
    Ok(())
}

#[tokio::test]
async fn purge() -> Result<()> {
    let db = sample().await?;
    db.delete::<User>(3).await?;
    let deleted = user::DELETED_AT.is_not_null().with_deleted();
    assert_eq!(db.purge_where(deleted).await?, 1);
    Ok(())
}

#[tokio::test]
async fn offset() -> Result<()> {
    let db = sample().await?;
    let third_page = db.list(user::all().offset(40).limit(20)).await?;
    Ok(())
}
