//! Checks that a switch between a service's two manifests loses no edit.
//!
//! An edit is a difference from the manifest that `push` would write today. The new manifest must
//! have the same value there, or an edit of its own.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::documents::{self, id, name, text};
use super::loaded::Manifest;
use super::{manifest, template, workload};
use crate::gateway::Table;
use crate::outcome::{Result, failure};
use crate::production::service::{Kind, Service};
use crate::{files, output};

/// The scalars of a manifest, by their paths.
type Fields = BTreeMap<String, Value>;

/// Parts of the paths that the manifests of earlier versions lack without an edit.
const ADDED_LATER: [&str; 2] = ["poddisruptionbudget/", "topologySpreadConstraints"];
/// Maximum number of edits in the error.
const SHOWN: usize = 8;

/// Checks the replacement of a running workload of the other kind.
pub(super) fn check(
    table: &Table,
    service: &Service<'_>,
    kind: Kind,
    new: &Manifest,
) -> Result<()> {
    let Some(running) = &new.live.other else { return Ok(()) };
    check_edits(table, service, kind, new).or_else(|failure| service.refuse_or_warn(failure))?;
    for scaler in new.own_kubectl().list("horizontalpodautoscalers", "") {
        let target = &scaler["spec"]["scaleTargetRef"];
        if target["kind"] == running["kind"]
            && target["name"] == name(running)
            && new.documents.iter().all(|document| id(document) != id(&scaler))
        {
            let scaler = id(&scaler);
            let kind = text(&new.workload()["kind"]);
            output::warning(format_args!("{scaler} loses its target; change its kind to {kind}"));
        }
    }
    Ok(())
}

/// Refuses the manifest of `kind` if it lacks edits of the other one.
pub(super) fn check_edits(
    table: &Table,
    service: &Service<'_>,
    kind: Kind,
    new: &Manifest,
) -> Result<()> {
    let old_kind = if kind == Kind::Deployment { Kind::StatefulSet } else { Kind::Deployment };
    let path = old_kind.path(service.package);
    if !path.exists() {
        return Ok(());
    }
    let old = documents::read(&path)?;
    let workload = workload::position(&old, &service.name).map(|position| &old[position]);
    let image = workload.and_then(|workload| template::own_image(workload, &service.name));
    let unedited = |kind| {
        let text = manifest::render(table, service, kind, image.as_deref().unwrap_or("-"), "");
        fields(service, &doudou_build::tooling::yaml_documents(&text).unwrap_or_default())
    };
    let lost = lost_edits(
        [&unedited(old_kind), &fields(service, &old)],
        [&unedited(kind), &fields(service, &new.documents)],
    );
    if !lost.is_empty() {
        let old = files::shown(&path);
        let new = &new.file;
        let more = if lost.len() > SHOWN { "\n  and more" } else { "" };
        let lost = lost[..lost.len().min(SHOWN)].join("\n  ");
        return Err(failure!("{new} would replace {old}, but lacks its edits:\n  {lost}{more}")
            .help(format!(
                "repeat them in {new}, or delete {old} to give them up. To keep the {}, run \
                     `doudou deploy -k {old}`, or set GDD_MODE in the profile",
                old_kind.name()
            )));
    }
    Ok(())
}

/// Returns the paths of the lost edits. Each pair has a manifest without and with its edits.
fn lost_edits([old_base, old]: [&Fields; 2], [new_base, new]: [&Fields; 2]) -> Vec<String> {
    let paths: BTreeSet<_> = old.keys().chain(old_base.keys()).collect();
    let is_lost = |path: &&String| {
        let before = old.get(*path);
        let after = new.get(*path);
        let is_version = before.is_none() && ADDED_LATER.iter().any(|part| path.contains(part));
        before != old_base.get(*path)
            && after != before
            && after == new_base.get(*path)
            && !is_version
    };
    paths.into_iter().filter(is_lost).cloned().collect()
}

fn fields(service: &Service<'_>, documents: &[Value]) -> Fields {
    let own = workload::position(documents, &service.name);
    let mut pending = Vec::new();
    for (position, document) in documents.iter().enumerate() {
        if id(document) != format!("configmap/{}", service.settings_name()) {
            let path = if Some(position) == own { "workload".to_owned() } else { id(document) };
            pending.push((path, document));
        }
    }
    let mut fields = Fields::new();
    while let Some((path, value)) = pending.pop() {
        match value {
            Value::Object(members) => {
                pending
                    .extend(members.iter().map(|(key, member)| (format!("{path}.{key}"), member)));
            }
            // The two kinds have lists of different lengths, so items are known by their names.
            Value::Array(items) => pending.extend(items.iter().enumerate().map(|(index, item)| {
                let names = [item, &item["secretRef"], &item["configMapRef"]];
                let name = names.iter().find_map(|named| named["name"].as_str());
                (format!("{path}[{}]", name.map_or_else(|| index.to_string(), str::to_owned)), item)
            })),
            Value::Null => {}
            scalar => drop(fields.insert(path, scalar.clone())),
        }
    }
    fields
}
