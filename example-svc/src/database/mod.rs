//! Opens the database, brings its tables up to date, and adds sample users to a new one.

use chrono::{TimeZone as _, Utc};
use doudou_rt::config;
use doudou_rt::db::{self, Db, Options, SyncMode};

use crate::dao::{self, user};
use crate::domain::Dept;

/// The default database: a file in the working directory.
pub const DEFAULT_URL: &str = "sqlite://users.db?mode=rwc";

/// Opens the database named by `DATABASE_URL`, `DB_URL` or `DB_HOST`, or else [`DEFAULT_URL`].
///
/// # Errors
/// A setting is invalid, the database is unavailable, or updating its tables would lose data.
pub async fn from_env() -> db::Result<Db> {
    // A malformed `.env` must not lead to the default database.
    let database_url = config::try_var("DATABASE_URL")
        .map_err(|error| db::Error::Config(format!("{:?}", doudou_rt::Error::from(error))))?;
    let has_database_url = database_url.is_some_and(|url| !url.is_empty());

    let mut options = match fallback_url() {
        Some(url) if !has_database_url => Options::from_variables(|name| match name {
            "DATABASE_URL" => Some(url.clone()),
            _ => var(name),
        }),
        _ => Options::from_env(),
    }
    .map_err(with_hint)?;
    // The example also creates its tables in a release build.
    if var("DB_SYNC").is_none() {
        options.sync = SyncMode::Apply;
    }
    connect(options).await.map_err(with_hint)
}

/// Returns the URL to use without a `DATABASE_URL`, or `None` if `DB_HOST` selects the database.
fn fallback_url() -> Option<String> {
    if let Some(url) = var("DB_URL") {
        return Some(url);
    }
    if var("DB_HOST").is_some() { None } else { Some(DEFAULT_URL.to_owned()) }
}

/// Reads a variable. An empty one counts as unset.
fn var(name: &str) -> Option<String> {
    config::var(name).filter(|value| !value.is_empty())
}

/// Names the variables that select the database, if the error may come from them.
fn with_hint(error: db::Error) -> db::Error {
    match error {
        db::Error::Config(_) | db::Error::Connection(_) => db::Error::Config(format!(
            "{error}\nDATABASE_URL or DB_URL selects the database; the default is {DEFAULT_URL}"
        )),
        other => other,
    }
}

/// Connects, syncs the tables, and adds five users if there never were any.
///
/// # Errors
/// As [`from_env`].
pub async fn connect(options: Options) -> db::Result<Db> {
    let db = Db::connect_with(options).await?;
    db.sync(dao::TABLES).await?;
    if !db.exists(user::all()).await? {
        match db.transaction(seed).await {
            // A conflict means that another process has just added the users.
            Ok(()) | Err(db::Error::Duplicate(_) | db::Error::Deadlock) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(db)
}

async fn seed(db: Db) -> db::Result<()> {
    let row = |name: &str, dept: Dept, month, day| {
        let created_at = Utc.with_ymd_and_hms(2026, month, day, 9, 0, 0).single();
        user::New { name: name.to_owned() }
            .with([user::DEPT.set(dept), user::CREATED_AT.set_some(created_at)])
    };
    let ada = db
        .insert(row("Ada", Dept::Engineering, 1, 5).with(user::EMAIL.set("ada@example.com")))
        .await?;
    // Ids are never reused, so a higher one means that the table was emptied on purpose.
    if ada.id > 1 {
        return db.delete_where(user::ID.eq(ada.id)).await.map(drop);
    }
    let others = [
        row("Grace", Dept::Engineering, 1, 12),
        row("Katherine", Dept::Sales, 2, 2),
        row("Margaret", Dept::Support, 3, 2),
        row("Radia", Dept::Engineering, 3, 9),
    ];
    db.insert_many(others).await.map(drop)
}
