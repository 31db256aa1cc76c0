#![doc = include_str!("../README.md")]
#![doc = include_str!("sync.md")]
#![cfg_attr(docsrs, feature(doc_cfg))]

// The program uses the library by its public paths.
#[cfg(feature = "commands")]
extern crate self as doudou_ddl;

#[cfg(feature = "commands")]
#[doc(hidden)]
pub mod cli;
#[cfg(feature = "mysql")]
pub mod emit;
#[cfg(feature = "mysql")]
mod mysql;

pub use doudou_ddl_codegen::{ParseError, Parsed, Schema, compile, declared, parse};
pub use doudou_macros::Table;
#[cfg(feature = "mysql")]
pub use doudou_schema::library::mysql as database;
#[cfg(feature = "sqlite")]
pub use doudou_schema::library::sqlite;
#[cfg(any(feature = "mysql", feature = "sqlite"))]
pub use doudou_schema::{
    mysql::model::{self, Server},
    plan::{
        Allow, AtStake, Attribute, Cause, Change, Conflict, Edit, Effect, Estimate, IndexState,
        Kept, Object, Options, Plan, RefusedChange, Risk, Sign, Statement,
    },
};
#[cfg(feature = "mysql")]
pub use mysql::diff;
