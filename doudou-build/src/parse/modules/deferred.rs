//! Lets other threads parse the files of tables that declare no modules.
//!
//! Syntax trees can't move between threads, so such a module gets its names but no items.

use std::collections::BTreeMap;
use std::rc::Rc;

use syn::Item;

use super::macros;
use super::syntax::{Visibility, parse_file};
use super::tree::{Binding, Module, ModuleId, Modules};
use crate::diagnostics::Diagnostic;

/// A module whose file was read but not parsed.
#[derive(Debug)]
pub struct DeferredFile<'a> {
    /// The module of the file.
    pub module: ModuleId,
    path: &'a [String],
    file: usize,
    text: &'a str,
}

/// The names that a deferred module declares and imports.
#[derive(Debug)]
pub struct Outline {
    /// The described module.
    pub module: ModuleId,
    bindings: BTreeMap<String, Vec<(Binding, Visibility)>>,
    globs: Vec<(Vec<String>, Visibility)>,
    error: Option<Box<Diagnostic>>,
    warnings: Vec<Diagnostic>,
}

impl DeferredFile<'_> {
    /// Parses the file. The positions of the items are those in their ids.
    #[must_use]
    pub fn parse(&self) -> (Outline, Vec<Rc<Item>>) {
        let (items, error) = match parse_file(self.text, self.file) {
            Ok(file) => (file.items, None),
            Err(error) => (Vec::new(), Some(error)),
        };
        let warnings =
            items.iter().flat_map(|item| macros::unread(item, self.file, true)).collect();
        let mut tree = Modules::default();
        let id = tree.add(Module { path: self.path.to_vec(), ..Module::default() }, items);
        let Module { bindings, pending_globs: globs, items, .. } = tree.modules.swap_remove(id.0);
        (Outline { module: self.module, bindings, globs, error, warnings }, items)
    }
}

impl Modules {
    /// Leaves the files without child modules unparsed until [`Self::complete`]. No path may be
    /// resolved in between.
    pub fn defer(&mut self) {
        self.deferred = Some(Vec::new());
    }

    /// Lists the files that wait to be parsed.
    pub fn deferred_files(&self) -> Vec<DeferredFile<'_>> {
        let files = self.deferred.iter().flatten().map(|&module| {
            let path = self.path(module);
            let file = self.file(module);
            DeferredFile { module, path, file, text: self.sources.text(file) }
        });
        files.collect()
    }

    /// Adds the names and syntax errors of the deferred files.
    pub fn complete(&mut self, outlines: Vec<Outline>) {
        self.deferred = None;
        for Outline { module, bindings, globs, error, warnings } in outlines {
            self.diagnostics.extend(warnings);
            bindings.keys().for_each(|name| self.index_name(module, name));
            globs.into_iter().for_each(|(path, vis)| self.declare_glob(module, path, vis));
            self.modules[module.0].bindings = bindings;
            self.modules[module.0].error = error.map(|error| *error);
            self.report_error(module);
        }
    }
}

/// Whether a file needs nothing from the tree: no other files and no `cfg` options.
pub(super) fn can_defer(text: &str) -> bool {
    !(may_declare_modules(text) || text.contains("cfg") || text.contains("[doc"))
}

/// Whether a text has the word `mod`, possibly in a comment or string.
fn may_declare_modules(text: &str) -> bool {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let is_alone = |(at, _)| !text[..at].ends_with(is_word) && !text[at + 3..].starts_with(is_word);
    text.contains("mod") && text.match_indices("mod").any(is_alone)
}
