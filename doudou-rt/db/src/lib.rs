// The example needs generated code, so the package `tests/orm` runs it.
#![cfg_attr(not(doctest), doc = include_str!("front.md"))]
#![cfg_attr(docsrs, feature(doc_cfg))]
// The shared code has what any of the databases needs.
#![cfg_attr(
    not(all(feature = "mysql", feature = "postgres", feature = "sqlite")),
    allow(dead_code, unused_imports)
)]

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
pub use db::{
    AllTenants, Db, DbTimeZone, IntoRelated, Load, Many, NoTenant, Page, Parent, Related, Release,
    Replica, Slice, Sqlx, Tenancy, Tenant, Transaction, children, linked, parent,
};
pub use doudou_macros::Value;
pub use error::{BoxError, Error, Index, Result};
#[doc(hidden)]
pub use metrics::gather;
pub use options::{Isolation, Options, SyncMode};
pub use query::{
    Aggregate, Amount, Assign, Column, Comparable, Computed, ComputedAggregate, ComputedOrder,
    Condition, Expr, Filter, FullText, Having, Inputs, Insert, IntoInsert, IntoQuery, Joined,
    Maybe, Now, Operand, Optional, Order, Orders, Presence, Query, Required, RowValue, Selection,
    Set, Sortable, count, now, sql,
};
pub use sql::Sql;
/// The version of sqlx that [`Db::sqlx`] lends its connections to.
pub use sqlx;
pub use table::{Keyed, Shape, Table, Tables};
pub use value::{Arguments, Bound, Cell, Cells, Document, Field, Json, Number, Read, Value};

/// Includes the code that `doudou_ddl::compile` generated, as a module.
///
/// The second argument is the last part of the path given to `compile`, without `.rs`.
/// The [front page](crate) has an example.
#[macro_export]
macro_rules! include_tables {
    ($(#[$attribute:meta])* $visibility:vis mod $name:ident, $domain:literal) => {
        $crate::__private::allow_generated! {
            $(#[$attribute])*
            $visibility mod $name {
                use $crate::__private as doudou_db;
                ::core::include!(::core::concat!(::core::env!("OUT_DIR"), "/", $domain, ".tables.rs"));
            }
        }
    };
}

/// Lets generated code name this crate, whether it is a direct dependency or not.
#[doc(hidden)]
pub mod __private {
    pub use doudou_macros::{allow_generated, if_in_editor, report_error as __report_error};
    pub use doudou_model::declared;

    pub use crate::db::{Difference, Survey, Verdict, surveys};
    pub use crate::driver::errors::warn_once;
    pub use crate::driver::in_background;
    pub use crate::error::invalid;
    pub use crate::options::settings::declared_zone;
    pub use crate::table::{Live, Mark, Marker, fields_of_index};
    pub use crate::value::{FieldKind, FieldType, kind_of};
    pub use crate::*;

    /// The settings for the configuration page.
    pub mod settings {
        pub use crate::options::settings::{Setting, Source, settings};
    }
}
