//! mysql_async with one round trip per statement: its connections are neither pinged nor reset.

use chrono::NaiveDateTime;
use conduit::articles::svc::List;
use mysql_async::Pool;
use mysql_async::prelude::Queryable as _;

use super::{
    ADD, ARTICLES, ArticleRow, BookRow, COUNT, EDIT, INSERT, PAGE, POOL_SIZE, PURCHASES, READ, Sql,
    Store, list,
};
use crate::Result;
use crate::domain::{Book, Customer, Line, Purchase};
use crate::svc::{Draft, Order, PurchaseView};

const ORDER: &str = "INSERT INTO purchase (customer_id, total) VALUES (?, ?)";
const ORDER_RETURNING: &str = "INSERT INTO purchase (customer_id, total) VALUES (?, ?) \
    RETURNING id, customer_id, total, created_at";
const PURCHASE: &str = "SELECT id, customer_id, total, created_at FROM purchase WHERE id = ?";

pub(super) struct MysqlAsync {
    pool: Pool,
    has_returning: bool,
    sql: Sql,
}

pub(super) async fn connect(url: &str) -> Result<MysqlAsync> {
    // It uses no TLS by default, and doesn't know sqlx's parameter for that.
    let url = url.split('?').next().unwrap_or(url);
    let pool = format!("pool_min={POOL_SIZE}&pool_max={POOL_SIZE}&reset_connection=false");
    let pool = Pool::from_url(format!("{url}?{pool}&prefer_socket=false"))?;
    let version: Option<String> = pool.get_conn().await?.query_first("SELECT version()").await?;
    let has_returning = version.is_some_and(|version| version.contains("MariaDB"));
    Ok(MysqlAsync { pool, has_returning, sql: Sql::new(str::to_owned) })
}

fn book(row: BookRow<NaiveDateTime>) -> Book {
    super::book((row.0, row.1, row.2, row.3.and_utc(), row.4.and_utc()))
}

fn in_utc(row: ArticleRow<u64, NaiveDateTime>) -> ArticleRow<u64> {
    (row.0, row.1, row.2, row.3, row.4.and_utc(), row.5.and_utc(), row.6, row.7, row.8, row.9)
}

impl Store for MysqlAsync {
    async fn read(&self, id: i64) -> Result<Book> {
        Ok(book(self.pool.get_conn().await?.exec_first(READ, (id,)).await?.ok_or("no row")?))
    }

    async fn page(&self, after: i64) -> Result<Vec<Book>> {
        Ok(self.pool.get_conn().await?.exec_map(PAGE, (after,), book).await?)
    }

    async fn add(&self, Draft { title, price }: Draft) -> Result<Book> {
        let mut connection = self.pool.get_conn().await?;
        if self.has_returning {
            return Ok(book(connection.exec_first(ADD, (title, price)).await?.ok_or("no row")?));
        }
        connection.exec_drop(INSERT, (title, price)).await?;
        let id = connection.last_insert_id();
        Ok(book(connection.exec_first(READ, (id,)).await?.ok_or("no row")?))
    }

    async fn edit(&self, id: i64, Draft { title, price }: Draft) -> Result<Book> {
        let mut connection = self.pool.get_conn().await?;
        connection.exec_drop(EDIT, (title, price, id)).await?;
        Ok(book(connection.exec_first(READ, (id,)).await?.ok_or("no row")?))
    }

    async fn order(&self, Order { customer, total }: Order) -> Result<Purchase> {
        let mut connection = self.pool.get_conn().await?;
        let row: Option<(_, _, _, NaiveDateTime)> = if self.has_returning {
            connection.exec_first(ORDER_RETURNING, (customer, total)).await?
        } else {
            connection.exec_drop(ORDER, (customer, total)).await?;
            let id = connection.last_insert_id();
            connection.exec_first(PURCHASE, (id,)).await?
        };
        let (id, customer_id, total, created_at) = row.ok_or("no row")?;
        Ok(Purchase { id, customer_id, total, created_at: created_at.and_utc() })
    }

    async fn purchases(&self, after: i64) -> Result<Vec<PurchaseView>> {
        let mut connection = self.pool.get_conn().await?;
        let view = |(id, total, created_at, customer_id, name): (_, _, NaiveDateTime, _, _)| {
            PurchaseView {
                id,
                total,
                created_at: created_at.and_utc(),
                customer: Customer { id: customer_id, name },
                lines: Vec::new(),
            }
        };
        let mut views = connection.exec_map(PURCHASES, (after,), view).await?;
        let ids: Vec<_> = views.iter().map(|view| view.id).collect();
        let line =
            |(id, purchase_id, product, quantity)| Line { id, purchase_id, product, quantity };
        for line in connection.exec_map(&*self.sql.lines[ids.len()], ids, line).await? {
            let at = views.binary_search_by_key(&line.purchase_id, |view| view.id);
            views[at.map_err(|_| "no purchase")?].lines.push(line);
        }
        Ok(views)
    }

    async fn articles(&self, offset: i64) -> Result<List> {
        let mut connection = self.pool.get_conn().await?;
        let count = connection.exec_first(COUNT, ()).await?.ok_or("no row")?;
        let rows = connection.exec_map(ARTICLES, (offset,), in_utc).await?;
        let ids: Vec<_> = rows.iter().map(|row| row.0).collect();
        Ok(list(count, rows, connection.exec(&*self.sql.tags[ids.len()], ids).await?))
    }
}
