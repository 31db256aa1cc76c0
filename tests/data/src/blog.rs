use chrono::{DateTime, Utc};
use doudou_ddl::Table;

#[derive(Debug, Table)]
pub struct Author {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(unique(where = "deleted_at IS NULL"))]
    pub name: String,
    #[dd(deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Table)]
pub struct Article {
    #[dd(pk, auto)]
    pub id: i64,
    pub title: String,
    #[dd(references(Author.id))]
    pub author_id: i64,
}

#[derive(Debug, Table)]
pub struct Tag {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(unique)]
    pub name: String,
}

#[derive(Debug, Table)]
pub struct ArticleTag {
    #[dd(pk, references(Article.id))]
    pub article_id: i64,
    #[dd(pk, references(Tag.id))]
    pub tag_id: i64,
}

#[derive(Debug, Table)]
pub struct Favorite {
    #[dd(pk, references(Article.id))]
    pub article_id: i64,
    #[dd(pk, references(Author.id))]
    pub reader_id: i64,
}
