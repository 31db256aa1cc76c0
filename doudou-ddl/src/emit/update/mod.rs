//! Edits existing structs to match their tables.
//!
//! The tables arrive with their pending renames applied, so all steps compare exact names.

mod attributes;
mod derives;
mod embedded;
mod enums;
mod fields;
mod imports;
mod index;
mod keys;
mod order;
mod root;
mod source;
mod structs;
mod types;

use std::borrow::Cow;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::path::{Path, PathBuf};

use doudou_build::syntax::write_if_changed;
use doudou_schema::declared::{Table, TableName};
use embedded::Embedded;
use enums::{Defined, Wanted};
use source::SourceFile;
use structs::Task;

use super::describe::describe;
use super::naming::Naming;
use super::package::{Derives, note_missing_crates};
use super::{File, fresh, render};
use crate::parse::{Diagnostics, ParseError, Parsed, Site, tenants};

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

/// Plans the edits that make the `parsed` structs declare `tables`. Writes nothing.
///
/// Only declared values are compared, so `tables` must have the spelling of the structs wherever
/// that means the same. `fresh` holds the same tables described without regard to the structs; if it
/// is given, the files of all structs that have a table are regenerated from it.
///
/// # Errors
///
/// A file of the domain can't be read.
pub fn update_declared(
    domain: &Path,
    prefix: &str,
    parsed: &Parsed,
    tables: &[Table],
    fresh: Option<&[Table]>,
) -> Result<Vec<FileEdit>, EmitError> {
    update_for_rows(domain, prefix, parsed, tables, fresh, BTreeSet::new(), "")
}

/// Like [`update_declared`]. The fields of the `optional` columns become an `Option`, although the
/// columns are required. The names of new structs lack the prefix `omitted`.
///
/// # Errors
///
/// A file of the domain can't be read.
pub fn update_for_rows(
    domain: &Path,
    prefix: &str,
    parsed: &Parsed,
    tables: &[Table],
    fresh: Option<&[Table]>,
    optional: BTreeSet<(TableName, String)>,
    omitted: &str,
) -> Result<Vec<FileEdit>, EmitError> {
    let tables = mark_tenants(tables, parsed);
    let tables = &*tables;
    let mut naming = Naming::new(prefix, Derives::of(domain), tables);
    naming.optional = optional;
    naming.omitted = omitted;

    let mut edits = if parsed.files.is_empty() {
        let files = fresh::files(naming, tables).into_iter();
        files.map(|File { name, text }| new_file(domain.join(name), text)).collect()
    } else {
        let mut structs = BTreeMap::new();
        for table in parsed.schema.tables.iter().chain(&parsed.schema.views) {
            let name = table.full_name();
            if let Some(site) = parsed.sites.get(&name.to_string()) {
                structs.insert(name, (table, site));
            }
        }
        let run = Run { domain, structs, naming, sources: BTreeMap::new() };
        run.edits(&parsed.files, tables, fresh.unwrap_or_default())?
    };
    note_missing_crates(domain, &mut edits);
    Ok(edits)
}

/// Marks the tenant column of each table that has no struct yet. The database doesn't show
/// `tenant`, so the column is recognised by the tenants of the existing structs.
fn mark_tenants<'a>(tables: &'a [Table], parsed: &Parsed) -> Cow<'a, [Table]> {
    let known = tenants::tenant_columns(parsed.schema.tables.iter().chain(&parsed.schema.views));
    if known.is_empty() {
        return Cow::Borrowed(tables);
    }

    let mut marked = tables.to_vec();
    for table in &mut marked {
        if !parsed.sites.contains_key(&table.full_name().to_string()) {
            tenants::mark(table, &known, &parsed.schema.tables);
        }
    }
    Cow::Owned(marked)
}

fn new_file(path: PathBuf, after: String) -> FileEdit {
    FileEdit { path, before: None, after, changes: vec!["+ file".to_owned()] }
}

/// The tables of the files that are regenerated.
type Whole<'a> = BTreeMap<&'a Path, Vec<&'a Table>>;

/// The state of one update.
struct Run<'a> {
    domain: &'a Path,
    /// The existing structs.
    structs: BTreeMap<TableName, (&'a Table, &'a Site)>,
    naming: Naming<'a>,
    sources: BTreeMap<PathBuf, SourceFile>,
}

