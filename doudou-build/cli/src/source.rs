//! `doudou source`: shows or changes where a project gets the doudou crates.

use std::collections::BTreeSet;
use std::fs;

use toml_edit::{Item, Value};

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
        manifests.extend((file.edited() != file.text).then_some(file));
    }
    if manifests.is_empty() {
        output::line("No manifest changed");
    }
    for file in manifests {
        let shown = files::shown(&file.path);
        file.save()?;
        output::line(format_args!("Changed {shown}"));
    }
    let dockerfile = fs::read_to_string(workspace.root.join("Dockerfile")).unwrap_or_default();
    if dockerfile.contains("COPY --from=doudou [") {
        output::warning(
            "the Dockerfile copies the former checkout: delete it, and run `doudou new .` in its \
             folder for a new one",
        );
    }
    CrateSource::local_warning(&origin).iter().for_each(output::warning);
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
            if CRATES.iter().any(|known| known.0 == name) {
                let keys = origin.keys(name, &file.path);
                replace_source(file, entry, &keys);
            }
        }
    }
    toml_edit::Document::parse(file.edited()).map(drop).map_err(|_| {
        failure!("can't change the dependencies in {}", files::shown(&file.path))
            .help("write each doudou crate on a line of its own, as `NAME = { … }`")
    })
}

/// Replaces the keys that locate a dependency, and keeps its other keys.
fn replace_source(file: &mut TextFile, entry: &Item, keys: &[String]) {
    let locates = |key: &str| {
        ["path", "git", "version", "registry"].contains(&key) || GIT_REFERENCES.contains(&key)
    };
    match entry {
        Item::Value(value) => {
            let others =
                value.as_inline_table().into_iter().flatten().filter(|entry| !locates(entry.0));
            let written = |value: &Value| value.span().map_or("", |span| &file.text[span]);
            let others = others.map(|(key, value)| format!("{key} = {}", written(value)));
            let all = output::list(keys.iter().cloned().chain(others)).replace("\r\n", "\n");
            value.span().into_iter().for_each(|span| file.replace(span, &format!("{{ {all} }}")));
        }
        // Each key has its own line, below a header or as `NAME.key = …`.
        Item::Table(table) => {
            let mut keys = keys;
            for (key, value) in table.iter().filter(|(key, _)| locates(key)) {
                let spans = table.key(key).and_then(toml_edit::Key::span).zip(value.span());
                let Some((key, value)) = spans else { continue };
                let line = file.text[..key.start].rfind('\n').map_or(0, |end| end + 1);
                let prefix = &file.text[line..key.start];
                let lines: String = keys.iter().map(|key| format!("{prefix}{key}\n")).collect();
                let rest = file.text[value.end..].split_inclusive('\n').next().unwrap_or_default();
                file.replace(line..value.end + rest.len(), &lines);
                keys = &[];
            }
        }
        _ => {}
    }
}
