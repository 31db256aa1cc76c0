//! Typed queries and transactions on SQLite, MySQL and MariaDB.
//!
//! Services use this crate as `doudou_rt::db`, with the feature `db`. Every operation is a method
//! of [`Db`]. Every table has a module of [`Column`] constants, which `doudou_ddl::compile`
//! generates from its struct and [`include_tables!`] includes.
//!
//! ```text
//! let db = Db::from_env().await?;
//! db.sync(dao::TABLES).await?;
//! let ada = db.insert(user::New { name: "Ada".into() }).await?;
//! let page = db.page(user::NAME.contains("a").sort(user::NAME.asc()), 1, 20).await?;
//! ```
//!
//! The guide is `docs/guides/data-layer.md` in the repository.

mod backend;
mod db;
mod driver;
mod env;
mod error;
mod metrics;
mod options;
mod query;
mod sql;
mod table;
mod value;

pub use backend::Backend;
pub use db::{Db, Page, Slice, Transaction};
pub use doudou_macros::Value;
pub use error::{BoxError, Error, Index, Result};
#[doc(hidden)]
pub use metrics::gather;
pub use options::{Isolation, Options, SyncMode};
pub use query::{
    Aggregate, Assign, Column, Condition, Expr, Filter, Insert, IntoInsert, IntoQuery, Maybe, Now,
    Operand, Optional, Order, Presence, Query, Required, Selection, Set, Sortable, count, now,
};
pub use sql::Sql;
pub use table::{Keyed, Shape, Table, Tables};
pub use value::{Arguments, Bound, Cell, Cells, Field, Json, Number, Read, Value};

/// Includes the code that `doudou_ddl::compile` generated, as a module.
///
/// The second argument is the last part of the path given to `compile`, without `.rs`.
///
/// ```text
/// pub mod domain;
/// doudou_rt::include_tables!(pub mod dao, "domain");
/// ```
#[macro_export]
macro_rules! include_tables {
    ($(#[$attribute:meta])* $visibility:vis mod $name:ident, $domain:literal) => {
        $(#[$attribute])*
        #[allow(
            warnings,
            missing_docs,
            missing_debug_implementations,
            unreachable_pub,
            unused,
            unused_qualifications,
            clippy::all,
            clippy::nursery,
            clippy::pedantic,
            clippy::restriction,
            rustdoc::all
        )]
        $visibility mod $name {
            use $crate::__private as doudou_db;
            ::core::include!(::core::concat!(::core::env!("OUT_DIR"), "/", $domain, ".tables.rs"));
        }
    };
}

/// Lets generated code name this crate, whether it is a direct dependency or not.
#[doc(hidden)]
pub mod __private {
    pub use doudou_ddl::model;

    pub use crate::value::{FieldKind, FieldType, kind_of};
    pub use crate::*;
}
