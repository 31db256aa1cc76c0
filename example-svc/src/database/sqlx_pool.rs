//! The interface of version 0.1.0, for programs that still use it. The example doesn't.

use std::path::PathBuf;

use doudou_rt::db::{self, Options, SyncMode};
use serde::de::value::{self, StrDeserializer};
use sqlx::sqlite::{SqliteConnectOptions, SqliteRow};
use sqlx::{FromRow, Row as _, SqlitePool};

use super::{DEFAULT_URL, connect};
use crate::svc;

/// A failure of [`open`].
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The URL is not a SQLite URL. It is not shown, since it may hold a password.
    #[error("can't use DB_URL: {0}; it needs to look like `{DEFAULT_URL}`")]
    Url(sqlx::Error),
    /// SQLite cannot read or write the file.
    #[error("can't use {}: {reason}; fix this, or set DB_URL to another file", file.display())]
    File {
        /// The absolute path of the file.
        file: PathBuf,
        /// The cause.
        reason: sqlx::Error,
    },
}

/// Like [`connect`], for a SQLite URL and for callers that need sqlx's pool.
///
/// # Errors
/// The URL is invalid, or the file cannot be used.
pub async fn open(url: &str) -> Result<SqlitePool, OpenError> {
    let not_sqlite = || OpenError::Url(sqlx::Error::Configuration("not a SQLite URL".into()));
    if !url.starts_with("sqlite:") {
        return Err(not_sqlite());
    }
    let mut options = Options::new(url).map_err(|_| not_sqlite())?;
    options.sync = SyncMode::Apply;

    // sqlx does not know the parameter `journal_mode`.
    let path = url.split_once('?').map_or(url, |(path, _)| path);
    let file =
        path.parse::<SqliteConnectOptions>().map_err(OpenError::Url)?.get_filename().to_owned();

    let db = connect(options).await.map_err(|error| match error {
        db::Error::Config(_) => OpenError::Url(sqlx::Error::Configuration(error.into())),
        _ => OpenError::File {
            file: std::path::absolute(&file).unwrap_or(file),
            reason: sqlx::Error::Configuration(error.into()),
        },
    })?;
    db.sqlite_pool().cloned().ok_or_else(not_sqlite)
}

/// Checks that a pool from [`open`] answers.
///
/// # Errors
/// The pool is closed or has no working connection.
pub async fn check(pool: SqlitePool) -> Result<(), sqlx::Error> {
    sqlx::Connection::ping(&mut *pool.acquire().await?).await
}

/// Reads a user from a handwritten query on the pool from [`open`].
impl FromRow<'_, SqliteRow> for svc::User {
    fn from_row(row: &SqliteRow) -> Result<Self, sqlx::Error> {
        let dept = StrDeserializer::<value::Error>::new(row.try_get("dept")?);
        Ok(Self {
            id: row.try_get("id")?,
            name: row.try_get("name")?,
            email: row.try_get("email")?,
            dept: serde::Deserialize::deserialize(dept).map_err(sqlx::Error::decode)?,
            created_at: row.try_get("created_at")?,
        })
    }
}
