//! The fields that the pages on migrations and on PostgreSQL declare.

use doudou_rt::Table;

#[derive(Table)]
pub struct Author {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(type = "citext")]
    pub email: String,
}

#[derive(Table)]
pub struct Book {
    #[dd(pk, auto, name = "id")]
    pub number: u64,
    #[dd(references(Author.id), index)]
    pub author_id: i64,
    #[dd(default = 0, rename_from = "copies")]
    pub stock: u32,
    #[dd(fill = "round(price * 100)", down(price = "cents / 100.0"))]
    pub cents: i64,
    #[dd(name = "views64", fill = "views", down(views = "views64"))]
    pub views: i64,
}

#[derive(Table)]
pub struct Orders {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(fill = "(SELECT shipment.city FROM shipment WHERE shipment.order_id = orders.id)")]
    pub city: Option<String>,
}
