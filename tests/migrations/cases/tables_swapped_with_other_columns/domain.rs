//! Two tables are to swap names. Treating that as done would drop a column, so it is refused.

use doudou_ddl::Table;

#[derive(Table)]
#[dd(rename_from = "b")]
pub struct A {
    #[dd(pk)]
    pub id: i32,
}

#[derive(Table)]
#[dd(rename_from = "a")]
pub struct B {
    #[dd(pk)]
    pub id: i32,
    pub x: Option<i32>,
}
