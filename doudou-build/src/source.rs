//! Source files with their text, and locations in them.

use std::collections::{BTreeSet, HashMap};
use std::ffi::OsString;
use std::ops::Range;
use std::path::{Path, PathBuf};

use doudou_text::keep::{Comment, KEEP, comments};
use proc_macro2::{Group, TokenStream, TokenTree};
use quote::ToTokens;

/// A range of bytes in a source file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Span {
    /// The index of the file, in reading order.
    pub(crate) file: usize,
    /// The offset of the first byte.
    pub(crate) start: usize,
    /// The offset after the last byte.
    pub(crate) end: usize,
}

impl Span {
    pub(crate) fn new(file: usize, bytes: Range<usize>) -> Self {
        Self { file, start: bytes.start, end: bytes.end }
    }

    /// Returns the byte range in the file.
    #[must_use]
    pub fn range(self) -> Range<usize> {
        self.start..self.end
    }

    /// Returns a part of this span. `range` is relative to its start.
    #[doc(hidden)]
    #[must_use]
    pub fn part(self, range: Range<usize>) -> Self {
        Self { start: self.start + range.start, end: self.start + range.end, ..self }
    }
}

/// The files that were read, in order, and the files that cargo must watch.
#[derive(Debug, Clone, Default)]
pub struct Sources {
    /// The directory that file names in messages are relative to, as in rustc's messages.
    root: PathBuf,
    files: Vec<File>,
    /// The files that the result depends on. Some may be repeated or may not exist.
    watched: Vec<PathBuf>,
    /// The files that [`read`](Self::read) needn't open, by their exact path.
    prefetched: HashMap<OsString, File>,
}

/// A file that was read before it is needed.
#[derive(Debug)]
pub struct Prefetched(File);

#[derive(Debug, Clone)]
struct File {
    path: PathBuf,
    name: String,
    text: String,
    /// The byte offset of each line.
    lines: Vec<usize>,
    /// Whether the text has a comment `// doudou: keep`.
    has_keep: bool,
}

/// The reason why a file can't be read.
#[derive(Debug)]
pub enum Unreadable {
    /// The operating system reported an error.
    Io(std::io::Error),
    /// The file isn't UTF-8. The span is the first invalid byte.
    Encoding(Span),
}

impl Sources {
    /// Creates an empty set. File names in messages are relative to the package's workspace, which
    /// is the nearest directory with a `Cargo.lock`.
    pub fn new(package: &Path) -> Self {
        let root = package.ancestors().find(|dir| dir.join("Cargo.lock").is_file());
        Self { root: root.unwrap_or(package).to_owned(), ..Self::default() }
    }

    /// Returns the name of a path for messages.
    pub fn relative(&self, path: &Path) -> String {
        path.strip_prefix(&self.root).unwrap_or(path).to_string_lossy().replace('\\', "/")
    }

    /// Reads a file and returns its index.
    pub fn read(&mut self, path: &Path) -> Result<usize, Unreadable> {
        let (content, invalid) = match self.prefetched.remove(path.as_os_str()) {
            Some(content) => (content, None),
            None => self.open(path).map_err(Unreadable::Io)?,
        };
        self.watch(path);
        let file = self.files.len();
        self.files.push(content);
        match invalid {
            Some(bytes) => Err(Unreadable::Encoding(Span::new(file, bytes))),
            None => Ok(file),
        }
    }

    /// Returns the span of a key of `[package.metadata.doudou]` in the manifest in `dir`.
    pub fn setting(&mut self, dir: &Path, key: &str) -> Option<Span> {
        let file = self.read(&dir.join("Cargo.toml")).ok()?;
        let text = self.text(file);
        // The search starts at the table, because `[package]` may have a key of the same name.
        let table = text.find("metadata").unwrap_or(0);
        let range = match text[table..].find(key) {
            Some(offset) => table + offset..table + offset + key.len(),
            None => 0..0,
        };
        Some(self.begin(file).part(range))
    }

    /// Reads a file on any thread. Returns `None` after an error, which [`read`](Self::read) will
    /// report.
    pub fn prefetch(&self, path: &Path) -> Option<Prefetched> {
        let (file, invalid) = self.open(path).ok()?;
        if invalid.is_none() { Some(Prefetched(file)) } else { None }
    }

    /// Keeps the files until they are [read](Self::read).
    pub fn add_prefetched(&mut self, files: impl Iterator<Item = Prefetched>) {
        self.prefetched.extend(files.map(|Prefetched(file)| (file.path.clone().into(), file)));
    }

    /// Returns a file, and the range of its first character that replaces invalid UTF-8.
    fn open(&self, path: &Path) -> std::io::Result<(File, Option<Range<usize>>)> {
        let (text, invalid) = match String::from_utf8(std::fs::read(path)?) {
            // The parser skips a byte order mark, so offsets must not count it.
            Ok(text) => (text.strip_prefix('\u{feff}').map(str::to_owned).unwrap_or(text), None),
            Err(error) => {
                let valid_end = error.utf8_error().valid_up_to();
                let text = String::from_utf8_lossy(error.as_bytes()).into_owned();
                (text, Some(valid_end..valid_end + char::REPLACEMENT_CHARACTER.len_utf8()))
            }
        };

        let mut lines = vec![0];
        lines.extend(text.match_indices('\n').map(|(offset, _)| offset + 1));
        let name = self.relative(path);
        let file = File { path: path.to_owned(), name, has_keep: text.contains(KEEP), text, lines };
        Ok((file, invalid))
    }

