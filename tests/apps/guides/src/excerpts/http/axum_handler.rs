//! The axum handler of `from-axum.md`.

use axum::extract::{FromRequestParts, Path, State};
use axum::http::{StatusCode, request::Parts};
use axum::response::{IntoResponse, Response};
use axum::{Router, routing::post};
use sqlx::PgPool;

// The workspace builds axum without `Json`. `Extension` is an extractor and a response too.
use axum::Extension as Json;

type Note = (i64, i64, String, String);

#[derive(Clone)]
struct NewNote {
    text: String,
}

struct Claims {
    sub: String,
}

impl FromRequestParts<PgPool> for Claims {
    type Rejection = AppError;

    async fn from_request_parts(_: &mut Parts, _: &PgPool) -> Result<Self, AppError> {
        Err(AppError)
    }
}

struct AppError;

impl From<sqlx::Error> for AppError {
    fn from(_: sqlx::Error) -> Self {
        Self
    }
}

impl IntoResponse for AppError {
    fn into_response(self) -> Response {
        StatusCode::INTERNAL_SERVER_ERROR.into_response()
    }
}

fn router(pool: PgPool) -> Router {
    async fn add_note(
        State(pool): State<PgPool>,
        claims: Claims,
        Path(book): Path<i64>,
        Json(note): Json<NewNote>,
    ) -> Result<(StatusCode, Json<Note>), AppError> {
        let sql = "INSERT INTO note (book, author, text) VALUES ($1, $2, $3) RETURNING *";
        let query = sqlx::query_as(sql).bind(book).bind(claims.sub).bind(note.text);
        Ok((StatusCode::CREATED, Json(query.fetch_one(&pool).await?)))
    }

    let app = Router::new().route("/books/{book}/notes", post(add_note)).with_state(pool);
    Router::new().merge(app)
}
