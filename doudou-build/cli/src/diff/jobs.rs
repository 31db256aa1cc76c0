//! Finds the changes that the stored jobs and events of the old version would not survive.

use doudou_build::tooling::{self, OtherPackage, StoredJob};
use serde_json::{Map, Value};

use super::folders::Folders;
use crate::files::{self, TextFile};
use crate::outcome::{Context, Result};
use crate::output;

/// Returns the breaking changes between two versions. `prefix` precedes each file name.
pub(super) fn changes(old: &Folders, new: &Folders, prefix: &str) -> Result<Vec<String>> {
    let new = read(new);
    let mut changes = Vec::new();
    for old in &read(old) {
        let StoredJob { kind, document, opaque, is_topic, .. } = old;
        let Some(job) = new.iter().find(|job| job.kind == *kind && job.is_topic == *is_topic)
        else {
            changes.push(removal(old));
            continue;
        };
        let (noun, rows) = if *is_topic { ("topic", "events") } else { ("job", "jobs") };
        let found =
            doudou_build::compat(document, &job.document).context("can't compare the jobs")?;
        let location = job.location.strip_prefix(prefix).unwrap_or(&job.location);
        let subject = format!("{prefix}{location}: stored {rows} of `{kind}`");
        let messages = tooling::summarise_stored(&found);
        changes.extend(messages.iter().map(|message| format!("{subject} would fail: {message}")));
        changes.extend(renames(old, job).iter().map(|(old, new)| {
            format!(
                "{subject} would lose `{old}`, if `{new}` is its new name; keep the name, or add \
                 and remove the two in separate releases"
            )
        }));
        for (name, ty) in
            opaque.iter().chain(job.opaque.iter().filter(|argument| !opaque.contains(argument)))
        {
            output::warning(format_args!(
                "the argument `{name}` of the {noun} `{kind}` isn't fully compared: `{ty}` has no \
                 complete schema"
            ));
        }
    }
    Ok(changes)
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
    let event = arguments["properties"]["event"]["$ref"].as_str().filter(|_| stored.is_topic);
    event.and_then(|path| document.pointer(path.strip_prefix('#')?)).unwrap_or(arguments).clone()
}

/// Pairs the removed fields with the new optional ones, which would be `None` without an error.
fn renames(old: &StoredJob, new: &StoredJob) -> Vec<(String, String)> {
    let [old, new] = [old, new].map(fields);
    let only_in = |one: &Value, other: &Value| -> Vec<String> {
        let names = one["properties"].as_object().into_iter().flat_map(Map::keys);
        names.filter(|name| other["properties"].get(name).is_none()).cloned().collect()
    };
    let mut added = only_in(&new, &old);
    added.retain(|name| new["required"].as_array().into_iter().flatten().all(|own| own != name));
    only_in(&old, &new).into_iter().zip(added).collect()
}

fn read(folders: &Folders) -> Vec<StoredJob> {
    let Some(package) = OtherPackage::read(&folders.declarations) else { return Vec::new() };
    // The first service's options say what external types look like.
    let (script, generator) = package.script();
    let text = TextFile::read(&script).map(|file| file.text).unwrap_or_default();
    let builders =
        doudou_link::tooling::read_build_script(&text, &generator, &files::shown(&script));
    let builder = builders.into_iter().flatten().next().map(|(builder, _)| builder);
    let builder = builder.unwrap_or_default();
    let packages = folders.distinct().into_iter().filter_map(OtherPackage::read);
    packages.flat_map(|package| package.jobs(builder.clone())).collect()
}
