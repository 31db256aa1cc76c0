//! The examples of the reference pages. Those that are tests also run.

mod column_types;
mod connections;
pub mod declared_tables;
pub mod error_format_svc;
pub mod export_svc;
mod expressions;
mod jobs;
mod logins;
pub mod news_svc;
pub mod order_svc;
pub mod plain_svc;
pub mod product_tables;
mod queries;
mod raw_sql;
pub mod sample_tables;
pub mod theme_svc;
mod transactions;

use doudou_rt::db::{self, Db};

use dao::{team, user};

doudou_rt::include_tables!(mod dao, "sample_tables");
doudou_rt::include_service!(mod error_format_api, "excerpts_reference_error_format_svc");
doudou_rt::include_service!(mod export_api, "excerpts_reference_export_svc");
doudou_rt::include_service!(mod news_api, "excerpts_reference_news_svc");
doudou_rt::include_service!(mod order_api, "excerpts_reference_order_svc");
doudou_rt::include_service!(mod plain_api, "excerpts_reference_plain_svc");
doudou_rt::include_service!(mod theme_api, "excerpts_reference_theme_svc");

struct App;

/// Returns a new database with the rows that `reference/queries.md` shows.
async fn sample() -> db::Result<Db> {
    let db = Db::test(dao::TABLES).await;
    let core = db.insert(team::New { name: "Core".into() }).await?;
    for (name, email, points, team) in [
        ("Ada", Some("ada@example.com".to_owned()), 10, Some(core.id)),
        ("Grace", None, 5, Some(core.id)),
        ("Radia", None, 0, None),
    ] {
        let row = user::New { name: name.into() }.with(user::EMAIL.set(email));
        db.insert(row.with(user::POINTS.set(points)).with(user::TEAM_ID.set(team))).await?;
    }
    Ok(db)
}
