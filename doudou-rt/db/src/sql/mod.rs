//! Turns untyped queries into SQL with bound values, using sea-query.

mod cache;
mod condition;
mod constant;
pub(crate) mod decimal;
mod dialect;
mod encode;
mod insert;
mod statement;
pub(crate) mod tree;

pub use dialect::{Backend, Sql};
pub(crate) use dialect::{Dialect, Statement};
