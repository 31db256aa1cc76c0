//! sqlx with its default pool.

use conduit::articles::svc::List;
use sqlx::query::QueryAs;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqliteSynchronous};
use sqlx::{AssertSqlSafe, MySql, Pool, Postgres, Sqlite, query_as, query_scalar};

use super::{ArticleRow, COUNT, EDIT, INSERT, READ, Sql, Store, book, list, numbered};
use crate::Result;
use crate::domain::Book;
use crate::svc::Draft;

pub(super) struct Sqlx<P> {
    pool: P,
    sql: Sql,
}

pub(super) async fn sqlite(url: &str) -> Result<Sqlx<Pool<Sqlite>>> {
    let options = url.parse::<SqliteConnectOptions>()?;
    let options = options.journal_mode(SqliteJournalMode::Wal).synchronous(SqliteSynchronous::Full);
    Ok(Sqlx { pool: Pool::connect_with(options).await?, sql: Sql::new(str::to_owned) })
}

pub(super) async fn mysql(url: &str) -> Result<Sqlx<Pool<MySql>>> {
    let pool = Pool::<MySql>::connect(url).await?;
    let mut sql = Sql::new(str::to_owned);
    let version: String = query_scalar("SELECT version()").fetch_one(&pool).await?;
    if !version.contains("MariaDB") {
        sql.add = INSERT.into();
    }
    Ok(Sqlx { pool, sql })
}

pub(super) async fn postgres(url: &str) -> Result<Sqlx<Pool<Postgres>>> {
    Ok(Sqlx { pool: Pool::connect(url).await?, sql: Sql::new(numbered) })
}

/// Runs a statement with some arguments, and returns its rows.
macro_rules! rows {
    ($connection:expr, $sql:expr, $arguments:expr) => {{
        let query =
            $arguments.into_iter().fold(query_as(AssertSqlSafe($sql.clone())), QueryAs::bind);
        let mut connection = $connection.await?;
        query.fetch_all(&mut *connection).await?
    }};
}

macro_rules! store {
    ($pool:ty, $id:ty $(, $last_id:ident, $edit:ident)?) => {
        impl Store for Sqlx<$pool> {
            async fn read(&self, id: i64) -> Result<Book> {
                let query = query_as(AssertSqlSafe(self.sql.read.clone())).bind(id);
                Ok(book(query.fetch_one(&mut *self.pool.acquire().await?).await?))
            }

            async fn page(&self, after: i64) -> Result<Vec<Book>> {
                Ok(rows!(self.pool.acquire(), self.sql.page, [after])
                    .into_iter()
                    .map(book)
                    .collect())
            }

            async fn add(&self, Draft { title, price }: Draft) -> Result<Book> {
                $(if &*self.sql.add == INSERT {
                    let connection = &mut *self.pool.acquire().await?;
                    let insert = sqlx::query(INSERT).bind(title).bind(price);
                    let id = i64::try_from(insert.execute(&mut *connection).await?.$last_id())?;
                    return Ok(book(query_as(READ).bind(id).fetch_one(connection).await?));
                })?
                let query = query_as(AssertSqlSafe(self.sql.add.clone())).bind(title).bind(price);
                // On SQLite, `fetch_one` would return the row before its commit.
                let mut rows = query.fetch_all(&mut *self.pool.acquire().await?).await?;
                Ok(book(rows.pop().ok_or("no row")?))
            }

            $(async fn edit(&self, id: i64, Draft { title, price }: Draft) -> Result<Book> {
                let connection = &mut *self.pool.acquire().await?;
                sqlx::query($edit).bind(title).bind(price).bind(id).execute(&mut *connection).await?;
                Ok(book(query_as(READ).bind(id).fetch_one(connection).await?))
            })?

            async fn articles(&self, offset: i64) -> Result<List> {
                let count = query_scalar(COUNT).fetch_one(&mut *self.pool.acquire().await?).await?;
                let rows: Vec<ArticleRow<$id>> =
                    rows!(self.pool.acquire(), self.sql.articles, [offset]);
                let ids: Vec<_> = rows.iter().map(|row| row.0).collect();
                Ok(list(count, rows, rows!(self.pool.acquire(), self.sql.tags[ids.len()], &ids)))
            }
        }
    };
}

store!(Pool<Sqlite>, i64);
store!(Pool<MySql>, u64, last_insert_id, EDIT);
store!(Pool<Postgres>, i64);