    /// Returns the first candidate that exists. If none does, watches all of them, so that the
    /// build script runs again when one appears.
    pub fn find(&mut self, candidates: [PathBuf; 2]) -> Option<PathBuf> {
        let exists =
            |path: &&PathBuf| self.prefetched.contains_key(path.as_os_str()) || path.is_file();
        let found = candidates.iter().find(exists).cloned();
        if found.is_none() {
            self.watched.extend(candidates);
        }
        found
    }

    /// Records a file that the result depends on.
    pub fn watch(&mut self, path: &Path) {
        self.watched.push(path.to_owned());
    }

    pub(crate) fn unwatch(&mut self, path: &Path) {
        self.watched.retain(|watched| !same_file(watched, path));
    }

    pub(crate) fn unwatch_missing(&mut self) {
        self.watched.retain(|watched| watched.exists());
    }

    /// Lists the files that were read.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &Path> {
        self.files.iter().map(|file| &*file.path)
    }

    /// Whether a file may have code that depends on a cargo feature.
    pub(crate) fn mention_features(&self) -> bool {
        self.files.iter().any(|file| file.text.contains("cfg") && file.text.contains("feature"))
    }

    /// Whether the file with this index has this path.
    pub fn is_at(&self, file: usize, path: &Path) -> bool {
        self.path(file) == Some(path)
    }

    /// Returns an empty span at the start of a file.
    pub fn begin(&self, file: usize) -> Span {
        Span { file, start: 0, end: 0 }
    }

    /// Returns the path of a file.
    pub fn path(&self, file: usize) -> Option<&Path> {
        self.files.get(file).map(|file| &*file.path)
    }

    /// Returns the text of a file, or an empty string for an unknown index.
    pub fn text(&self, file: usize) -> &str {
        self.files.get(file).map_or("", |file| &file.text)
    }

    /// Returns the comments `// doudou: keep` for a span's line.
    pub(crate) fn keep_comments(&self, span: Span) -> Vec<Comment<'_>> {
        match self.files.get(span.file) {
            Some(file) if file.has_keep => comments(&file.text, span.start),
            _ => Vec::new(),
        }
    }

    /// Returns the name of a file for messages.
    pub fn name(&self, file: usize) -> &str {
        self.files.get(file).map_or("", |file| &file.name)
    }

    /// Returns the line and the column at which a span starts, both from 1. Columns count
    /// characters.
    pub fn position(&self, span: Span) -> (usize, usize) {
        let Some(File { text, lines, .. }) = self.files.get(span.file) else { return (1, 1) };
        let line = lines.partition_point(|begin| *begin <= span.start).max(1);
        let begin = lines.get(line - 1).copied().unwrap_or_default();
        let before = text.get(begin..span.start.min(text.len())).unwrap_or_default();
        (line, before.chars().count() + 1)
    }

    /// Returns the first line number and the bytes of a span's lines, with one line before them.
    pub(crate) fn lines_around(&self, span: Span) -> (usize, Range<usize>) {
        let Some(File { text, lines, .. }) = self.files.get(span.file) else { return (1, 0..0) };
        let next_line_index = |offset| lines.partition_point(|begin| *begin <= offset);
        let first_index = next_line_index(span.start).saturating_sub(2);
        let end = lines.get(next_line_index(span.end)).copied().unwrap_or(text.len());
        (first_index + 1, lines[first_index]..end)
    }

    /// Returns the span between two positions: lines from 1, and columns in characters from 0.
    pub fn span(&self, file: usize, ends: [(u32, u32); 2]) -> Span {
        let Some(File { text, lines, .. }) = self.files.get(file) else { return self.begin(file) };
        let [start, end] = ends.map(|(line, column)| {
            let begin = lines.get(line.saturating_sub(1) as usize).copied().unwrap_or(text.len());
            match text[begin..].char_indices().nth(column as usize) {
                Some((offset, _)) => begin + offset,
                None => text.len(),
            }
        });
        Span { file, start, end }
    }

    /// Lists the files that the build script must watch.
    pub fn watched(&self) -> impl Iterator<Item = &Path> {
        self.watched.iter().map(|path| &**path).collect::<BTreeSet<_>>().into_iter()
    }
}

/// Whether two paths are equal or lead to the same existing file.
pub(crate) fn same_file(a: &Path, b: &Path) -> bool {
    a == b || b.canonicalize().is_ok_and(|b| a.canonicalize().is_ok_and(|a| a == b))
}

/// Parses a file as rustc does, which reads CRLF as LF even in a raw string. Offsets stay valid.
pub(crate) fn parse_rust(text: &str) -> syn::Result<syn::File> {
    let file = syn::parse_file(text)?;
    if text.contains('\r') {
        syn::parse2(without_returns(file.to_token_stream()))
    } else {
        Ok(file)
    }
}

/// Removes the carriage returns from all literals, and keeps the spans.
fn without_returns(tokens: TokenStream) -> TokenStream {
    tokens.into_iter().map(token_without_returns).collect()
}

fn token_without_returns(token: TokenTree) -> TokenTree {
    let span = token.span();
    let mut converted = match &token {
        TokenTree::Group(group) => {
            TokenTree::Group(Group::new(group.delimiter(), without_returns(group.stream())))
        }
        TokenTree::Literal(literal) => {
            let text = literal.to_string().replace('\r', "");
            text.parse().map_or(token, TokenTree::Literal)
        }
        _ => token,
    };
    converted.set_span(span);
    converted
}
