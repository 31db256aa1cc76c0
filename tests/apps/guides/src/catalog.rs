use doudou_rt::db::{Db, Sortable};
use doudou_rt::{Result, Service};
use serde::{Deserialize, Serialize};

use crate::dao::book;
use crate::domain::Book;

doudou_rt::include_service!(pub mod api, "catalog");

#[doudou_rt::service]
pub trait Catalog {
    /// Returns a numbered page of the matching books.
    async fn get_catalog(
        &self,
        title: Option<String>,
        max_price: Option<u32>,
        #[default("title")] sort: String,
        #[default(1)] page: u32,
        #[default(20)]
        #[garde(range(min = 1, max = 100))]
        size: u32,
    ) -> Result<Page<Book>>;

    /// Returns the newest books, or those after the cursor of an earlier response.
    async fn get_newest(&self, after: Option<String>) -> Result<Slice<Book>>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Page<T> {
    pub items: Vec<T>,
    /// The number of items on all pages.
    pub total: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Slice<T> {
    pub items: Vec<T>,
    /// The value of `after` for the following items, if there are any.
    pub next: Option<String>,
}

/// The names that `sort` accepts.
const SORTABLE: Sortable<Book> =
    Sortable::new(&[("title", book::TITLE.asc()), ("price", book::PRICE.asc())]);

pub struct App {
    db: Db,
}

impl Catalog for App {
    async fn get_catalog(
        &self,
        title: Option<String>,
        max_price: Option<u32>,
        sort: String,
        page: u32,
        size: u32,
    ) -> Result<Page<Book>> {
        let filter = book::TITLE.contains_some(&title).and(book::PRICE.le_some(max_price));
        let query = filter.sort(SORTABLE.read(&sort)?);
        let page = self.db.page(query, page, size).await?;
        Ok(Page { items: page.items, total: page.total })
    }

    async fn get_newest(&self, after: Option<String>) -> Result<Slice<Book>> {
        let query = book::all().sort(book::ID.desc());
        let slice = self.db.page_after(query, after.as_deref(), 2).await?;
        Ok(Slice { items: slice.items, next: slice.next })
    }
}

pub fn server(db: Db) -> impl Service {
    api::CatalogServer::new(App { db })
}
