//! Generates new files.

use std::collections::BTreeSet;

use doudou_schema::declared::Table;

use super::describe::describe;
use super::naming::Naming;
use super::package::Derives;
use super::{module, render};

/// A generated source file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct File {
    /// The file name, including `.rs`.
    pub name: String,
    /// The source text.
    pub text: String,
}

/// A new module of the domain.
pub(super) struct Module {
    pub(super) name: String,
    /// The names of its struct and enums.
    pub(super) types: BTreeSet<String>,
    pub(super) text: String,
}

/// Generates a file for each table, in their order, then one for each named enum type, and `mod.rs`.
#[must_use]
pub fn emit_declared(prefix: &str, tables: &[Table]) -> Vec<File> {
    files(Naming::new(prefix, Derives::default(), tables), tables)
}

/// Like [`emit_declared`], for a new package without sqlx. Struct names lack the prefix `omitted`.
#[must_use]
pub fn emit_for_service(omitted: &str, tables: &[Table]) -> Vec<File> {
    let mut naming = Naming::new("", Derives::default(), tables);
    naming.derives.lacks_sqlx = true;
    naming.omitted = omitted;
    files(naming, tables)
}

pub(super) fn files(mut naming: Naming<'_>, tables: &[Table]) -> Vec<File> {
    let tables: Vec<_> = tables.iter().collect();
    let names = naming.name_tables(&tables);
    let mut lines = module::Lines::default();
    let mut files = Vec::new();
    for Module { name, types, text } in modules(&tables, names, &mut naming) {
        lines.add(&name, &types.iter().map(String::as_str).collect());
        files.push(File { name: format!("{name}.rs"), text });
    }
    files.push(File { name: "mod.rs".to_owned(), text: lines.to_string() });
    files
}

/// Generates a module with the given name for each table, and one for each new named enum type.
pub(super) fn modules(
    tables: &[&Table],
    names: Vec<String>,
    naming: &mut Naming<'_>,
) -> Vec<Module> {
    let mut modules = Vec::new();
    for (table, name) in tables.iter().zip(names) {
        let described = describe(table, naming);
        let enums = described.fields.iter().filter_map(|field| field.own_enum.as_ref());
        let types =
            enums.map(|enumeration| &enumeration.name).chain([&described.name]).cloned().collect();
        let text = render::file(&[described], std::slice::from_ref(&name), &naming.derives);
        modules.push(Module { name, types, text });
    }
    for (name, described) in naming.new_enums.drain(..) {
        let text = render::of_enum(&described, &naming.derives);
        modules.push(Module { name, types: [described.name].into(), text });
    }
    modules
}
