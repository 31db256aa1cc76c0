//! No flag removes a member that rows hold, because they would get a value that is no member.

use doudou_ddl::Table;

#[derive(Table)]
pub struct T {
    #[dd(pk)]
    pub id: i32,
    #[dd(type = "enum('new','done')")]
    pub v: String,
}
