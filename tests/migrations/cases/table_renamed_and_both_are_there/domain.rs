//! A table whose new name is taken stays, with that reason.

use doudou_ddl::Table;

#[derive(Table)]
#[dd(rename_from = "person")]
pub struct User {
    #[dd(pk)]
    pub id: i32,
}
