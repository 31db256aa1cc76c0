//! Writes the model as Rust source.

mod additions;
mod docs;
mod error_format;
mod fields;
mod service;
mod tolerant;
mod types;

use super::model::{Api, Target};
use super::usage::Usage;
pub(super) use additions::Additions;

/// An element of the model, by its indices.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    ErrorFormat,
    Method(usize),
    Type(usize),
    Variant { id: usize, variant: usize },
    Parameter { method: usize, position: usize },
    Field { id: usize, variant: usize, position: usize },
}

/// The text of a file, with the offset at which each part starts.
#[derive(Default)]
pub(super) struct GeneratedFile {
    pub(super) text: String,
    parts: Vec<(usize, Part)>,
}

impl GeneratedFile {
    /// Returns the last part that starts at or before `offset`.
    pub(super) fn part_at(&self, offset: usize) -> Option<Part> {
        let started = self.parts.partition_point(|(start, _)| *start <= offset);
        self.parts[..started].last().map(|(_, part)| *part)
    }

    fn start(&mut self, part: Part) {
        self.parts.push((self.text.len(), part));
    }

    fn line(&mut self, depth: usize, line: impl AsRef<str>) {
        self.text.extend([&"    ".repeat(depth), line.as_ref(), "\n"]);
    }

    /// Writes a doc comment and attributes.
    fn head(&mut self, depth: usize, docs: &str, attributes: &[String]) {
        for line in docs::lines(docs) {
            self.line(depth, format!("/// {line}").trim_end());
        }
        for attribute in attributes {
            self.attribute(depth, attribute);
        }
    }

    /// Writes an attribute, which is given without `#[…]`.
    fn attribute(&mut self, depth: usize, attribute: &str) {
        self.line(depth, format!("#[{attribute}]"));
    }

    /// Puts a title and imports before the code. An import is written if the code has its pattern.
    fn finish(mut self, title: &str, imports: &[(&str, &str)]) -> Self {
        let used = imports.iter().filter(|(pattern, _)| mentions(&self.text, pattern));
        let imports: String = used.flat_map(|(_, path)| ["use ", path, ";\n"]).collect();
        let header = format!("//! {title}\n\n{imports}");
        for (start, _) in &mut self.parts {
            *start += header.len();
        }
        self.text.insert_str(0, &header);
        self
    }
}

/// Puts the declarations of modules after the title of a file.
fn with_declarations(file: &str, declarations: &str) -> String {
    match declarations {
        "" => file.to_owned(),
        _ => file.replacen("\n\n", &format!("\n\n{declarations}\n"), 1),
    }
}

/// Whether a word in the code, outside of comments, starts with `pattern`.
pub(super) fn mentions(code: &str, pattern: &str) -> bool {
    code.lines().filter(|line| !line.trim_start().starts_with("//")).any(|line| {
        line.match_indices(pattern).any(|(at, _)| {
            !line[..at].ends_with(char::is_alphanumeric) && !line[..at].ends_with("doudou_rt::")
        })
    })
}

pub(super) struct Writer<'a> {
    api: &'a Api,
    usage: Usage,
    /// Whether the types also read what the document doesn't describe. The generator can't read
    /// such types, so a client is generated from the plain ones.
    is_tolerant: bool,
}

impl<'a> Writer<'a> {
    pub(super) fn new(api: &'a Api) -> Self {
        Self { api, usage: Usage::of(api), is_tolerant: false }
    }

    /// Returns the writer of a client's final types.
    pub(super) fn tolerant(api: &'a Api) -> Self {
        Self { is_tolerant: true, ..Self::new(api) }
    }

    fn is_service(&self) -> bool {
        self.api.target == Target::Service
    }
}
