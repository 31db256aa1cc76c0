//! Edits existing structs to match their tables.

mod attributes;
mod differences;
mod enums;
mod imports;
mod index;
mod root;
mod source;
mod structs;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use doudou_build::syntax::write_if_changed;
use source::Source;
use structs::Task;

use super::describe::{NamingContext, describe};
use super::fresh::{claimed, files, of_module, types};
use super::names::Names;
use super::{File, case, render};
use crate::Options;
use crate::model::{Schema, Server, Table, by_name};
use crate::normalise::canonical;
use crate::parse::{Diagnostics, ParseError, Parsed, Site, mapping, parse};
use doudou_schema::mysql::diff::{complete, diff_completed};

/// A planned change to a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileEdit {
    /// The file.
    pub path: PathBuf,
    /// The current text, or `None` for a new file.
    pub before: Option<String>,
    /// The new text. It equals `before` if there are only notes for this file.
    pub after: String,
    /// One line per change, such as ``+ field `name` ``. A line that begins with `!` describes a
    /// change that must be made by hand.
    pub changes: Vec<String>,
}

/// An error while generating or writing structs.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EmitError {
    /// The domain can't be read.
    #[error(transparent)]
    Parse(#[from] ParseError),
    /// The existing structs have errors.
    #[error("the structs have errors: fix them first\n{}", rendered(.0))]
    Structs(Box<Diagnostics>),
    /// A file can't be read.
    #[error("{} can't be read: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// A file is not valid Rust.
    #[error("{} can't be parsed: {source}", path.display())]
    Syntax {
        /// The file.
        path: PathBuf,
        /// The syntax error.
        source: syn::Error,
    },
    /// A file can't be written and is unchanged. Earlier files of the list were written.
    #[error("{} can't be written: {source}", path.display())]
    Write {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
}

fn rendered(diagnostics: &Diagnostics) -> String {
    diagnostics.iter().map(|one| diagnostics.render(one)).collect::<Vec<_>>().join("\n\n")
}

/// Plans the edits that make the structs of a domain match the tables. Writes nothing.
///
/// A struct that matches its table is unchanged. In other structs, new fields are inserted at the
/// position of their columns, and types and `#[dd(…)]` items are updated. Obsolete fields and
/// variants are marked by a comment. Imports and new files are added. Methods, derives, comments
/// and field order are preserved. With `overwrite`, the files of all structs that have a table are
/// regenerated as by [`emit`](super::emit()).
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
    update_understood(domain, prefix, &[], actual, server, overwrite)
}

/// Like [`update`], but uses the server's own rendering of some declared tables for the comparison.
///
/// # Errors
///
/// As [`update`].
pub fn update_understood(
    domain: &Path,
    prefix: &str,
    understood: &[Table],
    actual: &Schema,
    server: &Server,
    overwrite: bool,
) -> Result<Vec<FileEdit>, EmitError> {
    let parsed = match parse(domain, prefix) {
        Ok(parsed) if parsed.diagnostics.has_errors() => {
            return Err(EmitError::Structs(Box::new(parsed.diagnostics)));
        }
        Ok(parsed) if parsed.files.is_empty() => {
            return Ok(generate_all(domain, prefix, actual, server));
        }
        Ok(parsed) => parsed,
        Err(ParseError::NotFound { .. }) => {
            return Ok(generate_all(domain, prefix, actual, server));
        }
        Err(error) => return Err(error.into()),
    };
    let actual = case::as_declared(actual, &parsed.schema.tables, prefix, server);
    let completed = complete(&parsed.schema, &actual, server).tables;
    let run = Run {
        domain,
        parsed: &parsed,
        declared: by_name(&parsed.schema.tables),
        understood: by_name(understood.iter().chain(completed.iter().map(|table| &**table))),
        naming: NamingContext::new(prefix, server, mapping(domain)),
        sources: BTreeMap::new(),
    };
    run.edits(&actual, overwrite)
}

/// Generates all files of a domain that doesn't exist yet.
fn generate_all(domain: &Path, prefix: &str, actual: &Schema, server: &Server) -> Vec<FileEdit> {
    let file = |File { name, text }: File| new_file(domain.join(name), text);
    files(prefix, actual, server, mapping(domain)).into_iter().map(file).collect()
}

fn new_file(path: PathBuf, after: String) -> FileEdit {
    FileEdit { path, before: None, after, changes: vec!["+ file".to_owned()] }
}

