//! [`Db`] and its operations. Generic methods only convert types; other functions do the work.

mod accounts;
mod any_row;
#[cfg(any(feature = "mysql", feature = "pipeline"))]
mod batchable;
mod checkout;
mod cursor;
mod foreign_keys;
mod given_key;
mod handle;
mod insert;
#[cfg(feature = "mysql")]
mod insert_batch;
mod inserted_key;
mod jobs;
mod joined;
#[cfg(any(feature = "mysql", feature = "pipeline"))]
mod lane;
mod lent;
mod merged;
mod offboarding;
mod operation;
mod page;
mod probe;
mod queue;
mod raw_sql;
mod read;
mod relations;
mod replica;
mod returning;
mod row_source;
mod scratch;
mod session;
mod shards;
#[cfg(any(feature = "mysql", feature = "pipeline"))]
mod sharing;
mod snapshot;
mod stream;
mod sync;
mod table_set;
mod tenancy;
mod tenants;
mod time_zone;
mod transaction;
mod triggers;
mod unindexed;
mod unintended;
mod update;
mod upsert;
mod upsert_many;
mod views;
mod widths;

pub use handle::Db;
pub use lent::Sqlx;
pub use page::{Page, Slice};
pub use relations::{IntoRelated, Load, Many, Parent, Related, children, linked, parent};
pub use replica::Replica;
pub use sync::release::Release;
pub use sync::running::{Difference, Survey, Verdict, surveys};
pub use tenancy::{AllTenants, NoTenant, Tenancy, Tenant};
pub use time_zone::DbTimeZone;
pub use transaction::Transaction;
