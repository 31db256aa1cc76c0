#![doc = include_str!("../README.md")]
#![doc = include_str!("sync.md")]
#![cfg_attr(docsrs, feature(doc_cfg))]

// The program uses the library by its public paths.
#[cfg(feature = "commands")]
extern crate self as doudou_ddl;

#[cfg(feature = "commands")]
#[doc(hidden)]
pub mod cli;
pub mod emit;

pub use doudou_ddl_codegen::{ParseError, Parsed, compile, parse};
pub use doudou_macros::Table;
#[cfg(feature = "mysql")]
pub use doudou_schema::mysql::database;
#[cfg(feature = "mysql")]
pub use doudou_schema::mysql::database::{apply, inspect};
pub use doudou_schema::mysql::diff::diff;
pub use doudou_schema::mysql::model::{Schema, Server};
pub use doudou_schema::mysql::{model, normalise, sql};
pub use doudou_schema::plan::{
    Allow, AtStake, Attribute, Cause, Change, Conflict, Edit, Effect, Estimate, IndexState, Kept,
    Object, Options, Plan, Risk, Sign, Statement,
};
#[cfg(feature = "sqlite")]
pub use doudou_schema::sqlite;
pub use emit::emit;
