//! Articles with their tags and favorites.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use chrono::{DateTime, Utc};
use garde::Validate;
use serde::{Deserialize, Serialize};
use sqlx::{FromRow, SqliteConnection, query, query_as, query_scalar};
use utoipa::{IntoParams, ToSchema};

use crate::App;
use crate::errors::{Answer, Created, Result, refuse};
use crate::login::Login;
use crate::users::{Profile, profile};

#[derive(Serialize, Deserialize, ToSchema)]
pub struct OfArticle<T> {
    article: T,
}

#[derive(Default, Deserialize, IntoParams)]
pub struct Search {
    tag: Option<String>,
    author: Option<String>,
    favorited: Option<String>,
}

#[derive(Deserialize, IntoParams)]
pub struct Page {
    offset: Option<u32>,
    limit: Option<u32>,
}

#[derive(Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Draft {
    #[garde(length(chars, min = 1, max = 200))]
    title: String,
    #[garde(length(chars, min = 1, max = 255))]
    description: String,
    #[garde(length(chars, min = 1))]
    body: String,
    #[serde(default)]
    #[garde(length(max = 20), inner(length(chars, min = 1, max = 64)))]
    tag_list: Vec<String>,
}

#[derive(Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Edit {
    #[garde(length(chars, min = 1, max = 200))]
    title: Option<String>,
    #[garde(length(chars, min = 1, max = 255))]
    description: Option<String>,
    #[garde(length(chars, min = 1))]
    body: Option<String>,
    #[garde(length(max = 20), inner(inner(length(chars, min = 1, max = 64))))]
    tag_list: Option<Vec<String>>,
}

#[derive(Serialize, FromRow, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Article {
    slug: String,
    title: String,
    description: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    body: Option<String>,
    #[sqlx(json)]
    tag_list: Vec<String>,
    created_at: DateTime<Utc>,
    updated_at: DateTime<Utc>,
    favorited: bool,
    favorites_count: u64,
    #[sqlx(flatten)]
    author: Profile,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct List {
    articles: Vec<Article>,
    articles_count: u64,
}

#[derive(Serialize, ToSchema)]
pub struct Tags {
    tags: Vec<String>,
}

type One = OfArticle<Article>;

/// A query for articles. The first argument is the id of the caller.
macro_rules! articles {
    ($($rest:expr),*) => {
        concat!(
            "SELECT article.*, \
             (SELECT json_group_array(name) FROM tag WHERE article_id = article.id) tag_list, \
             (SELECT count(*) FROM favorite WHERE article_id = article.id) favorites_count, \
             EXISTS (SELECT 1 FROM favorite WHERE article_id = article.id AND user_id = ?1) favorited, ",
            profile!(),
            " FROM article JOIN user ON user.id = author_id WHERE ",
            $($rest),*
        )
    };
}

macro_rules! matching {
    () => {
        "(NOT ?2 OR author_id IN (SELECT followee_id FROM follow WHERE follower_id = ?1)) \
         AND (?3 IS NULL OR article.id IN (SELECT article_id FROM tag WHERE name = ?3)) \
         AND (?4 IS NULL OR author_id = (SELECT id FROM user WHERE username = ?4)) \
         AND (?5 IS NULL OR article.id IN \
             (SELECT article_id FROM favorite JOIN user ON id = user_id WHERE username = ?5))"
    };
}

async fn list(app: &App, me: Option<i64>, is_feed: bool, by: Search, page: Page) -> Answer<List> {
    let count = query_scalar(concat!("SELECT count(*) FROM article WHERE ", matching!()));
    let count = count.bind(me).bind(is_feed).bind(&by.tag).bind(&by.author).bind(&by.favorited);
    let articles_count = count.fetch_one(&app.db).await?;
    let rows = query_as(articles!(matching!(), " ORDER BY article.id DESC LIMIT ?6 OFFSET ?7"));
    let rows = rows.bind(me).bind(is_feed).bind(by.tag).bind(by.author).bind(by.favorited);
    let rows = rows.bind(page.limit.unwrap_or(20).min(100)).bind(page.offset.unwrap_or(0));
    let mut articles: Vec<Article> = rows.fetch_all(&app.db).await?;
    articles.iter_mut().for_each(|article| article.body = None);
    Ok(Json(List { articles, articles_count }))
}

#[utoipa::path(get, path = "/articles", params(Search, Page), responses((status = 200, body = List)))]
pub async fn search(
    app: State<App>,
    me: Option<Login>,
    by: Query<Search>,
    page: Query<Page>,
) -> Answer<List> {
    list(&app, me.map(|me| me.id), false, by.0, page.0).await
}

#[utoipa::path(get, path = "/articles/feed", params(Page), responses((status = 200, body = List)))]
pub async fn get_feed(app: State<App>, me: Login, page: Query<Page>) -> Answer<List> {
    list(&app, Some(me.id), true, Search::default(), page.0).await
}

