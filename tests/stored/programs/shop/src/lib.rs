//! A shop in the middle of a migration, with steps, jobs, stored calls and idempotency keys.

mod app;
pub mod domain;
pub mod first;
mod rows;
pub mod svc;
mod write;
doudou_rt::include_tables!(pub mod dao, "domain");
doudou_rt::include_tables!(pub mod first_dao, "first");
doudou_rt::include_service!(pub mod api, "svc");

pub use app::{App, CENTURY, at, calls, claims, pay, tokens};
pub use rows::{books, parcel, sales};
pub use write::write;
