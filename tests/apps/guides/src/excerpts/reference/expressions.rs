//! The short examples of `guides/computed-values.md`, `guides/search.md` and
//! `reference/databases.md`.

use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};
use doudou_rt::Result;
use doudou_rt::db::{self, Db, count, sql};

use super::dao::{post, user};
use super::product_tables::Book;
use dao::book::{self, search::WORDS};
use dao::product;

doudou_rt::include_tables!(mod dao, "product_tables");

async fn per_day(db: Db) -> Result<()> {
    let per_day = db.list(post::all().select((post::CREATED_AT.date(), count()))).await?;
    Ok(())
}

async fn expressions(db: Db) -> Result<()> {
    let email = sql::<String, _>("coalesce(?, ?)", (user::EMAIL, "none"));
    let rank = sql::<i64, _>("rank() OVER (ORDER BY ?)", (user::POINTS,));
    let rows = db.list(user::all().select((email, rank))).await?;
    Ok(())
}

async fn aggregate(db: Db) -> Result<()> {
    // On PostgreSQL
    let names = sql::<String, _>("string_agg(?, ', ')", (user::NAME,)).aggregate();
    let members = db.list(user::all().select((user::TEAM_ID, names))).await?;
    Ok(())
}

async fn dates(db: Db) -> Result<()> {
    // On PostgreSQL or MySQL
    let next_day = sql::<DateTime<Utc>, _>("? + INTERVAL '1' DAY", (post::CREATED_AT,));
    // On PostgreSQL
    let age = sql::<TimeDelta, _>("now() - ?", (post::CREATED_AT,));
    // On MySQL
    let seconds = sql::<i64, _>("timestampdiff(SECOND, ?, now())", (post::CREATED_AT,));
    Ok(())
}

async fn json_key(db: Db) -> Result<()> {
    // On PostgreSQL
    let city = sql::<Option<String>, _>("? ->> 'city'", (product::DETAILS,));
    let cities = db.list(product::all().select(city)).await?;

    let merge = "coalesce(?, '{}') || jsonb_build_object('city', ?::text)";
    let details = sql::<serde_json::Value, _>(merge, (product::DETAILS, "Paris"));
    db.patch(1, product::DETAILS.set_from(details)).await?;
    Ok(())
}

async fn search(db: &Db, text: Option<&str>) -> db::Result<db::Page<Book>> {
    db.page(WORDS.matches_some(text), 1, 20).await
}

async fn typos(db: Db) -> Result<()> {
    let similarity = sql::<f32, _>("similarity(?, ?)", (book::TITLE, "ottre"));
    let books = db.list(similarity.gt(0.3)).await?;
    Ok(())
}

async fn pgbouncer(db: Db) -> Result<()> {
    db.transaction(async |db| {
        db.execute("SET LOCAL work_mem = '64MB'", ()).await?;
        db.execute("SELECT pg_advisory_xact_lock(42)", ()).await?;
        db.update_where(user::TEAM_ID.eq(1), user::POINTS.set(0)).await
    })
    .await?;
    Ok(())
}

async fn timeout(db: Db) -> Result<()> {
    let limit = Duration::from_secs(2);
    let users = tokio::time::timeout(limit, db.list(user::all())).await??;
    Ok(())
}
