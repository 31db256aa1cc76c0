//! Edits a file by byte ranges, preserving all other bytes.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::path::{Path, PathBuf};

use proc_macro2::Span;
use syn::spanned::Spanned;
use syn::{Item, ItemStruct};

use super::index::{self, Address, Index};
use super::{EmitError, FileEdit, imports};
use crate::parse::Site;

/// The edits of a struct that have consequences once they are applied.
#[derive(Default)]
pub(super) struct Edited {
    /// The names of the struct's inline modules, followed by its own.
    pub(super) path: Vec<String>,
    /// The fields that are new or have a new type.
    pub(super) typed: Vec<String>,
    /// The fields that have lost their columns.
    pub(super) marked: Vec<String>,
    /// The enums that were added beside the struct.
    pub(super) enums: Vec<String>,
    /// The position of each field's column.
    pub(super) positions: HashMap<String, usize>,
}

/// A parsed file with its pending edits.
pub(super) struct SourceFile {
    pub(super) path: PathBuf,
    /// The text on the disk, or `None` for a new file.
    before: Option<String>,
    /// The byte order mark, or an empty string.
    mark: &'static str,
    pub(super) text: String,
    pub(super) syntax: syn::File,
    pub(super) index: Index,
    /// The inline module of the struct that is being edited.
    pub(super) module: Address,
    edits: Vec<(Range<usize>, String)>,
    /// Descriptions of the changes, shown to the user.
    pub(super) changes: Vec<String>,
    /// Names to import, by module.
    pub(super) needed: BTreeMap<&'static str, BTreeSet<&'static str>>,
    /// Names used by replaced types, whose imports may now be unused.
    pub(super) lost: BTreeSet<String>,
    /// The byte offsets of the enums that were edited.
    pub(super) edited_enums: BTreeSet<usize>,
    /// The structs that were edited. The last one is being edited.
    pub(super) edited: Vec<Edited>,
}

impl SourceFile {
    pub(super) fn read(path: &Path) -> Result<Self, EmitError> {
        let failed = |source| EmitError::Read { path: path.to_owned(), source };
        Self::new(path, std::fs::read_to_string(path).map_err(failed)?)
    }

    fn new(path: &Path, whole: String) -> Result<Self, EmitError> {
        let before = Some(whole.clone());
        let (mark, text) = match whole.strip_prefix('\u{feff}') {
            Some(text) => ("\u{feff}", text.to_owned()),
            None => ("", whole),
        };
        let syntax = syn::parse_file(&text)
            .map_err(|source| EmitError::Syntax { path: path.to_owned(), source })?;
        Ok(Self {
            path: path.to_owned(),
            before,
            mark,
            text,
            index: Index::new(&syntax),
            module: Address::new(),
            syntax,
            edits: Vec::new(),
            changes: Vec::new(),
            needed: BTreeMap::new(),
            lost: BTreeSet::new(),
            edited_enums: BTreeSet::new(),
            edited: Vec::new(),
        })
    }

    /// Returns the struct declared at `site`, and makes its module the current one.
    pub(super) fn enter(&mut self, site: &Site) -> Option<ItemStruct> {
        let address = self.index.structure(site.at)?;
        self.module = address.split_last()?.1.to_vec();
        let Item::Struct(item) = index::item(&self.syntax, address)? else { return None };
        let path = self.inline_path(&self.module).chain([item.ident.to_string()]).collect();
        self.edited.push(Edited { path, ..Edited::default() });
        Some(item.clone())
    }

    /// Returns the record of the struct that is being edited.
    pub(super) fn current(&mut self) -> &mut Edited {
        self.edited.last_mut().expect("a struct has been entered")
    }

    /// Applies the pending edits, and reads the result for further ones.
    pub(super) fn next_pass(mut self) -> Result<Self, EmitError> {
        if self.edits.is_empty() {
            return Ok(self);
        }
        let edited = std::mem::take(&mut self.edited);
        Ok(Self { edited, ..Self::after(self.finish()?)? })
    }

    /// Reads the result of an edit for further ones.
    pub(super) fn after(edit: FileEdit) -> Result<Self, EmitError> {
        let FileEdit { path, before, after, changes } = edit;
        Ok(Self { before, changes, ..Self::new(&path, after)? })
    }

    /// Returns the name of the file's module: `user` for `user.rs` and for `user/mod.rs`.
    pub(super) fn module_name(&self) -> Option<&str> {
        let named = if self.path.ends_with("mod.rs") { self.path.parent()? } else { &self.path };
        named.file_stem()?.to_str()
    }

    /// Returns the names of the inline modules that lead to `module`.
    pub(super) fn inline_path(&self, module: &[usize]) -> impl Iterator<Item = String> {
        (1..=module.len()).filter_map(|length| match index::item(&self.syntax, &module[..length]) {
            Some(Item::Mod(item)) => Some(item.ident.to_string()),
            _ => None,
        })
    }

