//! The tables that the saved plans lead to.

use doudou_rt::Table;

// The revisions of plans differ in how the child's foreign key follows this rename.
#[derive(Table)]
#[dd(rename_from = "author")]
pub struct Writer {
    #[dd(pk, auto)]
    pub id: u64,
    pub name: String,
    #[dd(default = 0)]
    pub prizes: u32,
}

#[derive(Table)]
pub struct Book {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(references(Writer.id))]
    pub author_id: u64,
    pub title: String,
    #[dd(rename_from = "price")]
    pub cents: u32,
    #[dd(fill = "upper(title)")]
    pub heading: String,
}
