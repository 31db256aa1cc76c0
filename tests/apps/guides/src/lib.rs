//! The code of the guides. `tests/pages.rs` compares each file with its page.
//!
//! `svc` and `domain::Book` stand in for the files that `doudou new bookshop` writes.

pub mod accounts;
pub mod apps;
pub mod billing;
pub mod catalog;
pub mod checkout;
pub mod chores;
pub mod covers;
pub mod desk;
pub mod domain;
#[cfg(test)]
mod excerpts;
pub mod greeter;
pub mod offers;
pub mod orders;
pub mod prices;
pub mod quotes;
pub mod reports;
pub mod sales;
pub mod shelves;
pub mod stock;
pub mod store;
pub mod svc;
pub mod visits;
pub mod webhooks;
pub mod wishes;

doudou_rt::include_service!(pub mod api, "svc");
doudou_rt::include_tables!(pub mod dao, "domain");

pub use svc::App;
