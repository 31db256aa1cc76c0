//! The tables of the library when its plans are saved.

use doudou_rt::Table;

#[derive(Table)]
pub struct Author {
    #[dd(pk, auto)]
    pub id: u64,
    pub name: String,
}

#[derive(Table)]
pub struct Book {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(references(Author.id))]
    pub author_id: u64,
    #[dd(index)]
    pub title: String,
    pub price: u32,
    pub shelf: Option<String>,
}
