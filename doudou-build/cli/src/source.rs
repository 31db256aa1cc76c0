//! `doudou source`: shows or changes where a project gets the doudou crates.

use std::collections::BTreeSet;

use toml_edit::{Item, Key, Table, Value};

use crate::arguments;
use crate::files::{self, TextFile};
use crate::origin::{CRATES, GIT_REFERENCES, Origin};
use crate::outcome::{Outcome, Result, failure};
use crate::output;
use crate::project::{CrateSource, Workspace, manifest};

pub(crate) fn source(arguments: &arguments::SourceArguments) -> Result<Outcome> {
    let workspace = Workspace::load()?;
    let Some(text) = &arguments.source else {
        let origin = workspace.origin().ok_or_else(|| {
            failure!("no package of the project has doudou crates that exist on this machine")
                .help("name their repository: doudou source URL#COMMIT")
        })?;
        output::line(origin);
        return Ok(Outcome::Done);
    };
    let origin = Origin::parse(text)?;
    let members = workspace.packages.iter().map(|package| package.manifest_path.clone());
    let paths: BTreeSet<_> = members.chain([workspace.root.join("Cargo.toml")]).collect();
    let mut manifests = Vec::new();
    for path in paths {
        let mut file = TextFile::read(&path)?;
        rewrite(&mut file, &origin)?;
        if file.edited() != file.text {
            manifests.push(file);
        }
    }
    if manifests.is_empty() {
        output::line("No manifest changed");
    }
    for file in manifests {
        let shown = files::shown(&file.path);
        file.save()?;
        output::line(format_args!("Changed {shown}"));
    }
    if let Some(warning) = CrateSource::local_warning(&origin) {
        output::warning(warning);
    }
    Ok(Outcome::Done)
}

/// Points all doudou crates of a manifest to a source.
fn rewrite(file: &mut TextFile, origin: &Origin) -> Result<()> {
    let document = file.parse_toml()?;
    let kinds = ["dependencies", "dev-dependencies", "build-dependencies"];
    let shared = document
        .get("workspace")
        .and_then(|workspace| workspace.get("dependencies")?.as_table_like());
    for table in manifest::tables(&document, &kinds).into_iter().chain(shared) {
        for (key, entry) in table.iter().filter(|(_, entry)| !manifest::is_inherited(entry)) {
            let name = entry.get("package").and_then(Item::as_str).unwrap_or(key);
            if CRATES.iter().any(|(known, _)| *known == name) {
                let keys = origin.keys(name, &file.path);
                replace_source(file, entry, &keys);
            }
        }
    }

    // The edits only replace text, so an unusual layout can become invalid TOML.
    if toml_edit::Document::parse(file.edited()).is_err() {
        return Err(failure!("can't change the dependencies in {}", files::shown(&file.path))
            .help("write each doudou crate on a line of its own, as `NAME = { … }`"));
    }
    Ok(())
}

/// Replaces the keys that locate a dependency, and keeps its other keys.
fn replace_source(file: &mut TextFile, entry: &Item, keys: &[String]) {
    match entry {
        Item::Value(value) => replace_in_value(file, value, keys),
        Item::Table(table) => replace_in_table(file, table, keys),
        _ => {}
    }
}

/// Rewrites a dependency that is a version or an inline table, as an inline table.
fn replace_in_value(file: &mut TextFile, dependency: &Value, keys: &[String]) {
    let Some(span) = dependency.span() else { return };
    let mut pairs = keys.to_vec();
    for (key, value) in dependency.as_inline_table().into_iter().flatten() {
        if !is_source_key(key) {
            let written = value.span().map_or("", |span| &file.text[span]);
            pairs.push(format!("{key} = {written}"));
        }
    }
    // `TextFile::replace` adds the carriage returns again.
    let pairs = pairs.join(", ").replace("\r\n", "\n");
    file.replace(span, &format!("{{ {pairs} }}"));
}

/// Rewrites a dependency in which each key has its own line, below a header or as `NAME.key = …`.
/// The new keys replace the line of the first old one, and the lines of the others are removed.
fn replace_in_table(file: &mut TextFile, dependency: &Table, keys: &[String]) {
    let mut unwritten = keys;
    for (key, value) in dependency.iter().filter(|(key, _)| is_source_key(key)) {
        let Some(key_span) = dependency.key(key).and_then(Key::span) else { continue };
        let Some(value_span) = value.span() else { continue };
        let line_start = file.text[..key_span.start].rfind('\n').map_or(0, |end| end + 1);
        let rest = file.text[value_span.end..].split_inclusive('\n').next().unwrap_or_default();
        let line_end = value_span.end + rest.len();

        // The prefix is the indentation, and the `NAME.` of a dotted key.
        let prefix = &file.text[line_start..key_span.start];
        let lines: String = unwritten.iter().map(|key| format!("{prefix}{key}\n")).collect();
        file.replace(line_start..line_end, &lines);
        unwritten = &[];
    }
}

/// Whether a key of a dependency says where the crate comes from.
fn is_source_key(key: &str) -> bool {
    ["path", "git", "version", "registry"].contains(&key) || GIT_REFERENCES.contains(&key)
}
