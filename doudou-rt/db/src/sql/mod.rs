//! Turns untyped queries into SQL with bound values, using sea-query and a database's [`Dialect`].

mod arithmetic;
#[cfg(any(feature = "mysql", feature = "pipeline"))]
mod bounded;
mod builder;
mod cache;
mod coerce;
mod condition;
mod confine;
pub(crate) mod decimal;
mod dialect;
mod folded;
mod formula;
mod having;
mod indexed;
#[cfg(any(feature = "mysql", feature = "pipeline"))]
mod mergeable;
mod omission;
pub(crate) mod phrase;
mod related;
mod scope;
mod search;
mod select;
mod shadowing;
mod shards;
mod shortcut;
pub(crate) mod stand_in;
mod subquery;
mod tenant;
pub(crate) mod tokens;
pub(crate) mod tree;
mod widths;
mod write;

pub(crate) use arithmetic::Scaled;
pub use builder::Sql;
pub(crate) use builder::{Builder, Effect, Layout, Lock, Reads, Statement};
pub(crate) use coerce::{Purpose, clock_text, coerce, coerce_now, date_text};
pub(crate) use condition::{json_path, like, wildcards};
pub(crate) use confine::OTHER_TENANT;
pub(crate) use confine::views::Finding;
#[cfg(feature = "mysql")]
pub(crate) use dialect::InsertBatches;
pub(crate) use dialect::{
    Capabilities, Conversion, Dialect, Equality, Form, fill, write_query, write_window,
};
pub(crate) use formula::{Computation, Formula, Input};
pub(crate) use omission::Omission;
pub(crate) use search::{Found, Lookup, Search, Template};
pub(crate) use tenant::{Reach, Settings, TenantTables, Use, View};
pub(crate) use widths::NarrowColumns;
pub(crate) use write::{InsertMode, KEEPS_TIMES};
