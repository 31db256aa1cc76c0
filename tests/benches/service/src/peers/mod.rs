//! The same endpoints on axum, with raw SQL and without middleware.

mod with_mysql_async;
mod with_sqlx;
mod with_tokio_postgres;

use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::serve::ListenerExt as _;
use axum::{Json, Router};
use chrono::{DateTime, Utc};
use conduit::articles::svc::{ArticleView, List};
use conduit::users::svc::Profile;
use serde::Deserialize;

use crate::Result;
use crate::domain::{Book, Purchase};
use crate::svc::{Draft, Order, PurchaseView};

/// The default of sqlx and of doudou.
const POOL_SIZE: usize = 10;

const READ: &str = "SELECT id, title, price, created_at, updated_at FROM book WHERE id = ?";
const PAGE: &str =
    "SELECT id, title, price, created_at, updated_at FROM book WHERE id > ? ORDER BY id LIMIT 20";
const ADD: &str = "INSERT INTO book (title, price) VALUES (?, ?) \
    RETURNING id, title, price, created_at, updated_at";
/// MySQL has no `RETURNING`, so [`READ`] follows, without a transaction.
const INSERT: &str = "INSERT INTO book (title, price) VALUES (?, ?)";
const EDIT: &str = "UPDATE book SET title = ?, price = ? WHERE id = ?";
const PURCHASES: &str = "SELECT p.id, total, created_at, customer_id, name FROM purchase p \
    LEFT JOIN customer c ON c.id = customer_id WHERE p.id > ? ORDER BY p.id LIMIT 20";
const LINES: &str =
    "SELECT id, purchase_id, product, quantity FROM line WHERE purchase_id IN (…) ORDER BY id";
const COUNT: &str = "SELECT count(*) FROM article";
const ARTICLES: &str = "SELECT a.id, slug, title, description, created_at, updated_at, username, bio, image, \
    (SELECT count(*) FROM favorite WHERE article_id = a.id) \
    FROM (SELECT id, slug, title, description, created_at, updated_at, author_id \
          FROM article ORDER BY id DESC LIMIT 20 OFFSET ?) a \
    JOIN `user` u ON u.id = author_id ORDER BY a.id DESC";
const TAGS: &str = "SELECT article_id, name FROM article_tag JOIN tag ON tag.id = tag_id \
    WHERE article_id IN (…) ORDER BY name";

type BookRow<Time = DateTime<Utc>> = (i64, String, i32, Time, Time);
type Text = Option<String>;
type ArticleRow<Id, Time = DateTime<Utc>> =
    (Id, String, String, String, Time, Time, String, Text, Text, i64);

/// Rewrites placeholders and quotes for PostgreSQL.
fn numbered(sql: &str) -> String {
    let mut parts = sql.split('?');
    let first = parts.next().unwrap_or_default().to_owned();
    (1..).zip(parts).fold(first, |sql, (at, part)| format!("{sql}${at}{part}")).replace('`', "\"")
}

/// The statements in the syntax of one database.
struct Sql {
    read: Arc<str>,
    page: Arc<str>,
    add: Arc<str>,
    articles: Arc<str>,
    /// Indexed by the number of keys.
    tags: Vec<Arc<str>>,
    /// Likewise.
    lines: Vec<Arc<str>>,
}

impl Sql {
    fn new(rewrite: fn(&str) -> String) -> Self {
        let [read, page, add, articles] =
            [READ, PAGE, ADD, ARTICLES].map(|sql| rewrite(sql).into());
        let with_keys = |sql: &str| {
            (0..=20)
                .map(|count| rewrite(&sql.replace('…', &vec!["?"; count].join(", "))).into())
                .collect()
        };
        Self { read, page, add, articles, tags: with_keys(TAGS), lines: with_keys(LINES) }
    }
}

fn book((id, title, price, created_at, updated_at): BookRow) -> Book {
    Book { id, title, price, created_at, updated_at }
}

