//! The same operations, written with each library.

mod with_diesel;
mod with_doudou;
mod with_sea_orm;
mod with_sqlx;
mod with_tokio_postgres;

use doudou_db::Db;

use crate::work::{Named, Result, named};

/// Connects all libraries. The first is the baseline.
pub async fn connect(url: &str) -> Result<Vec<Named>> {
    let db = Db::connect(url).await?;
    let doudou = named("doudou", async move |task| with_doudou::run(&db, task).await);
    if url.starts_with("postgres") {
        let [sqlx, held] = with_sqlx::postgres(url).await?;
        return Ok(vec![sqlx, doudou, held, with_tokio_postgres::connect(url).await?]);
    }
    let ([sqlx, held], sea_orm, [diesel, blocking]) = match url.strip_prefix("sqlite://") {
        Some(file) => (
            with_sqlx::sqlite(url).await?,
            with_sqlx::pool::<sqlx::Sqlite>(url).await?.into(),
            with_diesel::sqlite(&format!("file:{file}"))?,
        ),
        None => (
            with_sqlx::mysql(url).await?,
            with_sqlx::pool::<sqlx::MySql>(url).await?.into(),
            with_diesel::mysql(url)?,
        ),
    };
    let sea_orm = named("SeaORM", async move |task| with_sea_orm::run(&sea_orm, task).await);
    Ok(vec![sqlx, doudou, sea_orm, diesel, held, blocking])
}
