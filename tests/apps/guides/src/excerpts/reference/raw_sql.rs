//! The examples of `reference/raw-sql.md`.

use doudou_rt::Result;
use doudou_rt::db::{self, Condition, Db};

use super::dao::{team, user};
use super::sample;
use super::sample_tables::Team;

#[tokio::test]
async fn read_and_write() -> Result<()> {
    let db = sample().await?;
    let renamed = db.execute("UPDATE team SET name = ? WHERE id = ?", ("Platform", 1)).await?;
    assert_eq!(renamed, 1);

    let names: Vec<String> = db.query("SELECT name FROM team WHERE id > ?", (0,)).await?;
    assert_eq!(names, ["Platform"]);

    // A raw condition in a typed query.
    let even = user::POINTS.gt(0).and(Condition::raw("points % 2 = ?", (0,)));
    assert_eq!(db.list(even.select(user::NAME)).await?, ["Ada"]);
    Ok(())
}

async fn on_postgres(db: Db) -> Result<()> {
    let sql = "SELECT name FROM team WHERE id = ANY(?)";
    let names: Vec<String> = db.query(sql, (vec![1, 2, 3],)).await?;

    let sql = "SELECT name FROM team WHERE $1::int IS NULL OR id = $1";
    let names: Vec<String> = db.query(sql, (None::<i32>,)).await?;
    Ok(())
}

#[tokio::test]
async fn results() -> Result<()> {
    let db = sample().await?;
    let totals: Vec<i64> = db.query("SELECT count(*) FROM team", ()).await?;
    assert_eq!(totals, [1]);

    let pairs: Vec<(u32, String)> = db.query("SELECT id, name FROM team", ()).await?;
    assert_eq!(pairs, [(1, "Core".to_owned())]);

    let teams: Vec<Team> = db.query("SELECT * FROM team", ()).await?;
    assert_eq!(teams[0].name, "Core");
    Ok(())
}

#[tokio::test]
async fn in_a_transaction() -> Result<()> {
    let db = sample().await?;
    db.transaction(async |db| {
        db.execute("UPDATE team SET name = upper(name)", ()).await?;
        db.insert(team::New { name: "Web".into() }).await
    })
    .await?;

    assert!(matches!(db.execute("BEGIN", ()).await, Err(db::Error::Unsupported(_))));
    Ok(())
}

#[tokio::test]
async fn session_state() -> Result<()> {
    let db = sample().await?;
    let connection = db.connection().await?;
    connection.execute("CREATE TEMPORARY TABLE picked (id integer)", ()).await?;
    connection.execute("INSERT INTO picked VALUES (?)", (1,)).await?;

    let sql = "SELECT name FROM team JOIN picked USING (id)";
    assert_eq!(connection.query::<String>(sql, ()).await?, ["Core"]);
    drop(connection); // the temporary table ends here
    Ok(())
}

async fn through_sqlx(db: Db) -> Result<()> {
    use doudou_rt::db::sqlx::{self, SqliteConnection}; // or PgConnection, MySqlConnection

    let mut borrowed = db.sqlx::<SqliteConnection>().await?;
    let query = sqlx::query_scalar("SELECT count(*) FROM team");
    let teams: i64 = query.fetch_one(borrowed.connection()).await?;
    assert_eq!(teams, 1);
    Ok(())
}
