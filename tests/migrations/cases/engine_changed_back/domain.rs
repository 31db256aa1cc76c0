//! InnoDB → MyISAM keeps all rows.

use doudou_ddl::Table;

#[derive(Table)]
#[dd(engine = "MyISAM")]
pub struct T {
    #[dd(pk)]
    pub id: i32,
}
