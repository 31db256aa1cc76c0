//! [`Db`] and its operations. Generic methods only convert types; other functions do the work.

mod accounts;
mod additions;
mod any_row;
mod foreign_keys;
mod handle;
mod handwritten;
mod insert;
mod jobs;
mod joined;
mod lease;
mod lent;
mod merged;
mod offboarding;
mod own_tables;
mod page;
mod queue;
mod read;
mod readable;
mod relations;
mod release;
mod returning;
mod running;
mod scratch;
mod session;
#[cfg(feature = "pipeline")]
mod sharing;
mod steps;
mod sync;
mod sync_messages;
mod tenancy;
mod tenants;
mod transaction;
mod triggers;
mod unindexed;
mod update;
mod upsert;
mod upsert_many;

pub use handle::Db;
pub use lent::Sqlx;
pub use page::{Page, Slice};
pub use relations::{IntoRelated, Load, Many, Parent, Related, children, linked, parent};
pub use release::Release;
pub use running::surveys;
pub use tenancy::{AllTenants, NoTenant, Tenancy, Tenant};
pub use transaction::Transaction;
