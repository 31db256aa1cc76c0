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

/// The fields of one manifest, without and with the user's edits.
struct Versions {
    unedited: Fields,
    edited: Fields,
}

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
    check_edits(table, service, kind, new)?;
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
        &Versions { unedited: unedited(old_kind), edited: fields(service, &old) },
        &Versions { unedited: unedited(kind), edited: fields(service, &new.documents) },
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

/// Returns the paths at which `old` has an edit that `new` neither repeats nor replaces.
fn lost_edits(old: &Versions, new: &Versions) -> Vec<String> {
    let paths: BTreeSet<&String> = old.edited.keys().chain(old.unedited.keys()).collect();
    let mut lost = Vec::new();
    for path in paths {
        let old_value = old.edited.get(path);
        let new_value = new.edited.get(path);
        let is_edit = old_value != old.unedited.get(path);
        let is_repeated = new_value == old_value;
        let is_replaced = new_value != new.unedited.get(path);
        if is_edit && !is_repeated && !is_replaced {
            lost.push(path.clone());
        }
    }
    lost
}

/// Flattens a manifest, without its generated settings. The paths of the service's workload begin
/// with `workload`, so that they are the same for both kinds.
fn fields(service: &Service<'_>, documents: &[Value]) -> Fields {
    let workload_position = workload::position(documents, &service.name);
    let mut pending = Vec::new();
    for (position, document) in documents.iter().enumerate() {
        if id(document) != format!("configmap/{}", service.settings_name()) {
            let path = if Some(position) == workload_position {
                "workload".to_owned()
            } else {
                id(document)
            };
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
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    let key = item_name(item).map_or_else(|| index.to_string(), str::to_owned);
                    pending.push((format!("{path}[{key}]"), item));
                }
            }
            Value::Null => {}
            scalar => {
                fields.insert(path, scalar.clone());
            }
        }
    }
    fields
}

/// Returns the name of a list's item, or of the secret or `ConfigMap` that it refers to.
fn item_name(item: &Value) -> Option<&str> {
    let candidates = [item, &item["secretRef"], &item["configMapRef"]];
    candidates.into_iter().find_map(|named| named["name"].as_str())
}
