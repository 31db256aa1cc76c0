use chrono::{DateTime, Utc};
use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Article {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique)]
    pub slug: String,
    pub title: String,
    pub description: String,
    #[dd(type = "mediumtext")]
    pub body: String,
    #[dd(index, references(User.id, on_delete = "cascade"))]
    pub author_id: u64,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
    #[dd(default = "CURRENT_TIMESTAMP", on_update = "CURRENT_TIMESTAMP")]
    pub updated_at: DateTime<Utc>,
}

#[derive(Debug, Clone, Table)]
pub struct Tag {
    #[dd(pk, auto)]
    pub id: u64,
    // Without the collation, MySQL would take `Rust` and `rust` for one tag.
    #[dd(unique, collation = "utf8mb4_bin")]
    pub name: String,
}

#[derive(Debug, Table)]
pub struct ArticleTag {
    #[dd(pk, references(Article.id, on_delete = "cascade"))]
    pub article_id: u64,
    #[dd(pk, index, references(Tag.id))]
    pub tag_id: u64,
}

#[derive(Debug, Table)]
pub struct Favorite {
    #[dd(pk, references(Article.id, on_delete = "cascade"))]
    pub article_id: u64,
    #[dd(pk, index, references(User.id, on_delete = "cascade"))]
    pub user_id: u64,
}
