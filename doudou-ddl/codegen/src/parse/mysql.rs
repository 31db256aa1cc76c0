//! Parses a domain into MySQL's model, which is the public one.

use std::path::Path;

use doudou_model::mysql::lower;
use doudou_model::{Kind, parallel};

use super::{ParseError, Parsed, declare};

/// Reads the tables of a domain, as MySQL has them.
///
/// `domain` is a single file or a folder. If the folder has a `mod.rs`, or a file of the same name
/// beside it, the module tree is read as rustc reads it, and a file without a `mod` declaration
/// causes a warning. Otherwise every file of the folder is read.
///
/// Each struct that derives `Table` is a table. Its name is `prefix` plus the struct name in snake
/// case, or plus `#[dd(name = "…")]`. [`ATTRIBUTES`](super::ATTRIBUTES) lists the attributes. Errors in the structs
/// are collected in [`Parsed::diagnostics`].
///
/// # Errors
///
/// There is no such folder or file, or it can't be read.
pub fn parse(domain: &Path, prefix: &str) -> Result<Parsed, ParseError> {
    let mut parsed = declare(domain, prefix, Kind::MySql)?;
    parsed.schema.tables = parallel::map(&parsed.declared, lower::lenient);
    parsed.schema.views = parsed.views.iter().map(|view| view.name.clone()).collect();
    Ok(parsed)
}