impl<'a> Run<'a> {
    /// Plans the edits of the domain's `files` and the new files, and returns them by path.
    fn edits(
        mut self,
        files: &[PathBuf],
        tables: &[Table],
        fresh: &'a [Table],
    ) -> Result<Vec<FileEdit>, EmitError> {
        // All structs get their names first, because any of them may refer to a new one.
        let whole = self.whole_files(fresh);
        let defined = self.take_names(files, &whole)?;
        let new_tables: Vec<_> =
            tables.iter().filter(|table| !self.structs.contains_key(&table.full_name())).collect();
        let module_names = self.naming.name_tables(&new_tables);

        // These edits give the whole text of a file. Those of single items are in `self.sources`.
        let mut edits = Vec::new();
        for (path, tables) in &whole {
            edits.extend(self.overwrite(path, tables, &defined)?);
        }

        let wanted_enums = enums::used(tables);
        self.edit_structs(tables, &wanted_enums, &whole)?;
        self.edit_enums(&wanted_enums, &defined, &whole)?;

        // This comes after the edits, because they may need new enums, which get files too.
        let modules = fresh::modules(&new_tables, module_names, &mut self.naming);
        self.add_files(modules, &mut edits)?;
        self.note_missing_tables(tables)?;

        if self.sources.values().any(|source| !source.edited.is_empty()) {
            // The types in new and regenerated files may need derives too.
            for edit in edits.drain(..) {
                self.sources.insert(edit.path.clone(), SourceFile::after(edit)?);
            }
            // These edits overlap, so each kind needs the text that the earlier ones give.
            self.next_pass()?;
            self.sources.values_mut().for_each(order::sort);
            self.next_pass()?;
            derives::fit(&mut self.sources);
            root::export_enums(&mut self.sources);
        }

        for source in self.sources.into_values() {
            let edit = source.finish()?;
            if edit.before.as_ref() != Some(&edit.after) || !edit.changes.is_empty() {
                edits.push(edit);
            }
        }
        edits.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(edits)
    }

    /// Edits each struct that differs from its table, and then the embedded structs. Views and the
    /// structs of regenerated files are left out.
    fn edit_structs(
        &mut self,
        tables: &[Table],
        enums: &BTreeMap<&TableName, Wanted<'_>>,
        whole: &Whole<'_>,
    ) -> Result<(), EmitError> {
        let embedded = Embedded::new(&self.sources, &self.structs);
        let mut tasks = BTreeMap::new();
        for actual in tables {
            let name = actual.full_name();
            let Some(&(declared, site)) = self.structs.get(&name) else { continue };
            if declared.is_view || whole.contains_key(&*site.file) {
                continue;
            }

            let module = root::module_path(self.domain, &site.file);
            let task = Task { site, module, enums, declared, actual };
            if declared != actual
                || actual.columns.iter().any(|column| self.naming.is_optional(actual, column))
            {
                let source = Self::source(&mut self.sources, &site.file)?;
                let columns = embedded.columns.get(&name).map_or(&[][..], Vec::as_slice);
                structs::edit(source, &task, columns, &mut self.naming);
                embedded::note_order(source, &task, columns);
            }
            // Unchanged tables count too: an embedded struct is edited only if all its tables agree.
            tasks.insert(name, task);
        }
        embedded.edit(&mut self.sources, self.domain, &tasks, &mut self.naming);
        Ok(())
    }

    /// Edits the enums whose labels have changed. They may be in other files than the structs that
    /// use them, so editing those structs may have missed them.
    fn edit_enums(
        &mut self,
        wanted_enums: &BTreeMap<&TableName, Wanted<'_>>,
        defined: &BTreeMap<TableName, Defined>,
        whole: &Whole<'_>,
    ) -> Result<(), EmitError> {
        for (&name, wanted) in wanted_enums {
            let Some(definition) = defined.get(name) else { continue };
            if definition.labels != wanted.labels && !whole.contains_key(&*definition.file) {
                let source = Self::source(&mut self.sources, &definition.file)?;
                enums::edit_at(source, definition, wanted);
            }
        }
        Ok(())
    }

    /// Applies the pending edits of all files, and parses the results for further edits.
    fn next_pass(&mut self) -> Result<(), EmitError> {
        for (path, source) in std::mem::take(&mut self.sources) {
            self.sources.insert(path, source.next_pass()?);
        }
        Ok(())
    }

