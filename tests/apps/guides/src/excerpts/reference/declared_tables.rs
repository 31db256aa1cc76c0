//! The tables of `reference/tables.md` and `reference/column-types.md`.

use doudou_rt::{Table, db};

#[derive(Table)]
#[dd(name = "people")] // instead of `person`
pub struct Person {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(name = "full_name")]
    pub name: String,
}

#[derive(Table)]
pub struct Article {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(default = 0)]
    pub views: u32,
    #[dd(default = "'draft'")]
    pub state: String,
}

#[derive(Table)]
#[dd(skip)]
pub struct Audit {
    pub created_by: String,
    pub changed_by: Option<String>,
}

// Has the columns `id`, `created_by` and `changed_by`.
#[derive(Table)]
pub struct Contract {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(embed)]
    pub audit: Audit,
}

#[derive(Table)]
#[dd(pk(hall, number), index(columns(hall, price desc)))]
pub struct Seat {
    pub hall: u32,
    pub number: u32,
    pub price: u32,
    #[dd(unique)]
    pub barcode: String,
}

#[derive(Table)]
pub struct Remark {
    #[dd(pk, auto)]
    pub id: u64,
    // Deleting the article deletes its remarks.
    #[dd(references(Article.id, on_delete = "cascade"))]
    pub article_id: u64,
    // Deleting the person keeps them, without an author.
    #[dd(references(Person.id, on_delete = "set null"))]
    pub author_id: Option<u64>,
}

#[derive(Table)]
#[dd(view)]
pub struct RemarkCount {
    #[dd(pk)]
    pub article_id: u64,
    pub remarks: i64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Urgency {
    Low,
    High,
}

#[derive(Table)]
pub struct Task {
    #[dd(pk, auto)]
    pub id: u64,
    pub urgency: Urgency,
}

#[derive(Debug, Clone, Copy, db::Value)]
#[sqlx(transparent)]
pub struct ShopId(pub i64);

#[derive(Table)]
pub struct Shop {
    #[dd(pk, auto)]
    pub id: ShopId,
    pub name: String,
}

#[derive(Table)]
pub struct Photo {
    #[dd(pk, auto)]
    pub id: u64,
    pub tags: Vec<String>,
}
