//! Parses and writes table definitions in MySQL's dialect.

mod cursor;
mod error;
mod expression;
#[doc(hidden)]
pub mod lex;
mod names;
mod partial;
mod quote;
mod read;
pub mod search;
mod types;
mod values;
mod write;

pub use error::SqlError;
pub use expression::canonical_expression;
#[doc(hidden)]
pub use names::{first_group, replace_names};
#[doc(hidden)]
pub use partial::{condition_column, condition_definition};
pub use quote::{identifier, string};
pub use read::read_table;
pub use values::default_value;
pub use write::{check, column, create_table, foreign_key, index, options};
#[doc(hidden)]
pub use write::{clause, column_def, default_sql, key_name, option};

#[cfg(test)]
mod tests;
