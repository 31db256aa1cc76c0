//! A stored column is now generated.

use doudou_ddl::Table;

#[derive(Table)]
pub struct T {
    pub n: i32,
    #[dd(generated = "n * 2")]
    pub v: Option<i32>,
    #[dd(default = 1)]
    pub m: i32,
}
