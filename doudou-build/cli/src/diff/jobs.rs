//! Finds the changes that the stored jobs and events of the old version would not survive.

use doudou_build::tooling::{self, OtherPackage, StoredJob};
use serde_json::{Map, Value};

use super::folders::Folders;
use crate::files::{self, TextFile};
use crate::outcome::{Context, Result};
use crate::output;

/// Returns the breaking changes between two versions. `prefix` precedes each file name.
pub(super) fn changes(old: &Folders, new: &Folders, prefix: &str) -> Result<Vec<String>> {
    let new_jobs = read(new);
    let mut changes = Vec::new();
    for old in &read(old) {
        let successor =
            new_jobs.iter().find(|job| job.kind == old.kind && job.is_topic == old.is_topic);
        if let Some(new) = successor {
            changes.extend(payload_changes(old, new, prefix)?);
            warn_of_opaque_arguments(old, new);
        } else {
            changes.push(removal(old));
        }
    }
    Ok(changes)
}

/// Returns the reasons why the new version of a job couldn't read what the old one has stored.
fn payload_changes(old: &StoredJob, new: &StoredJob, prefix: &str) -> Result<Vec<String>> {
    let incompatible =
        doudou_build::compat(&old.document, &new.document).context("can't compare the jobs")?;
    let location = new.location.strip_prefix(prefix).unwrap_or(&new.location);
    let rows = if old.is_topic { "events" } else { "jobs" };
    let subject = format!("{prefix}{location}: stored {rows} of `{}`", old.kind);

    let mut changes = Vec::new();
    for message in tooling::summarise_stored(&incompatible) {
        changes.push(format!("{subject} would fail: {message}"));
    }
    for (removed, added) in renames(old, new) {
        changes.push(format!(
            "{subject} would lose `{removed}`, if `{added}` is its new name; keep the name, or add \
             and remove the two in separate releases"
        ));
    }
    Ok(changes)
}

/// Warns once of each argument that has no schema in one of the versions.
fn warn_of_opaque_arguments(old: &StoredJob, new: &StoredJob) {
    let kind = &old.kind;
    let noun = if old.is_topic { "topic" } else { "job" };
    let only_in_new = new.opaque.iter().filter(|argument| !old.opaque.contains(argument));
    for (name, ty) in old.opaque.iter().chain(only_in_new) {
        output::warning(format_args!(
            "the argument `{name}` of the {noun} `{kind}` isn't fully compared: `{ty}` has no \
             complete schema"
        ));
    }
}

fn removal(StoredJob { kind, is_scheduled, is_topic, .. }: &StoredJob) -> String {
    if *is_topic {
        return format!(
            "the topic `{kind}` was removed or renamed, so its readers would never get its stored \
             events; keep it until all have moved to its successor"
        );
    }
    let cure = "keep the method until none is left, or give its successor the old name with \
                `#[job(name = \"…\")]` or `#[jobs(name = \"…\")]`";
    let ticks = if *is_scheduled { "ticks" } else { "jobs" };
    format!("the job `{kind}` was removed, so its stored {ticks} would never run; {cure}")
}

/// Returns the schema of a job's arguments, or of the fields of an event.
fn fields(stored: &StoredJob) -> Value {
    let document: Value = serde_json::from_str(&stored.document).unwrap_or_default();
    let arguments =
        &document["paths"]["/"]["post"]["requestBody"]["content"]["application/json"]["schema"];
    if stored.is_topic
        && let Some(reference) = arguments["properties"]["event"]["$ref"].as_str()
        && let Some(pointer) = reference.strip_prefix('#')
        && let Some(event) = document.pointer(pointer)
    {
        return event.clone();
    }
    arguments.clone()
}

/// Pairs the removed fields with the new optional ones, which would be `None` without an error.
fn renames(old: &StoredJob, new: &StoredJob) -> Vec<(String, String)> {
    let [old, new] = [old, new].map(fields);
    let removed = properties_only_in(&old, &new);
    let mut added = properties_only_in(&new, &old);
    if let Some(required) = new["required"].as_array() {
        added.retain(|name| !required.iter().any(|required_name| required_name == name));
    }
    removed.into_iter().zip(added).collect()
}

/// Returns the names of the properties that `schema` has and `other` lacks.
fn properties_only_in(schema: &Value, other: &Value) -> Vec<String> {
    let names = schema["properties"].as_object().into_iter().flat_map(Map::keys);
    names.filter(|name| other["properties"].get(name).is_none()).cloned().collect()
}

fn read(folders: &Folders) -> Vec<StoredJob> {
    let Some(package) = OtherPackage::read(&folders.declarations) else { return Vec::new() };
    // The first service's options say what external types look like.
    let (script, generator) = package.script();
    let text = TextFile::read(&script).map_or_default(|file| file.text);
    let builders =
        doudou_link::tooling::read_build_script(&text, &generator, &files::shown(&script));
    let builder = builders.into_iter().flatten().next().map(|(builder, _)| builder);
    let builder = builder.unwrap_or_default();
    let packages = folders.distinct().into_iter().filter_map(OtherPackage::read);
    packages.flat_map(|package| package.jobs(builder.clone())).collect()
}
