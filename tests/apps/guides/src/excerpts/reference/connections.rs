//! The example of `reference/connections.md`.

use doudou_rt::{Result, db::Db};

async fn connect() -> Result<()> {
    let db = Db::from_env().await?; // DATABASE_URL, DB_POOL_SIZE and the other settings
    let archive = Db::connect("sqlite://archive.db?mode=ro").await?;
    Ok(())
}
