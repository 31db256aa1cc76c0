//! `doudou import`: adds operations of a document to a service.
//!
//! Code is only inserted, never replaced. The new handlers and types get modules of their own, and
//! the generator checks the result. After any failure, all files are restored.

mod names;
mod site;

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::document::members;
use super::model::{Notes, Target};
use super::project::{breaking_changes, openapi_version};
use super::report::{REPORT, TITLE, report};
use super::schemas::{references, with_parts};
use super::verify::Verified;
use super::write::mentions;
use super::{Options, jackson, selection, token_header};
use crate::arguments::import::Import;
use crate::files::{self, TextFile};
use crate::outcome::{Context, Outcome, Result};
use crate::project::{Declared, Journal, Workspace, enter_build_environment, manifest};
use crate::{output, tools};
use site::Site;

const OTHER_ENVELOPE: &str = "results keep their envelope as a struct, because the trait lacks that \
    `#[envelope]`; `doudou new --from` shows the one to declare before the import";

/// The operations of all imports so far.
const ORIGINAL: &str = "src/original.json";

const CHANGED_SCHEMA: &str = "your type is kept, although the document no longer describes it as \
    src/original.json does";

pub(crate) fn add(arguments: &Import) -> Result<Outcome> {
    let workspace = Workspace::load()?;
    let package = workspace.select(&arguments.selection)?;
    enter_build_environment(Some(package))?;
    let services = Declared::read(package.folder(), arguments.service.as_deref())?;
    let declared = Declared::only(&services)?;
    let mut site = Site::read(package, declared)?;

    let jackson = &jackson::remembered(package.declarations().folder())?;
    let remembered = token_header::remembered(package.declarations().folder());
    let header = arguments.token_header.as_deref().or(remembered.as_deref());
    let options = Options::for_service(&arguments.only, jackson, header);
    let mut loaded = super::load(&arguments.file, &options)?;
    let served = serde_json::from_str(&declared.document).context("invalid document")?;
    let kept = selection::remove_served(&mut loaded.document, &served);
    if kept > 0 {
        output::line(format_args!("The service has {} already", output::count(kept, "operation")));
        if !has_operations(&loaded.document) {
            return Ok(Outcome::Done);
        }
    }
    if loaded.envelope.take_if(|envelope| !site.has_envelope(envelope)).is_some() {
        loaded.corrections.add("all operations", OTHER_ENVELOPE);
    }

    let builder = doudou_build::configure().openapi_version(openapi_version(&loaded.document));
    let name = &declared.model.name;
    let path = package.declarations().folder().join(ORIGINAL);
    let earlier = read_original(&path)?;
    let taken = site.taken(earlier.as_ref());
    let (mut api, code) = super::import(&loaded, name, Target::Service, builder, &taken)?;
    site.adapt(&mut api);

    let mut journal = Journal::new(package);
    let handlers = site.insert(&api, header, &mut journal)?;
    // Only the first header is remembered. Another one is meant for these operations alone.
    if remembered.is_none()
        && let Some(header) = header
    {
        journal.edit(&package.declarations().manifest_path, |file| {
            manifest::add_lines(file, "package.metadata.doudou", &token_header::metadata(header))
        })?;
    }
    add_dependencies(&code, &handlers, &mut journal)?;
    // The breaking changes that the service had before this import aren't reported again.
    let (original, old_differences) = match earlier {
        Some(earlier) => {
            let old_differences = breaking_changes(&earlier.to_string(), &declared.document);
            (merged(earlier, &loaded.document, &mut api.notes), old_differences)
        }
        None => (format!("{:#}\n", loaded.document), Vec::new()),
    };
    journal.write(&path, &original)?;

    let extended = Declared::read(package.folder(), Some(name))
        .map_err(|failure| failure.help("no file was changed; remove the cause, then try again"))?;
    let mut differences = breaking_changes(&original, &Declared::only(&extended)?.document);
    differences.retain(|difference| !old_differences.contains(difference));
    let report = report(&api, Some(&differences)).replacen(TITLE, "Added operations", 1);
    journal.edit(&package.folder().join(REPORT), |file| {
        if file.text.trim().is_empty() {
            file.set(&report);
        } else {
            file.insert(file.text.len(), &format!("\n{report}"));
        }
        Ok(())
    })?;
    journal.commit();

    let is_baseline = declared.baseline.as_ref().is_some_and(|file| file.ends_with(ORIGINAL));
    if is_baseline && !differences.is_empty() {
        let original = tools::shell_word(&files::relative(&path, package.folder()));
        output::warning(format!(
            "the build fails on the breaking changes that `doudou diff {original}` lists: remove \
             them, or accept them with `doudou generate --doc {original}`"
        ));
    }
    if declared.proto.is_some() {
        output::note("run `doudou generate` to add the methods to the .proto file");
    }
    Ok(Outcome::Done)
}

/// Reads [`ORIGINAL`] from `path`. Returns `None` if nothing was imported yet.
fn read_original(path: &Path) -> Result<Option<Value>> {
    if !path.exists() {
        return Ok(None);
    }
    let document: Value = serde_json::from_str(&TextFile::read(path)?.text).context(ORIGINAL)?;
    Ok(Some(document))
}

fn has_operations(document: &Value) -> bool {
    let has_verb = |item: &Value| super::read::VERBS.iter().any(|verb| item[verb].is_object());
    members(&document["paths"]).any(|(_, item)| has_verb(item))
}

/// Returns the text of `original`, with the operations and components of `more` that it lacks.
fn merged(mut original: Value, more: &Value, notes: &mut Notes) -> String {
    let used = used_schemas(&original);
    for name in used.intersection(&used_schemas(more)) {
        if original["components"]["schemas"][name] != more["components"]["schemas"][name] {
            notes.add(name, CHANGED_SCHEMA);
        }
    }
    for section in ["paths", "components"] {
        for (group, entries) in members(&more[section]) {
            for (name, entry) in members(entries) {
                // An import may have corrected only the schemas that it needed.
                let is_unused = group == "schemas" && !used.contains(name);
                if is_unused || original[section][group].get(name).is_none() {
                    original[section][group][name] = entry.clone();
                }
            }
        }
    }
    format!("{original:#}\n")
}

fn used_schemas(document: &Value) -> BTreeSet<String> {
    let mut roots = Vec::new();
    references(&document["paths"], &mut roots);
    with_parts(document, &roots)
}

/// Adds the crates that the new declarations need. If they have a package of their own, the service
/// gets only the crates that the code of its new `handlers` names.
fn add_dependencies(code: &Verified, handlers: &str, journal: &mut Journal<'_>) -> Result<()> {
    let service = journal.package;
    for line in super::dependencies(code, Vec::new()).lines() {
        let Some((name, entry)) = line.split_once(" = ") else { continue };
        let mut packages = vec![service.declarations()];
        if service.separate_declarations().is_some() && mentions(handlers, &format!("{name}::")) {
            packages.push(service);
        }
        for package in packages {
            journal.edit(&package.manifest_path, |file| {
                manifest::require(file, package, name, entry)
            })?;
        }
    }
    Ok(())
}
