//! The index through which the build script informs `#[service]` and `include_service!`.
//!
//! It is one file in `OUT_DIR` that lists the generated services and the errors in their traits.
//! Each run of the build script starts it afresh, and cargo then recompiles the package.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};

use proc_macro2::{LineColumn, Span, TokenStream, TokenTree};
use quote::ToTokens;
use serde_json::{Value, json};
use syn::ItemTrait;

use crate::diagnostics::{Diagnostic, Diagnostics};
use crate::model::{Service, ident_text};
use crate::source::same_file;
use crate::write::HEADER;

/// The name of the index in `OUT_DIR`.
pub(crate) const FILE: &str = "doudou-build.json";

/// The variable that `compile` sets for rustc. Unlike a file, it disappears when the build script
/// stops calling `compile`, which shows that the index is stale.
pub(crate) const MARKER: &str = "DOUDOU_BUILD_INDEX";

/// A line and a column, both from 1.
type Position = (usize, usize);

/// An error in a trait: the positions of its start and of its end, and its text.
type TraitError = ([Position; 2], String);

/// One generated service.
#[derive(Debug, Clone)]
pub(crate) struct Entry {
    /// The stem of the generated files, such as `api_users`.
    pub(crate) name: String,
    /// A shorter name, such as `users`. It is valid only if it is unique.
    pub(crate) alias: String,
    pub(crate) source: PathBuf,
    /// The generated Rust file.
    pub(crate) output: PathBuf,
    /// The lints that the modules of the service forbid.
    pub(crate) lints: Vec<String>,
    pub(crate) trait_name: String,
    pub(crate) errors: Vec<TraitError>,
}

impl Entry {
    fn inclusion(&self) -> Inclusion {
        Inclusion { file: self.output.clone(), lints: self.lints.clone() }
    }
}

/// The contents of the index.
#[derive(Debug, Default)]
pub(crate) struct Index {
    pub(crate) entries: Vec<Entry>,
    /// The names from this and all earlier runs. Their files may still be in `OUT_DIR`.
    pub(crate) history: BTreeSet<String>,
    /// Whether the build script has set [`MARKER`].
    pub(crate) marked: bool,
}

impl Index {
    pub(crate) fn to_json(&self) -> String {
        let entries = self.entries.iter().map(|entry| {
            let [source, output] =
                [&entry.source, &entry.output].map(|path| path.to_string_lossy());
            json!([
                entry.name,
                entry.alias,
                source,
                output,
                entry.lints,
                entry.trait_name,
                entry.errors
            ])
        });
        json!([entries.collect::<Value>(), self.history, self.marked]).to_string()
    }

    /// Reads the index. A missing index is empty, and a stale one has only its history.
    pub(crate) fn read(out_dir: &Path) -> Self {
        let text = std::fs::read(out_dir.join(FILE)).unwrap_or_default();
        let (mut rows, history, marked): (Vec<_>, _, bool) =
            serde_json::from_slice(&text).unwrap_or_default();
        let is_stale = marked && std::env::var_os(MARKER).is_none();
        if is_stale {
            rows.clear();
        }
        let entry = |(name, alias, source, output, lints, trait_name, errors)| Entry {
            name,
            alias,
            source,
            output,
            lints,
            trait_name,
            errors,
        };
        Self { entries: rows.into_iter().map(entry).collect(), history, marked }
    }
}

/// The generated file that `include_service!` includes.
#[derive(Debug)]
pub struct Inclusion {
    /// The path of the generated file: absolute, or relative to `OUT_DIR`.
    pub file: PathBuf,
    /// The lints that the modules of the service forbid.
    pub lints: Vec<String>,
}

/// Finds the generated file for the name that `include_service!` was given.
///
/// # Errors
/// Returns a message for the user if the build script generated no such file, or generated it with
/// another version of this crate than that of the runtime's macros.
pub fn inclusion(out_dir: Option<&Path>, written: &str) -> Result<Inclusion, String> {
    let inclusion = find(out_dir, written)?;
    if let Some(out_dir) = out_dir {
        check_version(&out_dir.join(&inclusion.file))?;
    }
    Ok(inclusion)
}

/// Refuses a file that another version generated. rustc reports a file that can't be read.
fn check_version(file: &Path) -> Result<(), String> {
    let own = env!("CARGO_PKG_VERSION");
    let mut header = String::new();
    let _ = File::open(file).and_then(|file| BufReader::new(file).read_line(&mut header));
    match header.strip_prefix(HEADER).and_then(|rest| rest.split(' ').next()) {
        Some(other) if other != own => Err(format!(
            "doudou-build {other} has generated this service, but doudou-rt is {own}\n\
             help: give both the same version in Cargo.toml"
        )),
        _ => Ok(()),
    }
}