/// The state of one update.
struct Run<'a> {
    domain: &'a Path,
    parsed: &'a Parsed,
    declared: BTreeMap<&'a str, &'a Table>,
    /// The completed tables, in the server's spelling where it is known.
    understood: BTreeMap<&'a str, &'a Table>,
    naming: NamingContext<'a>,
    sources: BTreeMap<PathBuf, Source>,
}

impl Run<'_> {
    fn edits(mut self, actual: &Schema, overwrite: bool) -> Result<Vec<FileEdit>, EmitError> {
        let prefix = self.naming.prefix;
        let tables = claimed(prefix, actual);
        let (known, new): (Vec<&Table>, Vec<&Table>) =
            tables.into_iter().partition(|table| self.parsed.sites.contains_key(&table.name));
        let sites = self.parsed.sites.iter();
        self.naming.structs.extend(sites.map(|(table, site)| (table.clone(), site.ident.clone())));
        let whole = match overwrite {
            true => self.whole_files(&known),
            false => BTreeMap::new(),
        };
        self.take_types(&whole)?;
        self.naming.name_structs(&new);
        let mut edits = Vec::new();
        for (path, tables) in &whole {
            edits.extend(self.overwrite(path, tables)?);
        }
        for table in known {
            let Some(site) = self.parsed.sites.get(&table.name) else { continue };
            if !whole.contains_key(&site.file) {
                self.edit(site, table)?;
            }
        }
        self.add_files(&new, &mut edits)?;
        self.note_missing_tables(actual)?;
        for (_, source) in std::mem::take(&mut self.sources) {
            let edit = source.finish()?;
            if edit.before.as_ref() != Some(&edit.after) || !edit.changes.is_empty() {
                edits.push(edit);
            }
        }
        edits.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(edits)
    }

    /// Returns the files that declare only `known` tables, each with its tables.
    fn whole_files<'t>(&self, known: &[&'t Table]) -> BTreeMap<PathBuf, Vec<&'t Table>> {
        let known = by_name(known.iter().copied());
        let mut files: BTreeMap<&PathBuf, Vec<Option<&Table>>> = BTreeMap::new();
        for (name, site) in &self.parsed.sites {
            files.entry(&site.file).or_default().push(known.get(&**name).copied());
        }
        let root = root::file(self.domain).and_then(|root| std::path::absolute(root).ok());
        files
            .into_iter()
            .filter(|(path, _)| root.as_ref() != Some(path))
            .filter_map(|(path, tables)| Some((path.clone(), Option::from_iter(tables)?)))
            .collect()
    }

    /// Reserves all type names, except those in files that are regenerated.
    fn take_types(&mut self, whole: &BTreeMap<PathBuf, Vec<&Table>>) -> Result<(), EmitError> {
        for path in &self.parsed.files {
            if whole.contains_key(path) {
                continue;
            }
            let source = Source::read(path)?;
            for item in &source.syntax.items {
                match item {
                    syn::Item::Struct(item) => self.naming.types.take(&item.ident.to_string()),
                    syn::Item::Enum(item) => self.naming.types.take(&item.ident.to_string()),
                    syn::Item::Type(item) => self.naming.types.take(&item.ident.to_string()),
                    _ => {}
                }
            }
        }
        for site in self.parsed.sites.values() {
            self.naming.types.take(&site.ident);
        }
        Ok(())
    }

    /// Regenerates a file.
    fn overwrite(&mut self, path: &Path, tables: &[&Table]) -> Result<Option<FileEdit>, EmitError> {
        let structs: Vec<_> =
            tables.iter().map(|table| describe(table, &mut self.naming)).collect();
        let before = std::fs::read_to_string(path)
            .map_err(|source| EmitError::Read { path: path.to_owned(), source })?;
        let after = render::file(&structs);
        if before == after {
            return Ok(None);
        }
        let changes = vec!["~ file, regenerated".to_owned()];
        Ok(Some(FileEdit { path: path.to_owned(), before: Some(before), after, changes }))
    }

    fn source(&mut self, path: &Path) -> Result<&mut Source, EmitError> {
        Ok(match self.sources.entry(path.to_owned()) {
            std::collections::btree_map::Entry::Occupied(there) => there.into_mut(),
            std::collections::btree_map::Entry::Vacant(gap) => gap.insert(Source::read(path)?),
        })
    }

    fn edit(&mut self, site: &Site, actual: &Table) -> Result<(), EmitError> {
        let name = &*actual.name;
        let Some((&written, &declared)) = self.declared.get(name).zip(self.understood.get(name))
        else {
            return Ok(());
        };
        if in_other_order(declared, actual) {
            let line = format!(
                "! struct `{}`: its fields are in a different order than the columns of `{}`, move \
                 them by hand",
                site.ident, actual.name
            );
            self.source(&site.file)?.changes.push(line);
        }
        if means_the_same(declared, actual, self.naming.server) {
            return Ok(());
        }
        let mut source = match self.sources.remove(&site.file) {
            Some(source) => source,
            None => Source::read(&site.file)?,
        };
        let declared = &with_inherited_collations(declared, written, actual, self.naming.server);
        structs::edit(&mut source, &Task { site, declared, actual }, &mut self.naming);
        self.sources.insert(site.file.clone(), source);
        Ok(())
    }

    /// Adds a file for each new table and declares it in the root module.
    fn add_files(&mut self, new: &[&Table], edits: &mut Vec<FileEdit>) -> Result<(), EmitError> {
        let folder = root::folder(self.domain);
        let root = root::file(self.domain).map(std::path::absolute).transpose();
        let root =
            root.map_err(|source| EmitError::Read { path: self.domain.to_owned(), source })?;
        let mut modules = Names::default();
        let entries = std::fs::read_dir(&folder).into_iter().flatten().flatten();
        for entry in entries.map(|entry| entry.path()) {
            modules.take(&entry.file_stem().unwrap_or_default().to_string_lossy());
        }
        let mut added = Vec::with_capacity(new.len());
        for table in new {
            let name = of_module(table, self.naming.prefix, &mut modules);
            let described = describe(table, &mut self.naming);
            let text = render::file(std::slice::from_ref(&described));
            edits.push(new_file(folder.join(format!("{name}.rs")), text));
            added.push((name, types(&described).into_iter().map(str::to_owned).collect()));
        }
        // A folder without a root module needs no declarations.
        if let Some(root) = root.filter(|_| !added.is_empty()) {
            root::add(self.source(&root)?, &added);
        }
        Ok(())
    }

    /// Adds a note for each struct whose table doesn't exist.
    fn note_missing_tables(&mut self, actual: &Schema) -> Result<(), EmitError> {
        let (parsed, actual) = (self.parsed, by_name(&actual.tables));
        for (table, site) in
            parsed.sites.iter().filter(|(name, _)| !actual.contains_key(name.as_str()))
        {
            let line = format!("! struct `{}`: there is no table `{table}`", site.ident);
            self.source(&site.file)?.changes.push(line);
        }
        Ok(())
    }
}

