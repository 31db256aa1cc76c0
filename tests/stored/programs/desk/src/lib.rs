//! A help desk with two tenants, events, a subscription, jobs with keys, logins and a search index.

mod app;
pub mod domain;
pub mod form;
pub mod svc;
mod write;
doudou_rt::include_tables!(pub mod dao, "domain");
doudou_rt::include_service!(pub mod api, "svc");

pub use app::{App, CHANGES, KEY, PASSWORD, YEAR, at, notes, publish};
pub use write::{Held, write};