#[utoipa::path(get, path = "/articles/{slug}", responses((status = 200, body = OfArticle<Article>)))]
pub async fn read(app: State<App>, me: Option<Login>, slug: Path<String>) -> Answer<One> {
    let article = query_as(articles!("slug = ?2")).bind(me.map(|me| me.id)).bind(slug.0);
    Ok(Json(OfArticle { article: article.fetch_one(&app.db).await? }))
}

#[utoipa::path(post, path = "/articles", responses((status = 201, body = OfArticle<Article>)))]
pub async fn publish(app: State<App>, me: Login, body: Json<OfArticle<Draft>>) -> Created<One> {
    body.article.validate()?;
    let Draft { title, description, body, tag_list } = body.0.article;
    let slug = slug_of(&title)?;
    let mut db = app.db.begin().await?;
    let sql =
        "INSERT INTO article (slug, title, description, body, author_id) VALUES (?, ?, ?, ?, ?)";
    let insert = query(sql).bind(&slug).bind(title).bind(description).bind(body).bind(me.id);
    let id = insert.execute(&mut *db).await?.last_insert_rowid();
    set_tags(&mut db, id, tag_list).await?;
    db.commit().await?;
    Ok((StatusCode::CREATED, read(app, Some(me), Path(slug)).await?))
}

#[utoipa::path(put, path = "/articles/{slug}", responses((status = 200, body = OfArticle<Article>)))]
pub async fn edit(
    app: State<App>,
    me: Login,
    slug: Path<String>,
    body: Json<OfArticle<Edit>>,
) -> Answer<One> {
    body.article.validate()?;
    let id = own_article(&app, &slug, &me).await?;
    let Edit { title, description, body, tag_list } = body.0.article;
    let slug = title.as_deref().map_or(Ok(slug.0), slug_of)?;
    let mut db = app.db.begin().await?;
    let sql = "UPDATE article SET slug = ?, title = ifnull(?, title), body = ifnull(?, body), \
        description = ifnull(?, description), updated_at = datetime('subsec') WHERE id = ?";
    query(sql)
        .bind(&slug)
        .bind(title)
        .bind(body)
        .bind(description)
        .bind(id)
        .execute(&mut *db)
        .await?;
    if let Some(names) = tag_list {
        set_tags(&mut db, id, names).await?;
    }
    db.commit().await?;
    read(app, Some(me), Path(slug)).await
}

#[utoipa::path(delete, path = "/articles/{slug}", responses((status = 204)))]
pub async fn remove(app: State<App>, me: Login, slug: Path<String>) -> Result<StatusCode> {
    let id = own_article(&app, &slug, &me).await?;
    query("DELETE FROM article WHERE id = ?").bind(id).execute(&app.db).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[utoipa::path(post, path = "/articles/{slug}/favorite", responses((status = 200, body = OfArticle<Article>)))]
pub async fn favorite(app: State<App>, me: Login, slug: Path<String>) -> Answer<One> {
    let sql = "INSERT OR IGNORE INTO favorite SELECT id, ? FROM article WHERE slug = ?";
    query(sql).bind(me.id).bind(&slug.0).execute(&app.db).await?;
    read(app, Some(me), slug).await
}

#[utoipa::path(delete, path = "/articles/{slug}/favorite", responses((status = 200, body = OfArticle<Article>)))]
pub async fn unfavorite(app: State<App>, me: Login, slug: Path<String>) -> Answer<One> {
    let sql = "DELETE FROM favorite WHERE user_id = ? \
        AND article_id = (SELECT id FROM article WHERE slug = ?)";
    query(sql).bind(me.id).bind(&slug.0).execute(&app.db).await?;
    read(app, Some(me), slug).await
}

#[utoipa::path(get, path = "/tags", responses((status = 200, body = Tags)))]
pub async fn get_tags(app: State<App>) -> Answer<Tags> {
    let tags = query_scalar("SELECT DISTINCT name FROM tag").fetch_all(&app.db).await?;
    Ok(Json(Tags { tags }))
}

async fn own_article(app: &App, slug: &str, me: &Login) -> Result<i64> {
    let row = query_as("SELECT id, author_id FROM article WHERE slug = ?").bind(slug);
    let (id, author_id): (i64, i64) = row.fetch_one(&app.db).await?;
    if author_id == me.id { Ok(id) } else { Err(refuse(StatusCode::FORBIDDEN)) }
}

async fn set_tags(db: &mut SqliteConnection, id: i64, names: Vec<String>) -> Result<()> {
    query("DELETE FROM tag WHERE article_id = ?").bind(id).execute(&mut *db).await?;
    for name in names {
        query("INSERT OR IGNORE INTO tag VALUES (?, ?)")
            .bind(id)
            .bind(name)
            .execute(&mut *db)
            .await?;
    }
    Ok(())
}

fn slug_of(title: &str) -> Result<String> {
    let words = title.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    Ok(format!("{}-{:08x}", words.collect::<Vec<_>>().join("-").to_lowercase(), getrandom::u32()?))
}