/// Undoes the collations that were chosen for the columns of `declared` if the edit is going to
/// state that of the table. The columns then inherit it.
fn with_inherited_collations(
    declared: &Table,
    written: &Table,
    actual: &Table,
    server: &Server,
) -> Table {
    let mut table = declared.clone();
    let collation = |table| canonical(table, server).options.collation;
    if collation(declared) != collation(actual) {
        for (column, written) in table.columns.iter_mut().zip(&written.columns) {
            if written.charset.is_none() && written.collation.is_none() {
                (column.charset, column.collation) = (None, None);
            }
        }
    }
    table
}

/// Whether the common columns of two tables differ in order.
fn in_other_order(declared: &Table, actual: &Table) -> bool {
    let shared = |one: &Table, other: &Table| -> Vec<String> {
        let names = one.columns.iter().map(|column| column.name.clone());
        names.filter(|name| other.columns.iter().any(|column| column.name == *name)).collect()
    };
    shared(declared, actual) != shared(actual, declared)
}

/// Whether the tables are equal, ignoring column order.
fn means_the_same(declared: &Table, actual: &Table, server: &Server) -> bool {
    let actual = Schema { tables: vec![actual.clone()], views: Vec::new() };
    let mut options = Options::default();
    options.ignore_order = true;

    diff_completed(&[Cow::Borrowed(declared)], &[], &actual, server, &options)
        .is_ok_and(|plan| plan.is_empty())
}

/// Writes each changed file atomically and creates missing folders.
///
/// # Errors
///
/// A file can't be written. Earlier files of the list stay written.
pub fn write(edits: &[FileEdit]) -> Result<(), EmitError> {
    for edit in edits.iter().filter(|edit| edit.before.as_ref() != Some(&edit.after)) {
        let failed = |source| EmitError::Write { path: edit.path.clone(), source };
        if let Some(folder) = edit.path.parent() {
            std::fs::create_dir_all(folder).map_err(failed)?;
        }
        write_if_changed(&edit.path, &edit.after).map_err(failed)?;
    }
    Ok(())
}
