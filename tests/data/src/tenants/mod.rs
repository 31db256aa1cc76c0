//! Tables with tenants. A forgotten one fails the build:
//!
//! ```compile_fail,E0080
//! # use doudou_data_tests::tenants::desk::Ticket;
//! let read = |db: doudou_db::Db| drop(db.get::<Ticket>(1));
//! # None.map(read);
//! ```

pub mod adopted;
pub mod desk;
pub mod single;

doudou_db::include_tables!(pub mod adopted_dao, "adopted");
doudou_db::include_tables!(pub mod dao, "desk");
doudou_db::include_tables!(pub mod single_dao, "single");
