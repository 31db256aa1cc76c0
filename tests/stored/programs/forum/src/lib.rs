//! A program with an ngram index, a quota and local times.

pub mod domain;
pub mod quota;
doudou_rt::include_tables!(pub mod dao, "domain");

use chrono::NaiveDateTime;
use doudou_rt::{Result, db::Db};

pub fn posted_at() -> NaiveDateTime {
    "2020-03-29T02:30:00.000123".parse().unwrap()
}

/// Fills an empty database.
pub async fn write(db: &Db) -> Result<()> {
    db.release(dao::TABLES, "forum", "1.0.0").await?;
    for (title, body) in [("海獭", "用Rust编写微服务"), ("Otter", "swims to the école")] {
        let new = dao::post::New { title: title.into(), body: body.into(), posted_at: posted_at() };
        db.insert(new).await?;
    }
    quota::spend(db).await?;
    Ok(())
}
