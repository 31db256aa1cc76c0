//! sqlx with its default pool.

use conduit::articles::svc::List;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqliteSynchronous};
use sqlx::{AssertSqlSafe, Database, MySql, Pool, Postgres, Sqlite, query_as, query_scalar};

use super::{ArticleRow, COUNT, Sql, Store, book, list, numbered};
use crate::Result;
use crate::domain::Book;
use crate::svc::Draft;

pub(super) struct Sqlx<D: Database>(Pool<D>, Sql);

pub(super) async fn sqlite(url: &str) -> Result<Sqlx<Sqlite>> {
    let options = url.parse::<SqliteConnectOptions>()?;
    let options = options.journal_mode(SqliteJournalMode::Wal).synchronous(SqliteSynchronous::Full);
    Ok(Sqlx(Pool::connect_with(options).await?, Sql::new(str::to_owned)))
}

pub(super) async fn mysql(url: &str) -> Result<Sqlx<MySql>> {
    Ok(Sqlx(Pool::connect(url).await?, Sql::new(str::to_owned)))
}

pub(super) async fn postgres(url: &str) -> Result<Sqlx<Postgres>> {
    Ok(Sqlx(Pool::connect(url).await?, Sql::new(numbered)))
}

macro_rules! store {
    ($database:ty, $article_id:ty) => {
        impl Store for Sqlx<$database> {
            async fn read(&self, id: i64) -> Result<Book> {
                let query = query_as(AssertSqlSafe(self.1.read.clone())).bind(id);
                Ok(book(query.fetch_one(&self.0).await?))
            }

            async fn page(&self, after: i64) -> Result<Vec<Book>> {
                let query = query_as(AssertSqlSafe(self.1.page.clone())).bind(after);
                Ok(query.fetch_all(&self.0).await?.into_iter().map(book).collect())
            }

            async fn add(&self, Draft { title, price }: Draft) -> Result<Book> {
                let query = query_as(AssertSqlSafe(self.1.add.clone())).bind(title).bind(price);
                // On SQLite, `fetch_one` would return the row before its commit.
                Ok(book(query.fetch_all(&self.0).await?.pop().ok_or("no row")?))
            }

            async fn articles(&self, offset: i64) -> Result<List> {
                let count = query_scalar(COUNT).fetch_one(&self.0).await?;
                let query = query_as(AssertSqlSafe(self.1.articles.clone())).bind(offset);
                let rows: Vec<ArticleRow<$article_id>> = query.fetch_all(&self.0).await?;
                let query = query_as(AssertSqlSafe(self.1.tags[rows.len()].clone()));
                let query = rows.iter().fold(query, |query, row| query.bind(row.0));
                let tags = query.fetch_all(&self.0).await?;
                Ok(list(count, rows, tags))
            }
        }
    };
}

store!(Sqlite, i64);
store!(MySql, u64);
store!(Postgres, i64);
