use std::env::var;

use conduit::App;
use sqlx::SqlitePool;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let db = SqlitePool::connect("sqlite://conduit.db?mode=rwc").await?;
    sqlx::raw_sql(include_str!("tables.sql")).execute(&db).await?;
    let app = App { db, secret: var("JWT_SECRET")?, smtp_url: var("SMTP_URL").ok() };
    let listener = tokio::net::TcpListener::bind(("127.0.0.1", var("PORT")?.parse()?)).await?;
    Ok(axum::serve(listener, conduit::router(app)).await?)
}