    /// Returns the names of the types at the top level of the file.
    pub(super) fn type_names(&self) -> impl Iterator<Item = String> {
        self.syntax.items.iter().filter_map(|item| match item {
            Item::Struct(item) => Some(item.ident.to_string()),
            Item::Enum(item) => Some(item.ident.to_string()),
            Item::Type(item) => Some(item.ident.to_string()),
            _ => None,
        })
    }

    /// Records a required import.
    pub(super) fn need(&mut self, from: &'static str, name: &'static str) {
        self.needed.entry(from).or_default().insert(name);
    }

    pub(super) fn snippet(&self, range: Range<usize>) -> &str {
        self.text.get(range).unwrap_or_default()
    }

    pub(super) fn replace(&mut self, range: Range<usize>, text: impl Into<String>) {
        self.edits.push((range, text.into()));
    }

    pub(super) fn insert(&mut self, at: usize, text: impl Into<String>) {
        self.replace(at..at, text);
    }

    /// Removes a range, and its line if the line contains nothing else.
    pub(super) fn remove(&mut self, range: Range<usize>) {
        let begins_line = self.snippet(self.line_start(range.start)..range.start).trim().is_empty();
        let rest = self.snippet(range.end..self.text.len());
        let after_blanks = rest.trim_start_matches([' ', '\t']);
        let next_line = after_blanks.strip_prefix("\r\n").or(after_blanks.strip_prefix('\n'));

        // The indentation before the range stays and serves the next line, which loses its own.
        let remaining = match next_line {
            Some(next) if begins_line => next.trim_start_matches([' ', '\t']),
            _ => after_blanks,
        };
        self.replace(range.start..self.text.len() - remaining.len(), "");
    }

    /// Like [`Self::remove`], for an item of a list. The next line may have another indentation.
    pub(super) fn remove_item(&mut self, range: Range<usize>) {
        if self.snippet(range.end..self.text.len()).starts_with(['\r', '\n']) {
            // Remove the line break and the indentation before the item instead of those after it.
            let end_of_previous = self.snippet(0..range.start).trim_end().len();
            self.replace(end_of_previous..range.end, "");
        } else {
            self.remove(range);
        }
    }

    fn line_start(&self, at: usize) -> usize {
        self.snippet(0..at).rfind('\n').map_or(0, |newline| newline + 1)
    }

    /// Returns the indentation of the line at `at`, or a field's indentation if code precedes `at`.
    pub(super) fn indent(&self, at: usize) -> String {
        let before = self.snippet(self.line_start(at)..at);
        if before.trim().is_empty() { before.to_owned() } else { "    ".to_owned() }
    }

    /// Returns the offset of the end of the line, or `at` if code follows on that line.
    pub(super) fn end_of_line(&self, at: usize) -> usize {
        let rest = self.snippet(at..self.text.len());
        let line = rest.lines().next().unwrap_or_default();
        let left = line.trim_start();
        if left.is_empty() || left.starts_with("//") { at + line.len() } else { at }
    }

    /// Applies the edits and removes the imports that they leave unused.
    pub(super) fn finish(mut self) -> Result<FileEdit, EmitError> {
        imports::write(&mut self);
        let path = self.path.clone();
        let lost = std::mem::take(&mut self.lost);
        let mut edit = self.apply();

        // Only the edited text shows which names are still used, so it is parsed again.
        if !lost.is_empty() {
            const GAP: &str = "\n\n\n";
            let had_gap = edit.after.contains(GAP);
            let mut source = Self::new(&path, edit.after)?;
            imports::prune(&mut source, &lost);
            edit.after = source.apply().after;
            // Removing a whole group of imports leaves two empty lines in a row. They are merged,
            // unless the file had such a gap before.
            if !had_gap {
                edit.after = edit.after.replace(GAP, "\n\n");
            }
        }
        Ok(edit)
    }

    /// Applies the pending edits. New text gets the line endings of the file.
    fn apply(mut self) -> FileEdit {
        // The sort is stable, so edits at one offset keep their order.
        self.edits.sort_by_key(|(range, _)| (range.start, range.end));
        let has_crlf = self.text.contains("\r\n");
        let mut after = String::with_capacity(self.text.len() + 256);
        // The end of the old text that has been copied or replaced. An edit may begin before it.
        let mut done = 0;
        for (range, text) in &self.edits {
            after.push_str(self.snippet(done..range.start.max(done)));
            if has_crlf {
                after.push_str(&text.replace("\r\n", "\n").replace('\n', "\r\n"));
            } else {
                after.push_str(text);
            }
            done = range.end.max(done);
        }
        after.push_str(self.snippet(done..self.text.len()));
        FileEdit {
            path: self.path,
            after: format!("{}{after}", self.mark),
            before: self.before,
            changes: self.changes,
        }
    }
}

/// Returns the byte range of a syntax node.
pub(super) fn bytes(syntax: &impl Spanned) -> Range<usize> {
    syntax.span().byte_range()
}

/// Returns the byte range that covers both spans.
pub(super) fn between(first: Span, last: Span) -> Range<usize> {
    first.byte_range().start..last.byte_range().end
}

/// Returns the name of a field, including `r#`.
pub(super) fn name_of(field: &syn::Field) -> String {
    field.ident.as_ref().map_or_default(ToString::to_string)
}
