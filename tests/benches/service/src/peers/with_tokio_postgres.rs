//! tokio-postgres with deadpool, which keeps statements prepared and pings no connection.
//!
//! Pipelined, all requests use the connections at once, as in the fastest public benchmarks.

use std::sync::atomic::{AtomicUsize, Ordering};

use conduit::articles::svc::List;
use deadpool_postgres::{Manager, Object, Pool};
use tokio_postgres::types::ToSql;
use tokio_postgres::{NoTls, Row};

use super::{ArticleRow, COUNT, POOL_SIZE, Sql, Store, book, list, numbered};
use crate::Result;
use crate::domain::Book;
use crate::svc::Draft;

/// The connections that pipelined reads share. Writes use all, so that their flushes overlap.
const READERS: usize = 2;

pub(super) struct TokioPostgres {
    pool: Pool,
    sql: Sql,
    /// The connections, if they are pipelined.
    shared: Vec<Object>,
    turn: AtomicUsize,
}

pub(super) fn connect(url: &str) -> Result<TokioPostgres> {
    let pool = Pool::builder(Manager::new(url.parse()?, NoTls)).max_size(POOL_SIZE).build()?;
    Ok(TokioPostgres { pool, sql: Sql::new(numbered), shared: Vec::new(), turn: 0.into() })
}

pub(super) async fn pipelined(url: &str) -> Result<TokioPostgres> {
    let mut store = connect(url)?;
    for _ in 0..POOL_SIZE {
        store.shared.push(store.pool.get().await?);
    }
    Ok(store)
}

impl TokioPostgres {
    async fn query(&self, sql: &str, arguments: &[&(dyn ToSql + Sync)]) -> Result<Vec<Row>> {
        let among = if sql.starts_with("SELECT") { READERS } else { POOL_SIZE };
        let client = match self.shared.get(self.turn.fetch_add(1, Ordering::Relaxed) % among) {
            Some(shared) => shared,
            None => &self.pool.get().await?,
        };
        Ok(client.query(&client.prepare_cached(sql).await?, arguments).await?)
    }
}

fn read_book(row: &Row) -> Book {
    book((row.get(0), row.get(1), row.get(2), row.get(3), row.get(4)))
}

#[rustfmt::skip]
fn read_article(row: &Row) -> ArticleRow<i64> {
    (row.get(0), row.get(1), row.get(2), row.get(3), row.get(4),
     row.get(5), row.get(6), row.get(7), row.get(8), row.get(9))
}

impl Store for TokioPostgres {
    async fn read(&self, id: i64) -> Result<Book> {
        Ok(read_book(self.query(&self.sql.read, &[&id]).await?.first().ok_or("no row")?))
    }

    async fn page(&self, after: i64) -> Result<Vec<Book>> {
        Ok(self.query(&self.sql.page, &[&after]).await?.iter().map(read_book).collect())
    }

    async fn add(&self, Draft { title, price }: Draft) -> Result<Book> {
        Ok(read_book(self.query(&self.sql.add, &[&title, &price]).await?.first().ok_or("no row")?))
    }

    async fn articles(&self, offset: i64) -> Result<List> {
        let count = self.query(COUNT, &[]).await?[0].get(0);
        let rows = self.query(&self.sql.articles, &[&offset]).await?;
        let rows: Vec<_> = rows.iter().map(read_article).collect();
        let ids: Vec<_> = rows.iter().map(|row| &row.0 as &(dyn ToSql + Sync)).collect();
        let tags = self.query(&self.sql.tags[ids.len()], &ids).await?;
        Ok(list(count, rows, tags.iter().map(|row| (row.get(0), row.get(1))).collect()))
    }
}
