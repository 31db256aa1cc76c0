//! The queries of `reference/column-types.md`.

use doudou_rt::{Result, db::Db};

use super::declared_tables::Urgency;
use dao::{photo, task};

doudou_rt::include_tables!(mod dao, "declared_tables");

#[tokio::test]
async fn enums() -> Result<()> {
    let db = Db::test(dao::TABLES).await;
    db.insert_many([Urgency::Low, Urgency::High].map(|urgency| task::New { urgency })).await?;
    let sorted = task::all().sort(task::URGENCY.asc()).select(task::URGENCY);
    assert_eq!(db.list(sorted).await?, [Urgency::Low, Urgency::High]); // as declared
    Ok(())
}

#[tokio::test]
async fn arrays() -> Result<()> {
    let db = Db::test(dao::TABLES).await;
    db.insert(photo::New { tags: vec!["sea".into(), "otter".into()] }).await?;
    assert_eq!(db.count(photo::TAGS.includes("otter")).await?, 1);
    Ok(())
}
