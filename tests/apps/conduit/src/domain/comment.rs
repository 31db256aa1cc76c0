use chrono::{DateTime, Utc};
use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Comment {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(index, references(Article.id, on_delete = "cascade"))]
    pub article_id: u64,
    #[dd(references(User.id, on_delete = "cascade"))]
    pub author_id: u64,
    #[dd(type = "text")]
    pub body: String,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
}
