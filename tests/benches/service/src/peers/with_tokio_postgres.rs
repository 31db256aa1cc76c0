//! tokio-postgres with deadpool, which keeps statements prepared and pings no connection.

use std::sync::Arc;

use conduit::articles::svc::List;
use deadpool_postgres::{Manager, Pool};
use tokio_postgres::types::{FromSqlOwned, ToSql};
use tokio_postgres::{NoTls, Row};

use super::relations::{Article, Author, join};
use super::{ArticleRow, COUNT, POOL_SIZE, Sql, Store, book, list, numbered};
use crate::Result;
use crate::domain::Book;
use crate::svc::Draft;

pub(super) struct TokioPostgres(Pool, Sql);

pub(super) fn connect(url: &str) -> Result<TokioPostgres> {
    let pool = Pool::builder(Manager::new(url.parse()?, NoTls)).max_size(POOL_SIZE).build()?;
    Ok(TokioPostgres(pool, Sql::new(numbered)))
}

impl TokioPostgres {
    async fn query(&self, sql: &str, arguments: &[&(dyn ToSql + Sync)]) -> Result<Vec<Row>> {
        let client = self.0.get().await?;
        Ok(client.query(&client.prepare_cached(sql).await?, arguments).await?)
    }

    /// Runs the statement for this many keys.
    async fn by_keys<T>(
        &self,
        sql: &[Arc<str>],
        keys: &[i64],
        read: fn(&Row) -> T,
    ) -> Result<Vec<T>> {
        let keys = Vec::from_iter(keys.iter().map(|key| key as &(dyn ToSql + Sync)));
        Ok(self.query(&sql[keys.len()], &keys).await?.iter().map(read).collect())
    }
}

fn read_book(row: &Row) -> Book {
    book((row.get(0), row.get(1), row.get(2)))
}

#[rustfmt::skip]
fn read_article(row: &Row) -> ArticleRow<i64> {
    (row.get(0), row.get(1), row.get(2), row.get(3), row.get(4),
     row.get(5), row.get(6), row.get(7), row.get(8), row.get(9))
}

fn read_whole_article(row: &Row) -> Article<i64> {
    (row.get(0), row.get(1), row.get(2), row.get(3), row.get(4), row.get(5), row.get(6), row.get(7))
}

fn read_author(row: &Row) -> Author<i64> {
    (row.get(0), row.get(1), row.get(2), row.get(3), row.get(4), row.get(5))
}

fn read_pair<T: FromSqlOwned>(row: &Row) -> (i64, T) {
    (row.get(0), row.get(1))
}

impl Store for TokioPostgres {
    async fn read(&self, id: i64) -> Result<Book> {
        Ok(read_book(self.query(&self.1.read, &[&id]).await?.first().ok_or("no row")?))
    }

    async fn page(&self, after: i64) -> Result<Vec<Book>> {
        Ok(self.query(&self.1.page, &[&after]).await?.iter().map(read_book).collect())
    }

    async fn add(&self, Draft { title, price }: Draft) -> Result<Book> {
        Ok(read_book(self.query(&self.1.add, &[&title, &price]).await?.first().ok_or("no row")?))
    }

    async fn articles(&self, offset: i64) -> Result<List> {
        let count = self.query(COUNT, &[]).await?[0].get(0);
        let rows = self.query(&self.1.articles, &[&offset]).await?;
        let rows = Vec::from_iter(rows.iter().map(read_article));
        let ids = Vec::from_iter(rows.iter().map(|row| row.0));
        Ok(list(count, rows, self.by_keys(&self.1.tags, &ids, read_pair).await?))
    }

    async fn articles_apart(&self, offset: i64) -> Result<List> {
        let count = self.query(COUNT, &[]).await?[0].get(0);
        let rows = self.query(&self.1.whole_articles, &[&offset]).await?;
        let rows = Vec::from_iter(rows.iter().map(read_whole_article));
        let (ids, author_ids): (Vec<_>, Vec<_>) = rows.iter().map(|it| (it.0, it.5)).unzip();
        let authors = self.by_keys(&self.1.authors, &author_ids, read_author).await?;
        let tags = self.by_keys(&self.1.tags, &ids, read_pair).await?;
        let favorites = self.by_keys(&self.1.favorites, &ids, read_pair).await?;
        Ok(list(count, join(rows, &authors, &favorites), tags))
    }
}
