//! The tables of `guides/crud.md`.

use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Author {
    #[dd(pk, auto)]
    pub id: u32,
}

#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize, Table)]
#[dd(unique(name = "title", columns(title)))]
pub struct Book {
    #[dd(pk, auto)]
    pub id: u32,
    #[dd(index(name = "author_id"), references(Author.id, name = "book_ibfk_1"))]
    pub author_id: u32,
    #[dd(type = "varchar(200)")]
    pub title: String,
    #[dd(default = 1)]
    pub copies: i32,
    #[dd(type = "text")]
    pub note: Option<String>,
}