/// Looks up a name in the index, or among the files in `OUT_DIR`.
fn find(out_dir: Option<&Path>, written: &str) -> Result<Inclusion, String> {
    let stem = written.strip_suffix(".rs").unwrap_or(written);
    let call = format!("doudou_build::compile(\"{stem}.rs\");");
    let Some(out_dir) = out_dir else {
        return Err(format!(
            "this package has no build.rs to generate the service\n\
             help: create build.rs next to Cargo.toml with `fn main() {{ {call} }}`, \
             and add `doudou-build` to `[build-dependencies]`"
        ));
    };

    let Index { entries, history, .. } = Index::read(out_dir);
    let file = PathBuf::from(format!("{written}.rs"));
    if let Some(entry) = entries.iter().find(|entry| entry.output == file) {
        return Ok(entry.inclusion());
    }
    // The build script has written or moved this file itself.
    if !history.contains(written) && out_dir.join(&file).is_file() {
        return Ok(Inclusion { file, lints: Vec::new() });
    }

    // The name may also be written as the path of the source file, such as `src/api/users/mod.rs`.
    let name = stem.trim_start_matches("src/").trim_end_matches("/mod").replace('/', "_");
    if let Some(entry) = entries.iter().find(|entry| entry.name == name) {
        return Ok(entry.inclusion());
    }
    let aliased: Vec<&Entry> = entries.iter().filter(|entry| entry.alias == name).collect();
    if let [entry] = aliased[..] {
        return Ok(entry.inclusion());
    }
    if !aliased.is_empty() {
        return Err(format!("{written:?} is ambiguous\nhelp: write {}", list_names(&aliased)));
    }

    let missing = format!("build.rs doesn't generate {written:?}\nhelp: add `{call}` to build.rs");
    if entries.is_empty() {
        return Err(missing);
    }
    let generated: Vec<&Entry> = entries.iter().collect();
    Err(format!("{missing}, or write {}", list_names(&generated)))
}

/// Lists the names of services as alternatives: `"a" or "b"`.
fn list_names(entries: &[&Entry]) -> String {
    let names: Vec<String> = entries.iter().map(|entry| format!("{:?}", entry.name)).collect();
    names.join(" or ")
}

/// Whether a diagnostic points into the trait, where `#[service]` can underline it.
pub(crate) fn is_in_trait(diagnostic: &Diagnostic, Service { extent, .. }: &Service) -> bool {
    let (span, _) = &diagnostic.primary;
    span.file == extent.file && extent.start <= span.start && span.end <= extent.end
}

/// Joins a diagnostic's message, labels and help into one text, because a macro can report only one
/// span and one text.
pub(crate) fn trait_error(diagnostics: &Diagnostics, error: &Diagnostic) -> TraitError {
    let mut text = error.message.clone();
    if let Some((span, label)) = &error.secondary {
        text.push_str(&format!(" ({label}: {})", diagnostics.locate(*span)));
    }
    let (span, label) = &error.primary;
    if !label.is_empty() {
        text.push_str(&format!(": {label}"));
    }
    if let Some(help) = &error.help {
        text.push_str(&format!("\nhelp: {help}"));
    }
    (diagnostics.ends(*span), text)
}

/// Returns the errors that the build script found in a trait, each with the tokens to underline.
#[must_use]
pub fn take(out_dir: &Path, item: &ItemTrait) -> Vec<(TokenStream, String)> {
    let is_about_item = |entry: &Entry| {
        !entry.errors.is_empty()
            && entry.trait_name == ident_text(&item.ident)
            && item.ident.span().local_file().is_none_or(|file| same_file(&file, &entry.source))
    };
    let Some(entry) = Index::read(out_dir).entries.into_iter().find(is_about_item) else {
        return Vec::new();
    };

    let mut tokens = Vec::new();
    flatten(item.to_token_stream(), &mut tokens);
    let by_start = index_tokens(&tokens, Span::start);
    let by_end = index_tokens(&tokens, Span::end);

    let mut errors = Vec::new();
    for ([start, end], text) in entry.errors {
        let underlined: TokenStream = match by_start.get(&start) {
            // The first and the last token of a range are enough to underline it.
            Some(&first) => {
                let last = by_end.get(&end).copied().unwrap_or(first);
                [first, last].into_iter().cloned().collect()
            }
            // If the file has changed since the build script ran, the trait's name is underlined.
            None => item.ident.to_token_stream(),
        };
        errors.push((underlined, text));
    }
    errors
}

/// Indexes tokens by their start or by their end. Of several at one position, the first is kept.
fn index_tokens(
    tokens: &[TokenTree],
    position_of: fn(&Span) -> LineColumn,
) -> BTreeMap<Position, &TokenTree> {
    let mut index = BTreeMap::new();
    for token in tokens {
        // `LineColumn` counts columns from 0.
        let LineColumn { line, column } = position_of(&token.span());
        index.entry((line, column + 1)).or_insert(token);
    }
    index
}

/// Adds the tokens at all depths to `tokens`. A group follows its contents.
fn flatten(stream: TokenStream, tokens: &mut Vec<TokenTree>) {
    for token in stream {
        if let TokenTree::Group(group) = &token {
            flatten(group.stream(), tokens);
        }
        tokens.push(token);
    }
}
