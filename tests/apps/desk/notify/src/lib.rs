pub mod domain;
mod notify;
mod sending;
pub mod svc;

doudou_rt::include_service!(pub mod api, "svc");
doudou_rt::include_tables!(pub mod dao, "domain");

pub use notify::{App, Options};
pub use sending::{SendingWorker, signature};
