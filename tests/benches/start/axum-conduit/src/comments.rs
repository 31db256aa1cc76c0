//! The comments of an article.

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use chrono::{DateTime, Utc};
use garde::Validate;
use serde::{Deserialize, Serialize};
use sqlx::{FromRow, query, query_as, query_scalar};
use utoipa::ToSchema;

use crate::App;
use crate::errors::{Answer, Created, Result, refuse};
use crate::login::Login;
use crate::users::{Profile, profile};

#[derive(Serialize, Deserialize, ToSchema)]
pub struct OfComment<T> {
    comment: T,
}

#[derive(Deserialize, ToSchema, Validate)]
pub struct Text {
    #[garde(length(chars, min = 1, max = 10_000))]
    body: String,
}

#[derive(Serialize, FromRow, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Comment {
    id: i64,
    body: String,
    created_at: DateTime<Utc>,
    #[sqlx(rename = "created_at")]
    updated_at: DateTime<Utc>,
    #[sqlx(flatten)]
    author: Profile,
}

#[derive(Serialize, ToSchema)]
pub struct Thread {
    comments: Vec<Comment>,
}

/// A query for comments. The first argument is the id of the caller.
macro_rules! comments {
    ($condition:literal) => {
        concat!(
            "SELECT comment.*, ",
            profile!(),
            " FROM comment JOIN user ON user.id = author_id WHERE ",
            $condition
        )
    };
}

async fn article_id(app: &App, slug: &str) -> Result<i64> {
    Ok(query_scalar("SELECT id FROM article WHERE slug = ?").bind(slug).fetch_one(&app.db).await?)
}

#[utoipa::path(get, path = "/articles/{slug}/comments", responses((status = 200, body = Thread)))]
pub async fn get_comments(
    app: State<App>,
    me: Option<Login>,
    slug: Path<String>,
) -> Answer<Thread> {
    let rows = query_as(comments!("article_id = ?2")).bind(me.map(|me| me.id));
    let comments = rows.bind(article_id(&app, &slug).await?).fetch_all(&app.db).await?;
    Ok(Json(Thread { comments }))
}

#[utoipa::path(post, path = "/articles/{slug}/comments", responses((status = 201, body = OfComment<Comment>)))]
pub async fn comment(
    app: State<App>,
    me: Login,
    slug: Path<String>,
    body: Json<OfComment<Text>>,
) -> Created<OfComment<Comment>> {
    body.comment.validate()?;
    let insert = query("INSERT INTO comment (article_id, author_id, body) VALUES (?, ?, ?)");
    let insert = insert.bind(article_id(&app, &slug).await?).bind(me.id).bind(body.0.comment.body);
    let id = insert.execute(&app.db).await?.last_insert_rowid();
    let row = query_as(comments!("comment.id = ?2")).bind(me.id).bind(id);
    Ok((StatusCode::CREATED, Json(OfComment { comment: row.fetch_one(&app.db).await? })))
}

#[utoipa::path(delete, path = "/articles/{slug}/comments/{id}", responses((status = 204)))]
pub async fn remove_comment(
    app: State<App>,
    me: Login,
    Path((slug, id)): Path<(String, i64)>,
) -> Result<StatusCode> {
    let author = query_scalar("SELECT author_id FROM comment WHERE id = ? AND article_id = ?");
    let author: i64 =
        author.bind(id).bind(article_id(&app, &slug).await?).fetch_one(&app.db).await?;
    if author != me.id {
        return Err(refuse(StatusCode::FORBIDDEN));
    }
    query("DELETE FROM comment WHERE id = ?").bind(id).execute(&app.db).await?;
    Ok(StatusCode::NO_CONTENT)
}
