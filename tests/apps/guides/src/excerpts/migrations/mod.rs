//! Examples of the pages on tables and schema migrations.

use doudou_rt::db::{self, Db};

use self::dao::customer;
use self::migration_tables::Address;

pub mod migration_tables;
pub mod story_tables;

doudou_rt::include_tables!(mod dao, "migration_tables");

/// Stands for `rust_decimal::Decimal`, which this package doesn't depend on.
struct Decimal;

#[derive(doudou_rt::Table)]
struct Priced {
    #[dd(type = "decimal(10,2)")]
    pub price: Decimal,
}

async fn release(db: &Db) -> db::Result<()> {
    use crate as bookshop;

    let name = env!("CARGO_PKG_NAME");
    let version = env!("CARGO_PKG_VERSION");
    db.release(bookshop::dao::TABLES, name, version).await?;
    Ok(())
}

async fn json_column(db: &Db, address: Address) -> db::Result<()> {
    let row = db.insert(customer::New { address: db::Json(address) }).await?;
    let local = db.list(customer::ADDRESS.member_eq(&["city"], &row.address.city)).await?;
    Ok(())
}
