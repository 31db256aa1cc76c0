//! Fills the empty database of `DATABASE_URL` with one program's data, for `write.sh`.

use doudou_rt::Result;
use doudou_rt::db::Db;

/// Prints what the program's callers keep, such as tokens.
#[tokio::main]
#[allow(clippy::print_stdout, reason = "the script saves it")]
async fn main() -> Result<()> {
    let program = std::env::args().nth(1).unwrap_or_default();
    let db = Db::from_env().await?;
    match program.as_str() {
        "desk" => println!("{}", serde_json::to_string_pretty(&desk::write(&db).await?)?),
        "forum" => forum::write(&db).await?,
        "invoices" => invoices::write(&db).await?,
        "shop" => println!("{}", shop::write(&db).await?),
        _ => panic!("`{program}` is not a folder in tests/stored/programs"),
    }
    db.close().await;
    Ok(())
}
