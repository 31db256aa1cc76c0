//! The examples of the pages on zero-downtime migrations.

use doudou_rt::db::{self, Db};

use crate as bookshop;

pub mod release_tables;

doudou_rt::include_tables!(mod dao, "release_tables");

async fn release(db: &Db) -> db::Result<()> {
    let name = env!("CARGO_PKG_NAME");
    let version = env!("CARGO_PKG_VERSION");
    db.release(bookshop::dao::TABLES, name, version).await?;
    Ok(())
}

async fn seed(db: &Db, name: &str, version: &str) -> db::Result<()> {
    db.release(bookshop::dao::TABLES, name, version)
        .once("seed countries", async |db| {
            db.execute("INSERT INTO country (code) VALUES ('DE'), ('JP')", ()).await?;
            Ok(())
        })
        .await?;
    Ok(())
}

fn settings(db: &Db) {
    let db = db.with_setting("app.org", 7).with_setting("role", "member");
}
