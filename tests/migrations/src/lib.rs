//! Versions of the same tables.
#![allow(missing_docs)]

pub mod after;
pub mod before;
pub mod third;

doudou_db::include_tables!(pub mod before_dao, "before");
doudou_db::include_tables!(pub mod after_dao, "after");
doudou_db::include_tables!(mod third_dao, "third");
