//! Versions of a service that share a database.

mod cases;
mod catalogue;
mod command;
mod constraints;
mod effects;
mod hidden;
mod meanwhile;
mod outside;
mod overlaps;
mod process;
mod proof;
mod review;
mod schemas;
mod search;
mod shop;
mod spellings;
mod starts;
mod steps;
mod third;
mod unique;
mod views;
mod years;

use doudou_db::{Db, Shape, SyncMode, Tables};
use doudou_test_support::orm::connect;

/// Returns these structs as the tables of a program.
macro_rules! tables {
    ($($table:ty),*) => {
        $crate::releases::tables_of(vec![$(<$table as doudou_db::Table>::shape()),*])
    };
}
use tables;

fn tables_of(shapes: Vec<&'static Shape>) -> Tables {
    Tables::new(shapes.leak())
}

/// Starts a version. It counts as running for a day.
async fn release(url: &str, version: &str, tables: Tables) -> doudou_db::Result<Db> {
    let db = connect(url, &[]).await;
    db.release(tables, "shop", version).await.map(|()| db)
}

/// Starts a version that also finishes renames.
async fn finish(url: &str, version: &str, tables: Tables) {
    let db = connect(url, &[("DB_FINISH_RENAMES", "true")]).await;
    db.release(tables, "shop", version).await.unwrap();
}

/// Whether `DB_SYNC=check` accepts the tables.
async fn passes_check(url: &str, version: &str, tables: Tables) -> bool {
    let mut options =
        doudou_test_support::orm::options(&[("DATABASE_URL", url), ("GDD_ENV", "prod")]).unwrap();
    options.sync = SyncMode::Check;
    Db::connect_with(options).await.unwrap().release(tables, "shop", version).await.is_ok()
}

/// Lets the rollback window of a version pass.
async fn expire(db: &Db, version: &str) {
    let sql = "UPDATE doudou_versions SET needed_until = 0 WHERE name = ?";
    assert_eq!(db.execute(sql, (version,)).await.unwrap(), 1);
}

async fn has_column(db: &Db, table: &str, column: &str) -> bool {
    db.execute(&format!("SELECT count({table}.{column}) FROM {table}"), ()).await.is_ok()
}
