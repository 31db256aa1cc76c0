//! A struct without an engine converts its table to the server's default engine.

use doudou_ddl::Table;

#[derive(Table)]
pub struct T {
    #[dd(pk)]
    pub id: i32,
}
