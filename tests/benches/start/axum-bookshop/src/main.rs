//! A shop that sells books.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Json, Router, routing::get};
use serde::{Deserialize, Serialize};
use sqlx::{FromRow, SqlitePool, query_as};
use utoipa::{IntoParams, OpenApi, ToSchema};

#[derive(Serialize, FromRow, ToSchema)]
struct Book {
    id: i64,
    title: String,
    price: u32,
}

#[derive(Deserialize, ToSchema)]
struct NewBook {
    title: String,
    price: u32,
}

#[derive(Deserialize, IntoParams)]
struct Search {
    title: Option<String>,
}

#[derive(Debug, thiserror::Error)]
#[error(transparent)]
struct BookError(#[from] sqlx::Error);

impl IntoResponse for BookError {
    fn into_response(self) -> Response {
        match self.0 {
            sqlx::Error::RowNotFound => StatusCode::NOT_FOUND.into_response(),
            _ => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        }
    }
}

type Answer<T> = Result<Json<T>, BookError>;

#[utoipa::path(get, path = "/books", params(Search), responses((status = 200, body = Vec<Book>)))]
async fn get_books(db: State<SqlitePool>, search: Query<Search>) -> Answer<Vec<Book>> {
    let found = query_as("SELECT * FROM book WHERE instr(title, ?) ORDER BY title");
    Ok(Json(found.bind(search.0.title.unwrap_or_default()).fetch_all(&*db).await?))
}

#[utoipa::path(get, path = "/books/{id}", responses((status = 200, body = Book), (status = 404)))]
async fn get_book(db: State<SqlitePool>, Path(id): Path<i64>) -> Answer<Book> {
    Ok(Json(query_as("SELECT * FROM book WHERE id = ?").bind(id).fetch_one(&*db).await?))
}

#[utoipa::path(post, path = "/books", responses((status = 201, body = Book)))]
async fn add_book(db: State<SqlitePool>, book: Json<NewBook>) -> (StatusCode, Answer<Book>) {
    let NewBook { title, price } = book.0;
    let insert = query_as("INSERT INTO book (title, price) VALUES (?, ?) RETURNING *");
    let added = insert.bind(title).bind(price).fetch_one(&*db).await;
    let status = if added.is_ok() { StatusCode::CREATED } else { StatusCode::BAD_REQUEST };
    (status, added.map(Json).map_err(BookError))
}

#[derive(OpenApi)]
#[openapi(paths(get_books, get_book, add_book))]
struct Document;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let db = SqlitePool::connect("sqlite://bookshop.db?mode=rwc").await?;
    let table = "CREATE TABLE IF NOT EXISTS book (id INTEGER PRIMARY KEY, title TEXT, price INT)";
    sqlx::query(table).execute(&db).await?;
    let routes = Router::new()
        .route("/books", get(get_books).post(add_book))
        .route("/books/{id}", get(get_book))
        .route("/openapi.json", get(async || Json(Document::openapi())))
        .with_state(db);
    let port: u16 = std::env::var("PORT")?.parse()?;
    axum::serve(tokio::net::TcpListener::bind(("127.0.0.1", port)).await?, routes).await?;
    Ok(())
}
