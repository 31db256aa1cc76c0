//! The table of `guides/search.md`.

use doudou_rt::Table;

#[derive(Table)]
#[dd(fulltext(name = "words", columns(title, body), parser = "ngram"))]
pub struct Book {
    #[dd(pk)]
    pub id: i32,
    pub title: String,
    #[dd(type = "text")]
    pub body: String,
}
