//! A table gets a primary key and a reference to it. MySQL can fail if one statement adds both.

use doudou_ddl::Table;

#[derive(Table)]
pub struct Category {
    #[dd(pk)]
    pub id: u32,
    #[dd(references(Category.id, on_delete = "set null"))]
    pub parent_id: Option<u32>,
}
