//! Two versions of the same tables.

pub mod after;
pub mod before;

doudou_db::include_tables!(pub mod before_dao, "before");
doudou_db::include_tables!(pub mod after_dao, "after");