    /// Returns the files to regenerate: those in which every struct can be written from a table of
    /// `fresh`. The root file is never among them.
    fn whole_files(&self, fresh: &'a [Table]) -> Whole<'a> {
        let fresh: HashMap<_, _> = fresh.iter().map(|table| (table.full_name(), table)).collect();
        let mut files: BTreeMap<&Path, Vec<Option<&Table>>> = BTreeMap::new();
        for (name, (declared, site)) in &self.structs {
            // The database doesn't show `tenant`, `shared`, `view` and `deleted`, so they would be
            // lost.
            let is_kept = declared.tenant().is_some()
                || declared.is_view
                || site.is_shared
                || site.has_soft_delete;
            let table = if is_kept { None } else { fresh.get(name).copied() };
            files.entry(&site.file).or_default().push(table);
        }

        let root = root::file(self.domain).and_then(|root| std::path::absolute(root).ok());
        let mut whole = Whole::new();
        for (path, tables) in files {
            let all_tables: Option<Vec<&Table>> = tables.into_iter().collect();
            if let Some(tables) = all_tables
                && root.as_deref() != Some(path)
            {
                whole.insert(path, tables);
            }
        }
        whole
    }

    /// Reads the `files` into `self.sources`, and reserves the names of all modules and of the types
    /// that stay. Returns the enums of columns.
    fn take_names(
        &mut self,
        files: &[PathBuf],
        whole: &Whole<'_>,
    ) -> Result<BTreeMap<TableName, Defined>, EmitError> {
        // A new module must not take the name of any file in the folder, declared or not.
        let entries = std::fs::read_dir(root::folder(self.domain)).into_iter().flatten().flatten();
        for entry in entries.map(|entry| entry.path()) {
            self.naming.modules.take(&entry.file_stem().unwrap_or_default().to_string_lossy());
        }
        for (table, (declared, site)) in &self.structs {
            self.naming.types.take(&site.ident);
            // A reference to the struct of a view would be no constraint.
            if !declared.is_view {
                self.naming.structs.insert(table.clone(), site.ident.clone());
            }
        }

        let declared = enums::used(self.structs.values().map(|(table, _)| *table));
        let regenerated = enums::used(whole.values().flatten().copied());
        let mut defined = Vec::new();
        for path in files {
            let source = SourceFile::read(path)?;
            let module = root::module_path(self.domain, path);
            let mut own = enums::defined(&source, &module, &declared, self.naming.prefix);
            if whole.contains_key(&**path) {
                // A regenerated file keeps only the enums that are still needed, with their new labels.
                own.retain(|(name, _)| regenerated.contains_key(name));
                for (name, definition) in &mut own {
                    definition.labels = regenerated[name].labels.to_vec();
                }
            } else {
                source.type_names().for_each(|name| self.naming.types.take(&name));
            }
            defined.append(&mut own);
            self.sources.insert(path.clone(), source);
        }

        let defined = enums::unambiguous(defined);
        for (name, definition) in &defined {
            self.naming.types.take(&definition.home.name);
            self.naming.enums.insert(name.clone(), definition.home.clone());
        }
        Ok(defined)
    }

    /// Regenerates a file. The enums of named types stay in it, since other files may import them.
    fn overwrite(
        &mut self,
        path: &Path,
        tables: &[&Table],
        defined: &BTreeMap<TableName, Defined>,
    ) -> Result<Option<FileEdit>, EmitError> {
        let structs: Vec<_> =
            tables.iter().map(|table| describe(table, &mut self.naming)).collect();
        let before = std::fs::read_to_string(path)
            .map_err(|source| EmitError::Read { path: path.to_owned(), source })?;
        let derives = &self.naming.derives;
        let mut after = render::file(&structs, &root::module_path(self.domain, path), derives);
        for (ty, definition) in defined.iter().filter(|(_, definition)| definition.file == path) {
            after.push('\n');
            after += &render::of_enum(
                &self.naming.named_enum(&definition.home.name, ty, &definition.labels),
                derives,
            );
        }
        if before == after {
            return Ok(None);
        }
        let changes = vec!["~ file, regenerated".to_owned()];
        Ok(Some(FileEdit { path: path.to_owned(), before: Some(before), after, changes }))
    }

    /// Returns a file of `sources`, and reads it first if it is missing.
    fn source<'s>(
        sources: &'s mut BTreeMap<PathBuf, SourceFile>,
        path: &Path,
    ) -> Result<&'s mut SourceFile, EmitError> {
        Ok(match sources.entry(path.to_owned()) {
            Entry::Occupied(there) => there.into_mut(),
            Entry::Vacant(gap) => gap.insert(SourceFile::read(path)?),
        })
    }

    /// Adds the files of new modules and declares them in the root module.
    fn add_files(
        &mut self,
        modules: Vec<fresh::Module>,
        edits: &mut Vec<FileEdit>,
    ) -> Result<(), EmitError> {
        let folder = root::folder(self.domain);
        let root = root::file(self.domain).map(std::path::absolute).transpose();
        let root =
            root.map_err(|source| EmitError::Read { path: self.domain.to_owned(), source })?;
        let mut added = Vec::with_capacity(modules.len());
        for fresh::Module { name, types, text } in modules {
            edits.push(new_file(folder.join(format!("{name}.rs")), text));
            added.push((name, types));
        }
        // A folder without a root module needs no declarations.
        if !added.is_empty()
            && let Some(root) = root
        {
            root::add(Self::source(&mut self.sources, &root)?, &added);
        }
        Ok(())
    }

    /// Adds a note for each struct whose table doesn't exist.
    fn note_missing_tables(&mut self, tables: &[Table]) -> Result<(), EmitError> {
        let mut missing = self.structs.clone();
        for table in tables {
            missing.remove(&table.full_name());
        }
        for (table, site) in missing.into_values().filter(|(table, _)| !table.is_view) {
            let line =
                format!("! struct `{}`: there is no table `{}`", site.ident, table.full_name());
            Self::source(&mut self.sources, &site.file)?.changes.push(line);
        }
        Ok(())
    }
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
