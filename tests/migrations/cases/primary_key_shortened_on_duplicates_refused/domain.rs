//! (id, part) → (id) when two rows share their id.

use doudou_ddl::Table;

#[derive(Table)]
pub struct T {
    #[dd(pk)]
    pub id: i32,
    pub part: i32,
}
