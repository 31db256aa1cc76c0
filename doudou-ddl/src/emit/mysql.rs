//! Generates structs from tables in MySQL's model.

use std::path::Path;

use doudou_schema::mysql::describe::{Structs, describe};
use doudou_schema::mysql::lower;
use doudou_schema::parallel;

use super::{EmitError, File, FileEdit, emit_declared, update_declared};
use crate::model::{Mapping, Schema, Server};
use crate::parse::{ParseError, Parsed, mapping, parse};

/// Generates a file for each table whose name begins with `prefix`, and `mod.rs`.
///
/// Attributes that equal the server's defaults are omitted. In a package with
/// `wide-columns = false`, parsing the files gives the same tables. For any other package, use
/// [`emit_wide`], or [`update`], which reads that setting.
#[must_use]
pub fn emit(prefix: &str, actual: &Schema, server: &Server) -> Vec<File> {
    emit_declared(prefix, &describe(&Structs::default(), actual, prefix, server, Mapping::Narrow))
}

/// Like [`emit`], for a package with wide columns, which are the default; see [`parse`](mod@crate::parse).
#[must_use]
pub fn emit_wide(prefix: &str, actual: &Schema, server: &Server) -> Vec<File> {
    emit_declared(prefix, &describe(&Structs::default(), actual, prefix, server, Mapping::Wide))
}

/// Plans the edits that make the structs of a domain match the tables. Writes nothing.
///
/// A struct that matches its table is unchanged. In other structs, new fields are inserted at the
/// position of their columns, and types and `#[dd(…)]` items are updated. Obsolete fields and
/// variants are marked by a comment. Imports and new files are added. Fields follow the order of the
/// columns, and derives follow the types. Methods and comments are preserved.
/// With `overwrite`, the files of all structs that have a table are
/// regenerated as by [`emit`].
///
/// # Errors
///
/// The domain can't be read, or its structs have errors. A missing domain is generated.
pub fn update(
    domain: &Path,
    prefix: &str,
    actual: &Schema,
    server: &Server,
    overwrite: bool,
) -> Result<Vec<FileEdit>, EmitError> {
    let parsed = match parse(domain, prefix) {
        Ok(parsed) if parsed.diagnostics.has_errors() => {
            return Err(EmitError::Structs(Box::new(parsed.diagnostics)));
        }
        Err(ParseError::NotFound { .. }) => Parsed::default(),
        parsed => parsed?,
    };

    let describe_with = |structs| describe(&structs, actual, prefix, server, mapping(domain));
    // Regenerated files don't keep the spelling of the existing structs.
    let fresh = if overwrite { Some(describe_with(Structs::default())) } else { None };
    let declared = &parsed.schema.tables;
    let lowered = Schema { tables: parallel::map(declared, lower::lenient), views: Vec::new() };
    let structs = Structs { declared, lowered: Some(&lowered), understood: &[] };
    update_declared(domain, prefix, &parsed, &describe_with(structs), fresh.as_deref())
}
