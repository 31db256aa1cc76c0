use chrono::{DateTime, Utc};
use doudou_rt::{Context, Result};
use garde::Validate;
use serde::{Deserialize, Serialize};

use crate::errors::Errors;
use crate::users::{Login, svc::Profile};

#[doudou_rt::service]
#[security(bearer(prefix = "Token"))]
#[errors(Errors)]
#[invalid(422)]
pub trait Articles {
    /// Lists articles, the newest first.
    #[get("/articles")]
    #[security(none | bearer(prefix = "Token"))]
    async fn search(&self, me: Context<Option<Login>>, by: Search, page: Page) -> Result<List>;

    /// Lists the articles of the authors that the caller follows.
    #[get("/articles/feed")]
    async fn get_feed(&self, me: Context<Login>, page: Page) -> Result<List>;

    #[get("/articles/{slug}")]
    #[security(none | bearer(prefix = "Token"))]
    async fn read(&self, me: Context<Option<Login>>, slug: String) -> Result<One>;

    #[post("/articles")]
    #[status(201)]
    async fn publish(&self, me: Context<Login>, body: OfArticle<Draft>) -> Result<One>;

    #[put("/articles/{slug}")]
    async fn edit(&self, me: Context<Login>, slug: String, body: OfArticle<Edit>) -> Result<One>;

    #[delete("/articles/{slug}")]
    async fn remove(&self, me: Context<Login>, slug: String) -> Result<()>;

    #[post("/articles/{slug}/favorite")]
    async fn favorite(&self, me: Context<Login>, slug: String) -> Result<One>;

    #[delete("/articles/{slug}/favorite")]
    async fn unfavorite(&self, me: Context<Login>, slug: String) -> Result<One>;

    #[security(none)]
    async fn get_tags(&self) -> Result<Tags>;
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Search {
    pub tag: Option<String>,
    pub author: Option<String>,
    /// The name of a user who marked the article as a favorite.
    pub favorited: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Page {
    pub offset: Option<u64>,
    pub limit: Option<u32>,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct OfArticle<T: Validate<Context = ()>> {
    #[garde(dive)]
    pub article: T,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Draft {
    #[garde(length(chars, min = 1, max = 200))]
    pub title: String,
    #[garde(length(chars, min = 1, max = 255))]
    pub description: String,
    #[garde(length(chars, min = 1))]
    pub body: String,
    #[serde(default)]
    #[garde(length(max = 20), inner(length(chars, min = 1, max = 64)))]
    pub tag_list: Vec<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, Validate, doudou_rt::Schema)]
#[serde(rename_all = "camelCase")]
pub struct Edit {
    #[garde(length(chars, min = 1, max = 200))]
    pub title: Option<String>,
    #[garde(length(chars, min = 1, max = 255))]
    pub description: Option<String>,
    #[garde(length(chars, min = 1))]
    pub body: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    #[garde(length(max = 20), inner(inner(length(chars, min = 1, max = 64))))]
    pub tag_list: Option<Vec<String>>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ArticleView {
    pub slug: String,
    pub title: String,
    pub description: String,
    /// Missing in lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    pub tag_list: Vec<String>,
    pub created_at: DateTime<Utc>,
    pub updated_at: DateTime<Utc>,
    pub favorited: bool,
    pub favorites_count: u64,
    pub author: Profile,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct One {
    pub article: ArticleView,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct List {
    pub articles: Vec<ArticleView>,
    pub articles_count: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Tags {
    pub tags: Vec<String>,
}
