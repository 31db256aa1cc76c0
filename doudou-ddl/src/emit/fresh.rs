//! Generates a new domain folder.

use std::collections::{BTreeMap, BTreeSet};

use super::describe::{NamingContext, Struct, describe, stripped};
use super::names::{self, Names};
use super::{case, module, render};
use crate::model::{Mapping, Schema, Server, Table};

/// A generated source file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct File {
    /// The file name, including `.rs`.
    pub name: String,
    /// The source text.
    pub text: String,
}

/// Generates a file for each table whose name begins with `prefix`, and `mod.rs`.
///
/// Attributes that equal the server's defaults are omitted. Parsing the files gives the same
/// tables.
#[must_use]
pub fn emit(prefix: &str, actual: &Schema, server: &Server) -> Vec<File> {
    files(prefix, actual, server, Mapping::Narrow)
}

/// Like [`emit`], for a package with `wide-columns = true`; see [`parse`](mod@crate::parse).
#[must_use]
pub fn emit_wide(prefix: &str, actual: &Schema, server: &Server) -> Vec<File> {
    files(prefix, actual, server, Mapping::Wide)
}

pub(super) fn files(prefix: &str, actual: &Schema, server: &Server, mapping: Mapping) -> Vec<File> {
    let mut naming = NamingContext::new(prefix, server, mapping);
    let actual = case::as_declared(actual, &[], prefix, server);
    let tables = claimed(prefix, &actual);
    naming.name_structs(&tables);
    let mut modules = Names::default();
    let mut files = Vec::with_capacity(tables.len() + 1);
    let mut lines = module::Lines::default();
    for table in tables {
        let name = of_module(table, prefix, &mut modules);
        let described = describe(table, &mut naming);
        lines.add(&name, &types(&described));
        files.push(File {
            name: format!("{name}.rs"),
            text: render::file(std::slice::from_ref(&described)),
        });
    }
    files.push(File { name: "mod.rs".to_owned(), text: lines.to_string() });
    files
}

/// Returns the tables whose names start with `prefix`.
pub(super) fn claimed<'a>(prefix: &str, schema: &'a Schema) -> Vec<&'a Table> {
    schema.tables.iter().filter(|table| table.name.starts_with(prefix)).collect()
}

/// Reserves and returns a unique module name for a table.
pub(super) fn of_module(table: &Table, prefix: &str, modules: &mut Names) -> String {
    modules.unique(names::of_module(stripped(&table.name, prefix)), "_")
}

/// Returns the names of a struct and of its enums.
pub(super) fn types(described: &Struct) -> BTreeSet<&str> {
    let enums = described.enums.iter().map(|described| &*described.name);
    enums.chain([&*described.name]).collect()
}

impl<'a> NamingContext<'a> {
    /// Creates a context without any struct names.
    pub(super) fn new(prefix: &'a str, server: &'a Server, mapping: Mapping) -> Self {
        Self { prefix, server, mapping, structs: BTreeMap::new(), types: Names::default() }
    }

    /// Names the structs of these tables.
    pub(super) fn name_structs(&mut self, tables: &[&Table]) {
        for table in tables {
            let name = names::of_struct(stripped(&table.name, self.prefix));
            let name = self.types.unique(name, "");
            self.structs.insert(table.name.clone(), name);
        }
    }
}
