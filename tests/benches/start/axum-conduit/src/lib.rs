//! The RealWorld API.

mod articles;
mod comments;
mod errors;
mod login;
mod users;

use axum::routing::{delete, get, post};
use axum::{Json, Router};
use utoipa::OpenApi;

#[derive(Clone)]
pub struct App {
    pub db: sqlx::SqlitePool,
    pub secret: String,
    pub smtp_url: Option<String>,
}

#[derive(OpenApi)]
#[openapi(paths(
    users::sign_up,
    users::log_in,
    users::get_user,
    users::change_user,
    users::get_profile,
    users::follow,
    users::unfollow,
    articles::search,
    articles::get_feed,
    articles::read,
    articles::publish,
    articles::edit,
    articles::remove,
    articles::favorite,
    articles::unfavorite,
    articles::get_tags,
    comments::get_comments,
    comments::comment,
    comments::remove_comment,
))]
struct Document;

pub fn router(app: App) -> Router {
    Router::new()
        .route("/users", post(users::sign_up))
        .route("/users/login", post(users::log_in))
        .route("/user", get(users::get_user).put(users::change_user))
        .route("/profiles/{name}", get(users::get_profile))
        .route("/profiles/{name}/follow", post(users::follow).delete(users::unfollow))
        .route("/articles", get(articles::search).post(articles::publish))
        .route("/articles/feed", get(articles::get_feed))
        .route("/articles/{slug}", get(articles::read).put(articles::edit).delete(articles::remove))
        .route("/articles/{slug}/favorite", post(articles::favorite).delete(articles::unfavorite))
        .route("/articles/{slug}/comments", get(comments::get_comments).post(comments::comment))
        .route("/articles/{slug}/comments/{id}", delete(comments::remove_comment))
        .route("/tags", get(articles::get_tags))
        .route("/openapi.json", get(async || Json(Document::openapi())))
        .with_state(app)
}