fn list<Id: PartialEq>(count: i64, rows: Vec<ArticleRow<Id>>, mut tags: Vec<(Id, String)>) -> List {
    let view = |row: ArticleRow<Id>| ArticleView {
        tag_list: tags.extract_if(.., |tag| tag.0 == row.0).map(|tag| tag.1).collect(),
        slug: row.1,
        title: row.2,
        description: row.3,
        body: None,
        created_at: row.4,
        updated_at: row.5,
        author: Profile { username: row.6, bio: row.7, image: row.8, following: false },
        favorited: false,
        favorites_count: row.9.unsigned_abs(),
    };
    List { articles: rows.into_iter().map(view).collect(), articles_count: count.unsigned_abs() }
}

trait Store: Send + Sync + 'static {
    fn read(&self, id: i64) -> impl Future<Output = Result<Book>> + Send;
    fn page(&self, after: i64) -> impl Future<Output = Result<Vec<Book>>> + Send;
    fn add(&self, book: Draft) -> impl Future<Output = Result<Book>> + Send;
    fn edit(&self, _id: i64, _book: Draft) -> impl Future<Output = Result<Book>> + Send {
        async { Err("patches are measured only on MySQL".into()) }
    }
    fn order(&self, _order: Order) -> impl Future<Output = Result<Purchase>> + Send {
        async { Err("of the drivers, only mysql_async takes orders".into()) }
    }
    fn purchases(&self, _after: i64) -> impl Future<Output = Result<Vec<PurchaseView>>> + Send {
        async { Err("of the drivers, only mysql_async lists purchases".into()) }
    }
    fn articles(&self, offset: i64) -> impl Future<Output = Result<List>> + Send;
}

#[derive(Deserialize)]
struct Position {
    #[serde(alias = "offset")]
    after: i64,
}

fn reply<T>(result: Result<T>) -> Result<Json<T>, (StatusCode, String)> {
    result.map(Json).map_err(|error| (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))
}

async fn listen<S: Store>(store: S, port: u16) -> Result<()> {
    let read = async |store: State<Arc<S>>, id: Path<i64>| reply(store.read(*id).await);
    let page = async |store: State<Arc<S>>, at: Query<Position>| reply(store.page(at.after).await);
    let add = async |store: State<Arc<S>>, book: Json<Draft>| reply(store.add(book.0).await);
    let edit = async |store: State<Arc<S>>, id: Path<i64>, book: Json<Draft>| {
        reply(store.edit(*id, book.0).await)
    };
    let articles =
        async |store: State<Arc<S>>, at: Query<Position>| reply(store.articles(at.after).await);
    let purchases =
        async |store: State<Arc<S>>, at: Query<Position>| reply(store.purchases(at.after).await);
    let order = async |store: State<Arc<S>>, order: Json<Order>| reply(store.order(order.0).await);
    let router = Router::new()
        .route("/books/{id}", get(read).patch(edit))
        .route("/books", get(page).post(add))
        .route("/purchases", get(purchases).post(order))
        .route("/articles", get(articles))
        .with_state(Arc::new(store));
    let listener = tokio::net::TcpListener::bind(("127.0.0.1", port)).await?;
    Ok(axum::serve(listener.tap_io(|stream| drop(stream.set_nodelay(true))), router).await?)
}

pub async fn serve(name: &str, url: &str, port: u16) -> Result<()> {
    match url.split(':').next() {
        _ if name == "tokio-postgres" => listen(with_tokio_postgres::connect(url)?, port).await,
        _ if name == "pipelined" => listen(with_tokio_postgres::pipelined(url).await?, port).await,
        _ if name == "mysql_async" => listen(with_mysql_async::connect(url).await?, port).await,
        Some("sqlite") => listen(with_sqlx::sqlite(url).await?, port).await,
        Some("mysql") => listen(with_sqlx::mysql(url).await?, port).await,
        _ => listen(with_sqlx::postgres(url).await?, port).await,
    }
}
