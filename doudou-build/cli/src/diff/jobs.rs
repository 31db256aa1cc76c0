//! Finds the changes that the stored jobs of the old version would not survive.

use std::path::Path;

use doudou_build::tooling::{self, OtherPackage, StoredJob};

use crate::files::{self, TextFile};
use crate::outcome::{Context, Result};
use crate::output;

/// Returns the breaking changes between two source folders. `prefix` precedes each file name.
pub(super) fn changes(old: &Path, new: &Path, prefix: &str) -> Result<Vec<String>> {
    let (old, new, mut changes) = (read(old), read(new), Vec::new());
    for StoredJob { kind, document, opaque, is_scheduled, .. } in &old {
        let Some(job) = new.iter().find(|job| job.kind == *kind) else {
            let cure = "keep the method until none is left, or give its successor the old name with \
                        `#[job(name = \"…\")]` or `#[jobs(name = \"…\")]`";
            let ticks = if *is_scheduled { "ticks" } else { "jobs" };
            changes.push(format!(
                "the job `{kind}` was removed, so its stored {ticks} would never run; {cure}"
            ));
            continue;
        };
        let found =
            doudou_build::compat(document, &job.document).context("can't compare the jobs")?;
        let location = job.location.strip_prefix(prefix).unwrap_or(&job.location);
        changes.extend(tooling::summarise(&found).iter().map(|change| {
            let message = change.message.replace(" in requests", "");
            format!("{prefix}{location}: stored jobs of `{kind}` would fail: {message}")
        }));
        for (name, ty) in opaque.iter().chain(job.opaque.iter().filter(|it| !opaque.contains(it))) {
            output::warning(format_args!(
                "the argument `{name}` of the job `{kind}` isn't fully compared: `{ty}` has no \
                 complete schema"
            ));
        }
    }
    Ok(changes)
}

fn read(folder: &Path) -> Vec<StoredJob> {
    let Some(package) = OtherPackage::read(folder) else { return Vec::new() };
    // The first service's options say what external types look like.
    let (script, generator) = package.script();
    let text = TextFile::read(&script).map(|file| file.text).unwrap_or_default();
    let builders =
        doudou_link::tooling::read_build_script(&text, &generator, &files::shown(&script));
    let builder = builders.into_iter().flatten().next().map(|(builder, _)| builder);
    package.jobs(builder.unwrap_or_default())
}
