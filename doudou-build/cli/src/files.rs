//! Reading files, and changing them atomically.

use std::ops::Range;
use std::path::{Component, Path, PathBuf};
use std::{env, fs};

use tempfile::TempDir;

use crate::outcome::{Context, Result, failure};

const BOM: &str = "\u{feff}";

/// A text file with pending edits. All bytes outside of the edits are preserved.
pub(crate) struct TextFile {
    pub(crate) path: PathBuf,
    /// The original text, without a byte-order mark. Edits refer to its byte offsets.
    pub(crate) text: String,
    bom: &'static str,
    newline: &'static str,
    edits: Vec<(Range<usize>, String)>,
}

impl TextFile {
    pub(crate) fn read(path: &Path) -> Result<Self> {
        let bytes = fs::read(path).context(format_args!("can't read {}", shown(path)))?;
        let mut text = String::from_utf8(bytes)
            .map_err(|_| failure!("{} is not UTF-8", shown(path)).help("save it as UTF-8"))?;
        let bom = if text.starts_with(BOM) { BOM } else { "" };
        text.drain(..bom.len());
        let crlf = text.split_once('\n').is_some_and(|(line, _)| line.ends_with('\r'));
        let newline = if crlf { "\r\n" } else { "\n" };
        Ok(Self { path: path.to_owned(), text, bom, newline, edits: Vec::new() })
    }

    /// Parses the text as Rust. Spans are offsets into `text`.
    pub(crate) fn parse_rust(&self) -> Result<syn::File> {
        // syn cuts off a shebang line, which would shift all spans.
        let text = match self.text.strip_prefix("#!/") {
            Some(rest) => &format!("// {rest}"),
            None => &self.text,
        };
        syn::parse_file(text).map_err(|error| {
            failure!("{}:{}: invalid Rust: {error}", shown(&self.path), error.span().start().line)
        })
    }

    /// Parses the text as TOML. Spans are offsets into `text`.
    pub(crate) fn parse_toml(&self) -> Result<toml_edit::Document<String>> {
        toml_edit::Document::parse(self.text.clone()).context(shown(&self.path))
    }

    /// Replaces a range that overlaps no other edit. Line breaks follow the file's convention.
    pub(crate) fn replace(&mut self, range: Range<usize>, text: &str) {
        self.edits.push((range, text.replace('\n', self.newline)));
    }

    pub(crate) fn insert(&mut self, offset: usize, text: &str) {
        self.replace(offset..offset, text);
    }

    /// Returns the indentation before `offset`, or `None` if other text precedes it in its line.
    pub(crate) fn indentation(&self, offset: usize) -> Option<&str> {
        let before = self.text[..offset].trim_end_matches([' ', '\t']);
        let starts_line = before.is_empty() || before.ends_with('\n');
        if starts_line { Some(&self.text[before.len()..offset]) } else { None }
    }

    /// Applies the edits and writes the file, if there are any.
    pub(crate) fn save(mut self) -> Result<()> {
        if !self.is_edited() {
            return Ok(());
        }
        let edited = self.edited();
        write(&self.path, &(self.bom.to_owned() + &edited))
    }

    pub(crate) fn is_edited(&self) -> bool {
        !self.edits.is_empty()
    }

    /// Replaces all edits with a new text, whose line breaks follow the file's convention.
    pub(crate) fn set(&mut self, text: &str) {
        self.edits.clear();
        self.replace(0..self.text.len(), &text.replace("\r\n", "\n"));
    }

    /// Returns the text with the edits applied.
    pub(crate) fn edited(&mut self) -> String {
        self.edits.sort_by_key(|(range, _)| range.start);
        let mut edited = String::new();
        let mut copied = 0;
        for (range, text) in &self.edits {
            edited.extend([&self.text[copied..range.start], text]);
            copied = range.end;
        }
        edited + &self.text[copied..]
    }
}

/// Writes a file atomically, and creates its folder. Permissions and symbolic links are preserved.
pub(crate) fn write(path: &Path, text: &str) -> Result<()> {
    let folder = path.parent().map_or(Ok(()), fs::create_dir_all);
    let written = folder.and_then(|()| doudou_build::syntax::write_if_changed(path, text));
    written.map(drop).context(format_args!("can't write {}", shown(path)))
}

/// Creates a folder in `parent` that is removed when it is dropped.
pub(crate) fn temporary_in(parent: &Path) -> Result<TempDir> {
    fs::create_dir_all(parent)
        .and_then(|()| tempfile::Builder::new().prefix(".doudou-").tempdir_in(parent))
        .context(format_args!("can't create a folder in {}", shown(parent)))
}

/// Creates a temporary folder in the system's location.
pub(crate) fn temporary() -> Result<TempDir> {
    temporary_in(&env::temp_dir())
}

/// Lists the Rust files below a folder, sorted. Hidden files and build output are skipped.
pub(crate) fn rust_files(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_name().to_string_lossy().starts_with('.') {
            continue;
        }
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            if !path.join("CACHEDIR.TAG").exists() {
                files.extend(rust_files(&path));
            }
        } else if has_extension(&path, &["rs"]) {
            files.push(path);
        }
    }
    files.sort();
    files
}

pub(crate) fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    let Some(actual) = path.extension() else { return false };
    extensions.iter().any(|extension| actual.eq_ignore_ascii_case(extension))
}

pub(crate) fn current_dir() -> Result<PathBuf> {
    env::current_dir().context("can't read the current folder")
}

/// Returns an absolute path without `.` and `..`. The path need not exist.
pub(crate) fn absolute(path: &Path) -> Result<PathBuf> {
    let mut absolute = PathBuf::new();
    for component in current_dir()?.join(path).components() {
        match component {
            Component::ParentDir => _ = absolute.pop(),
            other => absolute.push(other),
        }
    }
    Ok(absolute)
}

/// Returns the relative path from the folder `base` to `path`, with `/` as the separator.
/// A path on another drive of Windows stays absolute.
pub(crate) fn relative(path: &Path, base: &Path) -> String {
    let shared = path.iter().zip(base).take_while(|(one, other)| one == other).count();
    if shared == 0 && matches!(path.components().next(), Some(Component::Prefix(_))) {
        return path.display().to_string();
    }
    let up = base.iter().skip(shared).map(|_| "..".into());
    let down = path.iter().skip(shared).map(|component| component.to_string_lossy());
    let parts: Vec<_> = up.chain(down).collect();
    if parts.is_empty() { ".".to_owned() } else { parts.join("/") }
}

/// Formats a path for messages: relative if it is in the current folder.
pub(crate) fn shown(path: &Path) -> String {
    match env::current_dir() {
        Ok(current) if path.starts_with(&current) => relative(path, &current),
        _ => path.display().to_string(),
    }
}
